#pragma once
#include <deque>
#include <list>

#include "node/replica/applier/rule_waits.h"
#include "node/replica/base/durability.h"
#include "node/replica/base/tasks.h"
#include "node/replica/observer/crash_recovery.h"

namespace syncline::core {

// Applies another node's rename of a large directory by one rename on this disk, so that the site's
// users always find all of its files under one name or the other.
//
// A rename arrives as a record for each new path and a tombstone (the record of a deletion) for
// each old one. The new directory's record carries the old name, and the old directory's tombstone
// comes last. Until then the Applier begins no task below either name. If the records and the disk
// agree that everything has moved, the directory is renamed. Otherwise its paths are applied one by
// one. Posts RenameEnded in both cases.
class Renames {
 public:
  Renames(FolderScope& folder, const Tasks& tasks, const CrashRecovery& crash, IntentLog& intents,
          Durability& durability, const RuleWaits& rules)
      : folder_(folder),
        tasks_(tasks),
        crash_(crash),
        intents_(intents),
        durability_(durability),
        rules_(rules) {}

  void on(const std::string& path, const VersionArrived& arrival);
  void on_task_ended(const std::string& path);
  void on_durable();
  // Goes on with the rename to `path`, which has waited for other jobs on its paths (see
  // PathTable).
  void on_turn(const std::string& path);

  // True if the path is below the old or new name of a rename.
  bool covers(const std::string& path) { return find(path) != nullptr; }
  // Returns true if no task may begin for the version now.
  bool defers_task(const Record& live);

  void tick();
  std::uint64_t next_tick_ms() const;
  bool idle() const { return renames_.empty(); }
  void forget_all();

  // True if `path` is the old or new name of a directory that may be moving on the disk now.
  bool is_moving(const std::string& path) const;
  // Returns how many slots of the IntentLog the renames hold.
  std::size_t held_slots() const;
  void check_invariants(InvariantReport& report) const;

 private:
  enum class Phase : std::uint8_t {
    waiting,    // waits for more records, for older tasks, or for a sync
    checking,   // checks that every path has moved unchanged, one slice per tick
    moving,     // the rename job is running, or waits for overlapping jobs
    recording,  // the disk is done, and the index is updated, one slice per tick
  };
  // An OnDisk without its state, which Rename::inside has already.
  struct MovedVersion {
    Dot dot;
    VersionVector context;
    Hlc hlc;
    std::optional<Revision> revision;
  };
  struct Rename {
    std::string from, to;
    std::uint64_t begun_ms = 0, last_record_ms = 0;
    Phase phase = Phase::waiting;
    std::size_t records = 0;
    bool is_hopeless = false;     // the old name is in use, or the directory is too large
    bool holds_up_users = false;  // an upload or a request waits for the rename's end
    bool has_tombstone = false;   // the tombstone of `from` has arrived
    std::string cursor{};         // the last old path that has been checked
    // The checked entries of the directory, under their old paths. Shared with the rename job.
    std::shared_ptr<std::vector<KnownFile>> inside = std::make_shared<std::vector<KnownFile>>();
    std::deque<MovedVersion> results{};  // for each of `inside`, what to record at its new path
    Durability::Ticket sync = 0;
    std::optional<unsigned> intent{};  // the rename's slot in the IntentLog; durable after `sync`
    std::size_t recorded = 0;          // how many of `inside` the index has at their new paths

    std::string new_name(const std::string& path) const { return to + path.substr(from.size()); }
  };

  Rename* find(const std::string& path);
  bool is_worthwhile(const std::string& from, const std::string& to);
  bool is_upload(const Rename& rename, const std::string& path) const;
  bool has_tasks(const Rename& rename) const;
  bool has_moved(const PathEntry& source, const PathEntry& target) const;
  bool check_slice(Rename& rename);
  bool start_job(Rename& rename);
  void on_moved(Rename& rename, const ApplyResult& result);
  void record(const Rename& rename, const std::string& path, OnDisk result);
  void advance(Rename& rename);
  std::uint64_t give_up_ms(const Rename& rename) const;
  void end(Rename& rename);

  FolderScope& folder_;
  const Tasks& tasks_;
  const CrashRecovery& crash_;
  IntentLog& intents_;
  Durability& durability_;
  const RuleWaits& rules_;
  std::list<Rename> renames_;  // their directories never overlap
};

// How many paths of a renamed directory are checked or recorded in one tick.
inline constexpr std::size_t kRenameSlice = 512;

}  // namespace syncline::core
