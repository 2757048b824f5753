// What a new member keeps to itself: excluded files, and those that may have been deleted.
#include <gmock/gmock.h>

#include "node/replica/api/stored_rules.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::joining_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Node 0 is the cluster, and node 1 is replaced by a new member.
class JoiningTest : public ::testing::Test {
 protected:
  JoiningTest() {
    for (std::size_t n = 0; n < 2; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.upload(0, "known", "known");
    settle();
  }
  MemoryFileSystem& disk() { return *farm_.machines[1].disk; }
  Replica& joiner() { return *farm_.machines[1].replica; }
  bool is_published(const std::string& path) {
    const auto entry = farm_.machines[0].index->get(1, path);
    return entry && entry->live;
  }
  void settle(int seconds = 5) {
    for (farm_.run(); seconds > 0; --seconds) farm_.advance(1000);
  }
  void forget_deletions() {
    for (int hour = 0; hour < 31 * 24; ++hour) farm_.advance(3'600'000);
  }
  void replace_member(bool by_key, FolderMode mode = FolderMode::send_receive) {
    farm_.configure = [by_key, mode](std::size_t, ReplicaOptions& options) {
      options.folders[1].mode = mode;
      options.founder = false;
      options.joins_by_key = by_key;
    };
    farm_.replace(1);
    set_rules("");
  }
  // Does what IgnoreFollower does.
  void set_rules(std::string_view own, const StoredClusterRules& cluster = {}) {
    IgnoreSources sources = cluster.sources;
    if (!own.empty()) sources.own = HashKey(Key32{}).hash(own);
    IgnoreRules rules = IgnoreRules::parse(sources.own == sources.superseded ? "" : own)
                            .followed_by(IgnoreRules::parse(cluster.text));
    rules.sources = sources;
    farm_.feed(1, IgnoreChanged{1, std::make_shared<IgnoreRules>(std::move(rules))});
  }
  void follow_rules(const std::string& own) {
    set_rules(own, StoredClusterRules::load(*farm_.machines[1].index, 1));
    settle();
  }
  void scan(const std::vector<std::string>& paths) {
    ScanFound found{1, {}};
    for (const std::string& path : paths) found.reads.push_back({.path = path});
    farm_.feed(1, found);
    settle();
  }
  // Joins with these files, which are a year old, and with a new one. "d" is a directory.
  void join_with(std::vector<std::string> paths, bool by_key = true) {
    replace_member(by_key);
    for (const std::string& path : paths) {
      if (path == "d")
        disk().app_make_directory(path);
      else
        disk().app_write(path, path);
    }
    const auto year_ago_ms = static_cast<std::int64_t>(farm_.now().wall_ms - 365 * 86'400'000ULL);
    for (const std::string& path : paths) disk().app_set_mtime(path, year_ago_ms * 1'000'000);
    disk().app_write(paths.emplace_back("new"), "new");
    scan(paths);
    farm_.link_all();
    settle();
    farm_.feed(1, ScanFinished{1});
    settle();
    ASSERT_TRUE(is_published("new"));
  }
  std::vector<std::string> named() {
    std::vector<std::string> paths;
    for (const ProblemView& problem : joiner().problems()) paths.push_back(problem.path);
    return paths;
  }

  ReplicaFarm farm_{2, true};
};

TEST_F(JoiningTest, NothingIsPublishedOrFetchedBeforeTheIgnoreRulesAreInEffect) {
  farm_.upload(0, "cached", "was published before it was excluded");
  farm_.upload(0, ".synclineignore", "/local\n/cached\n");
  replace_member(false);
  for (const char* path : {"local", "shared"}) disk().app_write(path, path);
  scan({"local", "shared"});
  joiner().read_path(1, "local", [](bool) {}, farm_.now());
  farm_.link_all();
  settle();
  EXPECT_TRUE(disk().app_stat(".synclineignore"));
  EXPECT_FALSE(disk().app_stat("known"));
  EXPECT_FALSE(is_published("shared"));
  set_rules("/local\n/cached\n");
  settle();
  EXPECT_TRUE(disk().app_stat("known"));
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(disk().app_stat("cached"));
  EXPECT_FALSE(is_published("local"));
}

TEST_F(JoiningTest, AnAddedFolderWaitsForAsLongAsTheServerWithTheRulesIsDown) {
  joiner().remove_folder(1, farm_.now());
  joiner().forget_disk(1, "");
  farm_.upload(0, ".synclineignore", "/local\n");
  settle();
  farm_.cut(0, 1);
  joiner().add_folder(1, {}, farm_.now());
  set_rules("");
  disk().app_write("local", "local");
  scan({"local"});
  settle(120);
  EXPECT_THAT(named(), ::testing::Contains(".synclineignore"));
  farm_.link_all();
  settle();
  EXPECT_TRUE(disk().app_stat(".synclineignore"));
  EXPECT_FALSE(is_published("local"));
}

TEST_F(JoiningTest, ASendOnlyMemberObeysTheIgnoreRulesWithoutGettingTheFile) {
  farm_.upload(0, ".synclineignore", "/local\n");
  replace_member(false, FolderMode::send_only);
  for (const char* path : {"local", "shared"}) disk().app_write(path, path);
  scan({"local", "shared"});
  farm_.link_all();
  settle();
  EXPECT_FALSE(is_published("shared"));
  follow_rules("");
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
  EXPECT_FALSE(disk().app_stat(".synclineignore"));
  EXPECT_THAT(named(), IsEmpty());
}

TEST_F(JoiningTest, ASendOnlyMemberKeepsItsOwnIgnoreRulesToo) {
  farm_.upload(0, ".synclineignore", "!\n/local\n");
  replace_member(true, FolderMode::send_only);
  disk().app_write(".synclineignore", "/own\n");
  set_rules("/own\n");
  for (const char* path : {"local", "own", "shared"}) disk().app_write(path, path);
  scan({".synclineignore", "local", "own", "shared"});
  farm_.link_all();
  settle();
  follow_rules("/own\n");
  EXPECT_EQ(farm_.shown(1, ".synclineignore"), "/own\n");
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
  EXPECT_FALSE(is_published("own"));
}

// Node 1 is a send-only member that has finished its first scan.
class SenderRulesTest : public JoiningTest {
 protected:
  static constexpr const char* kFile = ".synclineignore";

  void join() {
    replace_member(false, FolderMode::send_only);
    farm_.link_all();
    settle();
    follow_rules("");
    farm_.feed(1, ScanFinished{1});
    settle();
  }
  void write_own(const std::string& rules) {
    farm_.upload(1, kFile, rules);
    follow_rules(rules);
  }
  void remove_own() {
    disk().app_remove(kFile);
    farm_.observe(1, kFile);
    follow_rules("");
  }
  void bring_files() {
    for (const char* path : {"local", "shared"}) disk().app_write(path, path);
    scan({"local", "shared"});
  }
  std::string problem_texts() {
    std::string texts;
    for (const ProblemView& problem : joiner().problems()) texts += problem.text + '\n';
    return texts;
  }

  std::set<std::uint64_t> denied_;  // the IDs of requests that have yet to be denied
};

TEST_F(SenderRulesTest, TheAuthorOfTheClustersFileChangesIt) {
  join();
  for (const char* rules : {"/a\n", "/a\n", "/b\n"}) {
    write_own(rules);
    EXPECT_EQ(farm_.shown(0, kFile), rules);
    EXPECT_EQ(problem_texts(), "");
  }
  remove_own();
  EXPECT_FALSE(farm_.machines[0].disk->app_stat(kFile));
}

TEST_F(SenderRulesTest, AfterTheUpgradeItAwaitsTheRules) {
  farm_.upload(0, kFile, "/local\n");
  join();
  for (const std::string& key :
       {StoredClusterRules::text_key(1), StoredClusterRules::hashes_key(1)})
    farm_.machines[1].index->drop_meta(key);
  farm_.restart(1);
  set_rules("");
  bring_files();
  settle(20);
  EXPECT_THAT(problem_texts(), HasSubstr("the cluster's rules are not in effect"));
  farm_.link_all();
  settle(10);
  follow_rules("");
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
  EXPECT_EQ(problem_texts(), "");
}

TEST_F(SenderRulesTest, AfterAnOrdinaryRestartItNeedsNoPeer) {
  farm_.upload(0, kFile, "# a file without rules\n");
  join();
  farm_.restart(1);
  set_rules("");
  bring_files();
  settle(20);
  EXPECT_TRUE(farm_.machines[1].index->get(1, "shared"));
  EXPECT_EQ(problem_texts(), "");
}

TEST_F(SenderRulesTest, ItObeysTheBeginningOfAFileThatIsTooLong) {
  farm_.upload(0, kFile, "/local\n#" + std::string(limits::ignore_file_bytes, '-') + "\n/shared\n");
  join();
  bring_files();
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
  EXPECT_THAT(problem_texts(), HasSubstr("the rest is left out"));
}

TEST_F(SenderRulesTest, RulesThatNoMemberHasAreReportedAndObeyedOnceTheyArrive) {
  farm_.upload(0, kFile, "/local\n");
  const auto deny = [this](const ReplicaFarm::Packet& packet) {
    if (packet.is<Want>()) denied_.insert(std::get<Want>(*decode(packet.message)).items[0].id);
    return packet.is<Want>();
  };
  farm_.held = deny;
  join();
  for (int second = 0; second < 15; ++second) {
    for (const std::uint64_t id : std::exchange(denied_, {}))
      farm_.feed(1, Received{ReplicaFarm::node(0), encode(Unavailable{id})});
    settle(1);
  }
  EXPECT_THAT(problem_texts(), HasSubstr("no reachable server has this file's content"));
  farm_.upload(1, "meanwhile", "");
  settle();
  EXPECT_TRUE(is_published("meanwhile"));
  farm_.held = nullptr;
  settle(20);
  follow_rules("");
  bring_files();
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
  EXPECT_EQ(problem_texts(), "");
}

TEST_F(SenderRulesTest, ADeployDoesNotReplaceTheClustersFile) {
  farm_.upload(0, kFile, "/local\n");
  join();
  for (const char* rules : {"/own\n", "/own\n", "/other\n"}) {
    write_own(rules);
    EXPECT_EQ(farm_.shown(0, kFile), "/local\n");
    EXPECT_EQ(farm_.shown(1, kFile), rules);
    EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 1u);
  }
  remove_own();
  EXPECT_EQ(farm_.shown(0, kFile), "/local\n");
}

TEST_F(SenderRulesTest, ItsOwnFileDoesNotCountOnceTheClusterHasReplacedIt) {
  join();
  write_own("/shared\n");
  farm_.upload(0, kFile, "/local\n");
  settle();
  remove_own();
  write_own("/shared\n");
  farm_.feed(1, ScanFinished{1});
  bring_files();
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
}

TEST_F(SenderRulesTest, ItsOwnFileStillCountsIfTheClustersIsDeleted) {
  join();
  write_own("/local\n");
  farm_.machines[0].disk->app_remove(kFile);
  farm_.observe(0, kFile);
  settle();
  follow_rules("/local\n");
  farm_.feed(1, ScanFinished{1});
  bring_files();
  EXPECT_TRUE(is_published("shared"));
  EXPECT_FALSE(is_published("local"));
}

TEST_F(JoiningTest, ItsOwnRulesOfTheSameSizeDoNotPassForTheClusters) {
  replace_member(false);
  disk().app_write(".synclineignore", "/other\n");
  set_rules("/other\n");
  disk().app_write("local", "local");
  scan({".synclineignore", "local"});
  farm_.upload(0, ".synclineignore", "/local\n");
  farm_.link_all();
  settle();
  ASSERT_EQ(farm_.shown(1, ".synclineignore"), "/local\n");
  EXPECT_FALSE(is_published("local"));
  set_rules("/local\n");
  settle();
  EXPECT_TRUE(disk().app_stat("known"));
}

TEST_F(JoiningTest, TheNewerRulesOfAServerWithAKeyDoNotReplaceTheClusters) {
  farm_.upload(0, ".synclineignore", "/local\n");
  settle();
  replace_member(true);
  const auto now_ns = static_cast<std::int64_t>(farm_.now().wall_ms) * 1'000'000;
  disk().app_write(".synclineignore", "/cache/\n");
  disk().app_set_mtime(".synclineignore", now_ns);
  set_rules("/cache/\n");
  scan({".synclineignore"});
  farm_.link_all();
  settle();
  for (std::size_t n = 0; n < 2; ++n) EXPECT_EQ(farm_.shown(n, ".synclineignore"), "/local\n");
}

TEST_F(JoiningTest, AServerWithAKeyReplacesNoRulesAfterAnEarlyRestart) {
  farm_.upload(0, ".synclineignore", "/local\n");
  settle();
  replace_member(true);
  settle();
  farm_.configure = [](std::size_t, ReplicaOptions& options) { options.founder = false; };
  farm_.restart(1);
  disk().app_write(".synclineignore", "/cache/\n");
  disk().app_set_mtime(".synclineignore",
                       static_cast<std::int64_t>(farm_.now().wall_ms) * 1'000'000);
  set_rules("/cache/\n");
  scan({".synclineignore"});
  farm_.link_all();
  settle();
  for (std::size_t n = 0; n < 2; ++n) EXPECT_EQ(farm_.shown(n, ".synclineignore"), "/local\n");
}

TEST_F(JoiningTest, AFirstServerIsToldToBootstrapAndThenPublishes) {
  replace_member(true);
  disk().app_write("first", "first");
  scan({"first"});
  settle(70);
  EXPECT_THAT(joiner().readiness().reason, ::testing::HasSubstr("syncline bootstrap"));
  EXPECT_THAT(named(), IsEmpty());
  farm_.feed(1, ScanFinished{1});
  farm_.machines[1].blind = true;
  joiner().bootstrap(farm_.now());
  settle();
  EXPECT_FALSE(joiner().role().is_source()) << "it has not read its file yet";
  farm_.machines[1].blind = false;
  settle();
  EXPECT_TRUE(joiner().role().is_source());
  EXPECT_TRUE(farm_.machines[1].index->get(1, "first"));
}

TEST_F(JoiningTest, OldFilesStayOnAServerWithAKey) {
  forget_deletions();
  join_with({"d", "d/old"});
  EXPECT_TRUE(joiner().readiness().takes_readers());
  farm_.restart(1);
  farm_.link_all();
  disk().app_chmod("d", 0700);
  disk().app_chmod("d/old", 0600);
  scan({"d", "d/old"});
  EXPECT_FALSE(is_published("d"));
  EXPECT_FALSE(is_published("d/old"));
  EXPECT_EQ(farm_.shown(1, "d/old"), "d/old");
  EXPECT_THAT(named(), ElementsAre("d/old"));
}

TEST_F(JoiningTest, AnOldAccessRuleIsPublished) {
  forget_deletions();
  join_with({"d", "d/.htaccess", "d/old"});
  EXPECT_TRUE(is_published("d/.htaccess"));
  EXPECT_FALSE(is_published("d/old"));
}

TEST_F(JoiningTest, AStrictWaitLetsANewServerFill) {
  replace_member(false);
  farm_.link_all();
  settle();
  Replica& first = *farm_.machines[0].replica;
  const WaitGoal goal{.catches_up = true, .whole_folder = true, .is_strict = true};
  const std::uint64_t wait = first.start_wait(1, "", goal, farm_.now()).value();
  settle();
  EXPECT_FALSE(first.wait_state(wait).over);
  farm_.feed(1, ScanFinished{1});
  settle();
  EXPECT_THAT(first.wait_state(wait).have, SizeIs(2));
}

TEST_F(JoiningTest, AYoungClusterTakesOldFiles) {
  join_with({"old"});
  EXPECT_TRUE(is_published("old"));
}

TEST_F(JoiningTest, AnInvitedServerPublishesItsOldFiles) {
  forget_deletions();
  join_with({"old"}, false);
  EXPECT_TRUE(is_published("old"));
}

TEST_F(JoiningTest, AnOldFileIsPublishedWhenItIsTouchedAndReplacedWhenItIsUploadedAgain) {
  forget_deletions();
  join_with({"d", "d/touched", "uploaded"});
  disk().app_set_mtime("d/touched", static_cast<std::int64_t>(farm_.now().wall_ms) * 1'000'000);
  farm_.observe(1, "d/touched");
  farm_.upload(0, "uploaded", "again");
  settle();
  EXPECT_EQ(farm_.shown(0, "d/touched"), "d/touched");
  EXPECT_EQ(farm_.shown(1, "uploaded"), "again");
  EXPECT_THAT(named(), IsEmpty());
}

TEST_F(JoiningTest, AWaitForADirectoryFindsAnOldFileThatStatusDoesNotName) {
  forget_deletions();
  for (const std::string directory : {"d", "clean"}) {
    farm_.machines[0].disk->app_make_directory(directory);
    farm_.observe(0, directory);
  }
  std::vector<std::string> paths;
  for (int n = 10; n < 30; ++n) paths.push_back(std::to_string(n));
  paths.insert(paths.end(), {"d", "d/old"});
  join_with(paths);
  const auto wait_for = [&](const std::string& path) {
    const WaitGoal goal{.catches_up = true, .covers_old_files = true};
    const std::uint64_t wait = joiner().start_wait(1, path, goal, farm_.now()).value();
    settle();
    return joiner().wait_state(wait);
  };
  EXPECT_THAT(wait_for("d").refusal, ::testing::StartsWith("d/old: this file is not replicated"));
  EXPECT_TRUE(wait_for("clean").done);
  EXPECT_EQ(joiner().explain(1, "d", Kind::directory, farm_.now()).reason,
            PathReason::entries_behind);
}

TEST_F(JoiningTest, ManyOldFilesAreNamedInPartAndPublishedTogether) {
  forget_deletions();
  std::vector<std::string> paths;
  for (int n = 100; n < 400; ++n) paths.push_back(std::to_string(n));
  join_with(paths);
  EXPECT_THAT(named(), SizeIs(11));
  joiner().publish_old_files(1);
  settle();
  ASSERT_THAT(farm_.machines[1].scans, SizeIs(1));
  scan(paths);
  EXPECT_TRUE(std::ranges::all_of(paths, [&](const auto& path) { return is_published(path); }));
  EXPECT_THAT(named(), IsEmpty());
}

}  // namespace
}  // namespace syncline::testing::joining_cases
