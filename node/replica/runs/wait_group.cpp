#include "node/replica/runs/wait_group.h"

namespace syncline {

// Leaves most of the replica's waits to the site's own requests.
constexpr std::size_t kRunningWaitsOfGroup = 128;

void WaitGroup::add(FolderId folder, std::string path, WaitGoal goal) {
  waits_.push_back({folder, std::move(path), std::move(goal)});
}

void WaitGroup::add_versions(FolderId folder, const std::string& path,
                             std::vector<NodeId> declined) {
  const WaitGoal goal{.who = WaitGoal::Who::connected,
                      .catches_up = true,
                      .whole_folder = true,
                      .versions_only = true,
                      .declined = std::move(declined)};
  add(folder, path, goal);
  // A member in its first scan answers for a file before it has noticed that the file is gone. For
  // the root directory it answers only after that scan, with all that the scan has found.
  add(folder, std::string(kRootPath), goal);
}

void WaitGroup::start(std::size_t position, Now now) {
  Wait& wait = waits_[position];
  const auto id = replica_.start_wait(wait.folder, wait.path, wait.goal, now);
  if (!id) {
    wait.view.over = true;
    wait.view.refusal = id.error().message;
    return;
  }
  wait.id = *id;
  running_.push_back(position);
}

bool WaitGroup::poll(Now now) {
  const std::size_t first = next_;
  const std::size_t last = std::min(waits_.size(), first + kRunningWaitsOfGroup - running_.size());
  while (next_ < last) start(next_++, now);
  const std::size_t ended = std::erase_if(running_, [this](std::size_t position) {
    Wait& wait = waits_[position];
    wait.view = replica_.wait_state(wait.id);
    if (wait.view.over) replica_.end_wait(std::exchange(wait.id, 0));
    return wait.view.over;
  });
  const bool has_queued = next_ < waits_.size();
  if (next_ != first || (ended > 0 && has_queued)) wake_();
  return running_.empty() && !has_queued;
}

bool WaitGroup::is_checked_here() const {
  return std::ranges::all_of(
      waits_, [](const Wait& wait) { return wait.view.over || wait.view.is_checked_here; });
}

void WaitGroup::end() {
  for (const std::size_t position : std::exchange(running_, {}))
    replica_.end_wait(std::exchange(waits_[position].id, 0));
  for (; next_ < waits_.size(); ++next_)
    waits_[next_].view.refusal = "there was not enough time to check all paths";
}

std::set<NodeId> WaitGroup::unconfirmed() const {
  std::set<NodeId> members;
  for (const Wait& wait : waits_) {
    members.insert(wait.view.lacking.begin(), wait.view.lacking.end());
    members.insert(wait.view.absent.begin(), wait.view.absent.end());
  }
  return members;
}

std::string WaitGroup::refusal() const {
  for (const Wait& wait : waits_) {
    if (!wait.view.refusal.empty()) return wait.view.refusal;
  }
  return {};
}

}  // namespace syncline
