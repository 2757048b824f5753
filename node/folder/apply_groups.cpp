#include "node/folder/apply_groups.h"

#include <algorithm>
#include <utility>

#include "storage/folder/names.h"

namespace syncline {

static const ApplyJob& apply_of(const FileJob& job) { return std::get<ApplyJob>(job.work); }

static std::size_t bytes_of(const FileJob& job) {
  const auto& bytes = apply_of(job).request.bytes;
  return bytes ? bytes->size() : 0;
}

// Returns false if the group is full, or its worker has finished.
bool ApplyGroups::join(Waiting& waiting, FileJob& job) {
  const std::lock_guard lock(waiting.mutex);
  if (waiting.closed || is_full(waiting)) return false;
  waiting.bytes += bytes_of(job);
  waiting.group.jobs.push_back(std::move(job));
  return true;
}

// Returns the requests that were added since the last call. Runs on the group's worker.
std::vector<const ApplyRequest*> ApplyGroups::next(Waiting& waiting) {
  std::vector<const ApplyRequest*> requests;
  const std::lock_guard lock(waiting.mutex);
  for (; waiting.begun < waiting.group.jobs.size(); ++waiting.begun)
    requests.push_back(&apply_of(waiting.group.jobs[waiting.begun]).request);
  waiting.closed = requests.empty();
  return requests;
}

void ApplyGroups::add(std::shared_ptr<OpenFolder> folder, PathKey directory, FileJob job) {
  const bool is_new = makes_directory(apply_of(job));
  if (!is_new) {
    const auto it = latest_.find(directory);
    if (it != latest_.end() && it->second->group.folder == folder && join(*it->second, job)) return;
  }
  (void)strand_for(directory);  // starts the directories above it
  if (is_new) new_directories_.begin(directory);
  auto waiting = std::make_shared<Waiting>(Group{std::move(folder), directory});
  waiting->bytes = bytes_of(job);
  waiting->group.jobs.push_back(std::move(job));
  latest_[directory] = waiting;
  is_new ? gathering_.push_back(std::move(waiting)) : begin(waiting);
}

std::optional<std::string> ApplyGroups::strand_for(const PathKey& path) {
  auto strand = new_directories_.strand_of(path);
  for (std::string_view at = strand ? path.path : std::string_view(); !at.empty();
       at = parent_path(at)) {
    if (const auto it = latest_.find({path.folder, std::string(at)}); it != latest_.end())
      begin(it->second);
  }
  return strand;
}

bool ApplyGroups::is_due(Waiting& waiting, Clock::time_point now) const {
  const std::size_t jobs = waiting.group.jobs.size();
  if (is_full(waiting)) return true;
  if (waiting.jobs_seen == 0) waiting.latest = now + kLongest;
  if (std::exchange(waiting.jobs_seen, jobs) != jobs)
    waiting.due = std::min(now + kQuiet, waiting.latest);
  return waiting.due <= now;
}

void ApplyGroups::begin_due() {
  if (gathering_.empty()) return;
  const auto now = scheduler_.now();
  auto next = Clock::time_point::max();
  std::erase_if(gathering_, [&](const std::shared_ptr<Waiting>& waiting) {
    if (waiting->gathers && is_due(*waiting, now)) begin(waiting);
    if (waiting->gathers) next = std::min(next, waiting->due);
    return !waiting->gathers;
  });
  scheduler_.set_timer(due_, next);
}

void ApplyGroups::begin(const std::shared_ptr<Waiting>& waiting) {
  if (!std::exchange(waiting->gathers, false)) return;
  const auto apply = [worker = worker_, waiting] {
    const OpenFolder& in = *waiting->group.folder;
    const auto watch = [&](const std::string& made, const std::string& path) {
      in.watch_ahead->watch(folder_names::located(in.fs->store_path(), made), path);
    };
    return worker->run_group(
        *in.folder, [&] { return next(*waiting); },
        in.watch_ahead ? Folder::BeforeShowing(watch) : nullptr);
  };
  scheduler_.run(new_directories_.strand_of(waiting->group.directory).value_or(""),
                 WorkScheduler::Queue::normal, apply,
                 [this, waiting](std::vector<ApplyResult> results) {
                   waiting->group.results = std::move(results);
                   ended(*waiting);
                 });
}

void ApplyGroups::ended(Waiting& waiting) {
  const PathKey& directory = waiting.group.directory;
  if (makes_directory(apply_of(waiting.group.jobs.front()))) new_directories_.end(directory);
  if (const auto it = latest_.find(directory); it != latest_.end() && it->second.get() == &waiting)
    latest_.erase(it);
  done_(waiting.group);
}

}  // namespace syncline
