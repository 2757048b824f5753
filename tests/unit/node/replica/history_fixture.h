#pragma once
#include <gmock/gmock.h>

#include "protocol/control/control.h"
#include "storage/folder/names.h"
#include "storage/index/history_table.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::history_cases {

using What = HistoryOrder::What;
inline constexpr std::uint64_t kHourMs = 3'600'000;
inline constexpr std::size_t kFileBytes = 40'960, kManyFiles = 180;

// Node 0 writes, and node 1 keeps.
class HistoryTest : public ::testing::Test {
 protected:
  explicit HistoryTest(std::size_t nodes = 2) : farm(nodes, true) {}

  void start(const HistoryPolicy& policy = {}) {
    farm.history = policy;
    for (std::size_t n = 0; n < farm.machines.size(); ++n) restart(n);
    pass(kHourMs - farm.now().wall_ms % kHourMs + 1000);
  }
  void restart(std::size_t n) {
    farm.restart(n);
    farm.feed(n, ScanFinished{1});
    farm.link_all();
  }
  void pass(std::uint64_t ms) {
    farm.advance(ms);
    for (int second = 0; second < 3; ++second) {
      for (auto& machine : farm.machines) {
        EXPECT_TRUE(machine.folder->sync());
        machine.folder->settle_retired();
      }
      farm.advance(1000);
    }
  }
  static std::string bytes(char letter) { return std::string(kFileBytes, letter); }
  static std::string kept_path(char letter) {
    return folder_names::past(HashKey(Key32{}).hash(bytes(letter)));
  }
  void write(const std::string& path, char letter) {
    farm.upload(0, path, bytes(letter));
    pass(10);
  }
  void remove(const std::string& path) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path);
    pass(10);
  }
  // Returns the letters whose bytes node 1 keeps.
  std::string kept() {
    std::string letters;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
      if (disk().app_stat(kept_path(letter))) letters += letter;
    }
    return letters;
  }
  HistoryView run(const HistoryOrder& order) {
    Replica& replica = *farm.machines[0].replica;
    const std::uint64_t id = replica.start_history(order, farm.now()).value();
    for (int n = 0; n < 100 && !replica.history_state(id)->over; ++n) pass(10);
    EXPECT_TRUE(replica.history_state(id)->over);
    return *replica.history_state(id);
  }
  std::uint64_t mark() {
    pass(10);
    return farm.now().wall_ms - 1;
  }
  MemoryFileSystem& disk() { return *farm.machines[1].disk; }
  HistorySummary summary() { return farm.machines[1].replica->history_summary(1); }
  void set_quota(std::size_t files) { disk().sized({(files * kFileBytes + 1000) * 10, 10'000}); }

  // Uploads p0, p1, ... with these letters, and lets them grow old.
  void write_old(std::string_view letters) {
    for (std::size_t n = 0; n < letters.size(); ++n) write("p" + std::to_string(n), letters[n]);
    pass(kHourMs);
  }
  Status try_to_approve() { return farm.machines[0].replica->approve(1, farm.node(0), farm.now()); }
  void approve() {
    EXPECT_TRUE(try_to_approve());
    pass(10);
  }
  HistoryView reject(bool remove_new = false, bool dry_run = false) {
    const MassChange alarm = summary().alarms.at(0);
    return run({.what = What::reject,
                .at_ms = alarm.period.first_ms,
                .writer = alarm.writer,
                .remove_new = remove_new,
                .dry_run = dry_run});
  }

  // Makes and removes files, and starts the rewind that brings them back.
  const HistoryView& start_large_rewind(std::size_t files = kManyFiles) {
    for (std::size_t n = 0; n < files; ++n) farm.upload(0, std::to_string(n), std::to_string(n));
    const std::uint64_t before = mark();
    for (std::size_t n = 0; n < files; ++n) {
      farm.machines[0].disk->app_remove(std::to_string(n));
      farm.observe(0, std::to_string(n));
    }
    pass(10);
    return start_rewind(before);
  }
  const HistoryView& start_rewind(std::uint64_t at_ms) {
    Replica& replica = *farm.machines[0].replica;
    return *replica.history_state(
        replica.start_history({.what = What::rewind, .at_ms = at_ms}, farm.now()).value());
  }
  bool is_ready(std::size_t n) { return farm.machines[n].replica->readiness().takes_readers(); }

  testing::ReplicaFarm farm;
};

struct ThreeHistoriesTest : HistoryTest {
  ThreeHistoriesTest() : HistoryTest(3) {}
};

}  // namespace syncline::history_cases
