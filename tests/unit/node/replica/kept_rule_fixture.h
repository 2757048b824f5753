#pragma once
#include "protocol/subtree.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::kept_rule_cases {

using What = HistoryOrder::What;
inline constexpr const char* kNothing = "(nothing)";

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

}  // namespace syncline::testing::kept_rule_cases
