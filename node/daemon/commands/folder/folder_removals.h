#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Decides whether `syncline folder remove` may go on. A removed folder sends nothing any more, so
// another member must first confirm that it has all of the folder's files. Loop thread.
class FolderRemovals {
 public:
  FolderRemovals(Loop& loop, ReplicaDriver& driver, Folders& folders)
      : driver_(driver), folders_(folders), alarm_(loop.alarm([this] { poll(); })) {}

  // Answers as Folders::remove() does, or with Error::refused after a few seconds without a
  // confirmation. Error::busy: another removal is waiting for its confirmation.
  void remove(const FolderRemoveRequest& request, ControlAnswer answer);
  void poll();  // call every turn

 private:
  struct Waiting {
    std::string name;
    std::uint64_t wait = 0;  // of Replica::start_wait()
    Clock::time_point deadline;
    ControlAnswer answer;
  };
  Result<ControlReply> decline(const std::string& name, const Error& unknown);
  Status check_copy(const LocalFolder& folder, const WaitView& view) const;

  ReplicaDriver& driver_;
  Folders& folders_;
  Loop::Alarm& alarm_;
  std::optional<Waiting> waiting_;
};

}  // namespace syncline
