#include "node/replica/contents/kept_versions.h"

#include "node/replica/base/priority_of.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxKeepJobs = 4;
// Thousands of conflicts can be closed at once, and their contents then fall due together.
constexpr std::size_t kMaxDropJobs = 256;
constexpr unsigned kLoserDenials = 3;
// How often to ask again for contents that only an absent member has. If the cluster has forgotten
// that member by then, the conflict can be closed.
constexpr std::uint64_t kAskAbsentMs = 300'000;
constexpr std::string_view kCannotKeep = "cannot keep the losing version of a conflict: ";
constexpr const char* kOverBudget =
    "open conflicts have used up the disk space reserved for them; see: syncline conflicts";

// Calls `done` only if the conflict is still open.
template <class Outcome>
void KeptVersions::start_job(const Record& loser, Priority priority, Jobs::Work work,
                             void (KeptVersions::*done)(const Record&, const Outcome&)) {
  ++running_;
  const auto handler = [this, loser, done](const Outcome& outcome) {
    --running_;
    if (folder_.ledger.conflicts.find_open(folder_.id, loser.path, loser.dot))
      return (this->*done)(loser, outcome);
    clear_problem(loser.path);
    // Other conflicts with the same contents may have been relying on this job, so check them
    // again.
    recheck(loser.content.hash);
  };
  folder_.jobs.start<Outcome>(content_strand(loser.content.hash), priority, std::move(work),
                              handler);
}

void KeptVersions::on(const ConflictChanged& event) {
  const Record& loser = event.conflict.loser;
  if (loser.content.kind != Kind::file || loser.content.size == 0) return;
  if (event.conflict.resolved) return release(loser);
  // The peer that has opened the conflict may have the contents now, even if it denied that
  // earlier.
  if (event.opened_by_peer) fetcher_.forget_denials(loser.content.hash);
  queue_.push_back(loser);
}

void KeptVersions::on(const LoserArrived& event) {
  const Content& content = event.content;
  folder_.jobs.start_detached(content_strand(content.hash), Priority::ordinary,
                              StageBytesJob{content.hash, content.size, event.bytes, true});
}

void KeptVersions::recheck(const std::optional<Hash128>& content) {
  if (content && !folder_.index.conflict_needs(*content)) return;
  // The open ones are queued anew below. Each resolved one would cause another recheck, so that the
  // work would grow with the square of the number of conflicts.
  std::erase_if(queue_, [&](const Record& loser) {
    return RULE(loser_is_queued_once, loser.content.hash == content);
  });
  for (const Conflict& conflict : folder_.index.conflicts(folder_.id, false, SIZE_MAX)) {
    if (!content || conflict.loser.content.hash == *content) on(ConflictChanged{conflict});
  }
}

void KeptVersions::search_again() {
  for (auto& [due_ms, loser] : std::exchange(absent_, {})) queue_.push_back(std::move(loser));
}

void KeptVersions::tick(bool verify) {
  for (auto* later : {&retries_, &absent_}) {
    while (!later->empty() && later->begin()->first <= folder_.now_ms())
      queue_.push_back(std::move(later->extract(later->begin()).mapped()));
  }
  for (; !queue_.empty() && running_ < kMaxKeepJobs; queue_.pop_front()) {
    const Record& loser = queue_.front();
    const Hash128& hash = loser.content.hash;
    start_job(loser, Priority::ordinary, HasVersionJob{hash, verify, history_.table.keeps(hash)},
              &KeptVersions::on_checked);
  }
  drop_due();
}

void KeptVersions::on_checked(const Record& loser, const bool& found) {
  if (found) return clear_problem(loser.path);
  const Content& content = loser.content;
  const std::string source = folder_.path_with(content.hash);
  if (source.empty()) return fetch(loser);
  start_job(loser, priority_of_size(content.size),
            StageCopyJob{content.hash, content.size, source, true}, &KeptVersions::on_copied);
}

void KeptVersions::on_copied(const Record& loser, const Result<Staged>& result) {
  if (result || result.error().code == Error::Code::full) return on_stored(loser, result);
  // Applying another version may have moved the source into the kept versions meanwhile.
  if (folder_.path_with(loser.content.hash).empty()) return queue_.push_back(loser);
  fetch(loser);
}

void KeptVersions::on_stored(const Record& loser, const Result<Staged>& result) {
  if (result) return clear_problem(loser.path);
  const Error& error = result.error();
  folder_.problems.report(
      loser.path,
      std::string(kCannotKeep) + (error.code == Error::Code::full ? kNoSpace : error.message),
      error.code == Error::Code::refused ? ProblemKind::history_space : problem_kind_of(error),
      Problems::Subject::conflict_loser);
  retries_.emplace(folder_.now_ms() + kMaxRetryMs, loser);
}

void KeptVersions::fetch(const Record& loser) {
  if (!history_.conflicts.admits(loser.content.size))
    return on_stored(loser, fail(Error::Code::refused, kOverBudget));
  FetchRequest request{.path = loser.path,
                       .hash = loser.content.hash,
                       .size = loser.content.size,
                       .purpose = FetchPurpose::conflict};
  request.done = [this, loser](const FetchResult& result) { on_fetched(loser, result); };
  if (!fetcher_.start(std::move(request)))
    retries_.emplace(folder_.now_ms() + kMaxRetryMs / 5, loser);
}

void KeptVersions::on_fetched(const Record& loser, const FetchResult& result) {
  const Hash128& hash = loser.content.hash;
  if (result.ok && !result.bytes) return folder_.problems.withdraw(loser.path);
  const auto conflict = folder_.conflict_with(loser.path, hash);
  if (!conflict) return;
  if (result.ok)
    return start_job(conflict->loser, Priority::ordinary,
                     StageBytesJob{hash, loser.content.size, *result.bytes, true},
                     &KeptVersions::on_stored);
  if (result.denied_by_all && folder_.ledger.members.has_absent_writer(conflict->loser)) {
    fetcher_.forget_denials(hash);
    absent_.emplace(folder_.now_ms() + kAskAbsentMs, conflict->loser);
    return;
  }
  const unsigned denials = fetcher_.denials(hash);
  // Keep trying until all members have denied having the contents several times. A member may be
  // disconnected, or may have just joined and not finished its scan.
  if (RULE(loser_search_is_repeated, !result.denied_by_all || denials < kLoserDenials)) {
    retries_.emplace(folder_.now_ms() + (kMaxRetryMs << std::min(denials, 2U)), conflict->loser);
    return;
  }
  // No member has the contents. Most likely the file was overwritten before any peer had copied it.
  fetcher_.forget_denials(hash);
  folder_.env.warn(loser.path +
                   ": no server has the losing version any more, so its conflict is closed");
  folder_.ledger.conflicts.resolve(*conflict);
}

void KeptVersions::release(const Record& loser) {
  const Hash128& hash = loser.content.hash;
  clear_problem(loser.path);
  if (folder_.index.conflict_needs(hash)) return;
  if (const FetchRequest* fetch = fetcher_.find(hash);
      fetch && fetch->purpose == FetchPurpose::conflict)
    fetcher_.cancel(hash);
  fetcher_.drop_staged(hash);
  const auto restores = [&](const auto& task) { return task.second.target.content.hash == hash; };
  if (std::ranges::any_of(tasks_, restores)) pin(hash);
  drop_later(hash);
}

void KeptVersions::clear_problem(const std::string& path) {
  // Clear an earlier report that the loser could not be stored, for example on a full disk. Other
  // problems of the path stay.
  if (RULE(kept_loser_ends_problem,
           folder_.problems.is_about(path, Problems::Subject::conflict_loser)))
    folder_.problems.withdraw(path);
}

void KeptVersions::unpin(const Hash128& hash) {
  if (pinned_.erase(hash) > 0) drop_later(hash);
}

// The drop is delayed because a resolved conflict is often followed by another with the same
// contents.
void KeptVersions::drop_later(const Hash128& hash) {
  if (!is_needed(hash) && !is_dropping_.contains(hash)) schedule_drop(hash);
}

void KeptVersions::schedule_drop(const Hash128& hash) {
  is_dropping_[hash] = false;
  drops_.emplace(folder_.now_ms() + kMaxRetryMs, hash);
}

bool KeptVersions::is_being_dropped(const Hash128& hash) const {
  const auto it = is_dropping_.find(hash);
  return it != is_dropping_.end() && it->second;
}

void KeptVersions::drop_due() {
  const std::size_t running = is_dropping_.size() - drops_.size();
  for (std::size_t jobs = running; jobs < kMaxDropJobs && !drops_.empty(); ++jobs) {
    if (folder_.now_ms() < drops_.begin()->first) return;
    const Hash128 hash = drops_.extract(drops_.begin()).value().second;
    if (is_needed(hash)) {
      is_dropping_.erase(hash);
      continue;
    }
    const bool in_use = std::ranges::any_of(tasks_, [&](const auto& entry) {
      const Task& task = entry.second;
      return task.target.content.hash == hash ||
             (task.applying && task.expected.content.hash == hash);
    });
    if (in_use) {
      schedule_drop(hash);
      continue;
    }
    is_dropping_[hash] = true;
    const DropVersionJob job{hash, history_.table.keeps(hash)};
    folder_.jobs.start<FileOutcome>(content_strand(hash), Priority::ordinary, job,
                                    [this, job](const auto&) {
                                      is_dropping_.erase(job.hash);
                                      if (job.to_history) history_.drop_if_unreferenced(job.hash);
                                    });
  }
}

}  // namespace syncline::core
