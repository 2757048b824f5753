#pragma once
#include "node/daemon/availability.h"

namespace syncline {

// Ends the node after a stop signal. An ephemeral node first hands its files to a member that
// stays, for at most Config::grace_s. It remains a member, so it can start again with its home.
class Handover {
 public:
  Handover(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
           const Folders& folders, Availability& availability);

  // A second signal ends the node at once.
  void on_stop_signal();
  bool has_had_signal() const { return phase_ != Phase::running; }
  void poll();  // call every turn
  // An error if the node has ended although no other member may have all its files.
  const Status& result() const { return result_; }

 private:
  enum class Phase : std::uint8_t { running, handing_over, over };
  bool has_nothing_to_lose() const;
  void give_up();
  void end();

  const Home& home_;
  Loop& loop_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  const Folders& folders_;
  Availability& availability_;
  Loop::Alarm& deadline_;
  Phase phase_ = Phase::running;
  Status result_;
};

}  // namespace syncline
