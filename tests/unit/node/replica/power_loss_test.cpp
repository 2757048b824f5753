// Tests which applies wait for the disk, and what becomes of the files that a power loss leaves.
#include <gtest/gtest.h>

#include "node/folder/store_cleanup.h"
#include "storage/folder/version_files.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::power_loss_cases {
namespace {

using Farm = testing::ReplicaFarm;

constexpr std::int64_t kSomeMtimeNs = 1'600'000'000'000'000'000;

// Both nodes have the file "old", and have synced it.
class PowerLossTest : public ::testing::Test {
 protected:
  explicit PowerLossTest(FolderMode mode = FolderMode::send_receive) : farm_(2, true, {{1, mode}}) {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    upload(0, "old", "synced");
    for (auto& machine : farm_.machines) machine.kv->make_durable();
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void upload(std::size_t n, const std::string& path, const std::string& bytes) {
    farm_.advance(100);
    farm_.upload(n, path, bytes);
    farm_.run();
  }
  // Leaves `bytes` at the path of node 1, under its mtime and with a much later ctime.
  void tear(const std::string& path, const std::string& bytes) {
    const std::int64_t mtime_ns = disk(1).app_stat(path)->fingerprint.mtime_ns;
    farm_.now_ms += 60'000;
    disk(1).app_write(path, bytes);
    disk(1).app_set_mtime(path, mtime_ns);
  }
  // Starts node 1 as after a power loss, up to its first scan.
  void restart_and_undo(bool keeps_log = false) {
    farm_.advance(100);
    farm_.restart_after_power_loss(1, keeps_log);
    Farm::Machine& m = farm_.machines[1];
    m.folder = *Folder::open(*m.disk, HashKey(Key32{}), {});
    undo_forgotten_applies(*m.index, 1, *m.folder);
    m.folder->clean_staging([](const Hash128&) { return false; });
  }
  void scan(const std::string& path) {
    farm_.observe(1, path);
    farm_.feed(1, ScanFinished{1});
    farm_.link_all();
    for (int i = 0; i < 10; ++i) farm_.advance(1000);
  }
  // Lists a conflict that node 1 loses with `bytes`. Node 1 syncs its disk or not, as it is set to.
  void lose_conflict(const std::string& path, const std::string& bytes) {
    farm_.cut(0, 1);
    upload(1, path, bytes);
    upload(0, path, "winner");
    farm_.link_all();
    for (int i = 0; i < 3; ++i) farm_.advance(1000);
  }
  void expect_everywhere(const std::string& path, const std::string& bytes, std::size_t conflicts) {
    for (std::size_t n : {0u, 1u}) {
      EXPECT_EQ(farm_.shown(n, path), bytes) << "node " << n;
      EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, conflicts) << "node " << n;
    }
  }

  Farm farm_;
};

TEST_F(PowerLossTest, ALostOverwriteDoesNotRemoveTheUploadBeforeIt) {
  upload(1, "a", "confirmed");
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Want>(); };
  upload(1, "a", std::string(2 * limits::inline_content_bytes, 'x'));
  tear("a", "");
  restart_and_undo();
  farm_.held = nullptr;
  scan("a");
  for (int i = 0; i < 60; ++i) farm_.advance(1000);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm_.shown(n, "a"), "confirmed") << "node " << n;
}

TEST_F(PowerLossTest, SmallChangesOfFilesAppearBeforeTheDiskIsSynced) {
  for (const char* path : {"gone", "touched", "from"}) upload(0, path, path);
  farm_.machines[1].never_syncs = true;
  upload(0, "old", "replaced");
  upload(0, "new", "new");
  disk(0).app_remove("gone");
  disk(0).app_set_mtime("touched", kSomeMtimeNs);
  disk(0).app_rename("from", "to");
  for (const char* path : {"gone", "touched", "to", "from"}) farm_.observe(0, path);
  farm_.run();
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, "new"), "new");
  EXPECT_EQ(farm_.shown(1, "old"), "replaced");
  EXPECT_EQ(farm_.shown(1, "to"), "from");
  EXPECT_EQ(disk(1).app_stat("touched")->fingerprint.mtime_ns, kSomeMtimeNs);
  EXPECT_FALSE(disk(1).app_stat("gone"));
  EXPECT_FALSE(disk(1).app_stat("from"));
  EXPECT_FALSE(farm_.machines[1].flushing);
}

TEST_F(PowerLossTest, AppliesThatCannotBeUndoneWaitForTheDiskSync) {
  const std::string large(1 << 20, 'x');
  const std::string long_name(200, 'n');
  upload(0, long_name, "first");
  farm_.machines[1].never_syncs = true;
  upload(0, "old", large);
  upload(0, long_name, "second");
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
  EXPECT_EQ(farm_.shown(1, long_name), "first");
  farm_.machines[1].never_syncs = false;
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "old"), large);
  EXPECT_EQ(farm_.shown(1, long_name), "second");
}

TEST_F(PowerLossTest, TheLoserOfAConflictWaitsForTheDisk) {
  farm_.machines[1].never_syncs = true;
  lose_conflict("old", "loser");
  EXPECT_EQ(farm_.shown(1, "old"), "loser");
  farm_.machines[1].never_syncs = false;
  farm_.run();
  expect_everywhere("old", "winner", 1);
}

// Sessions often have equal bytes.
TEST_F(PowerLossTest, AFileWithTheBytesOfAnotherPathsLoserDoesNotWaitForTheDisk) {
  lose_conflict("other", "synced");
  expect_everywhere("other", "winner", 1);
  farm_.machines[1].kv->make_durable();
  farm_.machines[1].never_syncs = true;
  upload(0, "old", "second");
  EXPECT_EQ(farm_.shown(1, "old"), "second");
  tear("old", "");
  restart_and_undo();
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
  EXPECT_TRUE(farm_.machines[1].folder->versions().has(HashKey(Key32{}).hash("synced"), true));
}

TEST_F(PowerLossTest, AForgottenOverwriteIsUndoneAndComesAgain) {
  upload(0, "old", "second");
  upload(0, "old", "third");
  tear("old", "");
  restart_and_undo();
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
  EXPECT_TRUE(farm_.machines[1].folder->settle_retired(true).empty());
  scan("old");
  expect_everywhere("old", "third", 0);
}

TEST_F(PowerLossTest, AnEditOfAnUndoneFileIsReported) {
  upload(0, "old", "second");
  disk(1).app_write("old", "edited");
  restart_and_undo();
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
  const auto writes = farm_.machines[1].folder->settle_retired(true);
  ASSERT_EQ(writes.size(), 1u);
  EXPECT_EQ(writes[0].path, "old");
  EXPECT_EQ(writes[0].disk.content.hash, HashKey(Key32{}).hash("edited"));
}

TEST_F(PowerLossTest, AForgottenRemovalIsUndone) {
  disk(0).app_remove("old");
  farm_.observe(0, "old");
  farm_.run();
  ASSERT_FALSE(disk(1).app_stat("old"));
  restart_and_undo();
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
}

TEST_F(PowerLossTest, AnOverwriteThatTheIndexRemembersStays) {
  upload(0, "old", "second");
  farm_.machines[1].kv->make_durable();
  restart_and_undo();
  EXPECT_EQ(farm_.shown(1, "old"), "second");
}

TEST_F(PowerLossTest, ANewFileDoesNotOvertakeTheChmodOfItsDirectory) {
  disk(0).app_make_directory("d");
  farm_.observe(0, "d");
  farm_.run();
  farm_.machines[1].never_syncs = true;
  disk(0).app_chmod("d", 0700);
  farm_.observe(0, "d");
  upload(0, "d/secret", "secret");
  EXPECT_FALSE(disk(1).app_stat("d/secret"));
  farm_.machines[1].never_syncs = false;
  farm_.run();
  EXPECT_EQ(disk(1).app_stat("d")->mode, 0700u);
  farm_.advance(core::kMinRetryMs);  // the file is tried again once its directory is closed
  EXPECT_EQ(farm_.shown(1, "d/secret"), "secret");
}

TEST_F(PowerLossTest, AnEmptiedCopyLosesAndIsNoConflict) {
  upload(0, "new", "whole");
  tear("new", "");
  farm_.restart_after_power_loss(1);
  scan("new");
  expect_everywhere("new", "whole", 0);
}

TEST_F(PowerLossTest, ATornWriteLosesToItsOwnForgottenRecord) {
  upload(1, "old", "written here");
  tear("old", "written");
  farm_.restart_after_power_loss(1);
  scan("old");
  expect_everywhere("old", "written here", 1);
}

TEST_F(PowerLossTest, AnEmptiedFileLosesToThePreviousVersion) {
  farm_.restart_after_power_loss(1);
  farm_.now_ms += 100;
  disk(1).app_write("old", "");
  scan("old");
  expect_everywhere("old", "synced", 1);
}

TEST_F(PowerLossTest, AnUnpublishedWriteIsPublishedAfterTheRestart) {
  farm_.restart_after_power_loss(1);
  disk(1).app_write("old", "just before the end");
  scan("old");
  expect_everywhere("old", "just before the end", 0);
}

TEST_F(PowerLossTest, AnEmptiedFileDoesNotStandInForBytesThatAreLostEverywhere) {
  farm_.history.days = 7;
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Piece>(); };
  for (const char* path : {"old", "new"}) upload(1, path, std::string(1 << 20, 'x'));
  tear("old", "");
  tear("new", "");
  farm_.restart_after_power_loss(1);
  farm_.held = nullptr;
  farm_.observe(1, "old");
  scan("new");
  for (int i = 0; i < 30; ++i) farm_.advance(1000);
  EXPECT_EQ(farm_.shown(0, "old"), "synced");
  EXPECT_EQ(farm_.shown(1, "old"), "synced");
  EXPECT_FALSE(disk(0).app_stat("new") || disk(1).app_stat("new"));
}

TEST_F(PowerLossTest, ADirectoryThatFsckHasTakenIsFetchedAgain) {
  disk(1).app_make_directory("2019");
  farm_.observe(1, "2019");
  upload(1, "2019/photo", "bytes");
  farm_.machines[1].kv->make_durable();
  disk(1).app_remove("2019/photo");
  disk(1).app_remove("2019");
  restart_and_undo();
  scan("2019");
  expect_everywhere("2019/photo", "bytes", 0);
}

TEST_F(PowerLossTest, AMissingFileDoesNotKeepTheOnlyServerOutOfService) {
  farm_.advance(4'000);
  farm_.machines[1].kv->make_durable();
  disk(1).app_remove("old");
  restart_and_undo();
  farm_.observe(1, "old");
  farm_.feed(1, ScanFinished{1});
  for (int i = 0; i < 7; ++i) farm_.advance(1000);
  EXPECT_TRUE(farm_.machines[1].replica->readiness().takes_readers());
  scan("old");
  expect_everywhere("old", "synced", 0);
}

TEST_F(PowerLossTest, ADeletionThatOnlyTheLogRemembersIsPublished) {
  upload(1, "photo", "bytes");
  farm_.machines[1].kv->make_durable();
  farm_.cut(0, 1);
  disk(1).app_remove("old");
  farm_.observe(1, "old");
  disk(1).app_remove("photo");  // by fsck
  restart_and_undo(true);
  farm_.observe(1, "photo");
  scan("old");
  for (std::size_t n : {0u, 1u}) EXPECT_FALSE(disk(n).app_stat("old")) << "node " << n;
  expect_everywhere("photo", "bytes", 0);
}

TEST_F(PowerLossTest, ADeletionThatTheWatcherSeesDuringTheRecoveryIsPublished) {
  restart_and_undo();
  disk(1).app_remove("old");
  Observation seen = farm_.machines[1].folder->observe("old", {}, Reading::always);
  seen.removed_ms = farm_.now_ms;
  farm_.tell(1, seen);
  scan("old");
  for (std::size_t n : {0u, 1u}) EXPECT_FALSE(disk(n).app_stat("old")) << "node " << n;
}

TEST_F(PowerLossTest, TheRecoveryOutlivesAKill) {
  upload(0, "new", "whole");
  tear("new", "");
  farm_.restart_after_power_loss(1);
  farm_.feed(1, Tick{});
  farm_.restart(1);
  scan("new");
  expect_everywhere("new", "whole", 0);
  EXPECT_FALSE(farm_.machines[1].index->is_recovering(1));
}

TEST_F(PowerLossTest, AFileThatTheScanCouldNotReadLosesLater) {
  upload(0, "new", "whole");
  tear("new", "");
  farm_.restart_after_power_loss(1);
  Observation busy;
  busy.state = Observation::State::busy;
  busy.path = "new";
  farm_.feed(1, ScanFound{1, {{.path = "new"}}});
  ASSERT_TRUE(farm_.take_read(1, "new"));
  farm_.feed(1, Observed{1, busy});
  farm_.feed(1, ScanFinished{1});
  scan("new");
  expect_everywhere("new", "whole", 0);
}

TEST_F(PowerLossTest, AFileThatTheScanCouldNotReadLosesAfterARestart) {
  upload(0, "new", "whole");
  tear("new", "");
  farm_.restart_after_power_loss(1);
  Observation failed;
  failed.state = Observation::State::failed;
  failed.path = "new";
  failed.problem = "a disk error";
  farm_.tell(1, failed);
  farm_.feed(1, ScanFinished{1});
  farm_.restart(1);
  scan("new");
  expect_everywhere("new", "whole", 0);
  farm_.restart(1);
  disk(1).app_write("new", "");
  scan("new");
  expect_everywhere("new", "", 0);
}

TEST_F(PowerLossTest, ARemovalThatArrivesDuringTheScanWins) {
  upload(0, "new", "whole");
  farm_.restart_after_power_loss(1);
  disk(0).app_remove("new");
  farm_.observe(0, "new");
  farm_.link_all();
  scan("new");
  expect_everywhere("new", "(nothing)", 1);
}

TEST_F(PowerLossTest, TheNodeIsNotReadyBeforeItsScanHasEnded) {
  farm_.restart_after_power_loss(1);
  farm_.link_all();
  for (int i = 0; i < 10; ++i) farm_.advance(1000);
  EXPECT_FALSE(farm_.machines[1].replica->readiness().takes_readers());
  scan("old");
  EXPECT_TRUE(farm_.machines[1].replica->readiness().takes_readers());
}

TEST_F(PowerLossTest, AnUploadAfterASyncedRemovalIsPublished) {
  disk(0).app_remove("old");
  farm_.observe(0, "old");
  farm_.run();
  farm_.machines[1].kv->make_durable();
  farm_.restart_after_power_loss(1);
  disk(1).app_write("old", "again");
  scan("old");
  expect_everywhere("old", "again", 0);
}

// The new time may be what is left of a version that the index has forgotten.
TEST_F(PowerLossTest, ATouchFoundByTheScanLosesToARemoteTouchUnknownToTheIndex) {
  constexpr std::int64_t kToldNs = 5'000'000'000, kFoundNs = 7'000'000'000;
  farm_.restart_after_power_loss(1);
  farm_.advance(1000);
  disk(0).app_set_mtime("old", kToldNs);
  farm_.observe(0, "old", true);
  farm_.advance(1000);
  disk(1).app_set_mtime("old", kFoundNs);
  farm_.advance(1000);
  farm_.observe(1, "old", true);
  scan("old");
  for (std::size_t n : {0u, 1u})
    EXPECT_EQ(disk(n).app_stat("old")->fingerprint.mtime_ns, kToldNs) << n;
}

TEST_F(PowerLossTest, AnEditBeatsAnInterruptedChmod) {
  for (int i = 0; i < 5; ++i) farm_.advance(1000);  // until the upload is acknowledged
  farm_.machines[1].slow = true;
  disk(0).app_chmod("old", 0600);
  farm_.observe(0, "old", true);
  farm_.run();
  farm_.machines[1].kv->make_durable();
  disk(1).app_write("old", "edited");
  farm_.restart_after_power_loss(1);
  farm_.machines[1].slow = false;
  scan("old");
  expect_everywhere("old", "edited", 0);
}

TEST_F(PowerLossTest, AnEditOfATornFileThatHasStayedEndsItsConflict) {
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Want>(); };
  upload(1, "new", std::string(2 * limits::inline_content_bytes, 'x'));
  tear("new", "xxx");
  farm_.restart_after_power_loss(1);
  farm_.observe(1, "new");
  farm_.restart(1);  // a later dot of the same actor would cover the torn file anyway
  farm_.held = nullptr;
  scan("new");
  for (int i = 0; i < 60; ++i) farm_.advance(1000);
  ASSERT_EQ(farm_.shown(0, "new"), "xxx");
  upload(0, "new", "edited");
  expect_everywhere("new", "edited", 0);
}

// The loser's conflict ends at once, but its apply waits for a read. Its writer is gone by then.
TEST_F(PowerLossTest, ALoserThatStandsInForLostBytesIsKeptUntilItsApply) {
  Farm::Machine& m = farm_.machines[1];
  const MemoryTree synced = disk(1).image();
  farm_.cut(0, 1);
  upload(0, "old", "loser");
  upload(1, "old", std::string(2 * limits::inline_content_bytes, 'x'));
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Want>(); };
  farm_.link_all();
  farm_.restart_after_power_loss(1);
  disk(1).become(synced);
  farm_.held = nullptr;
  m.blind = true;
  farm_.link_all();
  const auto is_given_up = [&] { return m.index->get(1, "old")->live->cause == Cause::loss; };
  for (int i = 0; i < 100 && !is_given_up(); ++i) {
    while (!m.reads.empty()) farm_.read_once(1);
    farm_.advance(1000);
  }
  ASSERT_TRUE(is_given_up());
  farm_.cut(0, 1);
  for (int i = 0; i < 20; ++i) farm_.advance(1000);
  ASSERT_EQ(farm_.shown(1, "old"), "synced");
  m.blind = false;
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, "old"), "loser");
}

// The records of the directories never come. The power loss leaves only the outer directory.
TEST_F(PowerLossTest, ADirectoryThatWasMadeForARemovedFileGoes) {
  Record file{.folder = 1, .path = "a/b/link", .content = {.kind = Kind::symlink, .target = "x"}};
  file.hlc = Hlc::at_ms(farm_.now().wall_ms);
  Record tombstone{.folder = 1, .path = file.path};
  tombstone.hlc = file.hlc.next();
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Entries>(); };
  farm_.machines[1].slow = true;
  farm_.feed(1, Received{Farm::node(0), encode(Farm::log_of(0, {file}))});
  farm_.feed(1, Received{Farm::node(0), encode(Farm::log_of(0, {tombstone}, 2))});
  ASSERT_TRUE(disk(1).app_stat(file.path));
  farm_.machines[1].kv->make_durable();
  farm_.restart_after_power_loss(1);
  for (const char* path : {"a/b/link", "a/b"}) disk(1).app_remove(path);
  farm_.machines[1].slow = false;
  farm_.held = nullptr;
  scan("a");
  for (std::size_t n : {0u, 1u}) EXPECT_FALSE(disk(n).app_stat("a")) << "node " << n;
}

// See KNOWN.md, "A power loss erases the last seconds". Only the scan of node 0 can find the whole
// file.
TEST_F(PowerLossTest, ExpectedFailureReadersSeeATornCopyUntilAPeerFindsTheWholeFile) {
  for (std::size_t n : {0u, 1u}) farm_.restart_after_power_loss(n);
  disk(0).app_write("new", "whole");
  disk(1).app_write("new", "");
  farm_.machines[0].blind = true;
  scan("new");
  EXPECT_TRUE(farm_.machines[1].replica->readiness().takes_readers());
  EXPECT_EQ(farm_.shown(1, "new"), "");
  farm_.machines[0].blind = false;
  farm_.observe(0, "new");
  farm_.feed(0, ScanFinished{1});
  farm_.advance(1000);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm_.shown(n, "new"), "whole") << "node " << n;
}

// Both nodes have lost power. Node 0 has only the record of "new", and node 1 an emptied file. Node
// 0 is still scanning, so it cannot say yet that it lacks the bytes.
class LostUploadTest : public PowerLossTest {
 protected:
  static constexpr std::uint64_t kStepMs = 10;

  LostUploadTest() {
    farm_.held = [](const Farm::Packet& packet) { return packet.is<Piece>(); };
    upload(1, "new", std::string(1 << 20, 'x'));
    farm_.machines[0].kv->make_durable();
    tear("new", "");
    for (std::size_t n : {0u, 1u}) farm_.restart_after_power_loss(n);
    farm_.held = nullptr;
    farm_.observe(1, "new");
    farm_.feed(1, ScanFinished{1});
    farm_.link_all();
  }
  void pass(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += kStepMs) farm_.advance(kStepMs);
  }
  bool is_writer_ready() const { return farm_.machines[1].replica->readiness().takes_readers(); }
  void await_ready_writer() {
    for (int i = 0; i < 6000 && !is_writer_ready(); ++i) farm_.advance(kStepMs);
    ASSERT_TRUE(is_writer_ready());
  }
};

TEST_F(LostUploadTest, TheEmptiedFileGoesBeforeReadersComeIfAPeerScansASecondLonger) {
  pass(1000);
  farm_.feed(0, ScanFinished{1});
  await_ready_writer();
  EXPECT_FALSE(disk(1).app_stat("new"));
}

TEST_F(LostUploadTest, TheEmptiedFileGoesSoonAfterALongScan) {
  pass(30'000);
  farm_.feed(0, ScanFinished{1});
  pass(2000);
  EXPECT_FALSE(disk(1).app_stat("new"));
}

// See KNOWN.md, "A power loss erases the last seconds".
TEST_F(LostUploadTest, ExpectedFailureReadersSeeTheEmptiedFileDuringALongScan) {
  await_ready_writer();
  EXPECT_EQ(farm_.shown(1, "new"), "");
}

class ReceiverPowerLossTest : public PowerLossTest {
 protected:
  ReceiverPowerLossTest() : PowerLossTest(FolderMode::receive_only) {}
};

TEST_F(ReceiverPowerLossTest, ANewFileWaitsForTheDiskSync) {
  farm_.machines[1].never_syncs = true;
  upload(0, "new", "new");
  EXPECT_FALSE(disk(1).app_stat("new"));
  farm_.machines[1].never_syncs = false;
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "new"), "new");
}

}  // namespace
}  // namespace syncline::power_loss_cases
