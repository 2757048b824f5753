#pragma once
#include "node/daemon/traffic/availability.h"

namespace syncline {

// Ends the node after a stop signal, within Config::grace_s. Every node first lets the balancer
// move its visitors, and waits until the other servers have their files. An ephemeral node also
// hands all its files to a member that stays. It remains a member, so it can start again with its
// home. A persistent node also waits for the ephemeral members that are handing over.
class Handover {
 public:
  Handover(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
           const Folders& folders, Availability& availability);

  // After the first signal, SIGINT ends the node at once. A further SIGTERM changes nothing: an
  // init and a start script may both pass on the same one.
  void on_stop_signal(Loop::StopSignal signal);
  // Moves the visitors while the site still runs, and answers when the other servers have their
  // files. The node goes on syncing until its stop signal, but is never ready again.
  void before_shutdown(ControlAnswer answer);
  bool has_had_signal() const { return phase_ != Phase::running; }
  void poll();  // call every turn
  // An error if the node has ended although no other member may have all its files.
  const Status& result() const { return result_; }

 private:
  enum class Phase : std::uint8_t { running, handing_over, taking_over, over };
  void end_as_former_member();
  void answer_before_shutdown();
  void hand_over();
  void take_over();
  void prepare_stop();
  bool is_confirmed();
  std::string growing_file() const;
  bool has_nothing_to_lose() const;
  void conclude();
  void give_up();
  void end();

  const Home& home_;
  Loop& loop_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  const Folders& folders_;
  Availability& availability_;
  Loop::Alarm& deadline_;
  Loop::Alarm& next_round_ = loop_.alarm([] {});  // only causes a turn
  PendingReplies before_shutdown_{loop_, [] {}};  // likewise
  Clock::time_point next_round_at_{};
  bool round_missed_a_file_ = false;  // so the peers' confirmation does not cover it
  Phase phase_ = Phase::running;
  bool is_stop_prepared_ = false;
  Clock::time_point stays_until_{};  // in Phase::taking_over, if no member hands over by then
  Status result_;
};

}  // namespace syncline
