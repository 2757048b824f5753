// An access rule that went with its directory leaves a disk only with that directory.
#include "node/replica/base/tasks.h"
#include "storage/folder/names.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::kept_rule_cases {
namespace {

using What = HistoryOrder::What;
constexpr const char* kNothing = "(nothing)";

// Three linked nodes have d/.htaccess and d/old.pdf. Node 0 is the one that deletes d.
class KeptRuleTest : public ::testing::Test {
 protected:
  explicit KeptRuleTest(const std::map<std::size_t, FolderMode>& modes = {},
                        const HistoryPolicy& history = {})
      : farm_(3, true, modes) {
    farm_.history = history;
    for (std::size_t n = 0; n < 3; ++n) start(n);
    farm_.link_all();
    make_directory(0, "d");
    upload(0, "d/.htaccess", "deny");
    upload(0, "d/old.pdf", "old");
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void start(std::size_t n) {
    farm_.restart(n);
    farm_.feed(n, ScanFinished{1});
  }
  // After every round, no disk may have a PDF in d without the rule.
  void settle(int rounds = 10) {
    for (farm_.run(); rounds > 0; --rounds) {
      for (std::size_t n = 0; n < 3 && is_private_; ++n) {
        const auto is_exposed = [&](const std::string& path) {
          return path.starts_with("d/") && path.ends_with(".pdf") &&
                 !disk(n).app_stat("d/.htaccess");
        };
        ASSERT_TRUE(std::ranges::none_of(disk(n).app_paths(), is_exposed)) << "on node " << n;
      }
      farm_.advance(200);
    }
  }
  void make_directory(std::size_t n, const std::string& path, std::uint32_t mode = 0755) {
    disk(n).app_make_directory(path, mode);
    farm_.observe(n, path);
    settle();
  }
  void upload(std::size_t n, const std::string& path, const std::string& bytes) {
    farm_.upload(n, path, bytes);
    settle();
  }
  void remove(std::size_t n, const std::string& path) {
    const bool is_directory = disk(n).app_stat(path)->type == FileType::directory;
    disk(n).app_remove(path);
    farm_.feed(n,
               PathsChanged{1, {{WatchEvent::Kind::vanished, path, {}, is_directory, false, {}}}});
  }
  // Like `rm -r`, with the rules first.
  void remove_tree(std::size_t n, const std::string& directory = "d") {
    std::vector<std::string> paths = disk(n).app_paths();
    std::erase_if(paths, [&](const auto& path) { return !is_at_or_below(path, directory); });
    std::ranges::reverse(paths);
    std::ranges::stable_partition(paths, [](const auto& path) { return path.contains(".ht"); });
    for (const std::string& path : paths) {
      remove(n, path);
      farm_.run();
    }
    settle(5);
  }
  void cut_off(std::size_t n) {
    for (const std::size_t other : {(n + 1) % 3, (n + 2) % 3}) farm_.cut(n, other);
  }
  void connect(std::size_t n) {
    for (const std::size_t other : {(n + 1) % 3, (n + 2) % 3}) farm_.link(n, other);
    settle(60);
  }
  HistoryView run(std::size_t n, HistoryOrder order) {
    Replica& replica = *farm_.machines[n].replica;
    const std::uint64_t id = replica.start_history(std::move(order), farm_.now()).value();
    for (int round = 0; round < 100 && !replica.history_state(id)->over; ++round) settle(1);
    settle();
    return *replica.history_state(id);
  }
  void expect_everywhere(const std::string& path, const std::string& bytes) {
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm_.shown(n, path), bytes) << path << " on node " << n;
      EXPECT_TRUE(farm_.machines[n].replica->problems().empty()) << n;
      EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, 0u) << n;
    }
  }
  void expect_no_directory() {
    expect_everywhere("d/.htaccess", kNothing);
    for (std::size_t n = 0; n < 3; ++n) EXPECT_FALSE(disk(n).app_stat("d")) << n;
  }

  ReplicaFarm farm_;
  bool is_private_ = true;
};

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

// A returning file gets its protection first.
class RestoredProtectionTest : public KeptRuleTest {
 protected:
  static HistoryOrder undelete(const std::string& path, const std::string& pattern = "") {
    return {.what = What::undelete, .path = path, .targets = {{path, pattern}}};
  }
  std::uint64_t mark() {
    settle(20);
    const std::uint64_t now_ms = farm_.now().wall_ms;
    settle(20);
    return now_ms;
  }
};

TEST_F(RestoredProtectionTest, ARuleComesBackBeforeTheFile) {
  disk(0).app_chmod("d", 0750);
  farm_.observe(0, "d");
  remove_tree(0);
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  const HistoryView plan = run(1, order);
  EXPECT_EQ(plan.returning_rules.at(0).path, "d/.htaccess");
  EXPECT_TRUE(plan.exposures.empty());
  EXPECT_EQ(run(1, undelete("d/old.pdf")).restored, plan.restored);
  expect_everywhere("d/old.pdf", "old");
  EXPECT_EQ(disk(2).app_stat("d")->mode, 0750u);
}

TEST_F(RestoredProtectionTest, ARuleThatWentLongBeforeTheFileStaysDeleted) {
  is_private_ = false;
  remove(0, "d/.htaccess");
  mark();
  remove_tree(0);
  EXPECT_TRUE(run(1, undelete("d/old.pdf")).returning_rules.empty());
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(RestoredProtectionTest, AWiderDirectoryIsReported) {
  disk(0).app_chmod("d", 0700);
  farm_.observe(0, "d");
  remove_tree(0);
  make_directory(0, "d");
  const HistoryView done = run(1, undelete("d/old.pdf"));
  EXPECT_EQ(done.exposures.at(0).what, "has mode 755 now, but had mode 700");
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(RestoredProtectionTest, ARuleWithoutContentsIsReported) {
  remove_tree(0);
  const std::string rule = folder_names::past(HashKey(Key32{}).hash("deny"));
  for (std::size_t n = 1; n < 3; ++n) {
    farm_.machines[n].folder->settle_retired(true);
    disk(n).app_remove(rule);
  }
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_EQ(run(1, order).exposures.at(0).path, "d/.htaccess");
}

TEST_F(RestoredProtectionTest, ACopyOutsideTheDirectoryIsReported) {
  HistoryOrder order{.what = What::rewind, .path = "d/old.pdf", .at_ms = mark(), .as = "d/copy"};
  EXPECT_TRUE(run(1, order).exposures.empty());
  order.as = "copy";
  EXPECT_EQ(run(1, order).exposures.at(0).path, "d/.htaccess");
}

TEST_F(RestoredProtectionTest, OnlyTheSameRuleProtectsACopy) {
  make_directory(0, "other");
  upload(0, "other/.htaccess", "no listings");
  HistoryOrder order{.what = What::rewind, .path = "d/old.pdf", .at_ms = mark(), .as = "other/a"};
  order.dry_run = true;
  EXPECT_EQ(run(1, order).exposures.size(), 1u);
  upload(0, "other/.htaccess", "deny");
  EXPECT_TRUE(run(1, order).exposures.empty());
}

TEST_F(RestoredProtectionTest, ADeliberateDeletionIsNamedInTheRootAndInADeletedDirectory) {
  is_private_ = false;
  upload(0, ".htaccess", "redirect");
  upload(0, "a.jpg", "picture");
  mark();
  for (const char* path : {"a.jpg", "d/old.pdf"}) remove(0, path);
  mark();
  remove(0, ".htaccess");
  settle();
  HistoryOrder order = undelete("a.jpg");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
  upload(0, ".htaccess", "redirect");
  remove(0, "d/.htaccess");
  mark();
  remove(0, "d");
  settle();
  order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
}

TEST_F(RestoredProtectionTest, ARuleThatWasDeletedJustBeforeTheFileNeedsConsent) {
  is_private_ = false;
  mark();
  remove(0, "d/.htaccess");
  settle(5);
  remove(0, "d/old.pdf");
  settle();
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
}

TEST_F(RestoredProtectionTest, APatternRestoresAFileThatWasRenamedAndThenDestroyed) {
  upload(0, "public.pdf", "public");
  mark();
  for (const std::string path : {"public.pdf", "d/old.pdf"}) {
    disk(0).app_rename(path, path + ".locked");
    for (const std::string& name : {path + ".locked", path}) farm_.observe(0, name);
  }
  settle(5);
  upload(0, "d/old.pdf.locked", "encrypted");
  remove(0, "public.pdf.locked");
  settle();
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 0u);
  expect_everywhere("public.pdf", "public");
  expect_everywhere("d/old.pdf", "old");
}

TEST_F(RestoredProtectionTest, NeitherARenamedRuleNorAPrivateCopyMakesAPatternSkipAFile) {
  is_private_ = false;
  make_directory(0, "backup", 0700);
  upload(0, "backup/copy", "old");
  mark();
  disk(0).app_rename("d", "locked");
  for (const char* path : {"locked", "locked/.htaccess", "locked/old.pdf"}) farm_.observe(0, path);
  farm_.observe(0, "d");
  settle(5);
  upload(0, "locked/old.pdf", "encrypted");
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 0u);
  expect_everywhere("d/old.pdf", "old");
}

TEST_F(RestoredProtectionTest, ANodeThatHasMissedAMoveIntoAPrivateDirectorySkipsTheFileToo) {
  upload(0, "moved.pdf", "moved");
  mark();
  cut_off(2);
  for (const auto& [from, to] : {std::pair{"moved.pdf", "draft"}, {"draft", "d/moved.pdf"}}) {
    disk(0).app_rename(from, to);
    for (const char* path : {to, from}) farm_.observe(0, path);
    mark();
  }
  upload(0, "d/moved.pdf", "edited");
  connect(2);
  EXPECT_EQ(run(2, undelete("", "*.pdf")).renamed, 1u);
  expect_everywhere("moved.pdf", kNothing);
}

TEST_F(RestoredProtectionTest, APatternThatMatchesOnlyRenamedFilesSaysSo) {
  upload(0, "moved.pdf", "moved");
  mark();
  disk(0).app_rename("moved.pdf", "d/moved.pdf");
  for (const char* path : {"d/moved.pdf", "moved.pdf"}) farm_.observe(0, path);
  settle();
  EXPECT_TRUE(run(1, undelete("", "*.pdf")).targets.at(0).miss.contains("renamed"));
}

TEST_F(RestoredProtectionTest, ARewindRemovesANewRuleOnlyWithAllItsFiles) {
  make_directory(0, "open");
  upload(0, "open/a", "stays");
  const std::uint64_t before = mark();
  upload(0, "open/.htaccess", "deny");
  make_directory(0, "new");
  upload(0, "new/.htaccess", "deny");
  upload(0, "new/a", "goes");
  const HistoryView done = run(1, {.what = What::rewind, .at_ms = before, .remove_new = true});
  EXPECT_EQ(done.kept_rules, std::vector<std::string>{"open/.htaccess"});
  expect_everywhere("open/.htaccess", "deny");
  EXPECT_FALSE(disk(0).app_stat("new"));
  run(1, {.what = What::rewind, .path = "open/.htaccess", .at_ms = before, .remove_new = true});
  expect_everywhere("open/.htaccess", kNothing);
}

TEST_F(RestoredProtectionTest, APatternSkipsAFileThatWasOnlyRenamed) {
  for (const char* path : {"moved.pdf", "deleted.pdf"}) upload(0, path, path);
  mark();
  disk(0).app_rename("moved.pdf", "d/moved.pdf");
  for (const char* path : {"d/moved.pdf", "moved.pdf"}) farm_.observe(0, path);
  remove(0, "deleted.pdf");
  mark();
  remove(0, "d/moved.pdf");
  settle();
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 1u);
  expect_everywhere("deleted.pdf", "deleted.pdf");
  expect_everywhere("d/moved.pdf", "moved.pdf");
  expect_everywhere("moved.pdf", kNothing);
}

}  // namespace
}  // namespace syncline::testing::kept_rule_cases
