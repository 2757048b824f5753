#pragma once
#include <vector>

#include "node/replica/applier/renames.h"
#include "node/replica/applier/retries.h"
#include "node/replica/base/change_queue.h"
#include "node/replica/observer/observer.h"

namespace syncline::core {

// What barriers wait for in one folder. An *unpublished* change was seen by a look and is no
// version yet: its delta is being made, or the look has raced and is repeated. An *unapplied*
// change is a version that the disk does not show yet. Changes of attributes are neither, so nobody
// waits for a `chown -R`. Tickets come from Env::last_change.
class OutstandingChanges {
 public:
  OutstandingChanges(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                     const Observer& observer, const Retries& retries, Renames& renames);

  // Call after the Observer has had the look.
  void on_look(const Observation& seen);
  // Call when the path's entry has changed, or its task has ended.
  void on_entry(const std::string& path);
  void tick();

  Obstacle unpublished(ClientRole role, ChangeTicket upto) const;
  Obstacle unapplied(ClientRole role, ChangeTicket upto) const;
  // The same for all changes at, above and below one path. The path itself counts as unapplied even
  // while it is stuck.
  bool has_unpublished(const std::string& path, ChangeTicket upto) const;
  bool has_unapplied(const std::string& path, ChangeTicket upto) const;
  // Returns unpublished paths that need a look whose result is always reported. The Observer's own
  // repetition may wait behind a back-off, and reports nothing if the file is open again.
  std::vector<std::string> take_paths_to_look_at(ClientRole role, ChangeTicket upto);
  // Likewise for small unapplied paths whose apply has failed. It is tried again after a look, and
  // thousands of other looks may have been ordered first.
  std::vector<std::string> take_failed_paths();
  // True if a change of this writer and size has yet to reach the disk. Costs O(changes).
  bool has_unapplied_from(const NodeId& writer, ChangeSize size, ChangeTicket upto) const;
  // True if there are more unapplied changes than the queue knows.
  bool has_overflowed() const { return unapplied_.has_overflowed(); }

 private:
  struct SeenData {
    Content content;
    unsigned looks = 0;  // ordered by take_paths_to_look_at()
    bool is_looking = false;
  };
  struct Version {
    Origin origin;
    unsigned failures = 0;    // of the path, at the last take_failed_paths()
    unsigned hope_below = 0;  // its writer is back: it is awaited while it has fewer failures
  };

  bool is_in_index(const std::string& path, const Content& content) const;
  bool lacks_data(const std::string& path) const;
  bool is_hopeless(const std::string& path, const Version& version) const;
  void give_up(const std::string& path, const Version& version);
  void await_returned_writers();

  FolderScope& folder_;
  const Peers& peers_;
  const Tasks& tasks_;
  const Observer& observer_;
  const Retries& retries_;
  Renames& renames_;
  ChangeQueue<SeenData> unpublished_;
  ChangeQueue<Version> unapplied_;
  std::map<NodeId, std::set<std::string>> given_up_;  // by writers without a link; bounded
};

}  // namespace syncline::core
