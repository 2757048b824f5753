#pragma once
#include "protocol/control/backlog.h"
#include "protocol/control/hook_test.h"
#include "protocol/control/json.h"
#include "protocol/control/usage.h"
#include "protocol/limits.h"

// The JSON names of the fields of backlog.h, hook_test.h and usage.h. Private to protocol/control/.
namespace syncline {

template <class Io, json::Is<BacklogEntry> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::path_bytes), io("what", v.what);
  io("size", v.size), io("writer", v.writer), io("written", v.written), io("reason", v.reason);
}
template <class Io, json::Is<BacklogReply> T>
void fields(Io& io, T& v) {
  io("missing_folders", v.missing_folders, limits::folders);
  io("changes", v.changes, limits::backlog_listed), io("count", v.count), io("bytes", v.bytes);
  io("known", v.known), io("next", v.next, limits::control_path_bytes);
}
template <class Io, json::Is<BacklogRequest> T>
void fields(Io& io, T& v) {
  io("server", v.server), io("folder", v.folder, limits::name_bytes);
  io("after", v.after, limits::control_path_bytes), io("limit", v.limit, limits::backlog_listed);
}
template <class Io, json::Is<ServerBacklog> T>
void fields(Io& io, T& v) {
  io("server", v.server), io("self", v.self), io("known", v.known), io("count", v.count);
  io("bytes", v.bytes), io("unnamed", v.unnamed), io("changes", v.changes);
  io("missing_folders", v.missing_folders);
}

template <class Io, json::Is<HookOutcome> T>
void fields(Io& io, T& v) {
  io("name", v.name), io("program", v.program, limits::control_path_bytes), io("user", v.user);
  io("failure", v.failure, limits::control_line_bytes);
  io("errors", v.errors, limits::control_line_bytes);
  io("problem", v.problem, limits::control_line_bytes);
}
template <class Io, json::Is<HookTestReply> T>
void fields(Io& io, T& v) {
  io("hooks", v.hooks, limits::named_hooks + 1);
}
template <class Io, json::Is<HookTestRequest> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes);
}

template <class Io, json::Is<UsageEntry> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::path_bytes);
  io("directory", v.is_directory), io("bytes", v.bytes), io("versions", v.versions);
  io("rule", v.rule, limits::control_line_bytes);
  io("cache_rule", v.cache_rule, limits::control_line_bytes);
  io("purge_path", v.purge_path, limits::control_line_bytes);
}
template <class Io, json::Is<UsageReply> T>
void fields(Io& io, T& v) {
  io("bytes", v.bytes), io("versions", v.versions), io("path_count", v.path_count);
  io("paths", v.paths, limits::usage_listed);
}
template <class Io, json::Is<UsageRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("limit", v.limit, limits::usage_listed);
}

template <class Io, json::Is<ChunkedUploads> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("files", v.files), io("example", v.example, limits::path_bytes);
  io("chunk_bytes", v.chunk_bytes);
}
template <class Io, json::Is<ChunkedUploadsReply> T>
void fields(Io& io, T& v) {
  io("folders", v.folders, limits::folders);
}
template <class Io, json::Is<ChunkedUploadsRequest> T>
void fields(Io& /*io*/, T& /*v*/) {}

}  // namespace syncline
