#include "node/daemon/commands/verifier.h"

#include <fmt/format.h>

#include "protocol/limits.h"
#include "storage/folder/version_files.h"

namespace syncline {

constexpr std::size_t kVerifyBatch = 64;           // paths
constexpr std::chrono::seconds kPhaseTimeout{60};  // for the repairs, and for the comparison

void Verifier::verify(const VerifyRequest& request, ControlAnswer answer) {
  const bool running = runs_ > 0 && !run_.reply.done;
  if (request.run != 0 && request.run != runs_)
    return answer(fail(Error::Code::not_found, "that run has ended; run `syncline verify` again"));
  if (const auto f = folders_.named(request.folder); !f) return answer(tl::unexpected(f.error()));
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
    for (const auto& f : folders_.all())
      if (f->runner && covers(*f)) run_.folders.push_back(f->id());
    read_more();
  }
  clients_.add(std::move(answer), request.timeout_ms);
}

bool Verifier::covers(const LocalFolder& folder) const {
  return run_.only_folder.empty() || folder.home.name == run_.only_folder;
}

void Verifier::read_more() {
  while (run_.reading == 0 && !run_.folders.empty() && run_.error.empty()) {
    const FolderId id = run_.folders.front();
    const std::string stopped = driver_.replica().folder_stopped(id);
    if (const auto folder = folders_.slots()->get(id); folder && stopped.empty())
      read_batch(id, folder);
    else
      run_.error = "the folder is stopped: " + (stopped.empty() ? "it is not open" : stopped);
  }
  if (run_.reading == 0) begin(Phase::repairing);
}

void Verifier::begin(Phase phase) {
  run_.phase = phase;
  run_.deadline = Clock::now() + kPhaseTimeout;
  if (phase != Phase::comparing) return;
  driver_.replica().start_comparison(current_time());
  driver_.post(Tick{});
}

// Calls `take` on the loop with the result of `read`. The strand keeps applies off the file.
template <class Read, class Take>
void Verifier::on_worker(std::string strand, Read read, Take take) {
  ++run_.reading;
  scheduler_.run(std::move(strand), Priority::bulk, read, [this, take](const auto& result) {
    take(result);
    driver_.post(Tick{});
    if (--run_.reading == 0) read_more();
  });
}

// Reads a folder's files first, then the losing versions of its conflicts.
void Verifier::read_batch(FolderId id, const std::shared_ptr<OpenFolder>& folder) {
  if (!run_.files_read) {
    const auto entries = driver_.index().below(id, "", run_.cursor, kVerifyBatch);
    for (const auto& [name, entry] : entries) {
      const std::string path = run_.cursor = name;
      if (!entry.disk || entry.disk->state.content.kind != Kind::file) continue;
      const DiskState known = entry.disk->state;
      const auto read = [=] { return folder->folder->observe(path, known, Reading::always); };
      on_worker(path, read, [=, this](const auto& seen) { take_file({id, path}, known, seen); });
    }
    if (!entries.empty()) return;
    run_.files_read = true;
    run_.conflicts = driver_.index().conflicts(id, false, SIZE_MAX);
  }
  for (; run_.reading < kVerifyBatch && !run_.conflicts.empty(); run_.conflicts.pop_back()) {
    const Record loser = run_.conflicts.back().loser;
    if (loser.content.kind != Kind::file || loser.content.size == 0) continue;
    const auto read = [this, folder, content = loser.content, repair = run_.reply.repair] {
      const bool intact = is_kept_whole(*folder->folder, hash_key_, content.hash, content.size);
      if (!intact && repair)
        folder->folder->versions().has(content.hash, true);  // removes the copy
      return intact;
    };
    on_worker("#" + to_hex(loser.content.hash), read, [=, this](bool ok) { take_kept(loser, ok); });
  }
  if (run_.reading > 0) return;
  run_.folders.pop_front();
  run_.cursor.clear();
  run_.files_read = false;
}

// Adds a path to a list of the reply. The path is absolute if the node has several folders.
void Verifier::list(std::vector<std::string>& paths, const PathKey& key) const {
  const LocalFolder* f = folders_.all().size() > 1 ? folders_.find(key.folder) : nullptr;
  if (paths.size() < limits::status_held)
    paths.push_back((f ? f->path() + "/" : "") + driver_.replica().shown(key.folder, key.path));
}

void Verifier::take_kept(const Record& loser, bool intact) {
  ++run_.reply.kept;
  // A repair removes the damaged bytes. If no server can replace them, the conflict is closed.
  driver_.replica().note_verified(loser.folder, loser.path, {loser.content, {}},
                                  intact || run_.reply.repair, current_time());
  if (intact) return;
  ++run_.reply.damaged_count;
  list(run_.reply.damaged, {loser.folder, loser.path});
  if (!run_.reply.repair) return;
  const std::pair key{loser.folder, loser.content.hash};
  if (!run_.repairing_kept.contains(key)) driver_.replica().refetch_kept(key.first, key.second);
  run_.repairing_kept.insert(key);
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
  const Hash128& found = seen.disk.content.hash;
  if (r.repair && driver_.replica().repair(key.folder, key.path, known, found, current_time()))
    run_.repairing.insert(key);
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

bool Verifier::is_compared() const {
  return std::ranges::none_of(members_.peers(), [this](const NodeId& node) {
    return driver_.replica().comparison_result(node) == ComparisonResult::comparing;
  });
}

void Verifier::poll() {
  VerifyReply& r = run_.reply;
  const auto is_over = [this] { return Clock::now() >= run_.deadline || !run_.error.empty(); };
  if (run_.phase == Phase::repairing && (is_repaired() || is_over())) begin(Phase::comparing);
  if (run_.phase == Phase::comparing && !r.done && (is_compared() || is_over())) {
    r.done = true;
    compare_with_peers(r);
  }
  const auto reply = [&] {
    return run_.error.empty() ? Result<ControlReply>(r) : fail(Error::Code::refused, run_.error);
  };
  clients_.answer(r.done, reply, run_.deadline);
}

void Verifier::compare_with_peers(VerifyReply& reply) const {
  const auto views = driver_.replica().peers();
  for (const NodeId& node : members_.peers()) {
    const auto view = std::ranges::find(views, node, &PeerView::node);
    const bool linked = view != views.end() && view->linked;
    const ComparisonResult comparison_result = driver_.replica().comparison_result(node);
    const bool equal = linked && comparison_result == ComparisonResult::same;
    (equal ? reply.agree : linked ? reply.differ : reply.absent).push_back(members_.name_of(node));
    if (linked && comparison_result == ComparisonResult::diverged)
      reply.diverged.push_back(members_.name_of(node));
  }
  for (const auto& f : folders_.all())
    if (covers(*f)) reply.pending += driver_.index().counts(f->id()).pending;
}

}  // namespace syncline
