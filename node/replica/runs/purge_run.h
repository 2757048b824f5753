#pragma once
#include "node/replica/runs/purge_selection.h"
#include "node/replica/runs/wait_group.h"
#include "protocol/control/purge.h"

namespace syncline {

// Takes one `syncline history purge` through its phases (PurgePhase), and decides whether the
// contents are erased. Does no I/O, so that the simulator can run it. Must not outlive the replica.
class PurgeRun {
 public:
  // What the run needs from the process around the replica.
  struct Host {
    std::function<void()> wake;  // as for a WaitGroup; also commits the orders
    // Returns the members that must confirm the purge, this node first.
    std::function<std::vector<NodeId>()> members;
    // Asks a member or this node, and returns false if it is not connected. Give the answer to
    // on_answer(), at once or later. It may get lost.
    std::function<bool(const NodeId&, const PurgeQuery&)> ask;
  };
  // Why a member may still have contents.
  struct Gap {
    enum class Why : std::uint8_t {
      down,
      silent,
      unsettled,  // changes of the paths may be on their way from or to it
      refused,    // this node could not wait for the others; see refusal()
      remainder,
    };
    NodeId member;
    Why why = Why::remainder;
    Remainder remainder{};
  };

  // `declined` is as in WaitGoal. Unless `is_confirmed`, the run stops at PurgePhase::planned.
  PurgeRun(Replica& replica, const Index& index, Host host, PurgeTarget target,
           std::vector<NodeId> declined, bool is_confirmed, Now now);

  // Does a bounded amount of work. Call it after every step of the replica, after on_answer() and
  // confirm(), and at the monotonic time that it returns.
  std::uint64_t poll(Now now);
  void confirm() { is_confirmed_ = true; }
  void on_answer(const NodeId& member, const PurgeAnswer& answer, Now now);

  PurgePhase phase() const { return phase_; }
  // Returns the work that is done in this phase, and its total or 0.
  std::pair<std::uint64_t, std::uint64_t> progress() const;
  const PurgeSelection& selection() const { return selection_; }
  // The result, at PurgePhase::over. The contents are erased if there is no error and no gap.
  const std::optional<Error>& error() const { return error_; }
  std::vector<Gap> gaps() const;
  std::string refusal() const { return waits_.refusal(); }

 private:
  // A member's confirmation of the orders, one after the other.
  struct Witness {
    std::size_t confirmed = 0;
    std::optional<Remainder> remainder{};  // its latest answer about the next order
    bool is_down = false;
    std::uint64_t ask_ms = 0, deadline_ms = 0;
  };
  void enter(PurgePhase phase, Now now);
  bool catch_up(Now now);
  bool select(Now now);
  bool give_orders(Now now);
  bool settle(Now now);
  std::uint64_t ask_members(Now now);
  bool has_answered(const Witness& witness) const;
  bool end(Error error);

  Replica& replica_;
  const Host host_;
  PurgeSelection selection_;
  WaitGroup waits_;
  bool is_confirmed_;
  std::optional<Hlc> planned_at_;  // set if the plan is shown first, which then must stay true
  PurgePhase phase_ = PurgePhase::catching_up;
  std::uint64_t entered_ms_;  // when the phase began
  std::uint64_t page_ = 0;    // the running Replica::start_history(), or 0
  // The paths to order, with the limits of the earlier names, and the orders given so far.
  std::vector<std::pair<std::string, std::optional<Hlc>>> planned_;
  std::vector<PurgeQuery> orders_;
  std::set<NodeId> unsettled_;
  std::map<NodeId, Witness> witnesses_;
  std::optional<Error> error_;
};

}  // namespace syncline
