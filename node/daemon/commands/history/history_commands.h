#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/drivers/sliced_work.h"
#include "node/daemon/folders/command_paths.h"

namespace syncline {

// Carries out `syncline history` and `syncline deleted`, with the help of all members. A reply
// covers a bounded number of versions, however few of them match. Loop thread.
class HistoryCommands {
 public:
  HistoryCommands(Loop& loop, ReplicaDriver& driver, const Members& members, const Folders& folders)
      : driver_(driver), members_(members), folders_(folders), work_(loop) {}

  void list(const HistoryRequest& request, ControlAnswer answer);
  void list(const DeletedRequest& request, ControlAnswer answer);  // in deleted_files.cpp
  // Answers the clients whose run is over. Call every turn.
  void poll();

 private:
  using ReplyOf = std::function<ControlReply(const HistoryView&)>;
  struct Client {
    std::uint64_t run = 0;
    ReplyOf reply_of;
    ControlAnswer answer;
  };
  void start(const HistoryOrder& order, ReplyOf reply_of, ControlAnswer answer);
  HistoryReply versions_of(const HistoryView& view) const;
  DeletedEntry entry_of(const PastVersion& version) const;
  // These take a request whose pattern is pinned, and add to a reply that names the folders.
  void list_recent(FolderId folder, const DeletedRequest& request, DeletedReply reply,
                   ControlAnswer answer);
  DeletedReply page_of(const DeletedRequest& request, DeletedReply reply,
                       const HistoryView& view) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  std::vector<Client> clients_;  // at most one for each run of the replica
  SlicedWork work_;
};

}  // namespace syncline
