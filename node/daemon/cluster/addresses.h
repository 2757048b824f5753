#pragma once
#include "node/daemon/cluster/links.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Keeps the members able to find each other when their addresses change. Publishes this node's
// present addresses, and has Links remember where each peer is heard.
class Addresses {
 public:
  Addresses(const Home& home, WorkScheduler& scheduler, MemberDriver& members, Links& links);

  // Writes this node's member record. `http` is the HOST:PORT bound. Call after Links::listen().
  void start(std::string http);
  void poll();  // call every turn
  // Carries out `syncline cluster address`.
  Result<ControlReply> tell(const AddressRequest& request);

 private:
  std::vector<std::string> peer_addresses() const;
  void check();

  const Home& home_;
  WorkScheduler& scheduler_;
  MemberDriver& members_;
  Links& links_;
  const WorkScheduler::Timer timer_;
  Config config_;  // with the address that is actually bound
  std::string http_;
  std::uint64_t link_changes_ = 0;  // Links::changes() at the last poll()
};

}  // namespace syncline
