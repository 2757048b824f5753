#pragma once
#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "node/folder/folder_slots.h"
#include "node/folder/latest_looks.h"
#include "node/folder/own_changes.h"
#include "node/loop/executor.h"
#include "node/loop/loop.h"
#include "node/replica/events.h"
#include "protocol/ignore.h"
#include "storage/folder/folder.h"
#include "storage/index/index.h"
#include "storage/watch/intake.h"
#include "storage/watch/scanner.h"
#include "storage/watch/watcher.h"

namespace syncline {

// The eyes of the node in one folder: watches it, scans it, looks at what may have changed, and
// tells the replica by Observed events. Notices when the folder is gone or emptied, stops then, and
// goes on by itself when it is back. Belongs to the loop's thread; the scan has a thread of its
// own.
class FolderRunner {
 public:
  struct Options {
    FolderId id = 1;
    std::string name;
    std::string path;
    Folder::Identity identity;
    const HashKey* key = nullptr;
    bool strict = false;                 // Folder::sync_before_showing()
    bool paused = false;                 // begin so
    std::uint32_t missing_percent = 50;  // ScanOptions
    std::chrono::seconds rescan{3600};
    std::function<std::uint64_t()> looks_as_of;               // Replica::looks_as_of()
    std::function<bool()> recovering;                         // Replica::recovering()
    std::function<bool()> is_held_up = [] { return false; };  // what is told now would only gather
    std::function<bool()> is_ahead = [] {
      return false;
    };  // Replica::is_ahead(); go_on() when that has ended
    std::function<bool()> is_busy = [] { return false; };              // Replica::is_busy()
    std::function<std::string(const std::string& after)> forget_disk;  // Replica::forget_disk()
    std::shared_ptr<FolderSlot> slot = std::make_shared<FolderSlot>();
  };
  FolderRunner(Options options, Loop& loop, Executor& executor, Index& index, Kv& kv,
               std::function<void(Event)> tell);
  ~FolderRunner();

  void start();
  // Looks at nothing any more, and closes the folder once what is under way has ended and is
  // durable (closed()), until resume(). That may be called at any other time, too: a folder that
  // has stopped is then tried again at once, and `accept_deletions` is of the scan that follows.
  void pause();
  void resume(bool accept_deletions);
  // Its files cannot be made durable: it stops, and is closed at once, so that those of others can.
  // When its disk is well again, what is there is looked at like what a new member brings along:
  // anything may have been lost.
  void cannot_sync(const std::string& why);
  bool paused() const { return paused_ || resuming_; }  // until the scan after it is over
  bool closed() const { return paused_ && !options_.slot->get(); }
  void look(const std::string& path, bool subtree);  // an effect of the replica
  // For something that is begun now; null while there is nothing to begin.
  std::shared_ptr<OpenFolder> open() const { return paused_ ? nullptr : options_.slot->get(); }
  // An apply to `path` begins, has ended (the replica has been told).
  void applying(const std::string& path) { own_changes_.begin(path); }
  void applied(const std::vector<std::string>& paths);
  // The same of a directory that moves with all that is in it. `done`: whether it has.
  void renaming(const std::string& from, const std::string& to) {
    own_changes_.begin_rename(from, to);
  }
  void renamed(const std::string& from, const std::string& to, bool done);
  void go_on() { pump(); }
  // A backup or a copy of the folder that was made before this is known as one where it takes the
  // folder's place (with the index's next commit).
  void remember_tree();
  // Looks at `path` and tells the replica what is there even if that is no news, or cannot be known
  // now.
  void look_asked(const std::string& path);
  // Looks at `path` now, whatever the watcher says, and calls `done` when the replica was told.
  void look_now(const std::string& path, std::function<void()> done);
  const std::string& stopped() const { return stopped_; }  // why, or empty
  bool scanning() const { return scanning_; }
  std::size_t rules() const { return file_rules_->size(); }  // that say what is ignored
  const std::vector<std::string>& elsewhere() const {
    return elsewhere_;
  }  // directories of other file systems: nothing in them is synced
  // Whether what was seen may be a part of what an application is still writing, for all that this
  // node can know: it gets no lease of the file, and nobody has closed it. `known`: what was there
  // before.
  static bool may_be_half_written(FileSystem& fs, const Look& look, const DiskState& known,
                                  const Observation& seen);
  // Why some changes wait for the next scan; empty: none does.
  std::string watch_problem() const;
  // The same, where it is this machine's own changes that do.
  std::string blind() const;
  // For a drain: returns whether a noticed change should have been looked at a while ago, because
  // this machine is too busy or the file keeps changing. Ends the back-off of such files.
  bool overdue();

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  void try_open();
  bool is_replaced(Folder& folder) const;
  bool is_unsynced() const;
  void try_disk(std::shared_ptr<OpenFolder> opened);
  void forget_disk(const std::string& after);
  void clean(Folder& folder);
  bool is_in_tree(Folder& folder, const Hash128& hash) const;
  void settle();
  void look_away();
  void close();
  void stop(const std::string& reason, bool much_missing = false);
  std::string resume_command() const;
  bool open_rules(OpenFolder& folder);
  void read_rules();
  void take_rules(std::shared_ptr<const IgnoreRules> rules);
  void apply_rules();
  void leave_out(const std::vector<std::string>& directories);
  void take_in(const std::vector<std::string>& directories);
  void watch(FileSystem& fs);
  void drain_watcher();
  void take_events();
  void event(WatchEvent e);
  bool is_noticed(WatchEvent& e) const;
  void do_without_leases();
  void recheck_below(const std::string& directory);
  void pump();
  enum class Why : std::uint8_t { noticed, scan, asked };
  void dispatch(Look look, Why why, std::function<void()> done = nullptr);
  bool is_new(const Look& look) const;
  bool look_at_new_directory(const Look& look);
  void look_at_new(std::vector<Look> looks);
  bool may_be_own(const Look& look) { return own_changes_.take_recent(look.path) && !look.force; }
  void look_at_own(std::vector<Look> looks);
  DiskState known_at(const std::string& path) const;
  void observed(const Look& look, Why why, Observation observation, std::uint64_t as_of);
  void cannot_say(const std::string& path);
  void request_scan(const std::string& subtree, const std::string& moved_from);
  struct ScanRequest {
    std::string subtree, moved_from;
    std::shared_ptr<OpenFolder> folder;
    bool accept_deletions = false;
    unsigned stops = 0;  // before it was asked for
  };
  void scan_thread();
  void scanned(ScanSlice slice, const ScanRequest& request);
  void forget_scan_looks();
  void after_scan();

  Options options_;
  Loop& loop_;
  Executor& executor_;
  Index& index_;
  IndexReader reader_;
  std::function<void(Event)> tell_;
  std::shared_ptr<FolderRunner*> self_;  // tasks under way hold it weakly

  std::shared_ptr<const IgnoreRules> file_rules_ = std::make_shared<IgnoreRules>();
  std::vector<std::string> elsewhere_;
  mutable std::mutex rules_mutex_;  // the scan's thread reads them, too
  std::shared_ptr<const IgnoreRules> rules_ =
      std::make_shared<IgnoreRules>();  // of the file, without what is elsewhere
  std::unique_ptr<Watcher> watcher_;
  std::string watch_error_;    // why there is none
  bool watch_begins_ = false;  // not all directories are watched yet: a scan of everything waits
                               // for that, or it would have to be made again
  bool settling_ = false, settles_soon_ = false;
  Intake intake_;
  bool has_leases_ = true;  // as far as was seen
  OwnChanges own_changes_;
  std::size_t burst_ = 0;  // events of late
  TimePoint burst_at_{};
  bool rests_ = false;  // until rest_ the watcher's events wait
  Loop::Alarm& rest_;
  Loop::Alarm& alarm_;
  Loop::Alarm& settle_alarm_;
  Loop::Alarm& periodic_;
  std::string stopped_;
  bool paused_ = false, resuming_ = false;
  bool forgetting_ = false;         // what was on disk: the folder is opened after that
  std::string forgotten_;           // so far; set while the rest has to wait
  bool accept_deletions_ = false;   // until a scan of everything is over
  std::chrono::seconds reopen_{0};  // after which one that has stopped is tried again
  unsigned stops_ = 0;
  bool scanning_ = false, accept_scan_ = false;
  bool in_vain_ = false;  // something was found, or noticed, while the folder still counted as
                          // stopped: another scan finds it again
  bool scan_awaited_ =
      true;  // the replica waits for the end of one: the first, or by changed rules
  std::size_t in_flight_ = 0, scan_in_flight_ = 0;
  LatestLooks latest_looks_;
  std::uint64_t subtree_scans_ =
      0;  // that were asked for: some directory may have another name since
  std::deque<Look> scan_looks_;
  bool led_ = false;  // they wait for the one that leads them

  // shared with the scan's thread
  std::mutex scan_mutex_;
  std::condition_variable scan_wake_;
  std::deque<ScanRequest> scan_requests_;
  std::size_t scan_credit_ = 0;  // looks the loop has not taken up yet
  unsigned scans_active_ = 0;    // the end of one may be told when the next has begun
  bool quit_ = false;
  std::thread scan_worker_;
};

}  // namespace syncline
