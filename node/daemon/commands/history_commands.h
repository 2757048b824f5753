#pragma once
#include "node/daemon/commands/erasures.h"
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/command_paths.h"

namespace syncline {

// Carries out `syncline history`, `restore`, `rewind`, `approve` and `reject`.
class HistoryCommands {
 public:
  HistoryCommands(ReplicaDriver& driver, const Members& members, const Folders& folders,
                  Erasures& erasures)
      : driver_(driver), members_(members), folders_(folders), erasures_(erasures) {}

  void list(const HistoryRequest& request, ControlAnswer answer);
  void rewind(const RewindRequest& request, ControlAnswer answer);
  Result<ControlReply> locate(const LocateRequest& request) const;
  void purge(const PurgeRequest& request, ControlAnswer answer);
  void approve(const ApproveRequest& request, ControlAnswer answer);
  // Answers the clients whose run is over, or who have waited long enough. Call every turn.
  void poll();

 private:
  struct Client {
    std::uint64_t run = 0;
    HistoryOrder order;
    Clock::time_point deadline;
    ControlAnswer answer;
  };
  struct Alarm {
    FolderId folder;
    MassChange change;
  };
  Result<Alarm> find_alarm(const std::string& folder, const std::string& server) const;
  Result<HistoryOrder> order_of(const RewindRequest& request) const;
  void after_read(FolderId folder, const std::string& path, std::function<void()> then);
  void start(Client client);
  void send_progress(const Client& client, const HistoryView& view);
  void drain_abandoned_runs();
  void confirm(ControlAnswer answer);
  HistoryReply versions_of(const HistoryOrder& order, const HistoryView& view) const;
  RewindReply progress_of(const Client& client, const HistoryView& view) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  Erasures& erasures_;
  const CommandPaths paths_{driver_, folders_};
  std::vector<Client> clients_;
  std::map<std::uint64_t, Clock::time_point>
      unattended_;  // runs that list all: when they are given up
};

}  // namespace syncline
