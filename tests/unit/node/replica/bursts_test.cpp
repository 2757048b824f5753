#include "node/replica/history/bursts.h"

#include <gtest/gtest.h>

#include "protocol/control/recovery.h"

namespace syncline::bursts_cases {
namespace {

void add_run(core::Bursts& bursts, std::uint64_t first_ms, std::uint64_t files,
             std::uint64_t gap_ms, const std::string& path = "d/file") {
  for (std::uint64_t n = 0; n < files; ++n) bursts.add(first_ms + n * gap_ms, path);
}

HistoryView mass_change_of(const core::Bursts& bursts, const Period& alarm) {
  HistoryView view;
  bursts.find_mass_change(alarm, view);
  return view;
}

bool undoes(const HistoryView& view, std::uint64_t ms) {
  return ms <= view.mass_change_end_ms && !view.mass_change_pauses.contains(ms);
}

TEST(BurstsOfMassChange, HaveTenFilesOrMoreAndLeaveOutWhatIsBetweenThem) {
  core::Bursts bursts;
  add_run(bursts, 10'000, 300, 1, "photos/2026/a");
  add_run(bursts, 10'400, 1, 1, "photos/2025/a");
  add_run(bursts, 40'000, 9, 1);
  add_run(bursts, 70'000, 10, 1, "cache/a");
  add_run(bursts, 73'000, 9, 1);
  const HistoryView view = mass_change_of(bursts, {9'999, 10'200});
  ASSERT_EQ(view.bursts.size(), 2u);
  EXPECT_EQ(view.bursts[0].files, 301u);
  EXPECT_EQ(view.bursts[0].directory, "photos");
  EXPECT_EQ(view.bursts[1].directory, "cache");
  for (const std::uint64_t ms : {10'000u, 10'400u, 70'000u, 70'009u}) EXPECT_TRUE(undoes(view, ms));
  for (const std::uint64_t ms : {40'000u, 40'008u, 73'000u}) EXPECT_FALSE(undoes(view, ms));
}

TEST(BurstsOfMassChange, IncludeEveryBatchOfAJobThatPauses) {
  for (const std::uint64_t batch : {5u, 20u}) {
    core::Bursts bursts;
    for (std::uint64_t n = 0; n < 400 / batch; ++n) add_run(bursts, 10'000 + n * 2'300, batch, 1);
    const HistoryView view = mass_change_of(bursts, {9'999, 10'000 + 200 / batch * 2'300});
    for (std::uint64_t n = 0; n < 400 / batch; ++n) EXPECT_TRUE(undoes(view, 10'000 + n * 2'300));
  }
}

TEST(BurstsOfMassChange, IncludeAFewLargeFilesThatHaveRaisedTheAlarm) {
  core::Bursts bursts;
  add_run(bursts, 10'000, 3, 1);
  add_run(bursts, 20'000, 1, 1);
  const HistoryView view = mass_change_of(bursts, {9'999, 10'002});
  EXPECT_TRUE(undoes(view, 10'002));
  EXPECT_FALSE(undoes(view, 20'000));
}

TEST(BurstsOfMassChange, FollowASlowAttackToItsLastFile) {
  core::Bursts bursts;
  add_run(bursts, 10'000, 250, 3'000);
  add_run(bursts, 900'000, 1, 1);
  const HistoryView view = mass_change_of(bursts, {9'999, 610'000});
  EXPECT_TRUE(undoes(view, 757'000));
  EXPECT_FALSE(undoes(view, 900'000));
}

TEST(Surprises, BeginWithEveryReturningFileThatAWebServerMayRun) {
  core::Surprises surprises;
  for (const char* path : {"a.jpg", "php/b.jpg", "php", "c.phpx"}) {
    for (int n = 0; n < 100; ++n) surprises.add({}, 10'000, {path, kChangeRestored});
  }
  for (const char* path : {"d/shell.PHP", "shell.php.jpg", "x.aspx"})
    surprises.add({}, 10'000, {path, kChangeRestored});
  HistoryView view;
  surprises.finish(view);
  EXPECT_EQ(view.runnable, 3u);
  EXPECT_EQ(view.surprises.at(0).path, "d/shell.PHP");
}

}  // namespace
}  // namespace syncline::bursts_cases
