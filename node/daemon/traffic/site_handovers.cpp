#include "node/daemon/traffic/site_handovers.h"

namespace syncline {

SiteHandovers::SiteHandovers(Loop& loop, ReplicaDriver& driver, const MemberDriver& members,
                             const Folders& folders)
    : driver_(driver),
      members_(members),
      folders_(folders),
      this_round_(loop, [this] { poll(); }),
      next_round_(loop, [this] { poll(); }) {}

void SiteHandovers::add(std::uint64_t timeout_ms, ControlAnswer answer) {
  next_round_.add(std::move(answer), timeout_ms);
}

// An ephemeral member may be on the next machine to go. It counts only if no other one is linked.
bool SiteHandovers::is_confirmed(const DrainView& view) const {
  const auto is_persistent = [this](const NodeId& node) {
    const Member* member = members_.find(node);
    return member && !member->ephemeral;
  };
  if (std::ranges::any_of(view.have, is_persistent)) return true;
  return !view.have.empty() && std::ranges::none_of(view.lacking, is_persistent);
}

void SiteHandovers::poll() {
  if (this_round_.empty() && next_round_.empty()) return;
  Replica& replica = driver_.replica();
  const DrainView view = replica.drain_view();
  const auto reply = [&](bool done) {
    return DrainReply{done, NodeState::ready, members_.names_of(view.have),
                      members_.names_of(view.lacking), members_.names_of(view.absent)};
  };
  const bool done = is_confirmed(view);
  this_round_.answer(done, [&]() -> Result<ControlReply> {
    const Status published = done ? check_closed_files_published(folders_, driver_) : Status();
    if (!published) return std::unexpected(published.error());
    return reply(done);
  });
  next_round_.answer(false, [&] { return reply(false); });
  if (!this_round_.empty()) return;
  this_round_.take_all_of(next_round_);
  replica.want_copies(current_time(), !this_round_.empty());
  driver_.post(Tick{});
}

}  // namespace syncline
