#pragma once
#include "node/daemon/commands/erasures.h"
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/command_paths.h"

namespace syncline {

// Carries out `syncline history`.
class HistoryCommands {
 public:
  HistoryCommands(ReplicaDriver& driver, const Members& members, const Folders& folders,
                  Erasures& erasures)
      : driver_(driver), members_(members), folders_(folders), erasures_(erasures) {}

  void list(const HistoryRequest& request, ControlAnswer answer);
  Result<ControlReply> locate(const LocateRequest& request) const;
  void purge(const PurgeRequest& request, ControlAnswer answer);
  // Answers the clients whose run is over. Call every turn.
  void poll();

 private:
  struct Client {
    std::uint64_t run = 0;
    ControlAnswer answer;
  };
  void after_read(FolderId folder, const std::string& path, std::function<void()> then);
  HistoryReply versions_of(const HistoryOrder& order, const HistoryView& view) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  Erasures& erasures_;
  const CommandPaths paths_{driver_, folders_};
  std::vector<Client> clients_;
};

}  // namespace syncline
