#pragma once
#include <functional>
#include <set>

#include "node/replica/replica.h"

namespace syncline {

// The waits (Replica::start_wait()) of one step of a command. The owner polls the group, and
// decides when the step has taken too long. Does no I/O. Must not outlive the replica.
class WaitGroup {
 public:
  struct Wait {
    FolderId folder = 0;
    std::string path;
    WaitGoal goal;
    // As of the last poll(). A wait that could not start is over, with the cause in `refusal`. One
    // that end() has found still queued is not over, and lists no member.
    WaitView view{};
    std::uint64_t id = 0;  // not 0 while it runs
  };

  // `wake` must make the replica take a step soon, so that it sends the questions of a new wait.
  WaitGroup(Replica& replica, std::function<void()> wake)
      : replica_(replica), wake_(std::move(wake)) {}
  WaitGroup(const WaitGroup&) = delete;
  WaitGroup& operator=(const WaitGroup&) = delete;
  ~WaitGroup() { end(); }

  // Queues a wait, which poll() starts. Any number may be queued, because only a few run at once.
  void add(FolderId folder, std::string path, WaitGoal goal);
  // Queues the waits for the connected members' versions at and below `path` ("" for the whole
  // folder), whatever is on their disks. `declined` is as in WaitGoal.
  void add_versions(FolderId folder, const std::string& path, std::vector<NodeId> declined);

  // Starts queued waits, and updates the views. Returns true once all waits are over.
  bool poll(Now now);
  // True once this node has the members' changes, even if they do not have each other's yet.
  bool is_checked_here() const;
  // Gives up the waits that are not over. Their views stay.
  void end();

  const std::vector<Wait>& waits() const { return waits_; }
  // Returns the members that some wait lists as lacking or absent.
  std::set<NodeId> unconfirmed() const;
  // Returns why the first wait that has failed on this node itself has done so, or "".
  std::string refusal() const;

 private:
  void start(std::size_t position, Now now);

  Replica& replica_;
  const std::function<void()> wake_;
  std::vector<Wait> waits_;
  std::vector<std::size_t> running_;  // positions in `waits_`
  std::size_t next_ = 0;              // the position of the first queued wait
};

}  // namespace syncline
