// A directory that comes back for an upload has its .htaccess or web.config again.
#include "node/replica/base/tasks.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::rule_revivals_cases {
namespace {

// Three linked nodes have d/.htaccess and d/old.pdf. Node 0 is the one that deletes d.
class RuleRevivalsTest : public ::testing::Test {
 protected:
  RuleRevivalsTest() {
    farm_.history = {};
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
  void settle(int rounds = 10) {
    for (farm_.run(); rounds > 0; --rounds) farm_.advance(200);
  }
  void make_directory(std::size_t n, const std::string& path) {
    disk(n).app_make_directory(path);
    farm_.observe(n, path);
    settle();
  }
  void upload(std::size_t n, const std::string& path, const std::string& bytes) {
    farm_.upload(n, path, bytes);
    settle();
  }
  void remove(std::size_t n, std::initializer_list<const char*> paths) {
    for (const char* path : paths) {
      disk(n).app_remove(path);
      farm_.observe(n, path);
      settle(1);
    }
  }
  void remove_directory() { remove(0, {"d/.htaccess", "d/old.pdf", "d"}); }
  void cut_off(std::size_t n) {
    for (const std::size_t other : {(n + 1) % 3, (n + 2) % 3}) farm_.cut(n, other);
  }
  void connect(std::size_t n) {
    for (const std::size_t other : {(n + 1) % 3, (n + 2) % 3}) farm_.link(n, other);
    settle(50);
  }
  void expect_everywhere(const std::string& path, const std::string& bytes) {
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm_.shown(n, path), bytes) << path << " on node " << n;
      EXPECT_TRUE(farm_.machines[n].replica->problems().empty()) << n;
    }
  }

  ReplicaFarm farm_{3, true};
};

TEST_F(RuleRevivalsTest, AnUploadDuringASplitStaysProtected) {
  cut_off(1);
  remove_directory();
  upload(1, "d/new.pdf", "secret");
  connect(1);
  expect_everywhere("d/new.pdf", "secret");
  expect_everywhere("d/.htaccess", "deny");
  expect_everywhere("d/old.pdf", "(nothing)");
  for (const auto& machine : farm_.machines) EXPECT_EQ(machine.index->counts(1).open_conflicts, 0u);
}

TEST_F(RuleRevivalsTest, EachRevivedDirectoryGetsItsRules) {
  make_directory(0, "d/e");
  upload(0, "d/e/web.config", "inner");
  cut_off(1);
  remove(0, {"d/e/web.config", "d/e"});
  remove_directory();
  upload(1, "d/e/new.pdf", "secret");
  connect(1);
  expect_everywhere("d/e/web.config", "inner");
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(RuleRevivalsTest, ANodeThatHasRestartedKnowsItsDeletion) {
  cut_off(1);
  remove_directory();
  start(0);
  farm_.link(1, 2);
  upload(1, "d/new.pdf", "secret");
  connect(0);
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(RuleRevivalsTest, ANewRuleWins) {
  cut_off(1);
  remove_directory();
  upload(1, "d/.htaccess", "deny all");
  upload(1, "d/new.pdf", "secret");
  connect(1);
  expect_everywhere("d/.htaccess", "deny all");
}

TEST_F(RuleRevivalsTest, ARevivedRuleCanBeDeleted) {
  cut_off(1);
  remove_directory();
  upload(1, "d/new.pdf", "secret");
  connect(1);
  remove(0, {"d/.htaccess"});
  upload(1, "d/public.jpg", "public");
  expect_everywhere("d/.htaccess", "(nothing)");
}

TEST_F(RuleRevivalsTest, ARuleThatWasRemovedEarlierStaysDeleted) {
  remove(0, {"d/.htaccess"});
  for (int minutes = 0; minutes < 61; ++minutes) farm_.advance(60'000);
  cut_off(1);
  remove(0, {"d/old.pdf", "d"});
  upload(1, "d/new.jpg", "public");
  connect(1);
  expect_everywhere("d/new.jpg", "public");
  expect_everywhere("d/.htaccess", "(nothing)");
}

TEST_F(RuleRevivalsTest, ARuleThatAnotherNodeHasRemovedStaysDeleted) {
  remove(2, {"d/.htaccess"});
  cut_off(1);
  remove(0, {"d/old.pdf", "d"});
  upload(1, "d/new.jpg", "public");
  connect(1);
  expect_everywhere("d/new.jpg", "public");
  expect_everywhere("d/.htaccess", "(nothing)");
}

TEST_F(RuleRevivalsTest, ALateDeletionLeavesNoRuleBehind) {
  const auto other_log = [&] { return farm_.machines[1].index->get(1, "d/old.pdf")->live->dot; };
  remove(2, {"d/.htaccess"});
  farm_.cut(1, 2);
  farm_.held = [](const ReplicaFarm::Packet& packet) {
    return packet.to == 2 && !(packet.is<Entries>() && packet.from == 0);
  };
  remove(1, {"d/old.pdf"});
  remove(0, {"d"});
  ASSERT_LT(farm_.machines[2].index->vector().get(other_log().actor), other_log().seq);
  ASSERT_TRUE(farm_.machines[2].index->get(1, "d")->live->revision) << "it has been revived";
  farm_.held = nullptr;
  farm_.link(1, 2);
  settle(50);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_FALSE(disk(n).app_stat("d")) << n;
}

TEST_F(RuleRevivalsTest, ADirectoryThatIsCreatedAnewHasNoOldRule) {
  remove_directory();
  cut_off(0);
  make_directory(2, "d");
  upload(1, "d/new.jpg", "public");
  farm_.withhold_log(farm_.machines[2].index->get(1, "d")->live->dot.actor, 0);
  connect(0);
  ASSERT_EQ(farm_.machines[0].index->get(1, "d")->live->cause, Cause::revival);
  farm_.held = nullptr;
  settle(100);
  expect_everywhere("d/new.jpg", "public");
  expect_everywhere("d/.htaccess", "(nothing)");
}

// The rule is urgent, so its job runs while the directory still waits for a task.
TEST_F(RuleRevivalsTest, APrivateDirectoryStaysPrivateOnABusyNode) {
  disk(0).app_chmod("d", 0750);
  farm_.observe(0, "d");
  upload(0, "d/.htaccess", "");
  cut_off(1);
  remove_directory();
  farm_.machines[0].stalls = true;
  for (std::size_t n = 0; n < core::Budget::kMaxTasks; ++n) farm_.upload(2, std::to_string(n), "");
  upload(1, "d/new.pdf", "secret");
  connect(1);
  farm_.machines[0].stalls = false;
  settle(50);
  expect_everywhere("d/.htaccess", "");
  for (const auto& machine : farm_.machines)
    EXPECT_EQ(machine.index->get(1, "d")->disk->state.content.mode, 0750u);
}

}  // namespace
}  // namespace syncline::testing::rule_revivals_cases
