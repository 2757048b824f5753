#include "node/replica/applier/renames.h"

#include "node/replica/base/access_rules.h"
#include "protocol/rule.h"

namespace syncline::core {

// A rename keeps about 500 bytes for each of its paths in memory.
constexpr std::size_t kMaxRenames = 2, kMaxRenamePaths = 262'144;
constexpr std::uint64_t kRenameSilenceMs = 500, kRenameTimeoutMs = 5'000;
// What ReplicaOptions::rename_records_per_timeout records add to these two timeouts.
constexpr std::uint64_t kMoreRenameSilenceMs = 1'000, kMoreRenameTimeoutMs = 50'000;

Renames::Rename* Renames::find(const std::string& path) {
  for (Rename& rename : renames_) {
    if (is_at_or_below(path, rename.from) || is_at_or_below(path, rename.to)) return &rename;
  }
  return nullptr;
}

bool Renames::is_worthwhile(const std::string& from, const std::string& to) {
  const auto overlap = [](std::string_view a, std::string_view b) {
    return is_at_or_below(a, b) || is_at_or_below(b, a);
  };
  if (!is_canonical_path(from) || from == kRootPath || overlap(from, to) ||
      renames_.size() >= kMaxRenames)
    return false;
  for (const Rename& other : renames_) {
    // A path can be part of only one rename. If a directory is moved out of one that is being
    // renamed, for example, its paths are applied one by one.
    if (RULE(renames_do_not_overlap, overlap(other.from, from) || overlap(other.from, to) ||
                                         overlap(other.to, from) || overlap(other.to, to)))
      return false;
  }
  // Before the first scan, during the recovery from a crash, and in a send-only or receive-only
  // folder, the directory may deliberately or unknowingly differ from the cluster. Such local
  // changes must not move to the new name.
  if (RULE(rename_needs_a_settled_folder, !folder_.scanned || folder_.policy.send_only() ||
                                              folder_.policy.receive_only() || folder_.recovering ||
                                              crash_.has_intents()))
    return false;
  const PathEntry source = folder_.get(from);
  const std::size_t enough = folder_.env.options.directory_rename_min_paths;
  return source.live && disk_kind(source) == Kind::directory && !is_on_disk(folder_.peek(to)) &&
         folder_.index.below(folder_.id, from, "", enough).size() >= enough;
}

// True for a file under the new name that has not come from the old one.
bool Renames::is_upload(const Rename& rename, const std::string& path) const {
  if (!is_below(path, rename.to) || live_kind(folder_.peek(path)) != Kind::file) return false;
  const Content old = disk_state(folder_.peek(rename.from + path.substr(rename.to.size()))).content;
  return !same_bytes(old, folder_.peek(path).live->content);
}

void Renames::on(const std::string& path, const VersionArrived& arrival) {
  if (!arrival.renamed_from.empty() && is_worthwhile(arrival.renamed_from, path))
    renames_.push_back({arrival.renamed_from, path, folder_.now_ms()});
  Rename* rename = find(path);
  if (!rename || rename->phase > Phase::checking) return;
  const bool old_name_lives = arrival.kind != Kind::deleted && is_at_or_below(path, rename->from);
  if (SHORTCUT(old_name_lives || ++rename->records > 2 * kMaxRenamePaths))
    rename->is_hopeless = true;
  rename->holds_up_users |= is_upload(*rename, path);
  rename->last_record_ms = folder_.now_ms();
  // The check may have paused for this very record, which came after the old directory's tombstone.
  if (RULE(record_wakes_rename, rename->has_tombstone)) rename->phase = Phase::checking;
}

bool Renames::defers_task(const Record& live) {
  Rename* rename = find(live.path);
  if (rename && folder_.urgent.contains(live.path)) rename->holds_up_users = true;
  if (rename && rename->phase == Phase::waiting && live.path == rename->from) {
    rename->has_tombstone = live.content.kind == Kind::deleted;
    rename->phase = Phase::checking;
    if (SHORTCUT(!rename->has_tombstone)) end(*rename);
  }
  return rename != nullptr;
}

void Renames::on_task_ended(const std::string& path) {
  Rename* rename = find(path);
  // The rename has waited for the tasks in its directories, and the last of them has ended.
  if (RULE(ended_apply_wakes_rename, rename && rename->has_tombstone &&
                                         rename->phase == Phase::waiting && !has_tasks(*rename)))
    rename->phase = Phase::checking;
}

void Renames::on_durable() {
  for (Rename& rename : renames_) {
    if (rename.has_tombstone && rename.phase == Phase::waiting) rename.phase = Phase::checking;
  }
}

bool Renames::has_tasks(const Rename& rename) const {
  const auto within = [&](const std::string& directory) {
    return tasks_.contains(directory) ||
           any_task_below(tasks_, directory, [](const Task&) { return true; });
  };
  return within(rename.from) || within(rename.to);
}

// True if the new directory has an access rule that would not move there with the old one.
static bool gains_rule(const FolderScope& folder, const std::string& from, const std::string& to) {
  const auto is_new = [&](const std::string& rule) {
    return exists(folder.peek(rule)) && !is_on_disk(folder.peek(from + rule.substr(to.size())));
  };
  return !find_rule_in(folder.index, folder.id, to, is_new).empty();
}

// True if the records say that what is on disk at `source` has moved to `target` unchanged.
bool Renames::has_moved(const PathEntry& source, const PathEntry& target) const {
  // The old path must await its deletion, and the new one its creation. That is not so for an
  // ignored file, for example, which must not move with its directory.
  const bool is_going = source.pending() || (source.held == Held::kept && is_leaf_on_disk(source));
  if (RULE(rename_needs_both_records,
           !is_going || exists(source) || !target.pending() || is_on_disk(target)))
    return false;
  for (const PathEntry* entry : {&source, &target}) {
    if (folder_.problems.is_unreadable(entry->live->path)) return false;
  }
  if (!folder_.policy.traits.refusal(target.live->path, target.live->content).empty()) return false;
  if (RULE(directory_is_copied_into_cache, folder_.enters_cache(source.live->path, *target.live)))
    return false;
  const Content& content = source.disk->state.content;
  if (content.kind == Kind::directory)
    return live_kind(target) == Kind::directory &&
           !closes_directory(content, target.live->content) &&
           !RULE(new_rule_stops_rename, gains_rule(folder_, source.live->path, target.live->path));
  return target.live->content == content &&
         (folder_.counts().open_conflicts == 0 || !folder_.index.conflict_needs(content.hash));
}

// Checks the next slice of the old directory's paths, and starts the job after the last one.
// Returns false if the directory cannot be renamed as a whole.
bool Renames::check_slice(Rename& rename) {
  rename.phase = Phase::waiting;
  // A task that began before the rename arrived may still change the directory.
  if (RULE(rename_waits_for_applies, rename.cursor.empty() && has_tasks(rename))) return true;
  const auto slice = folder_.index.below(folder_.id, rename.from, rename.cursor, kRenameSlice);
  if (slice.empty()) return start_job(rename);
  for (const auto& [path, source] : slice) {
    if (is_on_disk(source)) {
      const PathEntry target = folder_.get(rename.new_name(path));
      // Wait for the new path's record. The peer reads paths in parallel, so it may publish one
      // after the old directory's tombstone.
      if (RULE(rename_waits_for_new_names, !target.live)) return true;
      // A file that was edited after the rename must not appear under its new name with its old
      // bytes.
      if (RULE(changed_entry_stops_rename,
               !has_moved(source, target) || rename.inside->size() >= kMaxRenamePaths))
        return false;
      const DiskState& state = source.disk->state;
      rename.inside->push_back({path, state});
      OnDisk moved = as_version_if_equal(state, *target.live);
      rename.results.push_back({moved.dot, std::move(moved.context), moved.hlc, moved.revision});
    }
    rename.cursor = path;
  }
  rename.phase = Phase::checking;
  return true;
}

bool Renames::start_job(Rename& rename) {
  // The planned rename is saved in the IntentLog and synced to disk first, so that the node
  // recognises its own rename after a power loss.
  if (!rename.intent) {
    rename.intent = intents_.begin_rename(folder_.id, rename.from, rename.to);
    rename.sync = durability_.request();
  }
  if (!durability_.is_durable(rename.sync)) return true;
  const PathEntry source = folder_.get(rename.from), target = folder_.get(rename.to);
  if (!has_moved(source, target)) return false;
  if (RULE(lost_rule_stops_rename, rules_.lacks_rule_above(rename.to))) return false;
  rename.phase = Phase::moving;
  if (!folder_.table.begin_apply(rename.to, rename.from, false)) return true;
  ApplyJob job{{.path = rename.to,
                .content = target.live->content,
                .expect = {},
                .source = MovedDirectory{{rename.from, source.disk->state}, rename.inside}}};
  folder_.jobs.start<ApplyResult>(
      rename.to, Priority::ordinary, std::move(job),
      [this, &rename](const auto& result) { on_moved(rename, result); });
  return true;
}

void Renames::on_turn(const std::string& path) {
  Rename& rename = *find(path);
  if (!start_job(rename)) end(rename);
}

void Renames::on_moved(Rename& rename, const ApplyResult& result) {
  // The job has not moved the directory, so the index stays, and the paths are applied one by one.
  if (RULE(failed_rename_is_not_recorded, result.outcome != ApplyResult::Outcome::applied))
    return end(rename);
  rename.phase = Phase::recording;
  record(rename, rename.from, as_version_if_equal(result.disk, *folder_.get(rename.to).live));
}

void Renames::record(const Rename& rename, const std::string& path, OnDisk result) {
  folder_.paths.record_moved(path, rename.new_name(path), std::move(result));
  folder_.problems.clear(path);
}

void Renames::end(Rename& rename) {
  if (rename.intent) intents_.end_rename(*rename.intent);
  if (rename.phase >= Phase::moving) folder_.table.end_apply(rename.to);
  folder_.post(rename.to, RenameEnded{rename.from});
  if (rename.phase == Phase::recording) folder_.post(parent_of(rename.from), ChildRemoved{});
  renames_.remove_if([&](const Rename& other) { return &other == &rename; });
}

// Moving the files one by one costs nearly twice as much, so a large directory gets the time that
// its records need. But nobody's upload or request waits longer for that.
std::uint64_t Renames::give_up_ms(const Rename& rename) const {
  if (rename.is_hopeless) return 0;
  const bool is_extended = RULE(large_rename_gets_more_time, rename.records > 0) &&
                           !RULE(rename_yields_to_users, rename.holds_up_users);
  const auto share_of = [&](std::uint64_t ms) -> std::uint64_t {
    return is_extended ? ms * rename.records / folder_.env.options.rename_records_per_timeout : 0;
  };
  const std::uint64_t silence_ms = kRenameSilenceMs + share_of(kMoreRenameSilenceMs);
  const bool awaits_records = rename.phase == Phase::waiting && durability_.is_durable(rename.sync);
  return std::min(rename.begun_ms + kRenameTimeoutMs + share_of(kMoreRenameTimeoutMs),
                  awaits_records ? rename.last_record_ms + silence_ms : kNever);
}

void Renames::advance(Rename& rename) {
  // The job cannot be cancelled, and its handler refers to `rename`, so no timeout applies.
  if (RULE(moving_rename_has_no_deadline, rename.phase == Phase::moving)) return;
  if (rename.phase == Phase::recording) {
    const std::size_t upto = std::min(rename.inside->size(), rename.recorded + kRenameSlice);
    for (std::size_t& i = rename.recorded; i < upto; ++i) {
      const KnownFile& file = (*rename.inside)[i];
      MovedVersion& version = rename.results[i];
      record(rename, file.path,
             {file.disk, version.dot, std::move(version.context), version.hlc, version.revision});
    }
    if (upto == rename.inside->size()) end(rename);
  } else if (RULE(stalled_rename_is_given_up,
                  !folder_.scanned || folder_.now_ms() >= give_up_ms(rename) ||
                      (rename.phase == Phase::checking && !check_slice(rename)))) {
    // The folder has stopped, records are overdue, or not everything has moved. The paths must not
    // stay blocked, so they are applied one by one.
    end(rename);
  }
}

void Renames::tick() {
  for (auto next = renames_.begin(); next != renames_.end();) advance(*next++);
}

std::uint64_t Renames::next_tick_ms() const {
  std::uint64_t due = kNever;
  for (const Rename& rename : renames_) {
    if (rename.phase != Phase::moving)
      due = std::min(due, rename.phase == Phase::waiting ? give_up_ms(rename) : 0);
  }
  return due;
}

void Renames::forget_all() {
  for (const Rename& rename : renames_) {
    if (rename.intent) intents_.end_rename(*rename.intent);
  }
}

bool Renames::is_moving(const std::string& path) const {
  return std::ranges::any_of(renames_, [&](const Rename& rename) {
    return rename.phase >= Phase::moving && (path == rename.from || path == rename.to);
  });
}

std::size_t Renames::held_slots() const {
  std::size_t slots = 0;
  for (const Rename& rename : renames_) slots += rename.intent.has_value();
  return slots;
}

void Renames::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Renames");
  for (const Rename& rename : renames_) {
    for (const Rename& other : renames_) {
      const auto is_inside = [&](const std::string& path) {
        return is_at_or_below(path, other.from) || is_at_or_below(path, other.to);
      };
      expect(&other == &rename || (!is_inside(rename.from) && !is_inside(rename.to)),
             "the directories of two renames do not overlap", rename.to);
    }
    expect(
        rename.results.size() == rename.inside->size() && rename.recorded <= rename.results.size(),
        "each checked entry has one result", rename.to);
    if (rename.phase < Phase::moving) continue;
    expect(rename.intent && durability_.is_durable(rename.sync),
           "a directory moves only after its intent is durable", rename.to);
    expect(!has_tasks(rename), "a moving directory has no tasks under either name", rename.to);
  }
}

}  // namespace syncline::core
