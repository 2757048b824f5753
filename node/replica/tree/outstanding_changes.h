#pragma once
#include <vector>

#include "node/replica/applier/renames.h"
#include "node/replica/applier/retries.h"
#include "node/replica/base/change_queue.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// The *unapplied* changes of one folder, which barriers wait for: versions that the disk does not
// show yet. Changes of attributes do not count, so nobody waits for a `chown -R`. Tickets come from
// Env::last_change.
class OutstandingChanges {
 public:
  OutstandingChanges(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                     const Retries& retries, Renames& renames);

  // Call when the path's entry has changed, or its task has ended.
  void on_entry(const std::string& path);
  void tick();

  Obstacle unapplied(ClientRole role, ChangeTicket upto) const;
  // The same for all changes at, above and below one path. The path itself counts as unapplied even
  // while it is stuck.
  bool has_unapplied(const std::string& path, ChangeTicket upto) const;
  // Returns the small unapplied paths whose apply has failed since the last call. Such an apply is
  // tried again after a read, and thousands of other reads may have been ordered first.
  std::vector<std::string> take_failed_paths();
  // True if a change of this writer and size has yet to reach the disk. Costs O(changes).
  bool has_unapplied_from(const NodeId& writer, ChangeSize size, ChangeTicket upto) const;
  // True if there are more unapplied changes than the queue knows.
  bool has_overflowed() const { return unapplied_.has_overflowed(); }

 private:
  struct Version {
    Origin origin;
    unsigned failures = 0;    // of the path, at the last take_failed_paths()
    unsigned hope_below = 0;  // its writer is back: it is awaited while it has fewer failures
  };

  void add(const std::string& path, std::uint64_t file_bytes, Version version);
  bool lacks_data(const std::string& path) const;
  bool is_hopeless(const std::string& path, const Version& version) const;
  void give_up(const std::string& path, const Version& version);
  void await_returned_writers();

  FolderScope& folder_;
  const Peers& peers_;
  const Tasks& tasks_;
  const Retries& retries_;
  Renames& renames_;
  ChangeQueue<Version> unapplied_;
  std::map<NodeId, std::set<std::string>> given_up_;  // by writers without a link; bounded
};

}  // namespace syncline::core
