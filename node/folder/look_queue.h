#pragma once
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "node/folder/dirty_paths.h"
#include "node/folder/folder_context.h"
#include "node/folder/hard_links.h"
#include "node/folder/own_changes.h"
#include "node/folder/running_looks.h"
#include "node/folder/unread_changes.h"
#include "storage/watch/intake.h"
#include "storage/watch/scanner.h"

namespace syncline {

// Returns whether `seen` may be a part of a file that an application is still writing: no lease
// tells, nobody has closed the file, and it changed recently. `known` was at the path before.
bool may_be_half_written(FileSystem& fs, const Look& look, const DiskState& known,
                         const Observation& seen);

// Decides which path of a folder is looked at next, has workers look, and tells the replica what
// they saw as Observed events. A look is one Folder::observe() of one path. Loop thread.
//
// Example: a scan has queued 10,000 looks when PHP closes a.jpg. The Intake makes that look due at
// once, and pump() starts it before the scan's next one. If the worker finds the file open again,
// the look goes back to the Intake with a back-off. If the node itself has just written a.jpg, the
// event is only its echo, and a stat proves that without reading the file.
class LookQueue {
 public:
  struct Listener {
    std::function<void(const std::string& subtree, const std::string& moved_from)> scan_needed;
    // A path is missing, and so is the marker. `is_news`: the watcher or a scan has found that,
    // and not the retry of an apply or a peer's question.
    std::function<void(bool is_news)> absence_doubted;
    // A file was deleted, or replaced by an older one, at this time in milliseconds since 1970.
    std::function<void(std::uint64_t ms)> stepped_back = [](std::uint64_t) {};
    std::function<void()> ignore_file_touched;
    std::function<void()> progressed;  // looks have begun or ended
    // Passes the watcher's waiting events to add_event(). Returns false if more are left.
    std::function<bool()> drain_events;
  };
  enum class Cause : std::uint8_t {
    change,    // the path may have changed
    order,     // see add_ordered()
    scan,      // made even while the folder is stopped
    question,  // the replica gets an answer in any case
  };

  // `context` and `condition` must outlive the queue.
  LookQueue(const FolderContext& context, const FolderCondition& condition, Listener listener);

  // Both only queue looks: call pump() afterwards.
  void add_event(const WatchEvent& event);
  void add_scan_looks(std::vector<Look> looks);
  // Has the path looked at for the replica, at once unless many such looks are running. The file is
  // read, unless every order for it says `only_attributes`.
  void add_ordered(const std::string& path, bool only_attributes,
                   Priority wanted = Priority::ordinary);
  void clear_events();
  void clear_scan_looks() { due_[Priority::background].clear(); }
  // Starts the looks that are due, as far as there is room: the watcher's first, then the scans'.
  void pump();
  // `conclusive`: the replica learns what is at the path. Not so if it is busy or unreadable.
  using Done = std::function<void(bool conclusive)>;
  // Starts a look ahead of the queue. Calls `done`, if any, once the result is queued or dropped.
  void start(Look look, Cause cause, Done done = nullptr);

  // Tells the replica of a path that a scan could not read or cannot sync.
  void report_problem(ScanProblem problem);
  // Looks again at the paths that had a problem. A scan skips them if their stamps are unchanged.
  void retry_problems();

  UnreadChanges& unread() { return unread_; }
  const UnreadChanges& unread() const { return unread_; }
  OwnChanges& own_changes() { return own_changes_; }
  // Bracket an apply. applied() starts the looks that have waited for it.
  void applying(const std::string& path);
  void applied(const std::vector<std::string>& paths);

  bool is_deferred(const std::string& path) const { return intake_.is_deferred(path); }
  const Intake& intake() const { return intake_; }
  // A scan may use it on its own thread, even after this queue is gone.
  std::shared_ptr<const Removals> removals() const { return removals_; }
  // Forgets the removals that have surely been published. To be called now and then.
  void forget_old_removals();
  const RunningLooks& running() const { return running_; }
  // Returns the number of looks from scans that wait or are running.
  std::size_t scan_backlog() const {
    return due_[Priority::background].size() + scan_looks_running_;
  }
  // Returns whether a file is being read, or is closed and waits for that.
  bool is_reading() const { return running_.size() > 0 || !unread_.empty(); }
  bool has_waiting() const { return intake_.waiting() > 0; }
  // Returns whether a look was wasted on a stopped folder since the last call.
  bool take_missed() { return std::exchange(missed_, false); }

 private:
  struct Order;
  struct Finding;
  static Finding observe(const OpenFolder& folder, const Order& order);

  std::shared_ptr<OpenFolder> folder() const;
  DiskState known_at(const std::string& path) const;
  bool has_work_at(const std::string& path) const;
  void recheck(const std::string& path);
  void recheck_below(const std::string& directory);
  void start_due(Clock::time_point now, bool with_attributes);
  bool is_paced(const Look& look) const;
  void put_behind_burst(const Look& look);
  bool start_slow();
  void start_ordered();
  bool start_scan_looks();
  bool is_left_to_watcher(const Look& look) const;
  bool awaits_running_look(const Look& look);
  bool is_new(const Look& look) const;
  bool may_be_own(const Look& look);
  bool look_at_new_directory(const Look& look);
  void look_at_new_files(std::vector<Look> looks);
  void look_at_own_changes(std::vector<Look> looks);
  void finish(const Order& order, Finding finding);
  void note_step_back(const DiskState& known, const Observation& seen);
  bool holds_back_absence(const Order& order, const Observation& seen);
  void report(const Look& look, Cause cause, Observation seen, std::uint64_t as_of);
  void answer_unknown(const std::string& path);
  void do_without_leases();

  const FolderContext& context_;
  const FolderCondition& condition_;
  const Listener listener_;
  const WorkScheduler::Timer timer_;
  HardLinks hard_links_;
  Intake intake_;
  const std::shared_ptr<Removals> removals_ = std::make_shared<Removals>();
  DirtyPaths dirty_paths_;
  OwnChanges own_changes_;
  RunningLooks running_;
  UnreadChanges unread_;
  std::deque<std::string> just_found_;  // reported as present, and perhaps not in the index yet
  std::set<std::string> problem_paths_;
  // The looks that need no delay, oldest first: the replica's, and in the background those of
  // scans. A path that has moved ahead leaves a stale look behind.
  ByPriority<std::deque<Look>> due_;
  std::map<std::string, bool> ordered_paths_;  // true: only attributes
  Clock::time_point background_due_{};         // when some begin, however far a peer is behind
  std::size_t scan_looks_running_ = 0, slow_looks_running_ = 0, ordered_looks_running_ = 0;
  std::size_t comparisons_running_ = 0;  // see look_at_own_changes()
  bool leader_running_ = false;  // a new or renamed directory is reported before its entries
  bool missed_ = false;
  bool has_leases_ = true;  // until a look finds otherwise
};

}  // namespace syncline
