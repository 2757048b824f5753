#pragma once
#include "protocol/control/json.h"
#include "protocol/control/recovery.h"
#include "protocol/limits.h"

// The JSON names of the fields of recovery.h. A reply calls fields(io, v.plan) and
// fields(io, v.verdict), so that these lie beside its own fields. Private to protocol/control/.
namespace syncline {

template <class Io, json::Is<PlanWarning> T>
void fields(Io& io, T& v) {
  io("code", v.code), io("text", v.text, 2 * limits::control_path_bytes);
}
template <class Io, json::Is<Plan> T>
void fields(Io& io, T& v) {
  io("plan", v.token, Plan::kMaxTokenBytes), io("asks", v.asks);
  io("warnings", v.warnings, Plan::kMaxWarnings);
}
template <class Io, json::Is<ServerState> T>
void fields(Io& io, T& v) {
  io("name", v.name), io("state", v.state), io("reason", v.reason, 2 * limits::control_path_bytes);
}
template <class Io, json::Is<Leftover> T>
void fields(Io& io, T& v) {
  io("server", v.server), io("cause", v.cause, limits::control_reply_bytes);
  io("remedy", v.remedy), io("command", v.command, limits::control_reply_bytes);
  io("repeats", v.repeats);
}
template <class Io, json::Is<RecoveryVerdict> T>
void fields(Io& io, T& v) {
  io("complete", v.complete), io("servers", v.servers, limits::members);
  io("advice", v.advice, RecoveryVerdict::kMaxLines);
  io("left", v.left, RecoveryVerdict::kMaxLines);
}

}  // namespace syncline
