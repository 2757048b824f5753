#pragma once
#include "node/daemon/drivers/replica_driver.h"
#include "node/membership/members.h"
#include "node/server/control_server.h"

namespace syncline {

// Gives Members its events, and carries out the effects. Keeps HOME/members, HOME/keys and
// HOME/trust up to date.
class MemberDriver : public Members {
 public:
  MemberDriver(const Home& home, ReplicaDriver& driver);

  void handle(const MemberEvent& event);
  // MembersChanged waits for update(), so that many changes cost one pass over the records.
  void mark_dirty() { dirty_ = true; }
  bool dirty() const { return dirty_; }
  void update();
  // Returns the members that update() has forgotten since the last call.
  std::vector<NodeId> take_forgotten() { return std::exchange(forgotten_, {}); }
  void evict(const EvictRequest& request, ControlAnswer answer);

 private:
  void save(const std::string& name, std::string text);

  const Home& home_;
  ReplicaDriver& driver_;
  std::map<std::string, std::string> saved_;  // the texts of the files, by name
  std::vector<NodeId> forgotten_;
  bool dirty_ = true;
};

}  // namespace syncline
