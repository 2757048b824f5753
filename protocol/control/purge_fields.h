#pragma once
#include <array>

#include "protocol/control/json.h"
#include "protocol/control/purge.h"
#include "protocol/control/recovery_fields.h"
#include "protocol/limits.h"

// The JSON names of the fields of purge.h. Private to protocol/control/.
namespace syncline {

inline const auto& names(PurgePhase /*phase*/) {
  static constexpr std::array<std::string_view, 7> words{
      "catching_up", "selecting", "planned", "ordering", "settling", "erasing", "over"};
  return words;
}

template <class Io, json::Is<PurgeReply::Related> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::path_bytes), io("why", v.why);
}
template <class Io, json::Is<PurgeReply> T>
void fields(Io& io, T& v) {
  io("absent", v.absent, limits::members), io("archives", v.archives, limits::members);
  io("run", v.run), io("phase", v.phase), io("count", v.count), io("total", v.total);
  io("folder", v.folder), io("path", v.path, limits::path_bytes);
  io("pattern", v.pattern, limits::control_path_bytes);
  io("matches", v.matches, limits::history_listed), io("match_count", v.match_count);
  io("earlier_names", v.earlier_names, limits::history_listed);
  io("earlier_name_count", v.earlier_name_count);
  io("related", v.related, limits::history_listed), io("related_count", v.related_count);
  io("current", v.current), io("untraced", v.untraced);
  io("failure", v.failure, limits::control_reply_bytes);
  fields(io, v.verdict);
}
template <class Io, json::Is<PurgeRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
  io("dry_run", v.dry_run), io("run", v.run), io("never_renamed", v.never_renamed);
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
}

}  // namespace syncline
