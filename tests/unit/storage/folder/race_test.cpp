// An application does something between any two operations of Folder::apply(): no byte it wrote may
// be lost, and no reader may see anything but a whole version.
#include <algorithm>
#include <random>
#include <set>

#include "storage/folder/version_files.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::race_cases {
namespace {

using Outcome = ApplyResult::Outcome;

const std::string kPath = "dir/p";
const std::string kOld = "old-bytes", kNew = "new-bytes",
                  kApp = "app-bytes";  // of equal size: only timestamps and hashes differ

enum class Act { none, write, replace, append_late, remove, chmod, rename_away, make_directory };
enum class Wanted { file, file_kept, attributes, symlink, directory, nothing };

struct Race {
  Disk disk = Disk::memory;
  Act act = Act::none;
  Wanted wanted = Wanted::file;
  bool fresh = false;  // the timestamps of what is expected are too young to tell anything
  bool yields = false;
  std::string name() const {
    return "disk " + std::to_string(int(disk)) + " act " + std::to_string(int(act)) + " wanted " +
           std::to_string(int(wanted)) + (fresh ? " fresh" : "");
  }
};

// One apply() of a race, with the application's act before the k-th operation of it.
class Attempt : public Bench {
 public:
  explicit Attempt(const Race& race)
      : Bench(race.disk), race_(race), fs_(dynamic_cast<MemoryFileSystem&>(world->fs())) {
    world->make_directory("dir");
    world->write(kPath, kOld);
    request_ = {kPath, wanted(), race.fresh ? folder->observe(kPath, {}).disk : known(kPath)};
    if (request_.content.kind == Kind::file) request_.source = SharedBytes(kNew);
    if (race.wanted == Wanted::file_kept) request_.keep = Keep::for_conflict;
    request_.yields = race.yields;
    if (race.wanted == Wanted::attributes) request_.source = FromStaging{};
    if (!race.fresh) world->let_timestamps_age();
    base_ = fs_.operations();
  }

  std::uint64_t go(std::uint64_t act_at, std::optional<std::uint64_t> halt_at = {}) {
    if (halt_at) fs_.halt_at(base_ + *halt_at);
    fs_.before_each([this, act_at](const MemoryFileSystem::Access& access) {
      check_reader(access);
      if (access.index == base_ + act_at) act();
    });
    result_ = folder->apply(request_);
    fs_.before_each({});
    const std::uint64_t used = fs_.operations() - base_;
    if (act_at >= used) act();
    if (late_writer_) {
      late_writer_->append(kApp);
      late_writer_.reset();
    }
    return used;
  }

  void restart() {
    folder.reset();
    fs_.restart();
    reopen();
    folder->clean_staging([](const Hash128&) { return false; });
  }

  void settle() {
    for (const OrphanedWrite& late : folder->settle_retired(true)) reported_.push_back(late.disk);
    if (result_.displaced) reported_.push_back(*result_.displaced);
    EXPECT_TRUE(staging().empty()) << staging().front();
  }

  // The bytes are live or reported and kept.
  bool holds(const std::string& bytes) {
    for (const char* path : {"dir/p", "dir/away"}) {
      const auto live = world->read(path);
      if (live && live->ends_with(bytes)) return true;
    }
    return std::any_of(reported_.begin(), reported_.end(), [&](const DiskState& state) {
      return state.content.kind == Kind::file && version(state.content.hash).ends_with(bytes);
    });
  }

  bool holds_mode(std::uint32_t mode) {
    const auto live = world->fs().stat(kPath);
    return (live && live->mode == mode) ||
           std::any_of(reported_.begin(), reported_.end(),
                       [&](const DiskState& s) { return s.content.mode == mode; });
  }

  void check_tree() {
    const std::set<std::string> allowed{"dir", "dir/p", "dir/away", "dir/p/child"};
    for (const std::string& path : world->paths())
      EXPECT_TRUE(allowed.contains(path)) << "stray " << path;
    if (result_.outcome != Outcome::applied || request_.content.kind != Kind::file) return;
    const Observation seen = folder->observe(kPath, result_.disk);
    if (seen.state == Observation::State::unchanged) {
      EXPECT_EQ(world->read(kPath),
                std::holds_alternative<SharedBytes>(request_.source) ? kNew : kOld);
    }
  }

  const ApplyResult& result() const { return result_; }
  bool acted() const { return acted_; }
  bool found_nothing() const { return found_nothing_; }

 private:
  Content wanted() const {
    switch (race_.wanted) {
      case Wanted::file:
      case Wanted::file_kept:
        return file(kNew);
      case Wanted::attributes:
        return file(kOld, 0640);
      case Wanted::symlink:
        return symlink("somewhere");
      case Wanted::directory:
        return directory();
      case Wanted::nothing:
        break;
    }
    return {};
  }

  void act() {
    acted_ = true;
    found_nothing_ = !world->read(kPath);
    switch (race_.act) {
      case Act::none:
        break;
      case Act::write:
        world->write(kPath, kApp);
        break;
      case Act::replace:
        world->replace(kPath, kApp);
        break;
      case Act::append_late:
        late_writer_ = fs_.app_open(kPath, false);
        break;
      case Act::remove:
        world->remove(kPath);
        break;
      case Act::chmod:
        world->chmod(kPath, 0600);
        break;
      case Act::rename_away:
        fs_.app_rename(kPath, "dir/away");
        break;
      case Act::make_directory:
        world->remove(kPath);
        world->make_directory(kPath);
        world->write("dir/p/child", kApp);
    }
  }

  void check_reader(const MemoryFileSystem::Access& access) {
    const auto seen = world->read(kPath);
    const bool may_be_absent = acted_ || request_.content.kind != Kind::file ||
                               race_.disk == Disk::memory_without_exchange;
    if (!seen && !may_be_absent) ADD_FAILURE() << "nothing there before " << access.operation;
    std::set<std::string> whole{kOld, kNew, kApp, kOld + kApp};
    if (acted_ && race_.act == Act::append_late)
      whole.insert("");  // a new file that it is going to write
    EXPECT_TRUE(!seen || whole.contains(*seen)) << *seen;
  }

  Race race_;
  MemoryFileSystem& fs_;
  std::uint64_t base_ = 0;
  ApplyRequest request_;
  ApplyResult result_;
  bool acted_ = false, found_nothing_ = false;
  std::unique_ptr<MemoryFileSystem::Writer> late_writer_;
  std::vector<DiskState> reported_;
};

std::vector<Race> all_races() {
  std::vector<Race> races;
  for (const Disk disk :
       {Disk::memory, Disk::memory_without_exchange, Disk::memory_without_leases}) {
    for (int act = int(Act::none); act <= int(Act::make_directory); ++act) {
      for (int wanted = int(Wanted::file); wanted <= int(Wanted::nothing); ++wanted) {
        for (const bool fresh : {false, true})
          races.push_back({disk, Act(act), Wanted(wanted), fresh});
      }
    }
  }
  return races;
}

// Returns false when the act's effect is lost.
bool effect_is_held(Attempt& run, Act act) {
  switch (act) {
    case Act::write:
    case Act::replace:
    case Act::append_late:
      return run.holds(kApp);
    case Act::make_directory:
      return run.world->read("dir/p/child") == kApp;
    case Act::chmod:
      return run.holds_mode(0600);
    case Act::rename_away:
      return run.world->fs().stat("dir/away").has_value();
    default:
      return true;
  }
}

TEST(FolderRace, NothingAnApplicationDoesIsLost) {
  for (const Race& race : all_races()) {
    const std::uint64_t operations = Attempt(race).go(UINT64_MAX);
    unsigned lost = 0;
    for (std::uint64_t k = 0; k <= operations; ++k) {
      SCOPED_TRACE(race.name() + " at " + std::to_string(k));
      Attempt run(race);
      run.go(k);
      run.settle();
      run.check_tree();
      // After a deletion there is nothing to chmod or to move; a directory or a link there is no
      // file to write to.
      const bool possible =
          race.wanted <= Wanted::attributes || run.result().outcome != Outcome::applied;
      // The same holds between the two renames of a disk without exchange.
      const bool missed = race.disk == Disk::memory_without_exchange && run.found_nothing() &&
                          (race.act == Act::chmod || race.act == Act::rename_away);
      if (possible && !missed && !effect_is_held(run, race.act)) ++lost;
    }
    // A mode set between our last stat and our own fchmod() is overwritten, as between any two who
    // set modes.
    const bool modes_meet = race.act == Act::chmod && race.wanted == Wanted::attributes;
    EXPECT_LE(lost, modes_meet ? 1u : 0u) << race.name();
  }
}

TEST(FolderRace, AnUnreportedWriteOfAnApplicationStaysInPlace) {
  for (const Disk disk :
       {Disk::memory, Disk::memory_without_exchange, Disk::memory_without_leases}) {
    for (const Act act : {Act::write, Act::replace}) {
      for (const Wanted wanted : {Wanted::file, Wanted::file_kept, Wanted::nothing}) {
        const Race race{disk, act, wanted, false, true};
        const std::uint64_t operations = Attempt(race).go(UINT64_MAX);
        for (std::uint64_t k = 0; k <= operations; ++k) {
          SCOPED_TRACE(race.name() + " at " + std::to_string(k));
          Attempt run(race);
          run.go(k);
          run.settle();
          run.check_tree();
          EXPECT_EQ(run.world->read(kPath), kApp);
          EXPECT_FALSE(run.result().displaced);
        }
      }
    }
  }
}

TEST(FolderRace, NothingIsLostWhenTheNodeIsKilledAsWell) {
  for (const Race& race : all_races()) {
    const std::uint64_t operations = Attempt(race).go(UINT64_MAX);
    for (std::uint64_t killed = 0; killed <= operations; ++killed) {
      unsigned lost = 0;
      for (std::uint64_t k = 0; k <= killed; ++k) {
        SCOPED_TRACE(race.name() + " at " + std::to_string(k) + " killed at " +
                     std::to_string(killed));
        Attempt run(race);
        run.go(k, killed);
        run.restart();
        run.settle();
        run.check_tree();
        const auto live = run.world->read(kPath);
        const bool is_file = race.wanted <= Wanted::attributes;
        if (race.act == Act::none && is_file) {
          EXPECT_TRUE(live == kOld || live == kNew);
          if (race.wanted == Wanted::file_kept && live == kNew) {
            EXPECT_EQ(run.version(run.key.hash(kOld)), kOld);
          }
        }
        // What was displaced and then forgotten by the dead node is still among the versions.
        const auto kept = run.folder->versions().list().value();
        const bool found = std::any_of(kept.begin(), kept.end(), [&](const Hash128& hash) {
          return run.version(hash).ends_with(kApp);
        });
        const bool writes =
            race.act == Act::write || race.act == Act::replace || race.act == Act::append_late;
        if (writes && is_file && !found && !run.holds(kApp)) ++lost;
      }
      EXPECT_EQ(lost, 0u) << race.name() << " killed at " << killed;
    }
  }
}

// Power loss: what was synced is never harmed. What was not may be torn (visible at once, durable
// in groups: the index verifies the tail), but then it is the new version, and after sync() it is
// whole.
TEST(FolderRace, APowerLossAffectsOnlyUnsyncedData) {
  std::mt19937_64 random(1);
  for (int seed = 0; seed < 500; ++seed) {
    for (const bool synced : {false, true}) {
      Attempt run(
          Race{Disk::memory, Act::none, seed % 2 == 0 ? Wanted::file : Wanted::file_kept, false});
      auto& fs = dynamic_cast<MemoryFileSystem&>(run.world->fs());
      ASSERT_TRUE(run.folder->sync());
      const auto before = fs.stat(kPath);
      run.go(UINT64_MAX, synced ? std::nullopt : std::optional(random() % 30));
      ASSERT_TRUE(!synced || run.folder->sync());
      run.folder.reset();
      fs.crash([&] { return random(); });
      run.reopen();
      run.folder->clean_staging([](const Hash128&) { return false; });
      run.settle();
      const auto live = run.world->read(kPath);
      ASSERT_TRUE(live) << "seed " << seed;
      const bool is_old = fs.stat(kPath)->fingerprint.inode == before->fingerprint.inode;
      EXPECT_TRUE(!is_old || *live == kOld) << *live;
      EXPECT_TRUE(!synced || *live == kNew) << *live;
      EXPECT_TRUE(is_old || *live == kNew || live->size() < kNew.size()) << *live;
    }
  }
}

TEST(FolderRace, TheMemoryFileSystemLosesUnsyncedOperationsInACrash) {
  std::int64_t now = 1'700'000'000'000'000'000;
  std::set<std::string> outcomes;
  std::mt19937_64 random(2);
  for (int seed = 0; seed < 200; ++seed) {
    MemoryFileSystem fs([&] { return now; });
    fs.app_write("a", "durable");
    ASSERT_TRUE(fs.sync_all());
    fs.app_write("b", "lost?");
    fs.crash([&] { return random(); });
    EXPECT_EQ(fs.app_read("a"), "durable");
    outcomes.insert(fs.app_read("b").value_or("absent"));
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"absent", "", "lost?"}));
}

}  // namespace
}  // namespace syncline::testing::race_cases
