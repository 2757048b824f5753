// The part of the Applier that starts the job which changes the disk, and records what it has done.
#include <ranges>

#include "node/replica/applier/applier.h"
#include "node/replica/base/access_rules.h"
#include "node/replica/observer/displaced_writes.h"
#include "protocol/rule.h"

namespace syncline::core {

// Up to this many jobs that write no data (see Task::is_light()) run at normal priority. Further
// ones run in the background, so that they do not delay uploads.
constexpr std::size_t kMaxPromptLightJobs = 16;

using Outcome = ApplyResult::Outcome;

// Returns what the job should expect on the disk. For a placeholder (a file that belongs to no
// version), the index may name the right owner although the file has another. Leaving the owner out
// makes the job set it.
static DiskState state_to_expect(const PathEntry& entry, const Content& target) {
  DiskState state = disk_state(entry);
  if (shown(entry) != Shown::placeholder || !same_but_for_mtime(state.content, target))
    return state;
  Metadata metadata = metadata_of(state.content);
  metadata.user.clear();
  metadata.group.clear();
  set_metadata(state.content, std::move(metadata));
  return state;
}

// Decides what becomes of the file that the task replaces. Returns nullopt if it has to wait,
// because an earlier copy of that file is just being erased.
std::optional<ApplyRequest> Applier::request_for(Task& task, const PathEntry& entry) {
  const Record& target = task.target;
  task.expected = disk_state(entry);
  const Content& old = task.expected.content;
  const bool loses_bytes = needs_bytes(old) && !same_bytes(old, target.content);
  task.keep_displaced = loses_bytes && folder_.index.conflict_needs(old.hash);
  if (task.keep_displaced && contents_.kept.is_being_dropped(old.hash)) return std::nullopt;
  if (loses_bytes && contents_.history.is_being_dropped(old.hash)) return std::nullopt;
  task.to_history = loses_bytes && contents_.history.retain(*entry.disk, target);
  return ApplyRequest{.path = target.path,
                      .content = target.content,
                      .expect = state_to_expect(entry, target.content),
                      .keep = task.keep_displaced ? Keep::for_conflict
                              : task.to_history   ? Keep::in_history
                                                  : Keep::nothing,
                      .yields = folder_.policy.receive_only()};
}

// Has the job remove the access rules that have only stayed for the task's directory.
void Applier::add_rules(Task& task, ApplyRequest& request) {
  find_rule_in(folder_.index, folder_.id, task.target.path, [&](const std::string& rule) {
    const PathEntry entry = folder_.get(rule);
    if (!is_leaf_on_disk(entry) || tasks_.contains(rule) ||
        folder_.policy.hold_for(rule, entry) != Held::kept)
      return false;
    Task* removal = begin_removal(rule);
    auto removes = removal ? request_for(*removal, entry) : std::nullopt;
    if (removes) {
      request.rules.push_back(*std::move(removes));
      task.rules.push_back(rule);
    } else if (removal) {
      end(*removal);
    }
    return false;
  });
}

void Applier::finish_rules(Task& task, const ApplyResult& result) {
  for (const auto& [rule, removed] : std::views::zip(task.rules, result.rules)) {
    if (removed.outcome == Outcome::applied) record_success(tasks_.at(rule), removed);
    if (removed.outcome == Outcome::changed) folder_.table.mark(rule);
    rules.on_changed(rule);  // now, because the tasks that have waited for this job go on first
  }
  for (const std::string& rule : std::exchange(task.rules, {})) end(tasks_.at(rule));
}

void Applier::start_job(Task& task, const PathEntry& entry) {
  const Record& target = task.target;
  const bool undoable = is_undoable(task, entry);
  auto prepared = request_for(task, entry);
  if (prepared && !task.intent) task.intent = intents_.begin_apply(target);
  if (!prepared || !task.intent) return retry(task);

  ApplyRequest& request = *prepared;
  request.undoable = undoable;
  if (!is_on_disk(entry)) name_parents(task, request);
  if (disk_kind(entry) == Kind::directory && target.content.kind != Kind::directory &&
      live_kind(entry) != Kind::directory)
    add_rules(task, request);
  // The rule's directory has been made anew elsewhere, but here it is still the old one.
  if (RULE(ignored_file_keeps_rule_of_replaced_directory,
           folder_.policy.has_rules() && is_leaf_on_disk(entry) && went_with_directory(target)))
    request.stays_for_ignored = folder_.policy.rules;
  if (!task.moved_from.empty()) {
    request.source = MovedFile{{task.moved_from, tasks_.at(task.moved_from).expected}};
  } else if (const auto& bytes = task.payload.bytes) {
    request.source = *bytes;
    if (!bytes->empty()) task.writing_bytes.set(kApplyOverheadBytes + bytes->size());
  }
  task.applying = true;
  if (task.is_light()) ++light_jobs_;
  Priority priority =
      task.payload.bytes ? Priority::ordinary : priority_of_short_job(task.transfer_priority);
  if (task.is_light() && light_jobs_ > kMaxPromptLightJobs) priority = Priority::background;
  folder_.jobs.start<ApplyResult>(target.path, priority, ApplyJob{std::move(request)},
                                  [this, &task](const auto& result) { on_job_done(task, result); });
}

void Applier::on_job_done(Task& task, const ApplyResult& result) {
  if (task.is_light()) --light_jobs_;
  folder_.table.end_apply(task.target.path);
  finish_rules(task, result);
  const bool tries_again = result.lacks_parent && !std::exchange(task.has_missed_parent, true);
  const std::string source = std::exchange(task.moved_from, {});
  if (source.empty() && !tries_again) return finish(task, result);
  if (result.outcome == Outcome::applied) {
    ApplyResult removed;
    removed.outcome = Outcome::applied;
    finish(task, result);
    return finish(tasks_.at(source), removed);
  }
  if (!source.empty()) on_not_moved(source, result.given_back);
  if (!tries_again && SHORTCUT(result.outcome != Outcome::no_content)) return finish(task, result);
  end_intent(task);
  task.applying = false;
  task.writing_bytes.set(0);
  record_parents(task, result);
  if (source.empty()) return apply(task);
  find_content(task);
}

// The source of a failed move becomes an ordinary deletion.
void Applier::on_not_moved(const std::string& source,
                           const std::optional<Fingerprint>& given_back) {
  const DiskState known = disk_state(folder_.peek(source));
  // Moving the file and moving it back has changed its ctime. The index must learn that, or damaged
  // bytes in the file would look like an application's edit.
  if (RULE(failed_move_refreshes_source,
           given_back && known.present() && known.fingerprint.inode == given_back->inode))
    folder_.paths.refresh(source, {known.content, *given_back, known.local});
  retry(tasks_.at(source));
}

// Handles a job that removed the old file, but could not put the new one in its place. An
// application that has created the path meanwhile has seen neither version. If the index still had
// the old one, that write would count as overwriting it, and an empty path as its deletion.
static void record_vacated(FolderScope& folder, Contents& contents, const Task& task,
                           const ApplyResult& result) {
  const std::string& path = task.target.path;
  const Content& old = task.expected.content;
  const PathEntry before{.disk = folder.peek(path).disk};
  folder.paths.vacate(path);
  folder.ledger.replace_signature(folder.id, path, old, {}, nullptr);
  // The job has moved the old file to the history, which may have erased that version meanwhile.
  if (RULE(vacated_past_version_is_dropped, task.to_history))
    contents.history.drop_if_unreferenced(old.hash);
  if (result.displaced)
    publish_displaced(folder, contents.kept, path, result.displaced->content, before);
}

void Applier::finish(Task& task, const ApplyResult& result) {
  const std::string& path = task.target.path;
  record_parents(task, result);
  if (result.outcome == Outcome::applied) record_success(task, result);
  if (result.outcome == Outcome::vacated) record_vacated(folder_, contents_, task, result);
  if (result.outcome == Outcome::full)
    return fail_for_space(task, same_bytes(task.expected.content, task.target.content)
                                    ? 0
                                    : task.target.content.size);
  on_outcome(task, result);
  if (stays_obstructed(task, result) || !result.made_parents.empty())
    folder_.ledger.revive_directories(folder_.id, path);
  end(task);
}

static bool denies_owner_access(const DiskState& state) {
  return state.content.kind == Kind::directory && state.local && (state.local->mode & 0700) != 0700;
}

void Applier::record_success(const Task& task, const ApplyResult& result) {
  const Record& target = task.target;
  const std::string& path = target.path;
  const bool deleted = target.content.kind == Kind::deleted;
  const PathEntry before{.disk = folder_.peek(path).disk};
  folder_.paths.record_applied(target, result.disk);
  retries.erase(path);
  folder_.ledger.replace_signature(folder_.id, path, task.expected.content, target.content.hash,
                                   task.signature.get());
  if (task.keep_displaced) contents_.kept.drop_later(task.expected.content.hash);
  // The history may have erased the replaced version while the job was moving its file there.
  if (task.to_history) contents_.history.drop_if_unreferenced(task.expected.content.hash);
  if (target.cause == Cause::restore) contents_.history.drop_second_copy(target.content);
  contents_.kept.unpin(target.content.hash);
  folder_.ledger.conflicts.resolve_repeated_by_live(folder_.id, path);
  folder_.progress_ms = folder_.now_ms();
  folder_.problems.clear_stuck(path);
  // A directory that was created in place, and not in staging, needs a read to learn its inode.
  if (target.content.kind == Kind::directory && result.disk.fingerprint.inode == 0)
    folder_.table.mark(path);
  if (folder_.policy.traits.keeps_access && denies_owner_access(task.expected)) {
    folder_.scan(path);  // until now, the directory's mode has locked the node out
    retries.expedite_all();
  }
  if (deleted) folder_.post(parent_of(path), ChildRemoved{});
  // An application wrote to the file just before the job swapped it out. That write must not be
  // lost.
  if (RULE(displaced_write_is_published, result.displaced))
    publish_displaced(folder_, contents_.kept, path, result.displaced->content, before);
}

}  // namespace syncline::core
