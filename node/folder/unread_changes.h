#pragma once
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "node/folder/folder_context.h"
#include "node/replica/base/change_queue.h"
#include "storage/watch/intake.h"

namespace syncline {

// The changes that applications have finished in one folder, and that no look has read yet: closed
// files, renames and deletions. Changes of attributes and open files do not count. Answers the
// replica's FlushChanges once the looks have caught up, and ends their delays meanwhile.
// Loop thread. The references must outlive this.
class UnreadChanges {
 public:
  // What it needs of the LookQueue.
  struct Looks {
    std::function<bool(const std::string& path)> has_work_at;  // a look waits or is running
    std::function<bool(const std::string& path)> is_running;
    std::function<std::vector<std::string>()> running;
    std::function<void()> looks_due;  // the intake has looks that are due sooner now
  };
  UnreadChanges(const FolderContext& context, const FolderCondition& condition, Intake& intake,
                Looks looks);

  void on_event(const WatchEvent& event);
  ChangeTicket last_ticket() const { return last_ticket_; }
  // Call after the replica has been told of a look. `upto` is last_ticket() from before that look.
  void on_look(const std::string& path, ChangeTicket upto, bool was_busy);
  // Call when a stat has shown that the path's events came from this node's own apply.
  void on_own_change(const std::string& path);
  // Call when the path's look has to wait behind a burst.
  void on_paced(const std::string& path);
  // Forgets all changes, because the folder is not watched any more.
  void clear();

  // Takes an order. It covers what the watcher reports until the next on_watcher_drained().
  void flush(const FlushChanges& order);
  void on_watcher_drained();
  // Answers the orders that need not wait any longer. Call whenever looks or scans have ended.
  void poll();
  bool empty() const { return changes_.empty() && !changes_.has_overflowed(); }
  // Returns a file that has grown by chunks within the last seconds, so that no look could read its
  // closed contents, or no peer can fetch the large version that was read. Flushes do not wait for
  // such a file. Returns "" if there is none.
  std::string growing_file() const;
  // True if an order waits for a small change of the path.
  bool do_readers_await(const std::string& path) const;

 private:
  struct Goal {
    enum class Kind : std::uint8_t {
      look,
      link,  // a name without a close: a link, or a file that is still open
      scan,  // of everything below the path
    } kind = Kind::look;
    std::string renamed_to{};  // the look at the old name takes as long as that file is large
    unsigned busy_looks = 0;
  };
  struct Flush {
    FlushChanges order;
    std::uint64_t deadline_ms = 0;
    std::optional<ChangeTicket> upto{};  // set once the watcher is drained
    std::set<std::string> unlooked{};    // for FlushChanges::everything: what waited or ran then
  };

  std::uint64_t now_ms() const;
  void add(const std::string& path, Goal goal, ChangeSize size = ChangeSize::small);
  void note_skipped(const std::string& path);
  void measure_new_changes();
  void measure(FileSystem& disk, ChangeTicket ticket);
  void expedite(ChangeSize size, ChangeTicket upto);
  void forget_finished();
  void advance_unlooked(Flush& flush);
  Obstacle::Kind obstacle_of(const Flush& flush) const;
  bool try_to_answer(const Flush& flush);

  const FolderContext& context_;
  const FolderCondition& condition_;
  Intake& intake_;
  const Looks looks_;
  const WorkScheduler::Timer timer_;
  ChangeQueue<Goal> changes_;
  std::map<std::string, std::uint64_t> skipped_ms_;  // when each growing file last changed
  ChangeTicket last_ticket_ = 0;
  ChangeTicket measured_upto_ = 0;  // later changes count as small, because nobody has asked yet
  std::vector<Flush> flushes_;      // as many as Positions has rounds
};

}  // namespace syncline
