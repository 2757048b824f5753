#include "node/daemon/commands/folder/verifier.h"

#include <fmt/format.h>

#include "node/daemon/commands/runs/verdict.h"
#include "node/daemon/folders/unpublished.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"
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

static void judge_verification(VerifyReply& reply, const std::string& self) {
  const auto add = [&](Leftover left) { add_left(reply.verdict, std::move(left)); };
  if (!reply.copy_error.empty())
    add({self,
         "a damaged file was not replaced, because no copy of it could be kept: " +
             reply.copy_error,
         "fix that", "", true});
  if (const auto bad = reply.damaged_count + reply.unreadable_count - reply.repaired; bad > 0)
    add({self, counted(bad, "file is", "files are") + " damaged or unreadable",
         reply.repair ? "to see why they cannot be repaired, run" : "to repair them, run",
         reply.repair ? "syncline status" : "syncline verify --repair"});
  if (!reply.unreplicated.empty())
    add({self, "some files are not replicated, so the servers differ", "see", "syncline status"});
  for (const std::string& name : reply.differ) {
    if (std::ranges::contains(reply.diverged, name))
      add({name, name + " has different files, although no change is waiting to be replicated",
           "see \"Servers differ for good\" in the manual's recovery.md"});
    else
      add({name, name + " could not be shown to have the same files", "see", "syncline status"});
  }
  for (const std::string& name : reply.absent)
    add({name, name + " could not be compared", "see", "syncline status"});
  conclude(reply.verdict);
}

Status Verifier::take(const VerifyRequest& request) const {
  if (request.run != 0 || (request.repair == request_.repair && request.folder == request_.folder))
    return {};
  return fail(Error::Code::busy,
              "another `syncline verify` is running with different options; try again when it has "
              "finished");
}

ControlReply Verifier::progress() {
  has_unseen_plan_ = false;
  return reply_;
}

AsyncReply Verifier::carry_out() {
  reply_.run = id_;
  reply_.repair = request_.repair;
  if (const auto f = folders_.named(request_.folder); !f) co_return std::unexpected(f.error());
  std::vector<FolderId> folders;
  for (const auto& f : folders_.all()) {
    if (!f->runner || (!request_.folder.empty() && f->home.name != request_.folder)) continue;
    folders.push_back(f->id());
    if (f->runner->stopped().empty()) f->runner->rescan(/*suspects_watcher=*/true);
  }
  auto deadline = Clock::now() + kPhaseTimeout;
  Status done = co_await await_while_watched([&] {
    const bool is_late = Clock::now() >= deadline;
    const bool has_ended =
        std::ranges::none_of(folders, [&](FolderId id) { return is_scanning(id, is_late); });
    if (is_late && !has_ended) deadline = Clock::now() + kPhaseTimeout;
    return has_ended;
  });
  for (const FolderId id : folders)
    if (done) done = co_await read_folder(id);
  if (!done) co_return std::unexpected(done.error());
  // The client prints this number before any file is replaced.
  reply_.replacing = damages_.size();
  has_unseen_plan_ = !damages_.empty();
  co_await work_.until([this] { return !has_unseen_plan_; }, kVerifyClientTimeout);
  for (const Damage& damage : std::exchange(damages_, {}))
    jobs_.push_back({damage.known.content.size, [this, damage] { return repair(damage); }});
  done = co_await run_jobs();
  if (!done) co_return std::unexpected(done.error());
  co_await work_.until([this] { return is_repaired(); }, kPhaseTimeout);
  co_await compare(folders);
  for (const FolderId id : folders)
    if (const LocalFolder* f = folders_.find(id); f && f->runner) list_unreplicated(*f);
  reply_.done = true;
  judge_verification(reply_, home_.config.name);
  co_return reply_;
}

// Also waits for a client, if none has asked lately. But repairs that have begun are finished,
// because a damaged file may already have been removed.
Async<Status> Verifier::await_while_watched(std::function<bool()> is_met) {
  const auto is_wanted = [this] {
    return reply_.replacing > 0 || is_watched(kVerifyClientTimeout);
  };
  for (bool has_ended = false; !has_ended;) {
    has_ended = co_await work_.until(is_met, kVerifyClientTimeout / 5);
    if (is_wanted()) continue;
    is_abandoned_ = true;
    const bool is_back = co_await await_client(is_wanted);
    if (!is_back) co_return unknown_run();
    is_abandoned_ = false;
  }
  co_return {};
}

Async<Status> Verifier::run_jobs() {
  Status done;
  while (done && !jobs_.empty()) {
    std::vector<Async<Status>> batch;
    for (std::uint64_t bytes = 0;
         bytes < kVerifyBatchBytes && batch.size() < kVerifyBatch && !jobs_.empty();
         jobs_.pop_front()) {
      bytes += jobs_.front().bytes;
      batch.push_back(jobs_.front().start());
    }
    done = co_await await_while_watched(
        [&] { return std::ranges::all_of(batch, &Async<Status>::is_done); });
    for (Async<Status>& job : batch) {
      const Status result = co_await job;
      if (done) done = result;
    }
    driver_.post(Tick{});
  }
  co_return done;
}

// A scan whose reads hang would never end. Those reads are reported instead.
bool Verifier::is_scanning(FolderId folder, bool is_late) const {
  const FolderRunner* runner = folders_.runner(folder);
  if (!runner || !runner->scanning()) return false;
  return !is_late || std::ranges::all_of(driver_.replica().long_waits(
                                             folder, current_time().mono_ms, kOverdueReadMs),
                                         &LongWait::is_open);
}

Result<std::shared_ptr<OpenFolder>> Verifier::open(FolderId folder) const {
  const std::string stopped = driver_.replica().folder_stopped(folder);
  if (auto opened = folders_.slots()->get(folder); opened && stopped.empty()) return opened;
  return fail(Error::Code::refused,
              "the folder is stopped: " + (stopped.empty() ? "it is not open" : stopped));
}

// Reads the folder's files first, then the losing versions of its conflicts.
Async<Status> Verifier::read_folder(FolderId folder) {
  if (const auto opened = open(folder); !opened) co_return std::unexpected(opened.error());
  for (std::string after;;) {
    const auto page = driver_.index().below(folder, "", after, kVerifyBatch);
    if (page.empty()) break;
    for (const auto& [path, entry] : page) {
      const PathKey key{folder, after = path};
      jobs_.push_back({entry.disk ? entry.disk->state.content.size : 0,
                       [this, key] { return read_file(key); }});
    }
    const Status read = co_await run_jobs();
    if (!read) co_return read;
  }
  for (const Conflict& conflict : driver_.index().conflicts(folder, false, SIZE_MAX)) {
    if (const Record& loser = conflict.loser; needs_bytes(loser.content))
      jobs_.push_back({loser.content.size, [this, loser] { return read_loser(loser); }});
  }
  co_return co_await run_jobs();
}

// The strand keeps applies off the file.
Async<Status> Verifier::read_file(PathKey key) {
  const auto folder = open(key.folder);
  if (!folder) co_return std::unexpected(folder.error());
  const auto entry = driver_.index().get(key.folder, key.path);
  if (!entry || !entry->disk || entry->disk->state.content.kind != Kind::file) co_return {};
  const DiskState& known = entry->disk->state;
  bool is_wanted = true;
  const auto read = [&, must_finish = was_interrupted_] {
    const auto goes_on = [&](std::uint64_t) { return is_wanted = must_finish || !is_abandoned_; };
    return (*folder)->folder->observe(key.path, known, Reading::always, goes_on);
  };
  const Observation seen = co_await on_worker(Priority::background, read, key.path);
  if (is_wanted)
    take_file(key, known, seen);
  else
    jobs_.push_front({known.content.size, [this, key] { return read_file(key); }});
  was_interrupted_ |= !is_wanted;
  co_return {};
}

Async<Status> Verifier::read_loser(Record loser) {
  const auto folder = open(loser.folder);
  if (!folder) co_return std::unexpected(folder.error());
  const Content& content = loser.content;
  const auto read = [&] {
    return is_kept_intact(*(*folder)->folder, hash_key_, content.hash, content.size);
  };
  const bool is_intact = co_await on_worker(Priority::background, read, "#" + to_hex(content.hash));
  ++reply_.kept;
  driver_.replica().note_verified(loser.folder, loser.path, {content, {}}, is_intact,
                                  current_time());
  if (!is_intact) add_damage({{loser.folder, loser.path}, {content, {}}, std::nullopt});
  co_return {};
}

// Adds a path to a list of the reply. The path is absolute if the node has several folders.
void Verifier::list(std::vector<std::string>& paths, const PathKey& key) const {
  const LocalFolder* f = folders_.all().size() > 1 ? folders_.find(key.folder) : nullptr;
  if (paths.size() < limits::status_held)
    paths.push_back((f ? f->path() + "/" : "") + driver_.replica().shown(key.folder, key.path));
}

void Verifier::add_damage(Damage damage) {
  ++reply_.damaged_count;
  list(reply_.damaged, damage.key);
  if (reply_.repair && damages_.size() < kMaxRepairs) damages_.push_back(std::move(damage));
}

void Verifier::take_file(const PathKey& key, const DiskState& known, const Observation& seen) {
  const Verdict verdict = verdict_of(known, seen);
  // The read finds the change, or lists the path as a problem.
  if (verdict == Verdict::unreadable || verdict == Verdict::changed)
    driver_.replica().read_path(key.folder, key.path, nullptr, current_time());
  if (verdict == Verdict::unreadable) {
    ++reply_.unreadable_count;
    return list(reply_.unreadable, key);
  }
  if (verdict == Verdict::changed) {
    ++reply_.changed;
    return;
  }
  ++reply_.files;
  reply_.bytes += known.content.size;
  driver_.replica().note_verified(key.folder, key.path, known, verdict == Verdict::whole,
                                  current_time());
  if (verdict != Verdict::whole) add_damage({key, known, seen.disk.content.hash});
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
Async<Status> Verifier::repair(Damage damage) {
  const FolderId id = damage.key.folder;
  const std::string& path = damage.key.path;
  const auto folder = folders_.slots()->get(id);
  if (!folder) co_return {};
  const SetAside aside(fmt::format("damaged-{}", id_));
  const std::string directory = aside.location(*folder->fs, folders_.find(id)->path());
  const Hash128 hash = damage.known.content.hash;
  const auto copy = [&] {
    if (damage.found) return copy_damaged(*folder->fs, aside, path, path);
    const auto made =
        copy_damaged(*folder->fs, aside, folder_names::version(hash), "conflict-" + to_hex(hash));
    if (made) folder->folder->versions().has(hash, true);  // removes the damaged file
    return made;
  };
  const std::string strand = damage.found ? path : "#" + to_hex(hash);
  const Result<bool> copied = co_await on_worker(Priority::background, copy, strand);
  if (copied.value_or(false) && !std::ranges::contains(reply_.directories, directory))
    reply_.directories.push_back(directory);
  if (!copied) {
    reply_.copy_error = copied.error().message;
  } else if (!damage.found) {
    // The damaged file is gone. If no server can replace it, the conflict is closed.
    driver_.replica().note_verified(id, path, damage.known, true, current_time());
    if (!repairing_kept_.contains({id, hash})) driver_.replica().refetch_kept(id, hash);
    repairing_kept_.emplace(id, hash);
  } else if (driver_.replica().repair(id, path, damage.known, *damage.found, current_time())) {
    repairing_.insert(damage.key);
  }
  driver_.post(Tick{});
  co_return {};
}

// Equal indexes say nothing about what this node could not publish or apply.
void Verifier::list_unreplicated(const LocalFolder& folder) {
  std::vector<std::string>& paths = reply_.unreplicated;
  const Replica& replica = driver_.replica();
  const FolderId id = folder.id();
  const auto add = [&](const std::string& path, std::string_view why) {
    paths.push_back(fmt::format("{}/{} ({})", folder.path(), replica.shown(id, path), why));
  };
  std::ranges::move(unpublished_in(folder, driver_, Promise::hand_over, kOverdueReadMs),
                    std::back_inserter(paths));
  for (const LongWait& wait : replica.long_waits(id, current_time().mono_ms, kOverdueReadMs))
    if (!wait.is_open) add(wait.path, "not read yet");
  for (const UnsetOwners::Problem& unset : owners_.problems(id)) add(unset.path, unset.text);
  for (const ProblemView& problem : replica.problems()) {
    if (problem.folder != id || problem.path.empty()) continue;
    const auto entry = driver_.index().get(id, problem.path);
    if (entry && entry->behind()) add(problem.path, "cannot be updated on this server");
  }
  paths.resize(std::min<std::size_t>(paths.size(), limits::status_held));
}

// Also counts the repairs that have ended.
bool Verifier::is_repaired() {
  reply_.repaired += std::erase_if(repairing_, [this](const PathKey& key) {
    const auto entry = driver_.index().get(key.folder, key.path);
    return !entry || !entry->pending();
  });
  reply_.repaired += std::erase_if(repairing_kept_, [this](const auto& kept) {
    const auto folder = folders_.slots()->get(kept.first);
    return folder && folder->folder->versions().has(kept.second);
  });
  return repairing_.empty() && repairing_kept_.empty();
}

}  // namespace syncline
