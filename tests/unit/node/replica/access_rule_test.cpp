// No file overtakes the .htaccess or web.config above it.
#include "node/replica/base/entries.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::access_rule_cases {
namespace {

class AccessRuleTest : public ::testing::Test {
 protected:
  // Nodes 0 and 1 are linked, and have the directory d. Node 2 is not linked.
  AccessRuleTest() {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link(0, 1);
    farm_.run();
    make_directory("d");
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void settle(int rounds = 5) {
    for (farm_.run(); rounds > 0; --rounds) farm_.advance(200);
  }
  void make_directory(const std::string& path) {
    disk(0).app_make_directory(path);
    farm_.observe(0, path);
    settle();
  }
  // Returns the order in which node 0 starts the reads of files that are closed together.
  std::vector<std::string> close_together(const std::vector<std::string>& paths) {
    PathsChanged event{1, {}};
    for (const std::string& path : paths) {
      disk(0).app_write(path, path);
      event.events.push_back({WatchEvent::Kind::closed_write, path, {}, false, false, {}});
    }
    farm_.feed(0, event);
    std::vector<std::string> started;
    for (const auto& read : farm_.machines[0].reads) started.push_back(read.request.path);
    return started;
  }
  // Node 0 writes a rule that is too large to come with its version, and whose bytes are held up.
  void write_slow_rule() {
    farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Piece>(); };
    farm_.upload(0, "d/.htaccess", std::string(300'000, '#'));
  }
  // Node 0 returns, and learns of node 1's new paths before its first scan has ended. So it reads
  // each of them first, in this order. A path that ends in a slash is a directory.
  void return_to(const std::vector<std::string>& paths) {
    farm_.restart(0);
    farm_.link(0, 1);
    settle();
    farm_.machines[0].blind = true;
    for (const std::string& path : paths) {
      if (!path.ends_with('/')) {
        farm_.upload(1, path, "new");
        continue;
      }
      disk(1).app_make_directory(core::parent_of(path));
      farm_.observe(1, core::parent_of(path));
    }
    farm_.run();
    farm_.machines[0].blind = false;
    settle();
  }
  ActorId writer_of(const std::string& path) {
    return farm_.machines[0].index->get(1, path)->live->dot.actor;
  }

  ReplicaFarm farm_{3, true};
};

TEST_F(AccessRuleTest, OnlyTheFilesBelowARuleAreReadAfterIt) {
  make_directory("d/sub");
  const std::vector<std::string> first{"d/web.config", "public.jpg"};
  EXPECT_EQ(close_together({"d/sub/a.pdf", "d/web.config", "d/b.pdf", "public.jpg"}), first);
  settle();
  EXPECT_EQ(farm_.shown(1, "d/sub/a.pdf"), "d/sub/a.pdf");
}

TEST_F(AccessRuleTest, ARuleThatStaysOpenHoldsFilesBackForSomeSeconds) {
  close_together({"d/.htaccess", "d/a.pdf"});
  const auto writer = disk(0).app_open("d/.htaccess");
  settle(25);
  EXPECT_EQ(farm_.shown(1, "d/a.pdf"), "(nothing)");
  settle(10);
  EXPECT_EQ(farm_.shown(1, "d/a.pdf"), "d/a.pdf");
}

TEST_F(AccessRuleTest, AWebConfigCountsInAnyCase) {
  const std::vector<std::string> first{"d/wEb.coNFig"};
  EXPECT_EQ(close_together({"d/Wa.pdf", "d/wEb.coNFig", "d/web.pdf"}), first);
  settle();
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Piece>(); };
  farm_.upload(0, "d/wEb.coNFig", std::string(300'000, '#'));
  farm_.upload(0, "d/wE.pdf", "secret");
  settle();
  EXPECT_EQ(farm_.shown(1, "d/wE.pdf"), "(nothing)");
}

TEST_F(AccessRuleTest, ARuleIsReadHoweverManyFilesWaitForIt) {
  std::vector<std::string> paths;
  for (int n = 0; n < 600; ++n) paths.push_back("d/" + std::to_string(n));
  paths.push_back("d/.htaccess");
  return_to(paths);
  for (const std::string& path : paths) ASSERT_EQ(farm_.shown(0, path), "new") << path;
}

TEST_F(AccessRuleTest, AnOuterRuleIsReadHoweverManyInnerOnesWaitForIt) {
  std::vector<std::string> paths;
  for (int n = 0; n < 600; ++n) {
    paths.push_back("d/" + std::to_string(n) + '/');
    paths.push_back(paths.back() + ".htaccess");
  }
  paths.push_back("d/.htaccess");
  return_to(paths);
  for (const std::string& path : paths)
    ASSERT_TRUE(path.ends_with('/') || farm_.shown(0, path) == "new") << path;
}

TEST_F(AccessRuleTest, OnlyTheFilesBelowARuleAreAppliedAfterIt) {
  write_slow_rule();
  farm_.upload(0, "d/a.pdf", "secret");
  farm_.upload(0, "public.jpg", "public");
  settle();
  EXPECT_EQ(farm_.shown(1, "d/a.pdf"), "(nothing)");
  EXPECT_EQ(farm_.shown(1, "public.jpg"), "public");
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "d/a.pdf"), "secret") << "without waiting for a timer";
}

TEST_F(AccessRuleTest, AFetchOnMissWaitsForTheRule) {
  write_slow_rule();
  farm_.upload(0, "d/a.pdf", "secret");
  const std::uint64_t find = farm_.find(1, "d/a.pdf");
  settle(1);
  EXPECT_EQ(farm_.state(1, find), FindView::State::under_way);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), FindView::State::here);
  EXPECT_TRUE(disk(1).app_stat("d/.htaccess"));
}

TEST_F(AccessRuleTest, ARuleThatNobodyCanSendIsReportedAndHoldsNothingBack) {
  farm_.cut(0, 1);
  farm_.upload(0, "d/.htaccess", "deny");
  farm_.upload(0, "d/a.pdf", "secret");
  disk(0).app_remove("d/.htaccess");
  farm_.machines[0].blind = true;
  farm_.link(0, 1);
  settle(200);
  EXPECT_EQ(farm_.shown(1, "d/a.pdf"), "secret");
  const auto problems = farm_.machines[1].replica->problems();
  EXPECT_EQ(std::ranges::count(problems, "d/.htaccess", &ProblemView::path), 1);
}

TEST_F(AccessRuleTest, ANodeThatCatchesUpGetsTheRuleFromAnotherLogFirst) {
  farm_.upload(1, "d/first", "bytes");
  farm_.upload(1, "d/.htaccess", "deny");
  settle();
  farm_.upload(0, "d/a.pdf", "secret");
  farm_.held = [late = writer_of("d/.htaccess")](const ReplicaFarm::Packet& packet) {
    if (packet.to != 2 || !packet.is<Entries>()) return false;
    const auto entries = std::get<Entries>(*decode(packet.message));
    return entries.actor == late && entries.after == 0;
  };
  farm_.link(0, 2);
  settle();
  ASSERT_EQ(farm_.shown(2, "d/first"), "(nothing)");
  EXPECT_EQ(farm_.shown(2, "d/a.pdf"), "secret");
  EXPECT_EQ(farm_.shown(2, "d/.htaccess"), "deny");
}

TEST_F(AccessRuleTest, AnUploadBringsTheRuleOfAThirdNodeAlong) {
  farm_.link(0, 2);
  settle();
  farm_.upload(1, "d/.htaccess", "deny");
  farm_.run();
  farm_.upload(0, "d/a.pdf", "secret");
  farm_.run();
  EXPECT_EQ(farm_.shown(2, "d/a.pdf"), "secret");
  EXPECT_EQ(farm_.shown(2, "d/.htaccess"), "deny");
}

TEST_F(AccessRuleTest, ARuleIsDeletedAfterItsFiles) {
  farm_.upload(0, "d/.htaccess", "deny");
  farm_.upload(0, "d/a.pdf", "secret");
  settle();
  farm_.machines[1].stalls = true;
  for (const char* path : {"d/a.pdf", "d/.htaccess"}) {
    disk(0).app_remove(path);
    farm_.observe(0, path);
  }
  settle();
  EXPECT_EQ(farm_.machines[1].stalled_applies.size(), 1u);
  farm_.machines[1].stalls = false;
  settle();
  EXPECT_FALSE(disk(1).app_stat("d/.htaccess"));
}

// Node 0 deletes the directory d, in which programs on node 1 have files open. Each directory
// counts as lag there until `status` reports it.
class OpenFileBesideRuleTest : public AccessRuleTest {
 protected:
  OpenFileBesideRuleTest() {
    // A node that makes progress leaves the service only if a majority is up to date.
    for (std::size_t n : {0u, 1u}) farm_.link(n, 2);
  }
  void upload(std::initializer_list<const char*> paths) {
    for (const char* path : paths) farm_.upload(0, path, path);
    settle(50);
  }
  void remove(std::initializer_list<const char*> paths) {
    for (const char* path : paths) disk(0).app_remove(path);
    farm_.observe(0, "d");
  }
  void expect_ready_for(int total_ms) {
    for (int ms = 0; ms < total_ms; ms += 10) {
      farm_.advance(10);
      const Readiness& readiness = farm_.machines[1].replica->readiness();
      ASSERT_EQ(readiness.state, Readiness::State::ready) << readiness.reason;
    }
  }
};

TEST_F(OpenFileBesideRuleTest, MakesNoNodeUnready) {
  upload({"d/.htaccess", "d/log"});
  const auto writer = disk(1).app_open("d/log", false);
  remove({"d/log", "d/.htaccess", "d"});
  expect_ready_for(20'000);
  EXPECT_TRUE(disk(1).app_stat("d/log"));
  EXPECT_TRUE(disk(1).app_stat("d/.htaccess"));
}

TEST_F(OpenFileBesideRuleTest, MakesNoNodeUnreadyInASubdirectory) {
  make_directory("d/e");
  upload({"d/e/.htaccess", "d/e/log"});
  const auto writer = disk(1).app_open("d/e/log", false);
  remove({"d/e/log", "d/e/.htaccess", "d/e", "d"});
  expect_ready_for(20'000);
  EXPECT_TRUE(disk(1).app_stat("d/e/log"));
}

TEST_F(OpenFileBesideRuleTest, MakesNoNodeUnreadyIfAnotherFileGoesLate) {
  upload({"d/.htaccess", "d/log", "d/other"});
  auto writer = disk(1).app_open("d/log", false);
  auto brief_writer = disk(1).app_open("d/other", false);
  remove({"d/log", "d/other", "d/.htaccess", "d"});
  expect_ready_for(1'000);
  EXPECT_TRUE(farm_.machines[1].replica->problems().empty());
  brief_writer.reset();
  expect_ready_for(20'000);
  EXPECT_TRUE(disk(1).app_stat("d/log"));
  writer.reset();
  settle(50);
  EXPECT_FALSE(disk(1).app_stat("d"));
  EXPECT_TRUE(farm_.machines[1].replica->problems().empty());
}

// Each deleted file makes the directory's deletion begin anew.
TEST_F(OpenFileBesideRuleTest, MakesNoNodeUnreadyIfOtherFilesGoOneByOne) {
  const auto others = {"d/1", "d/2", "d/3", "d/4", "d/5", "d/6", "d/7", "d/8", "d/9"};
  upload({"d/.htaccess", "d/log"});
  upload(others);
  auto writer = disk(1).app_open("d/log", false);
  std::vector<decltype(writer)> brief_writers;
  for (const char* path : others) {
    brief_writers.push_back(disk(1).app_open(path, false));
    disk(0).app_remove(path);
  }
  remove({"d/log", "d/.htaccess", "d"});
  for (; !brief_writers.empty(); brief_writers.pop_back()) expect_ready_for(1'500);
  expect_ready_for(5'000);
  writer.reset();
  settle(100);
  EXPECT_FALSE(disk(1).app_stat("d"));
}

}  // namespace
}  // namespace syncline::testing::access_rule_cases
