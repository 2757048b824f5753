#include "node/daemon/commands/folder/verifier.h"

#include <fmt/format.h>

#include "node/daemon/folders/unpublished.h"
#include "protocol/limits.h"
#include "storage/folder/names.h"
#include "storage/folder/set_aside.h"
#include "storage/folder/version_files.h"

namespace syncline {

constexpr std::size_t kVerifyBatch = 64;           // paths
constexpr std::chrono::seconds kPhaseTimeout{60};  // for the scan and for the repairs
constexpr std::size_t kMaxRepairs = 100'000;       // a further run repairs the rest
constexpr std::uint64_t kOverdueReadMs = 60'000;   // an ordinary upload is published sooner
// A batch ends with the file that reaches this size. So only one worker at a time is busy with a
// large file, and the others are free for transfers.
constexpr std::uint64_t kVerifyBatchBytes = 16 << 20;
constexpr std::chrono::milliseconds kVerifyClientTimeout{500};  // from a reply to the next request

void Verifier::verify(const VerifyRequest& request, ControlAnswer answer) {
  const bool running = runs_ > 0 && !run_.reply.done && !*run_.is_abandoned;
  if (request.run != 0 && request.run != runs_)
    return answer(fail(Error::Code::not_found, "that run has ended; run `syncline verify` again"));
  if (const auto f = folders_.named(request.folder); !f) return answer(std::unexpected(f.error()));
  if (request.run == 0 && running &&
      (run_.reply.repair != request.repair || run_.only_folder != request.folder))
    return answer(fail(Error::Code::busy,
                       "another `syncline verify` is running with different options; try again "
                       "when it has finished"));
  if (request.run == 0 && !running) {
    run_ = {};
    run_.reply.run = ++runs_;
    run_.reply.repair = request.repair;
    run_.only_folder = request.folder;
    run_.began_ms = current_time().wall_ms;
    for (const auto& f : folders_.all()) {
      if (!f->runner || !covers(*f)) continue;
      run_.folders.push_back(f->id());
      if (f->runner->stopped().empty()) f->runner->rescan(/*suspects_watcher=*/true);
    }
    begin(Phase::scanning);
  }
  clients_.add(std::move(answer), request.timeout_ms);
  if (run_.is_abandoned->exchange(false) && run_.phase == Phase::reading) read_more();
}

// Repairs that have begun are finished, because a damaged file may already have been removed.
void Verifier::on_idle() {
  if (clients_.empty() && run_.phase <= Phase::reading) *run_.is_abandoned = true;
}

bool Verifier::covers(const LocalFolder& folder) const {
  return run_.only_folder.empty() || folder.home.name == run_.only_folder;
}

// A scan whose reads hang would never end. Those reads are reported instead.
bool Verifier::is_scanning() {
  const bool is_due = Clock::now() >= run_.deadline;
  if (is_due) begin(Phase::scanning);
  return std::ranges::any_of(run_.folders, [&](FolderId id) {
    const FolderRunner* runner = folders_.runner(id);
    if (!runner || !runner->scanning()) return false;
    return !is_due || std::ranges::all_of(
                          driver_.replica().long_waits(id, current_time().mono_ms, kOverdueReadMs),
                          &LongWait::is_open);
  });
}

void Verifier::read_more() {
  if (*run_.is_abandoned) return;
  if (run_.phase == Phase::copying) return copy_more();
  while (run_.reading == 0 && !run_.folders.empty() && run_.error.empty()) {
    const FolderId id = run_.folders.front();
    const std::string stopped = driver_.replica().folder_stopped(id);
    if (const auto folder = folders_.slots()->get(id); folder && stopped.empty())
      read_batch(id, folder);
    else
      run_.error = "the folder is stopped: " + (stopped.empty() ? "it is not open" : stopped);
  }
  if (run_.reading > 0) return;
  if (!run_.error.empty()) run_.damages.clear();
  run_.reply.replacing = run_.damages.size();
  // The client prints this number before any file is replaced.
  if (!run_.damages.empty()) clients_.answer(true, [this] { return ControlReply(run_.reply); });
  begin(Phase::copying);
  copy_more();
}

void Verifier::begin(Phase phase) {
  run_.phase = phase;
  const bool is_timed = phase == Phase::scanning || phase == Phase::repairing;
  run_.deadline = is_timed ? Clock::now() + kPhaseTimeout : Clock::time_point::max();
  if (phase == Phase::comparing && run_.error.empty()) agreement_.start(run_.only_folder);
}

// Calls `take` on the loop with the result of `read`. The strand keeps applies off the file.
template <class Read, class Take>
void Verifier::on_worker(std::string strand, Read read, Take take) {
  ++run_.reading;
  const auto done = [this, take, run = runs_](const auto& result) {
    if (run != runs_) return;
    take(result);
    driver_.post(Tick{});
    if (--run_.reading == 0) read_more();
  };
  scheduler_.run(std::move(strand), Priority::background, read, done);
}

// Reads a folder's files first, then the losing versions of its conflicts.
void Verifier::read_batch(FolderId id, const std::shared_ptr<OpenFolder>& folder) {
  if (!run_.files_read) {
    if (run_.unread.empty()) {
      for (const auto& [path, entry] : driver_.index().below(id, "", run_.cursor, kVerifyBatch))
        run_.unread.push_back(run_.cursor = path);
    }
    if (!run_.unread.empty()) return read_files(id, folder);
    run_.files_read = true;
    run_.conflicts = driver_.index().conflicts(id, false, SIZE_MAX);
  }
  read_conflicts(folder);
  if (run_.reading > 0) return;
  run_.folders.pop_front();
  run_.cursor.clear();
  run_.files_read = false;
}

void Verifier::read_files(FolderId id, const std::shared_ptr<OpenFolder>& folder) {
  for (std::uint64_t bytes = 0; bytes < kVerifyBatchBytes && !run_.unread.empty();
       run_.unread.pop_front()) {
    const std::string path = run_.unread.front();
    const auto entry = driver_.index().get(id, path);
    if (!entry || !entry->disk || entry->disk->state.content.kind != Kind::file) continue;
    const DiskState known = entry->disk->state;
    bytes += known.content.size;
    const auto read = [=, is_abandoned = run_.is_abandoned, must_finish = run_.was_interrupted] {
      bool is_wanted = true;
      const auto goes_on = [&](std::uint64_t) { return is_wanted = must_finish || !*is_abandoned; };
      Observation seen = folder->folder->observe(path, known, Reading::always, goes_on);
      return is_wanted ? std::optional(std::move(seen)) : std::nullopt;
    };
    on_worker(path, read, [=, this](const std::optional<Observation>& seen) {
      if (seen) return take_file({id, path}, known, *seen);
      run_.unread.push_front(path);
      run_.was_interrupted = true;
    });
  }
}

void Verifier::read_conflicts(const std::shared_ptr<OpenFolder>& folder) {
  for (std::uint64_t bytes = 0;
       bytes < kVerifyBatchBytes && run_.reading < kVerifyBatch && !run_.conflicts.empty();
       run_.conflicts.pop_back()) {
    const Record loser = run_.conflicts.back().loser;
    if (loser.content.kind != Kind::file || loser.content.size == 0) continue;
    bytes += loser.content.size;
    const auto read = [this, folder, content = loser.content] {
      return is_kept_intact(*folder->folder, hash_key_, content.hash, content.size);
    };
    on_worker("#" + to_hex(loser.content.hash), read, [=, this](bool ok) { take_kept(loser, ok); });
  }
}

// Adds a path to a list of the reply. The path is absolute if the node has several folders.
void Verifier::list(std::vector<std::string>& paths, const PathKey& key) const {
  const LocalFolder* f = folders_.all().size() > 1 ? folders_.find(key.folder) : nullptr;
  if (paths.size() < limits::status_held)
    paths.push_back((f ? f->path() + "/" : "") + driver_.replica().shown(key.folder, key.path));
}

void Verifier::take_kept(const Record& loser, bool intact) {
  ++run_.reply.kept;
  driver_.replica().note_verified(loser.folder, loser.path, {loser.content, {}}, intact,
                                  current_time());
  if (intact) return;
  ++run_.reply.damaged_count;
  list(run_.reply.damaged, {loser.folder, loser.path});
  if (run_.reply.repair && run_.damages.size() < kMaxRepairs)
    run_.damages.push_back({{loser.folder, loser.path}, {loser.content, {}}, std::nullopt});
}

void Verifier::take_file(const PathKey& key, const DiskState& known, const Observation& seen) {
  VerifyReply& r = run_.reply;
  const Verdict verdict = verdict_of(known, seen);
  // The read finds the change, or lists the path as a problem.
  if (verdict == Verdict::unreadable || verdict == Verdict::changed) {
    driver_.replica().read_path(key.folder, key.path, nullptr, current_time());
    driver_.post(Tick{});
  }
  if (verdict == Verdict::unreadable) {
    ++r.unreadable_count;
    return list(r.unreadable, key);
  }
  if (verdict == Verdict::changed) {
    ++r.changed;
    return;
  }
  ++r.files;
  r.bytes += known.content.size;
  driver_.replica().note_verified(key.folder, key.path, known, verdict == Verdict::whole,
                                  current_time());
  if (verdict == Verdict::whole) return;
  ++r.damaged_count;
  list(r.damaged, key);
  if (r.repair && run_.damages.size() < kMaxRepairs)
    run_.damages.push_back({key, known, seen.disk.content.hash});
}

// Returns false if there is nothing to copy. Two conflicts may share one file.
static Result<bool> copy_damaged(FileSystem& fs, const SetAside& aside, const std::string& from,
                                 const std::string& as) {
  if (const auto stat = fs.stat(from); !stat && stat.error().code == Error::Code::not_found)
    return false;
  const Status copied = aside.copy(fs, from, as);
  if (!copied && copied.error().code == Error::Code::exists) return false;
  return copied.transform([] { return true; });
}

// The group commit that makes a repair durable syncs the copy too.
void Verifier::copy_more() {
  const SetAside aside(fmt::format("damaged-{}", run_.began_ms));
  for (std::uint64_t bytes = 0;
       bytes < kVerifyBatchBytes && run_.reading < kVerifyBatch && !run_.damages.empty();
       run_.damages.pop_front()) {
    const Damage damage = run_.damages.front();
    const auto folder = folders_.slots()->get(damage.key.folder);
    if (!folder) continue;
    bytes += damage.known.content.size;
    const Hash128 hash = damage.known.content.hash;
    const auto copy = [=] {
      if (damage.found) return copy_damaged(*folder->fs, aside, damage.key.path, damage.key.path);
      const auto copied =
          copy_damaged(*folder->fs, aside, folder_names::version(hash), "conflict-" + to_hex(hash));
      if (copied) folder->folder->versions().has(hash, true);  // removes the damaged file
      return copied;
    };
    const std::string directory =
        aside.location(*folder->fs, folders_.find(damage.key.folder)->path());
    const auto take = [this, damage, directory](const Result<bool>& copied) {
      VerifyReply& reply = run_.reply;
      if (!copied) reply.copy_error = copied.error().message;
      if (copied) repair(damage);
      if (copied.value_or(false) && std::ranges::count(reply.directories, directory) == 0)
        reply.directories.push_back(directory);
    };
    on_worker(damage.found ? damage.key.path : "#" + to_hex(hash), copy, take);
  }
  if (run_.reading == 0) begin(Phase::repairing);
}

void Verifier::repair(const Damage& damage) {
  const auto& [folder, path] = damage.key;
  if (damage.found) {
    if (driver_.replica().repair(folder, path, damage.known, *damage.found, current_time()))
      run_.repairing.insert(damage.key);
    return;
  }
  // The damaged file is gone. If no server can replace it, the conflict is closed.
  driver_.replica().note_verified(folder, path, damage.known, true, current_time());
  const std::pair kept{folder, damage.known.content.hash};
  if (!run_.repairing_kept.contains(kept)) driver_.replica().refetch_kept(folder, kept.second);
  run_.repairing_kept.insert(kept);
}

// Equal indexes say nothing about what this node could not publish or apply.
void Verifier::list_unreplicated() {
  std::vector<std::string>& paths = run_.reply.unreplicated;
  const Replica& replica = driver_.replica();
  for (const auto& f : folders_.all()) {
    if (!f->runner || !covers(*f)) continue;
    const auto add = [&](const std::string& path, std::string_view why) {
      paths.push_back(fmt::format("{}/{} ({})", f->path(), replica.shown(f->id(), path), why));
    };
    std::ranges::move(unpublished_in(*f, driver_, Promise::hand_over, kOverdueReadMs),
                      std::back_inserter(paths));
    for (const LongWait& wait : replica.long_waits(f->id(), current_time().mono_ms, kOverdueReadMs))
      if (!wait.is_open) add(wait.path, "not read yet");
    for (const UnsetOwners::Problem& unset : owners_.problems(f->id())) add(unset.path, unset.text);
    for (const ProblemView& problem : replica.problems()) {
      if (problem.folder != f->id() || problem.path.empty()) continue;
      const auto entry = driver_.index().get(f->id(), problem.path);
      if (entry && entry->behind()) add(problem.path, "cannot be updated on this server");
    }
  }
  paths.resize(std::min<std::size_t>(paths.size(), limits::status_held));
}

// Also counts the repairs that have ended.
bool Verifier::is_repaired() {
  run_.reply.repaired += std::erase_if(run_.repairing, [this](const PathKey& key) {
    const auto entry = driver_.index().get(key.folder, key.path);
    return !entry || !entry->pending();
  });
  run_.reply.repaired += std::erase_if(run_.repairing_kept, [this](const auto& kept) {
    const auto folder = folders_.slots()->get(kept.first);
    return folder && folder->folder->versions().has(kept.second);
  });
  return run_.repairing.empty() && run_.repairing_kept.empty();
}

void Verifier::poll() {
  VerifyReply& r = run_.reply;
  const auto is_over = [this] { return Clock::now() >= run_.deadline || !run_.error.empty(); };
  if (run_.phase == Phase::scanning && !is_scanning()) {
    begin(Phase::reading);
    read_more();
  }
  if (run_.phase == Phase::repairing && (is_repaired() || is_over())) begin(Phase::comparing);
  if (run_.phase == Phase::comparing && !r.done && (!run_.error.empty() || agreement_.poll())) {
    r.done = true;
    if (run_.error.empty()) agreement_.add_to(r);
    list_unreplicated();
  }
  const auto reply = [&] {
    return run_.error.empty() ? Result<ControlReply>(r) : fail(Error::Code::refused, run_.error);
  };
  if (!clients_.empty()) scheduler_.set_timer(idle_timer_, Clock::now() + kVerifyClientTimeout);
  clients_.answer(r.done, reply, std::min(run_.deadline, agreement_.deadline()));
}

}  // namespace syncline
