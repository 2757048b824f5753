#pragma once
#include <array>

#include "protocol/control/cache_fields.h"
#include "protocol/control/control.h"
#include "protocol/control/history_fields.h"
#include "protocol/control/ignore_fields.h"
#include "protocol/control/json.h"
#include "protocol/control/purge_fields.h"
#include "protocol/control/recovery_fields.h"
#include "protocol/control/settings_fields.h"
#include "protocol/control/survey_fields.h"
#include "protocol/limits.h"

// The JSON names of the fields of every request and reply. Private to protocol/control/.
namespace syncline {

using Words = std::string_view;

inline const auto& names(FolderState) {
  static constexpr std::array<Words, 6> words{"ok",      "scanning", "catching up",
                                              "stopped", "paused",   "elsewhere"};
  return words;
}
inline const auto& names(NodeState) {
  static constexpr std::array<Words, 8> words{"ready",       "draining", "drained", "starting",
                                              "catching up", "cut off",  "stopped", "paused"};
  return words;
}
inline const auto& names(LossesRequest::Command) {
  static constexpr std::array<Words, 6> words{"resume", "accept_changes", "restored",
                                              "refill", "revert",         "overwrite"};
  return words;
}
inline const auto& names(Kind) {
  static constexpr std::array<Words, 5> words{"deleted", "file", "directory", "symlink", "value"};
  return words;
}
inline const auto& names(Error::Code) {
  static constexpr std::array<Words, 9> words{"refused",     "invalid", "not_found",
                                              "exists",      "busy",    "full",
                                              "unsupported", "io",      "timed_out"};
  return words;
}

template <class Io, json::Is<Done> T>
void fields(Io&, T&) {}

template <class Io, json::Is<PeerStatus> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::node_name_bytes), io("id", v.id),
      io("address", v.address, limits::address_bytes);
  io("linked", v.linked), io("ready", v.ready), io("behind", v.behind), io("rtt_us", v.rtt_us);
  io("sent_bytes", v.sent_bytes), io("received_bytes", v.received_bytes),
      io("since_seconds", v.since_seconds);
  io("state", v.state), io("reason", v.reason), io("version", v.version), io("pending", v.pending);
  io("disk", v.disk), io("ephemeral", v.ephemeral), io("fully_synced", v.fully_synced);
  io("progress", v.progress), io("problem_count", v.problem_count);
  io("problems", v.problems, PeerStatus::kMaxProblems);
  io("now", v.now);
  io("archive", v.archive);
  io("declined", v.declined, limits::folders);
}

template <class Io, json::Is<Progress> T>
void fields(Io& io, T& v) {
  io("done", v.done), io("left", v.left), io("seconds_left", v.seconds_left);
  io("bytes_done", v.bytes_done), io("bytes_left", v.bytes_left);
}

template <class Io, json::Is<DiskCapacity> T>
void fields(Io& io, T& v) {
  io("free", v.free), io("total", v.total);
}

template <class Io, json::Is<MinuteStatus> T>
void fields(Io& io, T& v) {
  io("start", v.start), io("uploads", v.uploads), io("bytes", v.bytes);
  io("median_us", v.median_us), io("slowest_us", v.slowest_us);
}

template <class Io, json::Is<NodeEvent> T>
void fields(Io& io, T& v) {
  io("cursor", v.cursor), io("time", v.time), io("type", v.type), io("folder", v.folder);
  io("path", v.path, limits::path_bytes), io("size", v.size), io("server", v.server);
  io("text", v.text);
}
template <class Io, json::Is<EventsReply> T>
void fields(Io& io, T& v) {
  io("events", v.events, limits::events_listed), io("cursor", v.cursor);
}
template <class Io, json::Is<EventsRequest> T>
void fields(Io& io, T& v) {
  io("since", v.since), io("tail", v.tail, limits::events_listed);
  io("timeout_ms", v.timeout_ms, limits::events_timeout_ms);
}
template <class Io, json::Is<UiRequest> T>
void fields(Io&, T&) {}
template <class Io, json::Is<UiReply> T>
void fields(Io& io, T& v) {
  io("url", v.url), io("expires", v.expires);
}

template <class Io, json::Is<HeldStatus> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::path_bytes), io("changed_here", v.here);
}

template <class Io, json::Is<ScanStatus> T>
void fields(Io& io, T& v) {
  io("read_bytes", v.read_bytes);
  io("total_bytes", v.total_bytes);
  io("rate_bytes_s", v.rate_bytes_s);
}

template <class Io, json::Is<FolderStatus> T>
void fields(Io& io, T& v) {
  io("name", v.name), io("path", v.path), io("state", v.state), io("reason", v.reason);
  io("files", v.files), io("bytes", v.bytes), io("directories", v.directories);
  io("pending", v.pending), io("behind_seconds", v.behind_seconds), io("conflicts", v.conflicts);
  io("mode", v.mode), io("rules", v.rules), io("unpublished", v.unpublished),
      io("unapplied", v.unapplied);
  io("held", v.held, limits::status_held);
  io("history", v.history), io("alarms", v.alarms, limits::members);
  io("disposable", v.disposable);
  io("missed_changes", v.missed_changes);
  io("scan", v.scan);
  io("old_conflicts", v.old_conflicts);
}

template <class Io, json::Is<TransferStatus> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path), io("size", v.size), io("done", v.done);
  io("rate_bytes_s", v.rate_bytes_s), io("peer", v.peer);
}

template <class Io, json::Is<ProblemStatus> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::control_path_bytes), io("problem", v.problem);
  io("since", v.since);
  const ProblemTraits& traits = traits_of(v.kind);
  std::string kind(traits.name), severity(severity_name(traits.severity)), advice(traits.advice);
  io("kind", kind);
  io("severity", severity);
  io("advice", advice);
  if constexpr (!std::is_const_v<T>) v.kind = problem_kind_named(kind);
}

template <class Io, json::Is<StatusTotals> T>
void fields(Io& io, T& v) {
  io("files", v.files), io("bytes", v.bytes), io("conflicts", v.conflicts),
      io("pending", v.pending);
  io("sent_bytes", v.sent_bytes), io("received_bytes", v.received_bytes),
      io("problems", v.problems);
  io("old_conflicts", v.old_conflicts);
}

template <class Io, json::Is<BarrierStatus> T>
void fields(Io& io, T& v) {
  io("current", v.current), io("stale", v.stale), io("refused", v.refused);
  io("waited_ms", v.waited_ms), io("last_failure", v.last_failure, limits::control_path_bytes);
  io("slow", v.slow);
  io("last_delay", v.last_delay, limits::control_path_bytes);
}
template <class Io, json::Is<StatusReply> T>
void fields(Io& io, T& v) {
  io("node", v.node, limits::node_name_bytes), io("id", v.id), io("cluster", v.cluster);
  io("version", v.version), io("ready", v.ready), io("state", v.state), io("reason", v.reason);
  io("healthy", v.healthy), io("unhealthy", v.unhealthy);
  io("listen", v.listen), io("http", v.http), io("now", v.now),
      io("uptime_seconds", v.uptime_seconds);
  io("peers", v.peers, limits::members), io("folders", v.folders, limits::folders);
  io("elsewhere", v.elsewhere, limits::folders);
  io("transfers", v.transfers, limits::status_transfers),
      io("problems", v.problems, limits::status_problems);
  io("totals", v.totals);
  io("summary", v.summary), io("address", v.address), io("progress", v.progress);
  io("minutes", v.minutes, MinuteStatus::kKept), io("median_us", v.median_us), io("disk", v.disk);
  io("ephemeral", v.ephemeral), io("fully_synced", v.fully_synced),
      io("absent", v.absent, limits::members);
  io("fully_synced_copies", v.fully_synced_copies), io("persistent_copies", v.persistent_copies);
  io("barriers", v.barriers);
  io("archive", v.archive), io("privileged", v.privileged);
}

template <class Io, json::Is<FolderBehind> T>
void fields(Io& io, T& v) {
  io("name", v.name), io("changes", v.changes), io("seconds", v.seconds);
}
template <class Io, json::Is<ReadyReply> T>
void fields(Io& io, T& v) {
  io("ready", v.ready), io("state", v.state), io("reason", v.reason);
  io("healthy", v.healthy), io("unhealthy", v.unhealthy);
  io("missing", v.missing), io("folders", v.folders, limits::folders);
}

template <class Io, json::Is<DrainReply> T>
void fields(Io& io, T& v) {
  io("done", v.done), io("state", v.state), io("have", v.have, limits::members);
  io("lacking", v.lacking, limits::members), io("absent", v.absent, limits::members);
  io("left_out", v.left_out, limits::status_held);
  io("waiting_folders", v.waiting_folders, limits::folders);
}

template <class Io, json::Is<MemberStatus> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::node_name_bytes), io("id", v.id), io("state", v.state),
      io("self", v.self);
  io("linked", v.linked), io("addresses", v.addresses, limits::addresses);
  io("http", v.http, limits::address_bytes), io("admitted_by", v.admitted_by);
  io("ephemeral", v.ephemeral);
  io("archive", v.archive);
}
template <class Io, json::Is<MembersReply> T>
void fields(Io& io, T& v) {
  io("members", v.members, limits::known_members);
}

template <class Io, json::Is<FolderPlace> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<InviteReply> T>
void fields(Io& io, T& v) {
  io("token", v.token, limits::token_bytes), io("expires", v.expires), io("uses", v.uses);
  io("more_folders", v.more_folders, limits::folders);
}

template <class Io, json::Is<KeyStatus> T>
void fields(Io& io, T& v) {
  io("id", v.id), io("kind", v.kind), io("state", v.state), io("expires", v.expires);
  io("issuer", v.issuer), io("admitted", v.admitted);
}
template <class Io, json::Is<KeysReply> T>
void fields(Io& io, T& v) {
  io("keys", v.keys, limits::listed_keys);
}
template <class Io, json::Is<KeyReply> T>
void fields(Io& io, T& v) {
  io("id", v.id), io("key", v.key, limits::token_bytes);
}
template <class Io, class T>
  requires json::Is<T, KeysRequest> || json::Is<T, KeyIssueRequest>
void fields(Io&, T&) {}
template <class Io, json::Is<KeyRevokeRequest> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes);
}

template <class Io, json::Is<ConflictSide> T>
void fields(Io& io, T& v) {
  io("node", v.node), io("time", v.time), io("kind", v.kind), io("size", v.size),
      io("mode", v.mode, 07777);
  io("mtime", v.mtime), io("hash", v.hash), io("target", v.target, limits::symlink_target_bytes);
}
template <class Io, json::Is<ConflictEntry> T>
void fields(Io& io, T& v) {
  io("id", v.id), io("folder", v.folder), io("path", v.path, limits::path_bytes),
      io("winner", v.winner);
  io("loser", v.loser), io("detected", v.detected), io("origin", v.origin);
}
template <class Io, json::Is<ConflictsReply> T>
void fields(Io& io, T& v) {
  io("conflicts", v.conflicts, limits::conflicts_listed), io("total", v.total);
  io("folders", v.folders, limits::folders), io("next", v.next, 2 * limits::control_path_bytes);
  io("matching", v.matching);
}
template <class Io, json::Is<DiffReply> T>
void fields(Io& io, T& v) {
  auto& d = v.difference;
  io("conflict", v.conflict), io("same", d.same), io("text", d.text), io("compared", d.compared);
  io("hunks", d.hunks, limits::control_reply_bytes), io("note", d.note);
}
template <class Io, json::Is<ConflictShowReply> T>
void fields(Io& io, T& v) {
  io("conflict", v.conflict), io("winner_file", v.winner_file, limits::control_path_bytes);
  io("loser_file", v.loser_file, limits::control_path_bytes);
}
template <class Io, json::Is<RestoreReply> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::control_path_bytes), io("dry_run", v.dry_run);
  io("conflict", v.conflict), io("losses", v.losses);
  fields(io, v.plan);
  fields(io, v.verdict);
}
template <class Io, json::Is<DropReply> T>
void fields(Io& io, T& v) {
  io("dry_run", v.dry_run), io("dropped", v.dropped);
  io("examples", v.examples, DropReply::kMaxExamples);
  fields(io, v.plan);
  fields(io, v.verdict);
}

template <class Io, json::Is<RevertReply> T>
void fields(Io& io, T& v) {
  io("paths", v.paths);
}

template <class Io, json::Is<SetupReport> T>
void fields(Io& io, T& v) {
  io("node", v.node), io("id", v.id), io("cluster", v.cluster), io("home", v.home),
      io("folder", v.folder);
  io("listen", v.listen), io("http", v.http), io("inviter", v.inviter, limits::node_name_bytes);
  io("changed", v.changed), io("more_folders", v.more_folders, limits::folders);
}

template <class Io, json::Is<WaitReply> T>
void fields(Io& io, T& v) {
  io("done", v.done), io("have", v.have, limits::members),
      io("lacking", v.lacking, limits::members);
  io("absent", v.absent, limits::members), io("never", v.never, limits::members);
  io("reasons", v.reasons, limits::members);
}

template <class Io, json::Is<ExplainRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<ShownVersion> T>
void fields(Io& io, T& v) {
  io("kind", v.kind), io("size", v.size), io("writer", v.writer), io("time", v.time);
}
template <class Io, json::Is<ServerExplanation> T>
void fields(Io& io, T& v) {
  io("server", v.server), io("reason", v.reason), io("text", v.text);
  io("advice", v.advice, 8 * limits::control_path_bytes), io("since", v.since),
      io("version", v.version);
}
template <class Io, json::Is<ExplainReply> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path), io("servers", v.servers, limits::members);
  io("notes", v.notes, limits::history_listed), io("deletion", v.deletion);
}

template <class Io, json::Is<ReadyRequest> T>
void fields(Io& io, T& v) {
  io("folders", v.folders, limits::folders);
}
template <class Io, class T>
  requires json::Is<T, StatusRequest> || json::Is<T, MembersRequest> ||
           json::Is<T, HandOverRequest> || json::Is<T, BootstrapRequest>
void fields(Io&, T&) {}
template <class Io, json::Is<ResumeRequest> T>
void fields(Io& io, T& v) {
  io("not_a_clone", v.not_a_clone);
}
template <class Io, json::Is<InviteRequest> T>
void fields(Io& io, T& v) {
  io("uses", v.uses, limits::invite_uses), io("ttl_ms", v.ttl_ms, limits::invite_ttl_ms);
}
template <class Io, json::Is<DrainRequest> T>
void fields(Io& io, T& v) {
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
}
template <class Io, json::Is<LeaveRequest> T>
void fields(Io& io, T& v) {
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
  io("abandons_changes", v.abandons_changes);
}
template <class Io, json::Is<VerifyRequest> T>
void fields(Io& io, T& v) {
  io("repair", v.repair), io("run", v.run), io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
  io("folder", v.folder, limits::name_bytes);
}
template <class Io, json::Is<VerifyReply> T>
void fields(Io& io, T& v) {
  io("run", v.run), io("done", v.done), io("repair", v.repair), io("files", v.files),
      io("bytes", v.bytes);
  io("kept", v.kept), io("changed", v.changed), io("pending", v.pending),
      io("damaged_count", v.damaged_count);
  io("unreadable_count", v.unreadable_count), io("repaired", v.repaired),
      io("damaged", v.damaged, limits::status_held);
  io("unreadable", v.unreadable, limits::status_held), io("agree", v.agree, limits::members);
  io("differ", v.differ, limits::members), io("absent", v.absent, limits::members);
  io("diverged", v.diverged, limits::members);
  io("unreplicated", v.unreplicated, limits::status_held);
  io("replacing", v.replacing);
  io("declined", v.declined, limits::status_held);
  io("directories", v.directories, limits::folders);
  io("copy_error", v.copy_error, limits::control_request_bytes);
  fields(io, v.verdict);
}
template <class Io, json::Is<EvictRequest> T>
void fields(Io& io, T& v) {
  io("node", v.node, limits::name_bytes), io("only_if_down", v.only_if_down);
}
template <class Io, json::Is<EvictReply::Admitted> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::node_name_bytes), io("id", v.id);
}
template <class Io, json::Is<EvictReply> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::node_name_bytes), io("id", v.id);
  io("admitted", v.admitted, limits::members), io("open_keys", v.open_keys, limits::listed_keys);
  io("awaited", v.awaited, limits::status_held);
}
template <class Io, json::Is<AddressRequest> T>
void fields(Io& io, T& v) {
  io("node", v.node, limits::name_bytes), io("address", v.address, limits::address_bytes);
}
template <class Io, json::Is<AddressReply> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::node_name_bytes), io("address", v.address, limits::address_bytes);
  io("linked", v.linked);
}
template <class Io, json::Is<ConflictName> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<ConflictChoice> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("names", v.names, limits::conflict_names);
  io("all", v.all);
}
template <class Io, json::Is<ConflictsRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("limit", v.limit, limits::conflicts_listed);
  io("names", v.names, limits::conflict_names), io("paged", v.paged);
  io("after", v.after, 2 * limits::control_path_bytes), io("newest_first", v.newest_first);
  io("offset", v.offset, limits::conflicts_listed), io("search", v.search);
  io("readings", v.terms.readings, SearchTerms::kMaxReadings);
  io("folds", v.terms.folds, SearchTerms::kMaxFolds);
}
template <class Io, json::Is<ConflictDiffRequest> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes), io("brief", v.brief);
  fields(io, v.choice);
}
template <class Io, json::Is<ConflictShowRequest> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes);
  fields(io, v.choice);
}
template <class Io, json::Is<ConflictDropRequest> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes);
  fields(io, v.choice);
  io("dry_run", v.dry_run), io("plan", v.plan, Plan::kMaxTokenBytes);
}
template <class Io, json::Is<ConflictRestoreRequest> T>
void fields(Io& io, T& v) {
  io("id", v.id, limits::name_bytes), io("as", v.as, limits::control_path_bytes);
  io("keep_both", v.keep_both), io("check", v.check);
  fields(io, v.choice);
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
  io("dry_run", v.dry_run), io("plan", v.plan, Plan::kMaxTokenBytes);
}
template <class Io, json::Is<RevertRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
}
template <class Io, json::Is<FolderAddRequest> T>
void fields(Io& io, T& v) {
  io("path", v.path, limits::control_path_bytes), io("name", v.name, limits::name_bytes),
      io("mode", v.mode, limits::name_bytes);
  io("durability", v.durability, limits::name_bytes);
  io("owner", v.owner, limits::name_bytes);
}
template <class Io, json::Is<FolderPreviewRequest> T>
void fields(Io& io, T& v) {
  fields(io, v.add);
  io("adopts_times", v.adopts_times);
}
template <class Io, json::Is<PreviewGroup> T>
void fields(Io& io, T& v) {
  io("files", v.files), io("bytes", v.bytes), io("paths", v.paths, PreviewGroup::kMaxPaths);
}
template <class Io, json::Is<PreviewReply> T>
void fields(Io& io, T& v) {
  io("equal", v.equal), io("added", v.added), io("newer", v.newer), io("older", v.older);
  io("deleted", v.deleted), io("held", v.held), io("incoming", v.incoming);
  io("maybe_deleted", v.maybe_deleted);
}
template <class Io, json::Is<FolderRemoveRequest> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes);
  io("force", v.force);
}
template <class Io, json::Is<FolderPauseRequest> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes);
}
template <class Io, json::Is<FolderResumeRequest> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes), io("accept_deletions", v.accept_deletions);
  io("refill", v.refill);
  io("owner", v.owner, limits::name_bytes);
  io("history_from", v.history_from, limits::control_path_bytes);
}
template <class Io, json::Is<LossesRequest> T>
void fields(Io& io, T& v) {
  io("command", v.command);
  io("folder", v.folder, limits::name_bytes);
  io("path", v.path, limits::control_path_bytes);
  io("keep", v.keep);
  io("owner", v.owner, limits::name_bytes);
}
template <class Io, json::Is<LossesReply> T>
void fields(Io& io, T& v) {
  io("removed", v.removed);
  io("replaced", v.replaced);
  io("has_history", v.has_history);
  io("copies", v.copies);
  io("directory", v.directory, limits::control_path_bytes);
}
template <class Io, json::Is<RefillRequest> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes);
  io("run", v.run);
  io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
}
template <class Io, json::Is<RefillReply> T>
void fields(Io& io, T& v) {
  io("run", v.run);
  io("done", v.done);
  io("files", v.files);
  io("reset", v.reset);
  io("missing", v.missing);
  io("set_aside", v.set_aside);
  io("paths", v.paths, limits::status_held);
  io("directory", v.directory, limits::control_path_bytes);
  fields(io, v.verdict);
}
template <class Io, json::Is<FolderReply> T>
void fields(Io& io, T& v) {
  io("name", v.name, limits::name_bytes), io("path", v.path, limits::control_path_bytes),
      io("founded", v.founded), io("note", v.note, limits::control_request_bytes);
}
template <class Io, json::Is<WaitRequest> T>  // without "nodes", which is a word or a number
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
  io("durable", v.durable), io("timeout_ms", v.timeout_ms, limits::wait_timeout_ms);
  io("typed", v.typed), io("strict", v.strict);
}

}  // namespace syncline
