// An access rule that went with its directory leaves a disk only with that directory.
#include "node/replica/base/tasks.h"
#include "protocol/rule.h"
#include "tests/unit/node/replica/kept_rule_fixture.h"

namespace syncline::testing::kept_rule_cases {
namespace {

TEST_F(KeptRuleTest, OnAGoodDayTheRuleGoesWithItsDirectory) {
  remove_tree(0);
  expect_no_directory();
}

TEST_F(KeptRuleTest, NothingRemainsOfADirectoryThatAllNodesDelete) {
  cut_off(1);
  upload(1, "d/new.pdf", "secret");
  remove_tree(0);
  remove_tree(1);
  connect(1);
  settle(200);
  expect_no_directory();
}

TEST_F(KeptRuleTest, ARuleWhoseDirectoryStaysIsDeleted) {
  is_private_ = false;
  remove(0, "d/.htaccess");
  settle(4);
  expect_everywhere("d/.htaccess", kNothing);
  upload(1, "d/new.pdf", "public");
  settle(200);
  expect_everywhere("d/.htaccess", kNothing);
  expect_everywhere("d/new.pdf", "public");
}

TEST_F(KeptRuleTest, ASlowRemovalIsNoDeletionOfTheRule) {
  for (int n = 0; n < 10; ++n) upload(0, "d/" + std::to_string(n), "bytes");
  remove(0, "d/old.pdf");
  remove(0, "d/.htaccess");
  for (int n = 0; n < 10; ++n) {
    settle(2);
    remove(0, "d/" + std::to_string(n));
    ASSERT_EQ(farm_.shown(1, "d/.htaccess"), "deny");
  }
  remove(0, "d");
  settle();
  expect_no_directory();
}

TEST_F(KeptRuleTest, ARuleIsNotPublishedAsDeletedBeforeItsDirectoryIsRead) {
  farm_.feed(0, ScansChanged{.folder = 1, .are_running = true});
  for (const char* path : {"d/old.pdf", "d/.htaccess", "d"}) disk(0).app_remove(path);
  farm_.observe(0, "d/.htaccess");
  settle();
  farm_.observe(0, "d");
  settle();
  expect_no_directory();
}

TEST_F(KeptRuleTest, AnIgnoredFileKeepsItsRuleUntilItGoes) {
  farm_.feed(1, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("*log*\n"))});
  farm_.feed(1, ScanFinished{1});
  disk(1).app_write("d/log.pdf", "private");
  remove_tree(0);
  settle(100);
  EXPECT_EQ(farm_.shown(1, "d/.htaccess"), "deny");
  EXPECT_EQ(farm_.machines[1].index->counts(1).pending, 0u);
  EXPECT_FALSE(disk(2).app_stat("d"));
  farm_.advance(10);
  disk(1).app_remove("d/log.pdf");
  farm_.observe(1, "d");
  settle();
  expect_no_directory();
}

TEST_F(KeptRuleTest, AnUploadDuringASplitStaysProtected) {
  make_directory(0, "d/e");
  upload(0, "d/e/WEB.config", "inner");
  cut_off(1);
  remove_tree(0);
  upload(1, "d/e/new.pdf", "secret");
  connect(1);
  expect_everywhere("d/e/new.pdf", "secret");
  expect_everywhere("d/e/WEB.config", "inner");
  expect_everywhere("d/.htaccess", "deny");
  expect_everywhere("d/old.pdf", kNothing);
}

TEST_F(KeptRuleTest, AFileThatIsClosedAfterTheDeletionBringsTheRuleAtOnce) {
  auto writer = disk(1).app_open("d/new.pdf");
  remove_tree(0);
  writer->append("secret");
  writer.reset();
  farm_.observe(1, "d/new.pdf");
  settle(2);
  expect_everywhere("d/new.pdf", "secret");
}

TEST_F(KeptRuleTest, ADownloadThatEndsAfterTheDeletionWaitsForTheRule) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Piece>(); };
  const std::string large(300'000, 's');
  upload(1, "d/new.pdf", large);
  remove_tree(0);
  farm_.held = nullptr;
  settle(60);
  expect_everywhere("d/new.pdf", large);
}

TEST_F(KeptRuleTest, AnUploadDoesNotRemakeADirectoryWhoseRemovalIsUnread) {
  for (const char* path : {"d/old.pdf", "d/.htaccess", "d"}) disk(0).app_remove(path);
  farm_.upload(1, "d/new.pdf", "secret");
  settle(2);
  farm_.observe(0, "d");
  settle(60);
  expect_everywhere("d/new.pdf", "secret");
}

TEST_F(KeptRuleTest, AFileStaysInvisibleWhileItsWriterIsDown) {
  cut_off(1);
  remove_tree(0);
  upload(1, "d/new.pdf", "secret");
  farm_.link(0, 1);
  settle(2);
  farm_.cut(0, 1);
  settle(200);
  EXPECT_EQ(farm_.machines[0].replica->problems().at(0).path, "d/new.pdf");
  connect(1);
  expect_everywhere("d/new.pdf", "secret");
}

TEST_F(KeptRuleTest, AFileThatWasWrittenWithoutTheRuleDoesNotWaitForIt) {
  cut_off(1);
  make_directory(1, "e");
  upload(1, "e/new.pdf", "public");
  make_directory(0, "e");
  upload(0, "e/.htaccess", "deny");
  remove_tree(0, "e");
  farm_.link(0, 1);
  settle();
  EXPECT_EQ(farm_.shown(0, "e/new.pdf"), "public");
  farm_.cut(0, 1);
  settle();
  EXPECT_EQ(farm_.shown(2, "e/new.pdf"), "public") << "although its writer cannot be asked";
}

TEST_F(KeptRuleTest, TheWaitEndsIfTheWriterHasLostTheRule) {
  is_private_ = false;
  cut_off(1);
  remove_tree(0);
  upload(1, "d/new.pdf", "secret");
  farm_.link(0, 1);
  disk(1).app_remove("d/.htaccess");
  settle(2);
  farm_.observe(1, "d/.htaccess");
  connect(1);
  expect_everywhere("d/new.pdf", "secret");
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(KeptRuleTest, ANewRuleWins) {
  cut_off(1);
  remove_tree(0);
  upload(1, "d/.htaccess", "deny all");
  upload(1, "d/new.pdf", "secret");
  connect(1);
  expect_everywhere("d/.htaccess", "deny all");
}

TEST_F(KeptRuleTest, ARuleThatHasComeBackCanBeDeleted) {
  cut_off(1);
  remove_tree(0);
  upload(1, "d/new.pdf", "secret");
  connect(1);
  is_private_ = false;
  remove(0, "d/.htaccess");
  settle();
  upload(1, "d/public.jpg", "public");
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(KeptRuleTest, ARuleThatWasDeletedOnPurposeStaysDeleted) {
  is_private_ = false;
  remove(2, "d/.htaccess");
  settle();
  cut_off(1);
  remove_tree(0);
  upload(1, "d/new.jpg", "public");
  connect(1);
  expect_everywhere("d/new.jpg", "public");
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(KeptRuleTest, ALateDeletionLeavesNoRuleBehind) {
  const ActorId other = [&] {
    upload(1, "elsewhere", "");
    return farm_.machines[1].index->get(1, "elsewhere")->live->dot.actor;
  }();
  farm_.withhold_log(other, 2);
  remove(1, "d/old.pdf");
  settle(1);
  remove_tree(0);
  farm_.held = nullptr;
  settle(200);
  expect_no_directory();
}

TEST_F(KeptRuleTest, ADirectoryThatIsMadeAnewHasNoOldRule) {
  cut_off(1);
  remove_tree(0);
  make_directory(0, "d");
  upload(0, "d/new.jpg", "public");
  connect(1);
  expect_everywhere("d/.htaccess", kNothing);
  expect_everywhere("d/new.jpg", "public");
}

// Node 1 has an ignored file in d, and node 0 removes d and makes it anew.
class ReplacedDirectoryTest : public KeptRuleTest {
 protected:
  ReplacedDirectoryTest() {
    farm_.feed(1, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("*log*\n"))});
    farm_.feed(1, ScanFinished{1});
    make_directory(0, "d/e");
    disk(1).app_write("d/e/log.pdf", "private");
  }
  void expect_rule_until_log_goes() {
    settle(100);
    EXPECT_EQ(farm_.shown(0, "d/.htaccess"), kNothing);
    EXPECT_EQ(farm_.shown(2, "d/.htaccess"), kNothing);
    EXPECT_EQ(farm_.machines[1].replica->problems().at(0).path, "d/.htaccess");
    disk(1).app_remove("d/e/log.pdf");
    farm_.observe(1, "d/e");
    settle(60);
    expect_everywhere("d/.htaccess", kNothing);
  }
};

TEST_F(ReplacedDirectoryTest, AnIgnoredFileKeepsTheOldRule) {
  remove_tree(0);
  settle(100);
  make_directory(0, "d");
  expect_rule_until_log_goes();
}

TEST_F(ReplacedDirectoryTest, AnUploadBelowTheOldRuleBringsItBack) {
  remove_tree(0);
  settle(100);
  make_directory(0, "d");
  settle(100);
  upload(1, "d/new.pdf", "secret");
  expect_everywhere("d/new.pdf", "secret");
  expect_everywhere("d/.htaccess", "deny");
}

// Like 1.8.0, node 0 does not mark the rule's tombstone.
TEST_F(ReplacedDirectoryTest, AnUploadAlsoBringsBackARuleWithoutAMark) {
  cut_off(1);
  const auto before = std::exchange(
      rule_switch, [](std::string_view name) { return !name.starts_with("rule_goes_with_"); });
  remove_tree(0);
  rule_switch = before;
  connect(1);
  upload(1, "d/new.pdf", "secret");
  expect_everywhere("d/new.pdf", "secret");
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(ReplacedDirectoryTest, AlsoIfTheDirectoryIsBackBeforeItIsRead) {
  std::vector<WatchEvent> events;
  for (const std::string path : {"d/old.pdf", "d/.htaccess", "d/e", "d"}) {
    events.push_back({WatchEvent::Kind::vanished, path, {}, !path.contains('.'), false, {}});
    disk(0).app_remove(path);
  }
  disk(0).app_make_directory("d", 0755);
  events.push_back({WatchEvent::Kind::created, "d", {}, true, false, {}});
  farm_.feed(0, PathsChanged{1, events});
  expect_rule_until_log_goes();
}

TEST_F(ReplacedDirectoryTest, AnIgnoredFileDoesNotStopADeliberateDeletion) {
  is_private_ = false;
  remove(0, "d/.htaccess");
  settle(4);
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(KeptRuleTest, APrivateDirectoryNeverHasTheDefaultModeOnABusyNode) {
  disk(0).app_chmod("d", 0750);
  farm_.observe(0, "d");
  upload(0, "d/.htaccess", "");
  cut_off(1);
  remove_tree(0);
  farm_.machines[0].stalls = true;
  for (std::size_t n = 0; n < core::Budget::kMaxTasks; ++n) farm_.upload(2, std::to_string(n), "");
  upload(1, "d/new.pdf", "secret");
  connect(1);
  disk(0).before_each([this](const MemoryFileSystem::Access&) {
    if (const auto stat = disk(0).app_stat("d")) {
      EXPECT_EQ(stat->mode, 0750u);
    }
  });
  farm_.machines[0].stalls = false;
  settle(50);
  expect_everywhere("d/new.pdf", "secret");
}

TEST_F(KeptRuleTest, AFileDoesNotOvertakeTheChmodOfItsDirectory) {
  using Change = WatchEvent::Kind;
  disk(0).app_chmod("d", 0700);
  disk(0).app_write("d/new.pdf", "secret");
  disk(1).before_each([this](const MemoryFileSystem::Access&) {
    EXPECT_TRUE(!disk(1).app_stat("d/new.pdf") || disk(1).app_stat("d")->mode == 0700);
  });
  farm_.feed(0, PathsChanged{1,
                             {{Change::attributes, "d", {}, true, false, {}},
                              {Change::closed_write, "d/new.pdf", {}, false, false, {}}}});
  settle();
  expect_everywhere("d/new.pdf", "secret");
}

TEST_F(KeptRuleTest, AnUploadBringsThePrivateDirectoryOfAThirdNodeAlong) {
  farm_.cut(0, 2);
  disk(0).app_make_directory("e", 0700);
  farm_.observe(0, "e");
  farm_.run();
  farm_.upload(1, "e/a.pdf", "secret");
  farm_.run();
  EXPECT_EQ(disk(2).app_stat("e").value().mode, 0700u);
}

class KeptRuleOnReceiverTest : public KeptRuleTest {
 protected:
  KeptRuleOnReceiverTest() : KeptRuleTest({{2, FolderMode::receive_only}}) {}
};

TEST_F(KeptRuleOnReceiverTest, ADirectoryThatWasRemovedThereComesBackWithItsRule) {
  remove_tree(2);
  upload(0, "d/new.pdf", "secret");
  EXPECT_EQ(farm_.shown(2, "d/new.pdf"), "secret");
}

class KeptRuleOnHoldTest : public KeptRuleTest {
 protected:
  KeptRuleOnHoldTest()
      : KeptRuleTest({}, {.mass_change = MassChangeMode::hold, .mass_change_files = 3}) {
    for (int n = 0; n < 10; ++n) upload(0, "d/" + std::to_string(n) + ".pdf", std::to_string(n));
    for (int minutes = 0; minutes < 61; ++minutes) farm_.advance(60'000);
    remove_tree(0);
  }
};

TEST_F(KeptRuleOnHoldTest, ARejectBringsTheRuleBackFirst) {
  const MassChange alarm = farm_.machines[1].replica->history_summary(1).alarms.at(0);
  ASSERT_FALSE(alarm.held_on.empty());
  upload(1, "d/new.pdf", "secret");
  EXPECT_EQ(
      run(1, {.what = What::reject, .at_ms = alarm.period.first_ms, .writer = alarm.writer}).failed,
      0u);
  expect_everywhere("d/.htaccess", "deny");
  expect_everywhere("d/old.pdf", "old");
}

}  // namespace
}  // namespace syncline::testing::kept_rule_cases
