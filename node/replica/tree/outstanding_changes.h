#pragma once
#include <vector>

#include "node/replica/applier/renames.h"
#include "node/replica/applier/retries.h"
#include "node/replica/base/change_queue.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Tracks the *unapplied* changes of one folder: versions that the node knows, but that are not on
// its disk yet. A *barrier* makes a user's request wait for those up to a certain ticket (a
// sequence number from Env::last_change). Changes of attributes do not count, so that no request
// waits for a `chown -R`.
class OutstandingChanges {
 public:
  OutstandingChanges(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                     const Retries& retries, Renames& renames);

  // Call when the path's entry has changed, or its task has ended.
  void on_entry(const std::string& path);
  void tick();

  // Returns whether a client with this role (reading, writing or uploading) has to wait for a
  // change up to the ticket.
  Obstacle unapplied(ClientRole role, ChangeTicket upto) const;
  // True if a change up to the ticket is unapplied at, above or below the path. The path itself
  // counts even if it is *stuck*, that is, listed by `syncline status` as impossible to apply.
  bool has_unapplied(const std::string& path, ChangeTicket upto) const;
  // Returns a few paths of small changes whose *apply* (the job that brings a version to the disk)
  // has failed since the last call. Such an apply is retried only after the path has been read. The
  // caller can make that read urgent, because thousands of others may be queued before it.
  std::vector<std::string> take_failed_paths();
  // True if a change of this writer and size has yet to reach the disk. Costs O(changes).
  bool has_unapplied_from(const NodeId& writer, ChangeSize size, ChangeTicket upto) const;
  // True if there are unapplied changes that the bounded queue does not list.
  bool has_overflowed() const { return unapplied_.has_overflowed(); }

  void check_invariants(InvariantReport& report) const { unapplied_.check_invariants(report); }

 private:
  // The version that a change waits for. The change ends when the disk has that data or newer data.
  struct Version {
    Origin origin;
    unsigned failures = 0;  // the path's failed attempts as of the last take_failed_paths()
    // A stuck path is normally not awaited. After its writer has reconnected, it is awaited again
    // until it has failed this many times in all.
    unsigned failure_limit = 0;
  };

  void add(const std::string& path, std::uint64_t file_bytes, Version version);
  bool lacks_data(const std::string& path) const;
  bool should_stop_waiting(const std::string& path, const Version& version) const;
  void give_up(const std::string& path, const Version& version);
  void await_returned_writers();

  FolderScope& folder_;
  const Peers& peers_;
  const Tasks& tasks_;
  const Retries& retries_;
  Renames& renames_;
  ChangeQueue<Version> unapplied_;
  // The paths that are no longer awaited because their writer is disconnected, by writer. Bounded.
  std::map<NodeId, std::set<std::string>> given_up_;
};

}  // namespace syncline::core
