#pragma once
#include <array>

#include "protocol/control/history.h"
#include "protocol/control/json.h"
#include "protocol/control/recovery_fields.h"
#include "protocol/limits.h"

// The JSON names of the fields of history.h. Private to protocol/control/.
namespace syncline {

inline const auto& names(RewindRequest::Action) {
  static constexpr std::array<std::string_view, 4> words{"rewind", "restore", "undelete", "reject"};
  return words;
}

template <class Io, json::Is<VersionEntry> T>
void fields(Io& io, T& v) {
  io("id", v.id), io("node", v.node), io("time", v.time), io("kind", v.kind), io("size", v.size);
  io("live", v.live), io("conflict", v.conflict), io("restorable", v.restorable);
  io("replaced", v.replaced), io("replaced_on", v.replaced_on), io("replaced_by", v.replaced_by);
  io("kept_on", v.kept_on, limits::members), io("hash", v.hash);
}
template <class Io, json::Is<HistoryReply> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::path_bytes), io("since", v.since);
  io("absent", v.absent, limits::members), io("more", v.more);
  io("versions", v.versions, limits::history_listed);
}
template <class Io, class T>
  requires json::Is<T, HistoryRequest> || json::Is<T, LocateRequest>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<LocateReply> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("root", v.root, limits::control_path_bytes);
  io("reach", v.reach), io("hint", v.hint, limits::control_path_bytes);
  io("known_in", v.known_in, limits::folders);
  io("path", v.path, limits::control_path_bytes);
}

template <class Io, json::Is<DeletedEntry> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::path_bytes), io("id", v.id),
      io("size", v.size);
  io("time", v.time), io("server", v.server), io("replaced", v.replaced);
  io("directory", v.directory), io("files", v.files);
}
template <class Io, json::Is<DeletedReply> T>
void fields(Io& io, T& v) {
  io("files", v.files, limits::history_listed), io("next", v.next), io("since", v.since);
  io("folders", v.folders, limits::folders);
  io("absent", v.absent, limits::members);
}
template <class Io, json::Is<DeletedRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("pattern", v.pattern, limits::control_path_bytes);
  io("since", v.since), io("after", v.after, limits::kv_key_bytes), io("recent", v.recent);
  io("directories", v.directories), io("missed", v.missed);
  io("readings", v.terms.readings, SearchTerms::kMaxReadings);
  io("folds", v.terms.folds, SearchTerms::kMaxFolds);
}

template <class Io, json::Is<RewindReply::Line> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::control_path_bytes),
      io("what", v.what, 2 * limits::control_path_bytes);
}
template <class Io, json::Is<NamedPath> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<RewindReply::SpaceEstimate> T>
void fields(Io& io, T& v) {
  io("server", v.server), io("needed_bytes", v.needed_bytes), io("free_bytes", v.free_bytes);
  io("replaced_bytes", v.replaced_bytes);
}
template <class Io, json::Is<RewindReply> T>
void fields(Io& io, T& v) {
  io("run", v.run), io("done", v.done), io("dry_run", v.dry_run), io("restored", v.restored);
  io("reverted", v.reverted), io("removed", v.removed), io("kept", v.kept);
  io("directories", v.directories), io("failed", v.failed), io("absent", v.absent, limits::members);
  io("changes", v.changes, limits::history_listed);
  io("failures", v.failures, limits::history_listed);
  io("folder", v.folder), io("server", v.server), io("since", v.since), io("spared", v.spared);
  io("spared_paths", v.spared_paths, limits::history_listed), io("space", v.space, limits::members);
  io("path", v.path, limits::path_bytes);
  io("unverified", v.unverified);
  io("unverified_paths", v.unverified_paths, limits::history_listed);
  io("writers", v.writers, limits::members);
  fields(io, v.plan);
  fields(io, v.verdict);
  io("paths", v.paths, RewindRequest::kMaxPaths);
  io("refused", v.refused, RewindRequest::kMaxPaths);
  io("surprises", v.surprises, limits::history_listed);
  io("runnable", v.runnable), io("kept_paths", v.kept_paths, limits::history_listed);
  io("later", v.later), io("later_paths", v.later_paths, limits::history_listed);
  io("phase", v.phase), io("examined", v.examined);
}
template <class Io, json::Is<RewindRequest> T>
void fields(Io& io, T& v) {
  io("action", v.action), io("folder", v.folder, limits::name_bytes);
  io("path", v.path, limits::control_path_bytes), io("to", v.to);
  io("version", v.version, limits::name_bytes), io("as", v.as, limits::control_path_bytes);
  io("remove_new", v.remove_new), io("dry_run", v.dry_run), io("run", v.run);
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
  io("server", v.server, limits::name_bytes), io("all", v.all);
  io("plan", v.plan, Plan::kMaxTokenBytes), io("paths", v.paths, RewindRequest::kMaxPaths);
  io("until", v.until), io("check", v.check);
}

template <class Io, json::Is<ApproveRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("server", v.server, limits::name_bytes);
  io("dry_run", v.dry_run), io("plan", v.plan, Plan::kMaxTokenBytes);
}
template <class Io, json::Is<ApproveReply> T>
void fields(Io& io, T& v) {
  io("absent", v.absent, limits::members), io("archives", v.archives, limits::members);
  io("folder", v.folder), io("server", v.server), io("since", v.since), io("files", v.files);
  io("dry_run", v.dry_run);
  fields(io, v.plan);
  fields(io, v.verdict);
}

template <class Io, json::Is<HistoryStatus> T>
void fields(Io& io, T& v) {
  io("since", v.since), io("versions", v.versions), io("bytes", v.bytes);
  io("short_lived_since", v.short_lived_since);
}
template <class Io, json::Is<AlarmStatus> T>
void fields(Io& io, T& v) {
  io("node", v.node), io("since", v.since), io("files", v.files), io("bytes", v.bytes);
  io("holding", v.holding), io("over_quota", v.over_quota);
  io("held_on", v.held_on, limits::members);
}

}  // namespace syncline
