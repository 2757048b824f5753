// The history's rule, its alarms, and the free space on the disk.
#include "protocol/arrival.h"
#include "storage/folder/version_files.h"
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

constexpr HistoryPolicy kNoWarning{.mass_change = MassChangeMode::off};

TEST_F(HistoryTest, TheQuotaTakesTheOldestShortLivedVersionsSilently) {
  set_quota(3);
  start(kNoWarning);
  write_old("a");
  remove("p0");
  const std::uint64_t since_ms = summary().since_ms.value();
  for (const char letter : {'b', 'c', 'd', 'e', 'f'}) write("q", letter);
  EXPECT_EQ(kept(), "ade");
  EXPECT_TRUE(summary().alarms.empty());
  EXPECT_EQ(summary().since_ms, since_ms);
  EXPECT_GT(summary().short_lived_since_ms, since_ms + kHourMs);
}

TEST_F(HistoryTest, APathWithManyVersionsGivesUpItsOwnFirst) {
  set_quota(12);
  start(kNoWarning);
  write("edited", 'a');
  write("edited", 'b');
  remove("edited");
  for (char letter = 'c'; letter <= 'z'; ++letter) write("log", letter);
  EXPECT_EQ(kept(), "abpqrstuvwxy");
}

TEST_F(HistoryTest, TwoBadSavesPushOutShortLivedFilesButNotTheGoodVersion) {
  set_quota(4);
  start(kNoWarning);
  for (const char junk : {'a', 'b', 'c', 'd'}) {
    write(std::string(1, junk), junk);
    remove(std::string(1, junk));
  }
  for (const char letter : {'g', 'x', 'y'}) write("page", letter);
  EXPECT_EQ(kept(), "cdgx");
}

TEST_F(HistoryTest, ALogThatFillsTheQuotaWithFewVersionsPushesOutNoDeletedUpload) {
  set_quota(6);
  start(kNoWarning);
  write("upload", 'a');
  remove("upload");
  for (char letter = 'b'; letter <= 'z'; ++letter) write("log", letter);
  EXPECT_THAT(kept(), ::testing::StartsWith("a"));
}

TEST_F(HistoryTest, ALogThatFitsOnlyOnceIntoTheQuotaPushesOutNoDeletedUpload) {
  set_quota(2);
  start(kNoWarning);
  write("upload", 'a');
  remove("upload");
  for (char letter = 'b'; letter <= 'f'; ++letter) write("log", letter);
  EXPECT_EQ(kept(), "ae");
}

TEST_F(HistoryTest, ALogGivesUpItsOwnRowsFirstIfThereAreTooMany) {
  start({.max_versions = 12, .mass_change = MassChangeMode::off});
  write("upload", 'a');
  remove("upload");
  for (char letter = 'b'; letter <= 'z'; ++letter) write("log", letter);
  EXPECT_LE(summary().versions, 12u);
  EXPECT_THAT(kept(), ::testing::StartsWith("a"));
}

TEST_F(HistoryTest, ProtectedVersionsStayBeyondQuotaAndMinFreeUntilRetentionEnds) {
  set_quota(2);
  start(kNoWarning);
  write_old("abc");
  remove("p0");
  remove("p1");
  EXPECT_TRUE(summary().alarms.empty());
  farm.upload(0, "p2", std::string(kFileBytes - 1, 'x'));
  pass(10);
  restart(1);
  disk().space_left(0);
  pass(6 * 24 * kHourMs);
  EXPECT_EQ(kept(), "abc");
  EXPECT_TRUE(summary().alarms.at(0).over_quota);
  pass(24 * kHourMs);
  EXPECT_EQ(kept(), "");
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, RenamingTouchingOrCopyingDoesNotEndProtection) {
  start({.max_disk_percent = 0, .mass_change = MassChangeMode::off});
  write_old("abc");
  MemoryFileSystem& theirs = *farm.machines[0].disk;
  for (std::int64_t n = 1; n < 20; ++n) {
    theirs.app_set_mtime("p0", n);
    farm.observe(0, "p0");
    pass(10);
  }
  theirs.app_rename("p1", "locked");
  const DiskState known = farm.machines[0].index->get(1, "p1")->disk->state;
  farm.tell(0, farm.machines[0].folder->observe_moved("locked", "p1", known));
  pass(10);
  write("copy", 'c');
  remove("p2");
  for (const char* path : {"p0", "locked", "copy"}) {
    write(path, 'x');
    write(path, 'y');
  }
  EXPECT_EQ(kept(), "abc");
}

TEST_F(HistoryTest, TouchingDoesNotDelayProtection) {
  start({.max_disk_percent = 0, .mass_change = MassChangeMode::off});
  write("p", 'a');
  for (std::int64_t n = 1; n < 5; ++n) {
    pass(200'000);
    farm.machines[0].disk->app_set_mtime("p", n);
    farm.observe(0, "p");
  }
  pass(10);
  write("p", 'x');
  EXPECT_EQ(kept(), "a");
}

TEST_F(HistoryTest, FilesFoundByAScanAreProtectedAtOnce) {
  start({.max_disk_percent = 0, .mass_change = MassChangeMode::off});
  farm.restart(0);
  farm.upload(0, "p", bytes('a'));
  farm.feed(0, ScanFinished{1});
  farm.link_all();
  pass(10);
  remove("p");
  EXPECT_EQ(kept(), "a");
}

TEST_F(HistoryTest, AnApprovalReleasesItsMassChangeAndNothingBeforeOrAfter) {
  set_quota(2);
  start(kNoWarning);
  write_old("abcdefg");
  remove("p0");
  pass(kHourMs);
  for (const char* path : {"p1", "p2", "p3"}) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path);
  }
  pass(10);
  EXPECT_EQ(summary().alarms.at(0).files, 3u);
  const std::uint64_t since_ms = summary().since_ms.value();
  approve();
  EXPECT_EQ(kept(), "ad");
  EXPECT_TRUE(summary().alarms.empty());
  EXPECT_GT(summary().since_ms, since_ms);
  remove("p4");
  remove("p5");
  remove("p6");
  EXPECT_EQ(kept(), "aefg");
  EXPECT_EQ(summary().alarms.size(), 1u);
}

TEST_F(HistoryTest, AWarningKeepsCountingAndExpires) {
  start({.mass_change_files = 2});
  write_old("abc");
  remove("p0");
  remove("p1");
  remove("p2");
  EXPECT_FALSE(summary().alarms.at(0).over_quota);
  EXPECT_EQ(summary().alarms.at(0).files, 3u);
  pass(25 * kHourMs);
  EXPECT_TRUE(summary().alarms.empty());
  EXPECT_EQ(kept(), "abc");
}

TEST_F(HistoryTest, InodesCountLikeBytes) {
  disk().sized({1 << 30, 200});
  start(kNoWarning);
  for (int n = 0; n < 40; ++n) {
    farm.upload(0, "session", std::to_string(n));
    pass(10);
  }
  EXPECT_EQ(summary().bytes, 20 * Footprint::kBlockBytes);
}

TEST_F(HistoryTest, AFloodOfVersionsTakesNoProtectedOne) {
  start({.max_versions = 3, .mass_change = MassChangeMode::off});
  write_old("a");
  const std::uint64_t before = mark();
  remove("p0");
  for (char letter = 'b'; letter < 'k'; ++letter) write("q", letter);
  EXPECT_EQ(summary().versions, 3u);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).restored, 1u);
}

TEST_F(HistoryTest, AFileAboveTheQuotaPushesNothingOut) {
  set_quota(2);
  start();
  write("p", 'a');
  remove("p");
  farm.upload(0, "huge", std::string(3 * kFileBytes, 'h'));
  pass(10);
  remove("huge");
  EXPECT_EQ(kept(), "a");
  EXPECT_EQ(summary().bytes, kFileBytes);
}

TEST_F(HistoryTest, ConflictsHaveABudgetOfTheirOwn) {
  set_quota(2);
  start(kNoWarning);
  write("p", 'a');
  write("p", 'b');
  write("p", 'c');
  farm.cut(0, 1);
  write("small", 'd');
  farm.upload(0, "large", std::string(7 * kFileBytes, 'l'));
  pass(10);
  farm.upload(1, "small", "wins");
  farm.upload(1, "large", "wins");
  farm.link_all();
  pass(10);
  pass(10'000);
  EXPECT_EQ(kept(), "ab");
  EXPECT_TRUE(summary().alarms.empty());
  EXPECT_EQ(farm.machines[1].index->counts(1).open_conflicts, 2u);
  EXPECT_EQ(farm.machines[1].folder->versions().list().value(),
            std::vector{HashKey(Key32{}).hash(bytes('d'))});
}

TEST_F(HistoryTest, UnprotectedVersionsGiveWayToAnUpload) {
  set_quota(1);
  start({.max_disk_percent = 100, .mass_change = MassChangeMode::off});
  write_old("a");
  remove("p0");
  for (char letter = 'b'; letter < 'i'; ++letter) write("q", letter);
  const std::string video(5 * kFileBytes, 'v');
  farm.upload(0, "video", video);
  for (int n = 0; n < 20 && is_ready(1); ++n) farm.advance(200);
  EXPECT_TRUE(is_ready(1));
  EXPECT_TRUE(farm.shown(1, "video") == video);
  EXPECT_EQ(kept(), "afg");
}

TEST_F(ThreeHistoriesTest, AtMinFreeOnlyTheChangesThatCauseItAreHeld) {
  set_quota(1);
  start(kNoWarning);
  write_old("abcdef");
  for (char n = 0; n < 6; ++n) write("p" + std::to_string(n), static_cast<char>('u' + n));
  EXPECT_EQ(kept(), "abc");
  EXPECT_TRUE(farm.shown(1, "p3") == bytes('d'));
  EXPECT_EQ(farm.machines[2].replica->history_summary(1).alarms.at(0).held_on,
            std::vector{farm.node(1)});
  restart(1);
  pass(10);
  remove("p5");
  farm.upload(2, "upload", std::string(kFileBytes / 2, 'o'));
  pass(10);
  EXPECT_EQ(kept(), "abcf");
  EXPECT_TRUE(farm.shown(1, "p3") == bytes('d'));
  EXPECT_EQ(farm.shown(1, "upload").size(), kFileBytes / 2);
  EXPECT_TRUE(is_ready(1));
  approve();
  pass(10);
  EXPECT_TRUE(farm.shown(1, "p3") == bytes('x'));
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, ARestartUnderAnAlarmHoldsNothingWhileThereIsSpace) {
  set_quota(2);
  start(kNoWarning);
  write_old("abc");
  remove("p0");
  remove("p1");
  remove("p2");
  ASSERT_EQ(summary().alarms.size(), 1u);
  farm.restart(1);  // its first scan does not end
  farm.machines[1].slow = true;
  farm.link_all();
  write("upload", 'u');
  EXPECT_TRUE(summary().alarms.at(0).held_on.empty()) << "before the disk is measured";
  farm.machines[1].slow = false;
  pass(10);
  EXPECT_TRUE(farm.shown(1, "upload") == bytes('u'));
}

TEST_F(HistoryTest, AfterARestartAnAlarmStillHoldsChangesAtMinFree) {
  set_quota(2);
  start(kNoWarning);
  write_old("abc");
  remove("p0");
  remove("p1");
  remove("p2");
  farm.restart(1);
  disk().space_left(kFileBytes * 3 / 2);
  farm.link_all();
  write("upload", 'u');
  EXPECT_FALSE(disk().app_stat("upload"));
  EXPECT_EQ(summary().alarms.at(0).held_on, std::vector{farm.node(1)});
}

TEST_F(HistoryTest, AHardLinkedFileIsKeptEvenWithoutSpaceForACopy) {
  start();
  write_old("a");
  disk().app_link("p0", ".syncline/elsewhere");
  farm.observe(1, "p0");
  disk().space_left(0);
  remove("p0");
  EXPECT_EQ(kept(), "a");
}

TEST_F(HistoryTest, ARewindNeedsNoSecondCopyAndItsDryRunKnowsTheSpace) {
  set_quota(1);
  start(kNoWarning);
  write_old("abcdefg");
  const std::uint64_t before = mark();
  for (int n = 0; n < 7; ++n) remove("p" + std::to_string(n));
  farm.machines[0].disk->space_left(kFileBytes);
  pass(60'000);
  const auto space = run({.what = What::rewind, .at_ms = before, .dry_run = true}).space;
  EXPECT_EQ(space.at(0).needed_bytes, 7 * kFileBytes);
  EXPECT_EQ(space.at(0).free_bytes, kFileBytes);
  EXPECT_EQ(space.at(1).needed_bytes, kFileBytes);
  farm.machines[0].disk->heal();
  pass(60'000);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).failed, 0u);
  for (int n = 0; n < 5; ++n) pass(10);
  EXPECT_EQ(farm.machines[1].index->counts(1).pending, 0u);
  EXPECT_EQ(kept(), "");
  EXPECT_TRUE(summary().alarms.empty());
  remove("p0");
  remove("p1");
  EXPECT_EQ(kept(), "ab");
}

TEST_F(HistoryTest, ADryRunCountsOnNoSpaceThatMayNotComeFree) {
  start(kNoWarning);
  write_old("aab");
  const std::uint64_t before = mark();
  remove("p0");
  remove("p1");
  write("copy", 'b');
  remove("p2");
  for (const auto& space :
       run({.what = What::rewind, .at_ms = before, .remove_new = true, .dry_run = true}).space) {
    EXPECT_EQ(space.needed_bytes, 3 * kFileBytes);
    EXPECT_EQ(space.replaced_bytes, kFileBytes);
  }
}

TEST_F(HistoryTest, ARewindWaitsForTheSpaceThatItsOwnRemovalsFree) {
  farm.machines[0].disk->sized({10 * kFileBytes + 1000, 10'000});
  start(kNoWarning);
  write_old("abc");
  const std::uint64_t before = mark();
  remove("p0");
  remove("p1");
  remove("p2");
  for (char letter = 'k'; letter < 'u'; ++letter) write(std::string("z") + letter, letter);
  for (std::size_t n = 0; n < kManyFiles; ++n) farm.upload(0, "q" + std::to_string(n), "");
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before, .remove_new = true}).failed, 0u);
  EXPECT_TRUE(farm.shown(0, "p2") == bytes('c'));
}

// After a rename the bytes belong to the row of the new name, which no rewind has asked for.
TEST_F(HistoryTest, AnApprovalReleasesNothingThatARewindHasYetToBringBack) {
  set_quota(1);
  start(kNoWarning);
  write_old("abc");
  const std::uint64_t before = mark();
  write("copy", 'a');
  remove("p0");
  pass(kHourMs);
  for (const char* path : {"copy", "p1", "p2"}) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path);
  }
  pass(10);
  for (auto& machine : farm.machines) machine.disk->space_left(0);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).failed, 3u);
  restart(1);
  approve();
  pass(8 * 24 * kHourMs);
  EXPECT_EQ(kept(), "abc");
  for (auto& machine : farm.machines) machine.disk->heal();
  for (int n = 0; n < 5; ++n) pass(60'000);
  for (std::size_t n = 0; n < 2; ++n) {
    EXPECT_TRUE(farm.shown(n, "p0") == bytes('a'));
    EXPECT_TRUE(farm.shown(n, "p2") == bytes('c'));
  }
  pass(2 * kHourMs);
  EXPECT_EQ(kept(), "");
}

TEST_F(HistoryTest, AnApprovalIsRefusedWhileARewindRuns) {
  start(kNoWarning);
  const HistoryView& rewind = start_large_rewind();
  EXPECT_EQ(try_to_approve().error().code, Error::Code::busy);
  for (int n = 0; n < 100 && !rewind.over; ++n) pass(10);
  EXPECT_TRUE(try_to_approve());
}

TEST_F(HistoryTest, ARewindWaitsForSpaceOnceAndNotForEachFile) {
  start(kNoWarning);
  write_old("abcdef");
  const std::uint64_t before = mark();
  for (int n = 0; n < 6; ++n) {
    const std::string path = "p" + std::to_string(n);
    remove(path);
    farm.upload(0, path + ".locked", "");
  }
  farm.machines[0].disk->space_left(0);
  const std::uint64_t began = mark();
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before, .remove_new = true}).failed, 6u);
  EXPECT_LT(farm.now().wall_ms - began, 40'000u);
}

TEST_F(HistoryTest, ADryRunCountsTheFilesThatADiskHasYetToTake) {
  start(kNoWarning);
  disk().space_left(0);
  write("p", 'a');
  const auto space = run({.what = What::rewind, .at_ms = mark(), .dry_run = true}).space;
  EXPECT_EQ(space.at(0).needed_bytes, 0u);
  EXPECT_EQ(space.at(1).needed_bytes, kFileBytes);
}

TEST_F(HistoryTest, ARewindGoesByArrivalAndNotByTheDatesOfFiles) {
  start();
  write_old("a");
  const std::uint64_t before = mark();
  const auto long_ago_ns = static_cast<std::int64_t>(before - kHourMs / 2) * 1'000'000;
  farm.restart(0);
  for (const char* path : {"p0", "new"}) {
    farm.machines[0].disk->app_write(path, bytes('x'));
    Observation seen = farm.machines[0].folder->observe(path, {});
    seen.disk.fingerprint.trust = Fingerprint::Trust::exact;
    seen.disk.fingerprint.ctime_ns =
        long_ago_ns;  // as in a directory that was prepared and moved in
    farm.tell(0, seen);
  }
  ASSERT_LT(farm.machines[0].index->get(1, "p0")->live->hlc.ms(), before);
  farm.feed(0, ScanFinished{1});
  farm.link_all();
  pass(10);
  run({.what = What::rewind, .at_ms = before, .remove_new = true});
  EXPECT_TRUE(farm.shown(1, "p0") == bytes('a'));
  EXPECT_EQ(farm.shown(1, "new"), "(nothing)");
  EXPECT_FALSE(was_found_by_scan(*farm.machines[1].index->get(1, "p0")->live));
}

TEST_F(HistoryTest, ARejectBeginsAtTheBurstAndMayRemoveItsNewFiles) {
  start({.mass_change_files = 10});
  write_old("abcdefghijklmn");
  write("p0", 'y');
  remove("p1");
  pass(5'000);
  for (int n = 0; n < 14; ++n) {
    const std::string path = "p" + std::to_string(n);
    if (n != 1) {
      farm.upload(0, path + ".locked", "x");
      farm.upload(0, path + ".locked", "xx");
    }
    if (n != 1) {
      farm.machines[0].disk->app_remove(path);
      farm.observe(0, path);
    }
    farm.advance(20);
  }
  farm.upload(1, "upload", "honest");
  pass(10);
  EXPECT_EQ(reject(false, true).removed, 0u);
  const HistoryView preview = reject(true, true), done = reject(true);
  for (const HistoryView& view : {preview, done})
    EXPECT_EQ(std::tuple(view.restored, view.reverted, view.removed), std::tuple(13u, 0u, 13u));
  pass(10);
  EXPECT_TRUE(farm.shown(1, "p0") == bytes('y'));
  EXPECT_EQ(farm.shown(1, "p1"), "(nothing)");
  EXPECT_EQ(farm.shown(0, "upload"), "honest");
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, ARejectRemovesTheNewFilesThatLeadUpToTheBurst) {
  start({.mass_change_files = 3});
  write_old("abcd");
  farm.upload(0, "edited", "");
  farm.upload(0, "earlier", "honest");
  pass(10);
  farm.upload(0, "edited", "honest");
  farm.upload(1, "upload", "honest");
  farm.upload(0, "fresh", "honest");
  farm.upload(0, "p0.locked", "x");
  farm.upload(0, "p1.locked", "");
  farm.advance(20);
  farm.upload(0, "p2.locked", "");
  farm.upload(0, "p2.locked", "z");
  farm.advance(500);
  for (const char* path : {"p0", "p1", "p2", "p3", "fresh"}) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path);
    farm.advance(20);
  }
  farm.upload(0, "p1.locked", "y");
  pass(10);
  EXPECT_EQ(reject(false, true).removed, 0u);
  const HistoryView done = reject(true);
  EXPECT_EQ(std::tuple(done.restored, done.reverted, done.removed), std::tuple(5u, 0u, 3u));
  pass(10);
  for (const char* path : {"p0.locked", "p1.locked", "p2.locked"})
    EXPECT_EQ(farm.shown(1, path), "(nothing)") << path;
  for (const char* path : {"earlier", "edited", "upload", "fresh"})
    EXPECT_EQ(farm.shown(1, path), "honest") << path;
}

TEST_F(HistoryTest, ARejectRestoresFilesThatANewDirectoryReplaced) {
  start({.mass_change_files = 2});
  MemoryFileSystem& site = *farm.machines[0].disk;
  const auto make = [&](const char* path) {
    site.app_make_directory(path);
    farm.observe(0, path);
    farm.advance(20);
  };
  const auto drop = [&](const char* path) {
    site.app_remove(path);
    farm.observe(0, path);
    farm.advance(20);
  };
  make("old");
  write_old("abc");
  drop("p0");
  drop("p1");
  drop("p2");
  drop("old");
  make("p1");
  make("p2");
  drop("p2");
  make("old");
  make("new");
  pass(10);
  EXPECT_EQ(reject(true).failed, 0u);
  pass(10);
  EXPECT_TRUE(farm.shown(1, "p1") == bytes('b'));
  EXPECT_TRUE(farm.shown(1, "p2") == bytes('c'));
  EXPECT_TRUE(disk().app_stat("old"));
  EXPECT_FALSE(disk().app_stat("new"));
}

}  // namespace
}  // namespace syncline::history_cases
