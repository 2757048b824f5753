#include "node/replica/history/restorer.h"

#include <fmt/format.h>

#include "node/replica/base/access_rules.h"
#include "protocol/arrival.h"
#include "protocol/content_hash.h"
#include "protocol/control/recovery.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"
#include "storage/index/codec.h"

namespace syncline::core {

static std::size_t deferral_rank(std::string_view directory, bool is_its_rule) {
  return 2 * directory.size() + (is_its_rule ? 1 : 0);
}

// An upload gives its directory a new version, and so does a node that gives contents up as lost.
static bool is_edited_since(Hlc time, const PathEntry& entry) {
  return entry.live && entry.live->hlc > time && entry.live->cause != Cause::loss &&
         live_kind(entry) != Kind::directory;
}

void Restorer::restore(FoundVersion version) {
  std::string& path = version.record.path;
  const Content& content = version.record.content;
  if (!order_.as.empty()) {
    if (content.kind == Kind::deleted && path == order_.path)
      report_failure(path, "it did not exist at that time");
    if (content.kind == Kind::deleted) return;
    path = order_.as + path.substr(order_.path.size());
  }
  if (!is_canonical_path(path) || is_own_path(path) ||
      (path == kRootPath && content.kind != Kind::directory))
    return report_failure(path.substr(0, limits::path_bytes), "not a path inside the folder");
  leave_directories(path);
  if (restored_rules_.contains(path)) return;
  const Content live = folder_.get(path).live.value_or(Record{}).content;
  const bool is_directory = live.kind == Kind::directory;
  if (live == content) {
    if (content.kind != Kind::deleted && !is_directory) note_result(path);
  } else if (content.kind == Kind::deleted && !order_.remove_new) {
    if (!is_directory) view_.add_kept(path);
  } else if (RULE(restore_defers_file_over_directory,
                  is_directory && content.kind != Kind::directory)) {
    // A directory can be removed or replaced only after its entries, which come later in preorder.
    deferred_.emplace(deferral_rank(path, false), std::move(version));
  } else if (RULE(restore_removes_rule_last,
                  content.kind == Kind::deleted && is_access_rule(path) && path != order_.path)) {
    deferred_.emplace(deferral_rank(parent_path(path), true), std::move(version));
  } else {
    carry_out(version);
  }
}

void Restorer::pass(const std::string& path) {
  if (!order_.remove_new || !order_.as.empty()) return;
  const Kind kind = live_kind(folder_.peek(path));
  if (kind == Kind::deleted || kind == Kind::directory || path == last_removed_ ||
      is_access_rule(path))
    return;
  leave_directories(path);
  last_staying_ = path;
}

std::string Restorer::restore_ahead(const FoundVersion& version, bool was_lifted) {
  const std::string& path = version.record.path;
  const PathEntry entry = folder_.get(path);
  if (exists(entry) || restored_rules_.contains(path)) return "";
  if (std::string why = find_obstacle(version, entry); !why.empty()) return why;
  carry_out(version);
  if (version.record.content.kind == Kind::directory) return "";
  view_.undoes_rule_deletion |= was_lifted;
  if (view_.returning_rules.size() < limits::history_listed)
    view_.returning_rules.push_back(
        {path, was_lifted ? "was deleted on its own, but comes back" : "comes back"});
  return "";
}

// Call when all paths in the rule's directory have been passed.
bool Restorer::keeps_rule(const std::string& rule) {
  if (!is_below(last_staying_, parent_path(rule))) return false;
  view_.add_kept(rule);
  if (view_.kept_rules.size() < limits::history_listed) view_.kept_rules.push_back(rule);
  return true;
}

void Restorer::note_result(const std::string& path) {
  std::vector<std::string>& results = view_.results;
  if (results.size() > limits::history_listed || folder_.policy.ignores(path, folder_.peek(path)))
    return;
  if (results.empty() || !is_below(path, results.back()))
    results.push_back(path == kRootPath ? "" : path);
}

void Restorer::finish() {
  leave_directories("");
  unapplied_.insert(unapplied_.end(), postponed_.begin(), postponed_.end());
  least_pending_ = UINT64_MAX;
  is_finished_ = true;
  surprises_.finish(view_);
}

// Carries out the deferred versions of all directories that do not contain `next`. The index sorts
// paths only by their first kPathHeadBytes, so a directory with a longer path waits for all paths
// that share this prefix.
void Restorer::leave_directories(const std::string& next) {
  for (; !deferred_.empty(); deferred_.erase(deferred_.begin())) {
    const auto& [rank, deepest] = *deferred_.begin();
    const std::string& path = deepest.record.path;
    const bool is_rule = rank == deferral_rank(parent_path(path), true);
    const std::string prefix = is_rule ? path.substr(0, path.rfind('/') + 1) : path + '/';
    if (!next.empty() && next.starts_with(prefix.substr(0, kPathHeadBytes))) return;
    if (!is_rule || !keeps_rule(path)) carry_out(deepest);
  }
}

void Restorer::carry_out(const FoundVersion& version) {
  const Record& record = version.record;
  const PathEntry entry = folder_.get(record.path);
  if (order_.is_check && is_edited_since(began_, entry)) return;
  if (std::string why = find_obstacle(version, entry); !why.empty()) {
    if (record.content.kind != Kind::deleted) return report_failure(record.path, std::move(why));
    if (live_kind(entry) == Kind::directory) return;
    if (folder_.policy.ignores(record.path, entry))
      view_.add_unverified(record.path, "an ignore rule keeps it from being removed");
    return view_.add_kept(record.path);
  }
  if (record.content.kind == Kind::deleted)
    last_removed_ = record.path;
  else if (is_access_rule(record.path))
    restored_rules_.insert(record.path);
  else if (record.content.kind != Kind::directory)
    last_staying_ = record.path;
  count(version, entry);
  add_to_digest(record, entry);
  view_.changes_rules |= record.path == kIgnoreFile;
  if (record.content.kind != Kind::deleted) note_result(record.path);
  if (entry.live && entry.live->cause == Cause::edit)
    view_.writers.insert(folder_.ledger.members.node_of(entry.live->dot.actor));
  count_space(version, entry);
  if (!order_.dry_run) return write(record);
  if (record.content.kind == Kind::directory && exists(entry)) planned_directory_ = record.path;
}

std::string Restorer::find_obstacle(const FoundVersion& version, const PathEntry& entry) const {
  const std::string& path = version.record.path;
  const Content& content = version.record.content;
  if (folder_.policy.ignores(path, content.kind) || folder_.policy.ignores(path, entry))
    return "it is ignored by " + std::string(kIgnoreFile);
  if (!order_.as.empty() && exists(entry)) return "it already exists; choose another path";
  // An upload gives its directory a new version, so a directory counts only if it is new itself.
  if (entry.live && entry.live->hlc > began_ &&
      (live_kind(entry) != Kind::directory ||
       (content.kind == Kind::deleted && version.until_ms > began_.ms())))
    return "it has changed again meanwhile";
  const auto has_just_gone = [this](const std::string& above) {
    const PathEntry rule = folder_.get(above);
    return is_deleted_with_directory(folder_.index, folder_.id, rule) && rule.live->hlc > began_ &&
           rule.live->cause != Cause::restore;
  };
  if (RULE(restore_yields_to_removed_rule,
           content.kind == Kind::file && !order_.dry_run &&
               !find_rule_above(folder_.index, folder_.id, path, has_just_gone).empty()))
    return "its directory has been deleted meanwhile, with its access rule";
  if (RULE(unconfirmed_exposure_stops_restore, content.kind == Kind::file &&
                                                   order_.stops_at_exposure && !order_.dry_run &&
                                                   !view_.exposures.empty()))
    return "the protection of some files has changed since the plan; run the command again";
  if (!version.is_restorable() && folder_.path_with(content.hash).empty())
    return "no server that answered has its content";
  if (content.kind != Kind::directory && !(order_.dry_run && order_.remove_new) &&
      live_kind(entry) == Kind::directory && folder_.policy.has_synced_child(path))
    return "a directory with newer files is in its place";
  for (auto above = parent_of(path); !above.empty(); above = parent_of(above)) {
    const Kind kind = live_kind(folder_.peek(above));
    if (kind == Kind::directory || above == planned_directory_) break;
    if (kind != Kind::deleted) return "a file is in the place of its directory";
  }
  return {};
}

// A chmod that has lost against the deletion of its directory is in no history. Only a revision of
// the tombstone remembers it, and its server may still have ignored files in the directory.
static Content content_when_deleted(const Record& version, const PathEntry& entry) {
  const auto last =
      has_tombstone(entry) && entry.live->revision ? last_directory(*entry.live) : std::nullopt;
  return RULE(restore_keeps_losing_chmod, last && closes_directory(version.content, *last))
             ? *last
             : version.content;
}

void Restorer::write(const Record& version) {
  const PathEntry entry = folder_.get(version.path);
  Draft draft(folder_.id, version.path,
              order_.what == HistoryOrder::What::undelete ? content_when_deleted(version, entry)
                                                          : version.content);
  draft.record.extensions = version.extensions;
  // A rule that goes with its directory stays on each disk for as long as that directory does.
  const std::string directory = parent_of(version.path);
  const bool goes_with_directory = version.content.kind == Kind::deleted &&
                                   is_access_rule(version.path) &&
                                   deferred_.contains(deferral_rank(directory, false));
  const auto going = goes_with_directory ? folder_.get(directory).live : std::nullopt;
  set_went_with_directory(draft.record,
                          going.transform([](const Record& live) { return origin_of(live).hlc; }));
  draft.record.cause = Cause::restore;
  // Date the version at the start of the restore, so that any later write wins against it, even one
  // that this node has not received yet.
  draft.written_ms = began_.ms();
  draft.is_found = true;  // so that the history shows when it was really written
  if (entry.live) draft.follow(*entry.live);
  if (shows_version(entry)) draft.follow(*entry.disk);
  draft.defers_signature = true;
  folder_.ledger.write(std::move(draft), entry);
  if (version.content.kind != Kind::deleted)
    folder_.ledger.ensure_parents(folder_.id, version.path);
  pacer_.on_written(*folder_.peek(version.path).live);
  if (order_.what == HistoryOrder::What::version)
    folder_.ledger.conflicts.resolve(folder_.id, order_.path, version.dot);
  unapplied_.emplace_back(version.path, version.content.size);
}

// A directory gets new versions from the uploads into it, which must not outdate a plan.
void Restorer::add_to_digest(const Record& version, const PathEntry& entry) {
  static const HashKey key(Key32{});
  const Dot replaced =
      exists(entry) && live_kind(entry) != Kind::directory ? entry.live->dot : Dot{};
  const Dot restored = version.content.kind != Kind::deleted ? version.dot : Dot{};
  Writer out;
  out.id(view_.digest), out.bytes(version.path);
  out.id(replaced.actor), out.varint(replaced.seq), out.id(restored.actor),
      out.varint(restored.seq);
  view_.digest = key.hash(out.data());
}

void Restorer::count(const FoundVersion& found, const PathEntry& entry) {
  const Record& version = found.record;
  const auto add = [&](std::uint64_t& counter, const char* what) {
    HistoryView::add(counter, view_.changes, {version.path, what});
    if (order_.what == HistoryOrder::What::reject && !exists(entry) && found.from_ms > order_.at_ms)
      return surprises_.add_latecomer({version.path, what});
    surprises_.add(
        folder_.ledger.members.node_of(entry.live ? entry.live->dot.actor : found.replaced_on),
        entry.live ? arrival_ms(*entry.live, folder_.env.now.wall_ms) : found.until_ms,
        {version.path, what});
  };
  const bool removes = version.content.kind == Kind::deleted;
  if (version.content.kind == Kind::directory && live_kind(entry) == Kind::directory) {
    count_permissions(version, entry.live->content);
  } else if ((removes ? live_kind(entry) : version.content.kind) == Kind::directory) {
    ++view_.directories;
  } else if (removes) {
    add(view_.removed, "removed");
  } else {
    if (exists(entry)) {
      add(view_.reverted, "reverted");
    } else {
      add(view_.restored, kChangeRestored);
    }
  }
}

void Restorer::count_space(const FoundVersion& version, const PathEntry& entry) {
  const std::uint64_t bytes = Footprint::of_file(version.record.content.size).bytes;
  coming_bytes_ += bytes;
  largest_bytes_ = std::max(largest_bytes_, bytes);
  if (exists(entry)) going_bytes_ += Footprint::of_file(entry.live->content.size).bytes;
  if (!order_.as.empty()) return;
  for (const NodeId& member : version.at_hand_on) at_hand_bytes_[member] += bytes;
}

// Contents that the member already stores need no new space, except for a moment while they are
// copied. The estimate allows for one such copy of the largest file.
void Restorer::report_estimate(const HistoryView::SpaceEstimate& space) {
  const std::uint64_t at_hand = std::max(at_hand_bytes_[space.member], largest_bytes_);
  const std::uint64_t needed = space.needed_bytes + coming_bytes_ - (at_hand - largest_bytes_);
  view_.space.push_back({space.member, needed, space.free_bytes, going_bytes_});
}

// Reports that a directory gets its old permissions back. This is listed first, because it may
// expose the directory's newer files to more users.
void Restorer::count_permissions(const Record& directory, const Content& live) {
  ++view_.reverted;
  const std::uint32_t mode = directory.content.mode;
  std::string what = mode == live.mode ? "owner or attributes reverted"
                                       : fmt::format("mode {:o} reverted to {:o}", live.mode, mode);
  if (view_.changes.size() == limits::history_listed) view_.changes.pop_back();
  view_.changes.insert(view_.changes.begin(), {directory.path + '/', std::move(what)});
}

// A plan with another exposure has to be confirmed anew.
void Restorer::report_exposure(const std::string& path, std::string why) {
  add_to_digest({.path = path}, {});
  if (view_.exposures.size() < limits::history_listed)
    view_.exposures.push_back({path, std::move(why)});
}

void Restorer::report_failure(const std::string& path, std::string why) {
  HistoryView::add(view_.failed, view_.failures, {path, std::move(why)});
}

// A path fails if it is *stuck* (a reported problem keeps its version from reaching the disk), or
// after a timeout. The timeout is needed because a member that sends the contents very slowly, or
// keeps the path pending, never makes it count as stuck. A path that finds no free space is checked
// again at the end, because later removals may free some. It then waits for as long as the number
// of pending paths keeps falling.
std::size_t Restorer::poll_unapplied() {
  constexpr std::uint64_t kRestoreTimeoutMs = 600'000, kMinBytesPerMs = 100, kSecondTurnMs = 20'000;
  constexpr std::size_t kMaxPostponed = 32'768;
  const std::uint64_t now_ms = folder_.now_ms();
  if (folder_.counts().pending < least_pending_) {
    least_pending_ = folder_.counts().pending;
    progress_ms_ = now_ms;
  }
  for (; !unapplied_.empty(); unapplied_.pop_front(), first_since_ms_ = kNever) {
    const auto& [path, size] = unapplied_.front();
    first_since_ms_ = std::min(first_since_ms_, now_ms);
    const bool is_late = now_ms > first_since_ms_ + kRestoreTimeoutMs + size / kMinBytesPerMs;
    const bool lacks_space = folder_.problems.lacks_space(path);
    if (const auto& live = folder_.peek(path).live; live && live->cause == Cause::loss) {
      report_failure(path, "no server could send its content");
      continue;
    }
    if (!folder_.peek(path).pending() || folder_.problems.is_unsupported(path)) continue;
    if (lacks_space && !is_finished_ && postponed_.size() < kMaxPostponed)
      postponed_.push_back(unapplied_.front());
    else if (lacks_space ? now_ms > progress_ms_ + kSecondTurnMs
                         : is_late || folder_.problems.is_stuck(path))
      report_failure(path, "it has not arrived yet; see: syncline status");
    else
      break;
  }
  return unapplied_.size();
}

}  // namespace syncline::core
