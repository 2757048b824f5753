#include "node/daemon/commands/folder/verifier.h"

#include <fmt/format.h>

#include "node/daemon/monitoring/folder_copies.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::chrono::seconds kChangesInFlightTimeout{30};
// A hostile member could otherwise keep the comparison going for ever.
constexpr std::chrono::seconds kComparisonTimeout{120};

// Finds out which members have the same files as this node. A member agrees if both disks have
// applied all changes of the other (a wait for the whole folder), and if the two indexes then have
// the same versions.
Async<bool> Verifier::compare(const std::vector<FolderId>& folders) {
  const WaitGoal goal{.who = WaitGoal::Who::connected, .catches_up = true, .whole_folder = true};
  for (const FolderId folder : folders) waits_.add(folder, "", goal);
  co_await work_.until([this] { return waits_.poll(current_time()); }, kChangesInFlightTimeout);
  waits_.end();
  driver_.replica().start_comparison(current_time());
  driver_.post(Tick{});
  const auto is_awaited = [this](const NodeId& member) {
    return has_settled(member) &&
           driver_.replica().comparison_result(member) == ComparisonResult::comparing;
  };
  co_await work_.until([&] { return std::ranges::none_of(members_.peers(), is_awaited); },
                       kComparisonTimeout);
  add_own_gaps();
  add_members();
  co_return true;
}

bool Verifier::has_declined(const NodeId& member, FolderId folder) const {
  const Report* report = links_.report_of(member);
  return report && std::ranges::count(report->declined, folder) > 0;
}

// The answers count only if this node's own disk was checked, too.
bool Verifier::has_settled(const NodeId& member) const {
  return std::ranges::all_of(waits_.waits(), [&](const WaitGroup::Wait& each) {
    return has_declined(member, each.folder) ||
           (each.view.is_checked_here && std::ranges::count(each.view.have, member) > 0);
  });
}

void Verifier::add_own_gaps() {
  for (const WaitGroup::Wait& each : waits_.waits()) {
    reply_.pending += driver_.index().counts(each.folder).pending;
    const LocalFolder* folder = folders_.find(each.folder);
    if (folder && each.view.differs_here)
      reply_.unreplicated.push_back(folder->path() + "/ (some changes are not applied here)");
  }
  if (!request_.folder.empty()) return;
  for (const std::string& name : missing_folders(folders_, members_, links_))
    reply_.unreplicated.push_back(name + " (this server does not sync that folder)");
}

void Verifier::add_members() {
  for (const NodeId& member : members_.peers()) {
    const std::string name = members_.name_of(member);
    std::size_t declined = 0;
    for (const WaitGroup::Wait& each : waits_.waits()) {
      if (!has_declined(member, each.folder)) continue;
      ++declined;
      if (reply_.declined.size() < limits::status_held)
        reply_.declined.push_back(fmt::format("{} on {}", folders_.name_of(each.folder), name));
    }
    if (declined == waits_.waits().size()) continue;
    const ComparisonResult result = driver_.replica().comparison_result(member);
    if (!is_linked(member)) {
      reply_.absent.push_back(name);
    } else if (has_settled(member) && result == ComparisonResult::same) {
      reply_.agree.push_back(name);
    } else {
      reply_.differ.push_back(name);
      if (result == ComparisonResult::diverged) reply_.diverged.push_back(name);
    }
  }
}

}  // namespace syncline
