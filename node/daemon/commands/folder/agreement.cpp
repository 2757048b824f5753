#include "node/daemon/commands/folder/agreement.h"

#include <fmt/format.h>

#include "node/daemon/monitoring/folder_copies.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::chrono::seconds kChangesInFlightTimeout{30};
// A hostile member could otherwise keep the comparison going for ever.
constexpr std::chrono::seconds kComparisonTimeout{120};

void Agreement::start(const std::string& only_folder) {
  const WaitGoal goal{.who = WaitGoal::Who::connected, .catches_up = true, .whole_folder = true};
  waits_.emplace(driver_.replica(), [this] { driver_.post(Tick{}); });
  for (const auto& f : folders_.all()) {
    if (f->runner && (only_folder.empty() || f->home.name == only_folder))
      waits_->add(f->id(), "", goal);
  }
  covers_all_folders_ = only_folder.empty();
  is_comparing_ = false;
  deadline_ = Clock::now() + kChangesInFlightTimeout;
  driver_.post(Tick{});
}

bool Agreement::poll() {
  if (!is_comparing_) {
    if (!waits_->poll(current_time()) && Clock::now() < deadline_) return false;
    waits_->end();
    is_comparing_ = true;
    deadline_ = Clock::now() + kComparisonTimeout;
    driver_.replica().start_comparison(current_time());
    driver_.post(Tick{});
  }
  const auto is_awaited = [this](const NodeId& member) {
    return has_settled(member) &&
           driver_.replica().comparison_result(member) == ComparisonResult::comparing;
  };
  if (Clock::now() < deadline_ && std::ranges::any_of(members_.peers(), is_awaited)) return false;
  deadline_ = Clock::time_point::max();
  return true;
}

bool Agreement::has_declined(const NodeId& member, FolderId folder) const {
  const Report* report = links_.report_of(member);
  return report && std::ranges::count(report->declined, folder) > 0;
}

// The answers count only if this node's own disk was checked, too.
bool Agreement::has_settled(const NodeId& member) const {
  return std::ranges::all_of(waits_->waits(), [&](const WaitGroup::Wait& each) {
    return has_declined(member, each.folder) ||
           (each.view.is_checked_here && std::ranges::count(each.view.have, member) > 0);
  });
}

void Agreement::add_own_gaps(VerifyReply& reply) const {
  for (const WaitGroup::Wait& each : waits_->waits()) {
    reply.pending += driver_.index().counts(each.folder).pending;
    const LocalFolder* folder = folders_.find(each.folder);
    if (folder && each.view.differs_here)
      reply.unreplicated.push_back(folder->path() + "/ (some changes are not applied here)");
  }
  if (!covers_all_folders_) return;
  for (const std::string& name : missing_folders(folders_, members_, links_))
    reply.unreplicated.push_back(name + " (this server does not sync that folder)");
}

void Agreement::add_to(VerifyReply& reply) const {
  add_own_gaps(reply);
  const auto views = driver_.replica().peers();
  for (const NodeId& member : members_.peers()) {
    const std::string name = members_.name_of(member);
    std::size_t declined = 0;
    for (const WaitGroup::Wait& each : waits_->waits()) {
      if (!has_declined(member, each.folder)) continue;
      ++declined;
      if (reply.declined.size() < limits::status_held)
        reply.declined.push_back(fmt::format("{} on {}", folders_.name_of(each.folder), name));
    }
    if (declined == waits_->waits().size()) continue;
    const auto view = std::ranges::find(views, member, &PeerView::node);
    const ComparisonResult result = driver_.replica().comparison_result(member);
    if (view == views.end() || !view->linked) {
      reply.absent.push_back(name);
    } else if (has_settled(member) && result == ComparisonResult::same) {
      reply.agree.push_back(name);
    } else {
      reply.differ.push_back(name);
      if (result == ComparisonResult::diverged) reply.diverged.push_back(name);
    }
  }
}

}  // namespace syncline
