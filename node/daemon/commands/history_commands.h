#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/command_paths.h"

namespace syncline {

// Carries out `syncline history`.
class HistoryCommands {
 public:
  HistoryCommands(ReplicaDriver& driver, const Members& members, const Folders& folders)
      : driver_(driver), members_(members), folders_(folders) {}

  void list(const HistoryRequest& request, ControlAnswer answer);
  // Answers the clients whose run is over. Call every turn.
  void poll();

 private:
  struct Client {
    std::uint64_t run = 0;
    ControlAnswer answer;
  };
  HistoryReply versions_of(const HistoryOrder& order, const HistoryView& view) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const CommandPaths paths_{driver_, folders_};
  std::vector<Client> clients_;
};

}  // namespace syncline
