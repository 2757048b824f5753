#pragma once
#include <memory>
#include <optional>
#include <set>

#include "node/folder/job_runner.h"
#include "node/folder/verify_file.h"
#include "node/membership/admission.h"
#include "node/membership/members.h"
#include "storage/folder/version_files.h"
#include "storage/index/index.h"
#include "storage/kv/kv.h"
#include "tests/sim/application.h"
#include "tests/sim/checkers.h"
#include "tests/sim/invariant_checker.h"
#include "tests/sim/network.h"
#include "tests/sim/platform.h"

namespace syncline::sim {

NodeId node_id(std::size_t number);
SigningKey signing_key(std::size_t number);  // see cheap_signatures.cpp
Folder::Identity folder_identity();          // of every node: one cluster
inline constexpr FolderId kSessionFolder = 2;

// One simulated machine: a disk, a clock, applications and, while it runs, the node's process. The
// process has the real index, folder, change detection and replica. Simulated delays take the place
// of threads.
class Node {
 public:
  Node(World& world, std::size_t number, Network& network);
  ~Node();

  void start();
  // Kills the process, or cuts the power, after `operations` more disk operations or a short time.
  void crash(bool power, std::uint64_t operations);
  // Saves an image of disk and index. Does nothing while an application has a file open.
  void take_image();
  // These two restart the machine from its own image, or from an image of `other`.
  void return_to_image();
  void become_copy_of(Node& other);
  // See Verb::stop, snapshot, roll_back and new_disk (node_rollback.cpp). The last three do nothing
  // while an application has a file open.
  void stop();
  void take_snapshot();
  void roll_back(const std::string& what);
  void move_to_new_disk();
  void run_application(const Step& step);
  // See Verb::erode, Verb::undelete and Protection (node_protection.cpp).
  void erode(const Step& step);
  void undelete(const std::string& path);
  void check_protection();
  void finish_holds();
  bool is_windows() const {
    return number_ < 64 && (world_.conditions.windows >> number_ & 1) != 0;
  }
  void lock(const std::string& path, std::uint64_t ms);
  // Returns the pending paths that this disk cannot hold. pending() counts them only until
  // `status` names them.
  std::set<std::string> unsupported() const;
  void feed(const Event& event);
  void resolve(const std::string& path, bool restore);
  void revert(const std::string& path);
  // Switches the folder to send and receive.
  void end_mode();
  FolderMode mode() const { return mode_; }
  void jump_clock(std::int64_t ms) { jump_ms_ += ms; }
  void lose_events(std::uint64_t ms);
  void disk_full(std::uint64_t ms);
  void disk_broken(std::uint64_t ms, const std::string& path);
  // Makes one file operation fail, `operations` from now.
  void glitch(std::uint64_t operations);
  using Whole = std::function<bool(const std::string& path, const State& state)>;
  void rot(const std::string& path, const Whole& is_elsewhere);
  bool has_rot();
  bool touches_rot(const std::string& path);
  void follow_rot(const std::string& from, const std::string& to);
  void verify();  // with --repair
  void ambush(std::uint64_t ms) { ambush_until_us_ = world_.queue.now_us() + ms * 1000; }
  void rescan();
  // Has every path read, even those that a scan skips because their timestamps are unchanged.
  void read_everything();
  // Has the path read, as `verify` does; with `is_awaited`, as `wait` does.
  void order_read(const std::string& path, bool is_awaited);
  void heal();

  // Membership (node_members.cpp). set_home() comes before the first start; the rest need a
  // process.
  Member own_record() const;  // signed, but not admitted
  void set_home(std::vector<Member> trusted) { trusted_ = std::move(trusted); }
  const Members& members() const { return *process_->members; }
  void feed_members(const MemberEvent& event);
  std::optional<MemberState> departure() const;  // this node's own, if it knows of it
  bool lists(std::size_t peer) const;            // as a member, or does not know it yet
  void set_leaving() { leaving_ = true; }        // its applications have stopped
  bool leaving() const { return leaving_; }
  void set_gone() { gone_ = true; }
  bool gone() const { return gone_; }

  // Simulate `syncline folder remove` and `add`. The files stay on the disk in between.
  void give_up();
  void take_up();
  bool has_folder() const { return !given_up_; }
  // Returns the paths that belong to the node's user, but should belong to the site's.
  std::vector<std::string> given_away();

  // The application's use of the disposable folder (node_sessions.cpp).
  std::optional<std::string> session(const std::string& name);
  void write_session(const std::string& name, const std::string& bytes);
  void touch_session(const std::string& name);
  void remove_session(const std::string& name);

  // Copies the other node's files. Call it before the first start.
  void inherit(Node& other);
  void pause();
  void unpause();

  // Returns whether this node has `write` as a file, a conflict or a tombstone, even while down.
  bool knows(const Write& write) const;
  // Returns whether the node knows a version of `path`, other than a first one that is pending.
  bool has_heard_of(const std::string& path) const;
  // Returns whether the node keeps these bytes for a conflict.
  bool keeps(const Hash128& content) const { return process_->folder->versions().has(content); }
  // Returns "" if the history has the file, or a power loss or an old image excuses it.
  std::string why_not_kept(const ReplacedFile& file);
  // Returns whether the tree, the history or a conflict has these bytes.
  bool has_content(const Hash128& content, std::uint64_t size);
  std::uint64_t disk_bytes() const { return disk_bytes_; }
  void set_disk_bytes(std::uint64_t bytes) {
    disk_->sized({disk_bytes_ = bytes, bytes / Footprint::kBlockBytes * 4});
  }
  bool powered() const { return powered_; }
  bool running() const { return process_ != nullptr; }
  // Is called before the process ends, which it may do by itself, as after a fork.
  std::function<void()> on_death;
  bool linkable() const { return process_ != nullptr && process_->scanned; }
  // The daemon connects from its start. Simulated nodes wait for their first scan, except for a
  // send-only one, whose scan can wait for the cluster's ignore rules.
  bool takes_links() const { return linkable() || (running() && mode_ == FolderMode::send_only); }
  // Returns whether the scan after a start, a pause or a change of the ignore rules is running.
  bool begins_anew() const { return process_ && process_->awaits_scan; }
  // Returns whether the node has no work other than gossip.
  bool idle() const;
  // Includes the bulk reads for a peer, which the scheduler cannot tell from its periodic check-up.
  bool has_jobs() const {
    return process_ && (process_->scheduler->running() > 0 || process_->open_jobs > 0);
  }
  // Without leases, a file that nobody was seen to close waits 10 s for its read.
  bool has_waiting_reads() const;
  const ChangeDetector* detector() const { return process_->detector; }  // may be null
  // Returns what `status` says about a backup that was restored into the running folder, or "".
  std::string restore_report();
  std::uint64_t pending() const;
  bool has_conflict_bytes() const;  // of every open conflict
  bool seeks_lost_bytes() const;    // for a conflict's loser, after a power loss
  std::string why_busy() const;
  const VersionVector& vector() const;
  const Index& index() const { return *process_->index; }
  bool runs_next_release() const {
    return (world_.conditions.next_release >> number_ & processes_ & 1) != 0;
  }
  std::uint64_t starts() const { return processes_; }
  std::uint64_t wall_ms() const;
  std::size_t number() const { return number_; }
  const std::string& name() const { return name_; }
  NodeView view();  // for the checkers
  std::optional<Shown> shown(const std::string& path);
  Tree tree();
  bool is_written_to() const { return application_->holds_any(); }
  bool is_being_written(const std::string& path) const { return application_->holds(path); }
  bool is_told(const std::string& path, const State& state) const;
  bool has_untold_mode(const std::string& path, const State& state) const;
  bool paused() const { return process_ && process_->paused; }
  bool has_lost_events() const { return events_lost_until_us_ > 0; }
  std::uint64_t power_losses() const { return power_losses_; }
  std::uint64_t power_lost_us() const { return power_lost_us_; }  // the last time; 0: never
  std::uint64_t images() const { return disks_ - 1; }             // how often its disk was restored
  Replica& replica() { return *process_->replica; }
  Now now() const { return {world_.queue.now_us() / 1000, wall_ms()}; }

  // Callbacks that the Simulator sets. `answered` receives WaitOver and FindOver.
  std::function<void(const Effect& effect)> answered;
  std::function<void(const BarrierOver& effect)> barrier_over;  // must not call the node
  std::function<void()> on_power_loss;
  History::Known anyone_knows;                               // knows() of all nodes
  History::Known others_know;                                // of all but this one
  std::function<bool(const Hash128& content)> anyone_keeps;  // keeps() of all members that run

 private:
  class Worker;
  struct Process {
    std::uint64_t id = 0;
    Key32 actor_secret;
    std::optional<DiskChanges> disk_changes;
    std::unique_ptr<Index> index;
    std::unique_ptr<Folder> folder;  // the checkers' own, open even during a pause
    std::unique_ptr<Replica> replica;
    std::optional<Members> members;
    bool scanned = false;
    bool paused = false;
    bool awaits_scan = false;
    std::set<std::string> closed;  // after writing, and not read since
    std::deque<Event> events;      // queued for the replica
    std::optional<SimScheduler> scheduler;
    std::optional<SimPlatform> platform;
    std::optional<JobRunner> jobs;
    std::size_t open_jobs = 0;                               // started, and without a FileDone
    ChangeDetector* detector = nullptr;                      // null while the folder is given up
    std::vector<std::unique_ptr<ChangeDetector>> detectors;  // closed ones still have timers
    std::optional<SimPlatform> session_platform;
    std::unique_ptr<ChangeDetector> session_detector;       // null without Conditions::sessions
    std::map<std::string, std::uint64_t> apply_ordered_us;  // by path
    std::uint64_t tick_at_us = UINT64_MAX;
    std::uint64_t group_at_us = UINT64_MAX;
  };

  bool has_bytes(const Conflict& conflict) const;
  bool may_be_gone(const Conflict& conflict) const;
  // Runs `what` later, unless the process has died by then.
  template <class What>
  void later(std::uint64_t us, What what) {
    world_.queue.after(us, [this, id = processes_, what = std::move(what)] {
      if (process_ && process_->id == id) what();
    });
  }
  void carry_out(std::vector<Effect> effects);
  void send(Send& effect);
  Bytes as_its_release_sends(std::size_t peer, Bytes message);
  void plan_tick();
  void plan_group(std::uint64_t within_us);
  void group_commit();
  // node_jobs.cpp
  void start_workers();
  void start_job(FileJob job);
  void begin_apply(const ApplyRequest& request);
  void end_apply(const ApplyRequest& request, const ApplyResult& result);
  void end_applies();
  // rewinds.cpp
  void note_replaced(const ApplyRequest& request, const ApplyResult& result);
  void note_replaced_synced();
  void confirm_plan(std::uint64_t run);  // node_protection.cpp
  // node_members.cpp
  void start_members();
  void step_members(const MemberEvent& event);
  // node_sessions.cpp
  void set_up_session_disk();
  void open_session_folder();
  void sync_session_folder();
  void notice_sessions(const std::vector<WatchEvent>& events);
  // node_watch.cpp
  FolderOptions folder_options(const Folder::Identity& identity);
  ChangeDetector* detector_of(FolderId folder) const;  // may be null
  void open_folder();
  void tell(Event event);
  void feed_queued();
  void answer_origin_question();
  void note_event(const Event& event);
  bool has_replaced_files() const;  // that an application may still write to
  void notice(const std::vector<WatchEvent>& notices);
  bool is_rotten(const std::string& path);
  void verified(const std::string& path, const DiskState& known, bool rotten, Verdict verdict,
                const Hash128& found);
  void before_operation(const MemoryFileSystem::Access& access);
  bool died_in_call();
  void die();
  void lose_power();
  void check_as_after_start();
  std::set<std::size_t> all_bytes() const;
  bool is_recorded(const Write& write) const;  // as long as it is there
  bool is_unknown_removal(const Index& index, const Write& write) const;
  void fall_asleep();
  std::set<std::string> untold(const Index& index);
  void forget_folder();
  FolderSettings folder_settings() const;
  bool has_seen_all() const;
  struct Image {
    std::unique_ptr<MemoryFileSystem> disk;
    std::unique_ptr<MemoryKv> kv;
    std::size_t writes = 0;  // of the history
    std::vector<std::pair<std::string, State>>
        untold;  // what the disk shows and the index does not know
  };
  struct Snapshot : Image {
    std::optional<Key32> actor_secret;  // of the process, if one was running
    std::unique_ptr<MemoryFileSystem> session_disk{};
  };
  void resume_reverted_actor(ReplicaOptions& options, const Index& index);
  std::optional<Image> make_image();
  void put_image(const Image& image, std::size_t since);
  void set_up_disk(std::unique_ptr<MemoryFileSystem> disk);
  MemoryFileSystem::ClockNs disk_clock();
  void heal_disk();
  void set_disk_abilities();
  void set_owners();
  void check_shown(const std::string& path);
  std::uint64_t draw(std::uint64_t max_us) { return max_us == 0 ? 0 : random_.below(max_us + 1); }

  World& world_;
  std::size_t number_;
  std::string name_;
  InvariantChecker invariants_{world_, name_};
  Network& network_;
  Random random_;
  FolderMode mode_ = FolderMode::send_receive;
  std::string rules_text_;
  std::uint64_t rules_since_us_ = 0;
  std::int64_t skew_ms_ = 0, jump_ms_ = 0, drift_ppm_ = 0;
  std::unique_ptr<MemoryFileSystem> disk_;
  std::unique_ptr<MemoryFileSystem> session_disk_;  // null without Conditions::sessions
  std::uint64_t synced_ = 0;                        // the number of disk changes that are synced
  std::unique_ptr<MemoryKv> kv_;
  std::unique_ptr<Application> application_;
  std::unique_ptr<Process> process_;
  std::unique_ptr<MemoryKv> sleeping_kv_;
  std::unique_ptr<Index> sleeping_;  // while there is no process
  std::optional<Image> image_;
  std::vector<Member> trusted_;         // HOME/members
  std::vector<ClusterKey> kept_keys_;   // HOME/keys
  std::vector<Bytes> kept_statements_;  // HOME/trust
  std::optional<Snapshot> snapshot_;
  std::optional<Key32> reverted_secret_;  // for the next start
  std::set<ActorId> own_actors_;
  std::uint64_t processes_ = 0, disks_ = 0, power_losses_ = 0;
  bool powered_ = true;
  std::uint64_t power_lost_us_ = 0;
  bool in_call_ = false, in_hook_ = false;
  bool crash_armed_ = false, crash_by_power_ = false;
  std::uint64_t crash_operations_ = 0;
  bool halted_ = false;
  std::uint64_t ambush_until_us_ = 0, ambush_in_ = 0;
  bool leaving_ = false, gone_ = false;
  bool given_up_ = false, forgotten_ = false;
  Tree left_;                // the tree when the folder was given up
  std::size_t left_at_ = 0;  // the number of writes at that time
  std::uint64_t glitch_in_ = 0;
  bool glitched_ = false;
  std::map<std::string, std::size_t> rotten_;  // path: content
  std::uint64_t disk_bytes_ = 0;
  std::map<std::string, std::pair<Hash128, std::uint64_t>> applied_;  // by path: what, and when
  std::string applying_;
  bool exchanged_ = false;         // by the apply that is running
  std::string ambushed_;           // applying_, or a path in a directory that is being renamed
  std::size_t writes_before_ = 0;  // the number of writes before that rename
  // The bytes last verified at applying_. They cannot change while this pointer holds them.
  std::shared_ptr<const std::string> seen_applying_;
  std::uint64_t events_lost_until_us_ = 0;
};

}  // namespace syncline::sim
