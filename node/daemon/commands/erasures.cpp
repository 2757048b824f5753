#include "node/daemon/commands/erasures.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/daemon/monitoring/folder_copies.h"

namespace syncline {
namespace {

// Long enough for the loser of a conflict, which is deleted with a delay.
constexpr std::chrono::seconds kErasureTimeout{20};
constexpr std::chrono::milliseconds kErasureQueryPause{100};

// False if the answer is final, or only an administrator can change it.
bool may_be_erased_soon(const std::optional<Remainder>& remainder) {
  using What = Remainder::What;
  return !remainder || remainder->what == What::unfinished || remainder->what == What::undeleted ||
         remainder->what == What::unapplied;
}

// The advice is this node's own, so that a peer cannot choose a command.
std::string remainder_text(const Remainder& remainder) {
  const std::string& path = remainder.path;
  switch (remainder.what) {
    case Remainder::What::nothing:
      break;
    case Remainder::What::unfinished:
      return "it is still working on the purge";
    case Remainder::What::undeleted:
      return "it could not delete the contents from its disk so far";
    case Remainder::What::unapplied:
      return "its folder still has the old " + path;
    case Remainder::What::paused:
      return "the folder is paused";
    case Remainder::What::stopped:
      return "the folder has stopped";
    case Remainder::What::removed_folder:
      return "it has removed the folder; delete the folder's old directory, and the history "
             "directory " +
             path;
    case Remainder::What::recovery_copy:
      return "delete the recovery copy " + path;
  }
  return {};
}

}  // namespace

Erasures::Erasures(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver,
                   const Members& members, const Folders& folders, Links& links)
    : driver_(driver),
      members_(members),
      folders_(folders),
      links_(links),
      inspector_(scheduler, driver, folders),
      alarm_(loop.alarm([this] { poll(); })) {
  links_.on_erasure_message = std::bind_front(&Erasures::on_message, this);
}

void Erasures::carry_out(FolderId folder, std::string path, Order order, ControlAnswer answer) {
  Confirmation& open = confirmations_.emplace_back(Confirmation{
      {folder, path, {}}, std::move(answer), Clock::now() + kErasureTimeout, std::move(order)});
  WaitGoal goal{.who = WaitGoal::Who::connected,
                .catches_up = true,
                .whole_folder = true,
                .versions_only = true};
  for (const NodeId& peer : members_.peers())
    if (links_.report_of(peer) && !syncs_folder(links_, peer, folder))
      goal.declined.push_back(peer);
  // A member in its first scan answers for a file before it has noticed that the file is gone. For
  // the root directory it answers only after that scan, with all that the scan has found.
  for (const std::string& each : {path, std::string(kRootPath)}) {
    const auto wait = driver_.replica().start_wait(folder, each, goal, current_time());
    if (wait)
      open.waits.push_back(*wait);
    else
      open.unsettled[members_.all().front().node] = wait.error().message;
  }
  driver_.post(Tick{});
  alarm_.set(Clock::now());
}

bool Erasures::is_any_wait(const Confirmation& open, bool (*predicate)(const WaitView&)) const {
  return std::ranges::any_of(open.waits, [&](std::uint64_t wait) {
    return predicate(driver_.replica().wait_state(wait));
  });
}

void Erasures::end_waits(Confirmation& open) {
  for (const std::uint64_t wait : std::exchange(open.waits, {})) {
    const WaitView view = driver_.replica().wait_state(wait);
    driver_.replica().end_wait(wait);
    for (const auto& members : {view.lacking, view.absent}) {
      for (const NodeId& member : members)
        open.unsettled[member] = "changes of this path may still be on their way from or to it";
    }
    if (!view.refusal.empty()) open.unsettled[members_.all().front().node] = view.refusal;
  }
}

Status Erasures::give_order(Confirmation& open) {
  return std::exchange(open.order, {})().map([&](Hlc ordered) {
    open.purge.ordered = ordered;
    open.deadline = Clock::now() + kErasureTimeout;
    open.remainders[members_.all().front().node];
    // Another archive does not obey this purge, so it need not be asked.
    for (const NodeId& peer : members_.peers())
      if (!traits_of(*members_.find(peer)).archive) open.remainders[peer];
    driver_.post(Tick{});  // commits the order
  });
}

void Erasures::on_message(const NodeId& peer, const ErasureMessage& message) {
  if (const auto* query = std::get_if<ErasureQuery>(&message)) {
    inspector_.inspect(*query, [this, peer, ordered = query->ordered](Remainder remainder) {
      (void)links_.send_erasure_message(peer, ErasureAnswer{ordered, std::move(remainder)});
    });
    return;
  }
  const auto& answer = std::get<ErasureAnswer>(message);
  for (Confirmation& open : confirmations_) {
    const auto known = open.remainders.find(peer);
    if (open.purge.ordered == answer.ordered && known != open.remainders.end() &&
        may_be_erased_soon(known->second))
      known->second = answer.remainder;
  }
}

// Returns whether some member is still awaited.
bool Erasures::ask_again(Confirmation& open) {
  const NodeId self = members_.all().front().node;
  bool is_awaited = false;
  open.absent.clear();
  for (const auto& [member, remainder] : open.remainders) {
    if (!may_be_erased_soon(remainder)) continue;
    if (member == self) {
      inspector_.inspect(open.purge, [this, self, ordered = open.purge.ordered](Remainder own) {
        on_message(self, ErasureAnswer{ordered, std::move(own)});
      });
    } else if (!links_.send_erasure_message(member, open.purge)) {
      open.absent.push_back(member);
      continue;
    }
    is_awaited = true;
  }
  return is_awaited;
}

// The purge is given once this node has the members' changes. That the members have each other's
// only matters for the answer. A wait that fails keeps the purge from being called complete, but
// not from being given. Returns true if the client has been answered.
bool Erasures::advance(Confirmation& open) {
  const bool is_late = Clock::now() >= open.deadline;
  if (open.order) {
    if (is_any_wait(open, [](const WaitView& v) { return !v.over && !v.is_checked_here; })) {
      if (!is_late) return false;
      end_waits(open);
    }
    const Status given = give_order(open);
    if (given) return false;
    end_waits(open);
    open.answer(tl::unexpected(given.error()));
    return true;
  }
  // A member that lacks the deletion would answer that it has nothing, so none is asked too early.
  const bool is_waiting = is_any_wait(open, [](const WaitView& v) { return !v.over; });
  if (is_waiting && !is_late) return false;
  end_waits(open);
  if (is_waiting && !open.unsettled.empty()) {
    open.remainders.clear();  // names only the members that have caused the timeout
    for (const auto& [member, why] : open.unsettled) open.remainders[member].emplace();
  } else if (ask_again(open) && !is_late) {
    return false;
  }
  open.answer(outcome_of(open));
  return true;
}

void Erasures::poll() {
  confirmations_.remove_if([this](Confirmation& open) { return advance(open); });
  if (!confirmations_.empty()) alarm_.set(Clock::now() + kErasureQueryPause);
}

Result<ControlReply> Erasures::outcome_of(const Confirmation& ended) const {
  std::vector<std::string> gaps, parts;
  for (const auto& [member, remainder] : ended.remainders) {
    std::string why = remainder ? remainder_text(*remainder) : "it has not answered";
    if (why.empty() && ended.unsettled.contains(member)) why = ended.unsettled.at(member);
    if (std::ranges::count(ended.absent, member) > 0) why = "it is down";
    if (!why.empty()) gaps.push_back(fmt::format("{} ({})", members_.name_of(member), why));
  }
  const std::vector<std::string> archives = members_.other_archives();
  if (archives.empty() && gaps.size() == ended.absent.size())
    return OrderReply{members_.names_of(ended.absent)};
  if (!gaps.empty())
    parts.push_back(fmt::format("not erased yet on {}; fix that, and run this command again",
                                fmt::join(gaps, ", ")));
  if (!archives.empty()) {
    const std::string& path = ended.purge.path;
    const std::string place =
        folders_.name_of(ended.purge.folder) + (path.empty() ? "" : '/' + path);
    parts.push_back(
        fmt::format("the purge was sent, but the archive {} still has these versions; run this "
                    "on the archive: syncline history purge {}",
                    fmt::join(archives, " and the archive "), shell_word(place)));
  }
  return fail(Error::Code::refused, fmt::format("{}", fmt::join(parts, "; ")));
}

}  // namespace syncline
