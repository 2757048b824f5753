#include "node/replica/applier/applier.h"

#include "node/replica/applier/lost_content.h"
#include "node/replica/base/access_rules.h"
#include "protocol/check.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxLocalCopies = 4;
constexpr unsigned kFailuresUntilCopy = 2;
// One sync, or the end of one job on a directory, can end the wait of all tasks at once.
constexpr std::size_t kResumedPerTick = 256;

static std::optional<Dot> dot_on_disk(const PathEntry& entry) {
  return entry.disk ? std::optional(entry.disk->dot) : std::nullopt;
}

Applier::Applier(FolderScope& folder, Tasks& tasks, Budget& budget, Contents& contents,
                 Observer& observer, IntentLog& intents, Durability& durability, const Peers& peers)
    : backlog(folder, budget),
      retries(folder, tasks, backlog),
      space(folder, tasks, contents, backlog, retries),
      rules(folder, *this, peers),
      renames(folder, tasks, observer.crash, intents, durability, rules),
      folder_(folder),
      tasks_(tasks),
      budget_(budget),
      contents_(contents),
      observer_(observer),
      intents_(intents),
      durability_(durability),
      peers_(peers) {}

void Applier::begin(const Record& version, Payload payload, TransferGrant grant,
                    std::uint64_t since_ms) {
  CHECK(!tasks_.contains(version.path), version.path);
  Task& task =
      tasks_.try_emplace(version.path, budget_, version, std::move(payload), grant, since_ms)
          .first->second;
  task.began_on = dot_on_disk(folder_.peek(version.path));
  if (folder_.problems.is_name_taken(version.path)) {
    check_name(task);
  } else {
    find_content(task);
  }
}

// Retries a path whose name is taken by another spelling on a case-insensitive disk. That may last
// for years, so the retry only checks the name, and does not fetch the content.
void Applier::check_name(Task& task) {
  const std::string& path = task.target.path;
  const auto done = [this, &task, &path](const Result<Staged>& free) {
    // The other spelling is gone, so the path is scheduled again like any other.
    if (RULE(freed_name_is_scheduled, free)) {
      folder_.problems.clear_stuck(path);
      folder_.post(path, PathChanged{});
    } else if (RULE(taken_name_stays_reported, free.error().code == Error::Code::unsupported)) {
      // The name is still taken, so the path stays on the list of those to check again.
      on_unsupported(task.target, free.error().message, true);
    }
    end(task);
  };
  folder_.jobs.start<Result<Staged>>(path, Priority::ordinary, CheckNameJob{path}, done);
}

// Tries the next source, the cheapest first: the bytes that came with the version, a file on this
// disk, a delta, a peer.
void Applier::find_content(Task& task) {
  const std::string& path = task.target.path;
  const Content& content = task.target.content;
  if (content.kind != Kind::file || task.payload.bytes) return apply(task);
  const Content old = disk_state(folder_.peek(path)).content;
  if (same_bytes(old, content)) return apply(task);
  if (content.size == 0) {
    task.payload.bytes.emplace();
    return apply(task);
  }
  // If another task is *staging* the same content (writing it to a private temporary file), this
  // one goes on when end() passes the lock to it.
  if (!contents_.locks.acquire(path, content.hash)) return;
  if (!task.local_copies)
    task.local_copies = folder_.index.paths_with(folder_.id, content.hash, kMaxLocalCopies);
  if (!task.local_copies->empty()) {
    if (try_move(task)) return;
    // A new release of a site consists mostly of copies. Like pushed files, they wait at their
    // writer only if this node stops acknowledging them while its workers are busy.
    if (content.size <= limits::inline_content_bytes && task.staging_priority < Priority::bulk)
      task.writing_bytes.set(kApplyOverheadBytes + content.size);
    stage(task, StageCopyJob{content.hash, content.size, task.local_copies->back()});
    return task.local_copies->pop_back();
  }
  if (contents_.kept.may_have(content.hash) && !std::exchange(task.tried_kept, true))
    return take_kept(task);
  const bool has_base =
      !task.target.base.is_zero() && old.kind == Kind::file && old.hash == task.target.base;
  if (!task.payload.delta || !has_base) return fetch(task, has_base);
  task.tried_delta = true;
  task.payload_bytes.set(0);
  stage(task, StageDeltaJob{content.hash, content.size, path,
                            *std::exchange(task.payload.delta, std::nullopt)});
}

// A task never ends while its job runs, so handlers may hold a reference to it.
void Applier::stage(Task& task, Jobs::Work job) {
  folder_.jobs.start<Result<Staged>>(
      content_strand(task.target.content.hash), task.staging_priority, std::move(job),
      [this, &task](const auto& result) { on_staged(task, result); });
}

// Takes the content from a stored past version. A small file is read into memory, which is cheaper
// than a staged copy, and the apply verifies its hash. If that fails, the retry makes a staged copy
// after all, because that also removes a damaged source.
void Applier::take_kept(Task& task) {
  const Content& content = task.target.content;
  if (content.size > limits::range_bytes || retries.failures(task.target.path) > 0 ||
      budget_.payload_bytes + content.size > Budget::kMaxPayloadBytes / 2 ||
      !contents_.history.table.keeps(content.hash))
    return stage(task, StageCopyJob{content.hash, content.size, ""});
  task.payload_bytes.set(task.payload.size() + content.size);
  const ReadJob job{.version = content.hash, .size = static_cast<std::uint32_t>(content.size)};
  folder_.jobs.start<Result<SharedBytes>>("", Priority::ordinary, job,
                                          [this, &task](const auto& bytes) {
                                            if (bytes) task.payload.bytes = *bytes;
                                            find_content(task);
                                          });
}

void Applier::on_staged(Task& task, const Result<Staged>& result) {
  task.writing_bytes.set(0);
  // No other source would fit on a full disk either, so the task waits for space.
  if (RULE(full_disk_ends_staging, !result && result.error().code == Error::Code::full))
    return fail_for_space(task, task.target.content.size);
  if (!result) {
    // The job removes a damaged stored version. If a conflict needs it, it must be fetched again.
    if (task.tried_kept) contents_.kept.recheck(task.target.content.hash);
    return find_content(task);
  }
  task.signature = result->signature;
  apply(task);
}

void Applier::fetch(Task& task, bool has_base) {
  const Record& target = task.target;
  FetchRequest request{.path = target.path,
                       .hash = target.content.hash,
                       .size = target.content.size,
                       .priority = task.transfer_priority};
  request.kind = transfer_kind_of(target, folder_.env.now.wall_ms);
  const bool is_overwrite = disk_kind(folder_.peek(target.path)) == Kind::file;
  request.signature_for = is_overwrite ? SignatureFor::overwrite : SignatureFor::new_file;
  // The first attempt prefers the version's writer. After a failure any peer may be asked, because
  // the writer's copy may be damaged.
  if (!retries.contains(target.path)) request.version = author_of(target);
  // A large file was edited, and this disk has its previous content. So ask for a delta, but only
  // once.
  if (RULE(delta_is_asked_for, !std::exchange(task.tried_delta, true) && has_base &&
                                   request.size >= limits::signature_min_file_bytes))
    request.delta_base = target.base;
  request.done = [this, &task](const FetchResult& result) { on_fetched(task, result); };
  // The same content is already being fetched for a conflict or for the history. Try again later.
  if (RULE(busy_fetch_is_retried, !contents_.fetcher.start(std::move(request)))) retry(task);
}

static Problems::Search search_of(const FetchResult& result) {
  if (result.denied_by_linked) return Problems::Search::denied;
  // The file keeps changing on the peer that has it, as a log does.
  if (RULE(not_now_is_an_answer, result.answered_by_linked)) return Problems::Search::postponed;
  return Problems::Search::incomplete;
}

void Applier::on_fetched(Task& task, const FetchResult& result) {
  if (result.ok) {
    (result.is_delta ? task.payload.delta : task.payload.bytes) = result.bytes;
    task.payload_bytes.set(task.payload.size());
    task.signature = result.signature;
    return result.is_delta ? find_content(task) : apply(task);
  }
  const Record target = task.target;
  // The download has filled the disk. Remove the partial file, so that smaller files still fit.
  if (RULE(full_disk_ends_fetch, result.disk_error && result.disk_error->code == Error::Code::full))
    return fail_for_space(task, target.content.size);
  if (result.disk_error && result.disk_error->code == Error::Code::not_found) {
    on_download_lost(target.path);
    return end(task);
  }
  // After a power loss in the whole farm, the first server that is up has to serve the site. So a
  // file that only the others can have must not keep it from becoming ready for seven attempts.
  const bool is_lone_survivor =
      folder_.index.after_power_loss() && peers_.empty() && retries.failures(target.path) > 0;
  if (result.disk_error)
    space.on_error(target.path);
  else if (folder_.problems.is_unavailable(target.path) ||
           RULE(unavailable_path_is_reported,
                retries.failures(target.path) + 1 == kFailuresUntilStuck) ||
           RULE(lone_survivor_does_not_wait, is_lone_survivor))
    // No peer has delivered the content in several attempts, so `status` lists the path.
    folder_.problems.report_unavailable(target.path, search_of(result));
  retry(task, peers_.empty() || result.disk_error ? kMaxRetryMs : kMinRetryMs);
  // Every member has answered that it lacks the content, so the version may have to be given up.
  if (RULE(denied_bytes_are_lost, result.denied_by_all))
    on_content_lost(folder_, contents_, target.path, target.content.hash);
}

void Applier::set_urgent(const std::string& path, bool urgent) {
  if (!urgent) {
    folder_.urgent.extract(path);
    return;
  }
  folder_.urgent.insert(path);
  if (const auto task = tasks_.find(path); task != tasks_.end())
    contents_.fetcher.expedite(task->second.target.content.hash);
}

void Applier::cancel_fetch(const std::string& path, const Content& wanted) {
  Task& task = tasks_.at(path);
  const Hash128& hash = task.target.content.hash;
  const FetchRequest* fetch = contents_.fetcher.find(hash);
  if (hash == wanted.hash || !fetch || fetch->purpose != FetchPurpose::apply || fetch->path != path)
    return;
  contents_.fetcher.cancel(hash);
  end(task);
}

// True if the path has `content`, is to be deleted, and nothing else needs its file. An access rule
// is needed until the files beside it have gone.
bool Applier::is_move_source(const std::string& path, const Content& content) {
  const PathEntry entry = folder_.get(path);
  return entry.pending() && !exists(entry) && entry.disk->state.content == content &&
         !is_access_rule(path) && !tasks_.contains(path) && !observer_.is_publishing(path) &&
         !renames.covers(path) && !folder_.index.conflict_needs(content.hash) &&
         !folder_.paths.update_hold(path);
}

// Gives a deleted path a task that waits for the job of another path, which removes it. Returns
// null if the IntentLog is full.
Task* Applier::begin_removal(const std::string& path) {
  const PathEntry entry = folder_.get(path);
  const auto intent = intents_.begin_apply(*entry.live);
  if (!intent) return nullptr;
  const std::uint64_t since_ms = retries.since_ms(path, folder_.now_ms());
  Task& removal =
      tasks_.try_emplace(path, budget_, *entry.live, Payload{}, TransferGrant{}, since_ms)
          .first->second;
  removal.began_on = dot_on_disk(entry);
  removal.applying = true;
  removal.expected = entry.disk->state;
  removal.intent = intent;
  return &removal;
}

// Applies another node's rename of a file as one move, instead of a copy and a deletion. The old
// path gets a task that waits for this job. Returns false if the content has to be copied.
bool Applier::try_move(Task& task) {
  const std::string path = task.target.path;
  if (std::exchange(task.tried_move, true) || is_on_disk(folder_.peek(path))) return false;
  // After repeated failures, copy the file instead. Each attempt to move it postpones the deletion
  // of the source, and the source itself may be what blocks the new path.
  if (RULE(failed_move_becomes_copy, retries.failures(path) >= kFailuresUntilCopy)) return false;
  const auto found = std::ranges::find_if(*task.local_copies, [&](const std::string& copy) {
    return is_move_source(copy, task.target.content) &&
           !RULE(file_is_copied_into_cache, folder_.enters_cache(copy, task.target));
  });
  if (found == task.local_copies->end()) return false;
  const std::string source = *found;
  if (!begin_removal(source)) return false;
  task.moved_from = source;
  apply(task);
  return true;
}

// True if the index has recorded another state of the disk since the task began, such as an
// application's write. The task's version may have lost against that write. Also true if the task
// would leave a directory more open than the live version has it.
bool Applier::is_outdated(const Task& task) const {
  const PathEntry& entry = folder_.peek(task.target.path);
  return !entry.behind() || dot_on_disk(entry) != task.began_on ||
         RULE(wider_mode_is_not_applied,
              closes_directory(task.target.content, entry.live->content));
}

void Applier::on_turn(const std::string& path) {
  if (!tasks_.contains(path)) return renames.on_turn(path);
  resumable_.push_back(path);
  resume();
}

void Applier::resume() {
  for (; !resumable_.empty(); ++resumed_) {
    if (RULE(tasks_resume_in_slices, resumed_ >= kResumedPerTick)) return;
    Task& task = tasks_.at(resumable_.front());
    resumable_.pop_front();
    apply(task);
  }
}

void Applier::tick() {
  resume();
  resumed_ = 0;
}

// True if a directory above the path has yet to be closed. Its task may be waiting for a retry, or
// still be applying an earlier version.
static bool is_in_unclosed_directory(const FolderScope& folder, const Tasks& tasks,
                                     std::string_view path) {
  for (auto above = parent_of(path); !above.empty(); above = parent_of(above)) {
    const PathEntry& entry = folder.peek(above);
    if (!entry.pending() || folder.problems.is_stuck(above)) continue;
    const auto task = tasks.find(above);
    if (closes_directory(disk_state(entry).content, entry.live->content) ||
        (task != tasks.end() && closes_directory(task->second.target.content, entry.live->content)))
      return true;
  }
  return false;
}

void Applier::apply(Task& task) {
  const Record& target = task.target;
  // An application wrote to the path while the task was fetching or waiting. Start over with
  // whichever version has won.
  if (RULE(outdated_task_begins_again,
           is_outdated(task) ||
               (!task.moved_from.empty() && is_outdated(tasks_.at(task.moved_from))))) {
    folder_.post(target.path, PathChanged{});
    return end(task);
  }
  const PathEntry entry = folder_.get(target.path);
  // The rules judge a deletion by what it removes, because they may include only directories.
  const bool is_deletion = RULE(deletion_has_removed_kind, target.content.kind == Kind::deleted);
  const Kind kind = is_deletion ? disk_kind(entry) : target.content.kind;
  // The path was excluded from syncing after the task began, for example by a new ignore rule.
  if (RULE(hold_stops_apply,
           folder_.paths.update_hold(target.path) || folder_.policy.ignores(target.path, kind)))
    return end(task);
  // The path's directory has been deleted with its access rule since the task began.
  if (RULE(task_waits_for_lost_rule, rules.holds_back(target, entry))) return end(task);
  const bool has_waited = task.intent.has_value();
  if (!has_waited && needs_sync(task, entry)) return await_sync(task, entry);
  const bool keeps_directory =
      disk_kind(entry) == Kind::directory && target.content.kind == Kind::directory;
  if (!folder_.table.begin_apply(target.path, task.moved_from, keeps_directory)) return;
  const bool brings_data =
      target.content.kind == Kind::file && !same_data(disk_state(entry).content, target.content);
  if (RULE(file_waits_until_directory_is_closed,
           brings_data && is_in_unclosed_directory(folder_, tasks_, target.path)))
    return retry(task);
  start_job(task, entry);
}

void Applier::await_sync(Task& task, const PathEntry& entry) {
  folder_.table.end_apply(task.target.path);  // do not block reads of the path during the sync
  const Content &content = task.target.content, old = disk_state(entry).content;
  if (task.payload.bytes && needs_bytes(content) && !same_bytes(old, content))
    return stage_payload(task);
  task.intent = intents_.begin_apply(task.target);
  if (!task.intent) return retry(task);
  // Record now that the history keeps the replaced file, so that the same sync makes that record
  // durable before the job moves the file there.
  if (needs_bytes(old) && !same_bytes(old, content))
    contents_.history.retain(*entry.disk, task.target);
  awaiting_sync_.emplace_back(durability_.request(), &task);
}

// Writes bytes from memory to a staging file before the task waits for the sync. So one sync of the
// file system covers all waiting tasks, instead of one fsync for each.
void Applier::stage_payload(Task& task) {
  const Content& content = task.target.content;
  // If another task is staging the same content, this one goes on when end() passes the lock to it.
  if (!contents_.locks.acquire(task.target.path, content.hash)) return;
  task.writing_bytes.set(kApplyOverheadBytes + task.payload.bytes->size());
  StageBytesJob job{content.hash, content.size, *std::exchange(task.payload.bytes, std::nullopt)};
  const auto done = [this, &task](const Result<Staged>& result) {
    task.writing_bytes.set(0);
    task.payload_bytes.set(task.payload.size());
    if (result || result.error().code == Error::Code::full) return on_staged(task, result);
    // The bytes that the peer sent do not match their hash. That is not the disk's fault.
    if (RULE(bad_payload_is_fetched_again, result.error().code == Error::Code::invalid))
      return retry(task);
    on_disk_error(task.target.path, result.error().message, problem_kind_of(result.error()));
    end(task);
  };
  folder_.jobs.start<Result<Staged>>(content_strand(content.hash), Priority::ordinary,
                                     std::move(job), done);
}

void Applier::on_durable() {
  renames.on_durable();
  while (!awaiting_sync_.empty() && durability_.is_durable(awaiting_sync_.front().first)) {
    resumable_.push_back(awaiting_sync_.front().second->target.path);
    awaiting_sync_.pop_front();
  }
  resume();
}

void Applier::retry(Task& task, std::uint64_t min_delay_ms) {
  retries.add(task.target.path, min_delay_ms);
  end(task);
}

void Applier::end(Task& task) {
  const auto ended = tasks_.extract(task.target.path);  // keeps `task` alive
  const std::string& path = ended.key();
  const Hash128& hash = task.target.content.hash;
  end_intent(task);
  if (!task.moved_from.empty()) on_not_moved(task.moved_from, std::nullopt);
  if (contents_.locks.holds(path, hash)) {
    if (const auto next = contents_.locks.release(hash)) folder_.post(*next, LockGranted{});
    const PathEntry& entry = folder_.peek(path);
    if (!entry.live || entry.live->content.hash != hash) contents_.fetcher.drop_staged(hash);
  }
  folder_.table.end_apply(path);
  renames.on_task_ended(path);
  folder_.post(path, TaskEnded{task.target.dot});
}

void Applier::end_intent(Task& task) {
  if (task.intent) intents_.end_apply(*std::exchange(task.intent, std::nullopt));
}

void Applier::forget_intents() {
  for (auto& [path, task] : tasks_) end_intent(task);
  renames.forget_all();
}

void Applier::check_task(const InvariantCheck& expect, const Task& task) const {
  const std::string& path = task.target.path;
  expect(task.payload.size() <= task.payload_bytes.amount(),
         "a task is charged for the bytes that it has in memory", path);
  expect(task.writing_bytes.amount() == 0 || task.applying ||
             contents_.locks.holds(path, task.target.content.hash),
         "a task is charged for writing only while it applies or stages", path);
  expect(!task.applying || task.intent, "an apply has an intent", path);
  if (task.moved_from.empty()) return;
  const auto source = tasks_.find(task.moved_from);
  expect(source != tasks_.end() && source->second.applying,
         "the source of a move has a task that waits for the move", path);
}

void Applier::check_syncs(const InvariantCheck& expect) const {
  if (awaiting_sync_.empty()) return;
  std::set<const Task*> unlisted;
  for (const auto& [path, task] : tasks_) unlisted.insert(&task);
  Durability::Ticket previous = 0;
  for (const auto& [ticket, task] : awaiting_sync_) {
    expect(previous <= ticket, "the tasks wait for their syncs by ascending ticket");
    previous = ticket;
    if (!expect(unlisted.erase(task) == 1,
                "a task that waits for a sync exists, and is listed once"))
      continue;
    const std::string& path = task->target.path;
    expect(
        task->intent && !task->applying && folder_.table.step_of(path) != PathTable::Step::applying,
        "a task that waits for a sync has an intent, but no job and no claim", path);
  }
}

void Applier::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Applier");
  const auto is_claimed = [&](const std::string& path) {
    return folder_.table.step_of(path) == PathTable::Step::applying;
  };
  // The source of a move and a directory's rules count as applying, but have no job of their own.
  std::set<std::string_view> sources;
  for (const auto& [path, task] : tasks_) {
    if (!task.moved_from.empty()) sources.insert(task.moved_from);
    sources.insert(task.rules.begin(), task.rules.end());
  }
  std::size_t light_jobs = 0;
  for (const auto& [path, task] : tasks_) {
    check_task(expect, task);
    if (!task.applying || sources.contains(path)) continue;
    light_jobs += task.is_light();
    expect(is_claimed(path) && (task.moved_from.empty() || is_claimed(task.moved_from)),
           "an apply job has claimed its paths", path);
  }
  expect(light_jobs_ == light_jobs, "light_jobs_ counts the running jobs that write no data");
  for (const std::string& path : folder_.table.claimed_below("")) {
    expect(!is_claimed(path) || tasks_.contains(path) || renames.is_moving(path),
           "each claim for an apply belongs to a task or a rename", path);
  }
  check_syncs(expect);
  for (const std::string& path : resumable_)
    expect(tasks_.contains(path) && !tasks_.at(path).applying, "a resumable task has no job", path);
}

}  // namespace syncline::core
