#include "storage/watch/removals.h"

#include <gtest/gtest.h>

namespace syncline::removals_cases {
namespace {

using EventKind = WatchEvent::Kind;

WatchEvent event(EventKind kind, std::string path, bool subtree = false, std::string from = "") {
  return {kind, std::move(path), std::move(from), subtree, subtree, {}};
}

TEST(Removals, EachFileOfARecursiveDeletionHasItsOwnTime) {
  Removals removals;
  removals.on_event(event(EventKind::vanished, "cache/a"), 10);
  removals.on_event(event(EventKind::vanished, "cache"), 20);
  EXPECT_EQ(removals.time_of("cache/a"), 10u);
  EXPECT_EQ(removals.time_of("cache"), 20u);
  EXPECT_EQ(removals.time_of("cache/b"), std::nullopt) << "the directory was empty by then";
}

TEST(Removals, TheNextWatcherKnowsWhatWasRemovedButDatesNothing) {
  Removals before, after;
  for (const char* path : {"cache/a", "cache", "photos/old", "photos/again"})
    before.on_event(event(EventKind::vanished, path), 10);
  before.on_event(event(EventKind::created, "photos/again"), 20);
  before.on_event(event(EventKind::vanished, "moved", true), 20);
  EXPECT_EQ(before.outermost(), (std::vector<std::string>{"cache", "photos/old", "moved"}));
  for (const std::string& path : before.outermost()) after.add_earlier(path, 100);
  for (const char* path : {"cache/a", "photos/old", "moved/deep/a"}) {
    EXPECT_TRUE(after.was_removed_earlier(path)) << path;
    EXPECT_EQ(after.time_of(path), std::nullopt);
  }
  EXPECT_FALSE(after.was_removed_earlier("photos/again"));
  EXPECT_FALSE(after.forget_until(100));
  EXPECT_FALSE(after.was_removed_earlier("cache/a"));
}

TEST(Removals, ADirectoryThatMovesAwayDatesItsContentsEvenIfItIsMadeAgain) {
  Removals removals;
  removals.on_event(event(EventKind::moved, "cache.old", true, "cache"), 10);
  removals.on_event(event(EventKind::created, "cache"), 20);
  EXPECT_EQ(removals.time_of("cache/deep/a"), 10u);
  EXPECT_TRUE(removals.contains("cache/deep/a"));
  EXPECT_FALSE(removals.contains("cache.old/deep/a"));
  removals.on_event(event(EventKind::vanished, "cache/b"), 30);
  EXPECT_EQ(removals.time_of("cache/b"), 30u);
}

TEST(Removals, APathThatComesBackIsForgotten) {
  Removals removals;
  removals.on_event(event(EventKind::vanished, "a"), 10);
  removals.on_event(event(EventKind::moved, "a", false, "a.tmp"), 20);
  EXPECT_FALSE(removals.contains("a"));
  removals.forget_until(20);
  EXPECT_FALSE(removals.contains("a.tmp"));
}

TEST(Removals, ManyAreForgottenInSlices) {
  constexpr std::size_t kPaths = 3 * Removals::kVisitedAtOnce;
  Removals removals;
  const auto known = [&] {
    std::size_t count = 0;
    for (std::size_t n = 0; n < kPaths; ++n) count += removals.contains(std::to_string(n));
    return count;
  };
  for (std::size_t n = 0; n < kPaths; ++n)
    removals.on_event(event(EventKind::vanished, std::to_string(n)), n % 2 == 0 ? 10 : 30);
  EXPECT_TRUE(removals.forget_until(20));
  EXPECT_GE(known(), kPaths - Removals::kVisitedAtOnce);
  EXPECT_TRUE(removals.forget_until(20));
  EXPECT_FALSE(removals.forget_until(20));
  EXPECT_EQ(known(), kPaths / 2);
  removals.forget_all();
  EXPECT_EQ(known(), 0u);
  EXPECT_TRUE(removals.forget_until(20)) << "their memory is freed in slices, too";
  EXPECT_FALSE(removals.forget_until(20));
}

TEST(Removals, OnlyLaterEventsDateAPathThatHasComeBack) {
  Removals removals;
  removals.on_event(event(EventKind::moved, "cache.old", true, "cache"), 10);
  removals.on_event(event(EventKind::rescan, ""), 20);
  EXPECT_TRUE(removals.is_time_inferred("cache/a"));
  removals.on_event(event(EventKind::vanished, "cache/a"), 30);
  EXPECT_FALSE(removals.is_time_inferred("cache/a"));
  removals.on_event(event(EventKind::created, "cache/a"), 40);
  EXPECT_EQ(removals.time_of("cache/a"), std::nullopt);
  removals.on_event(event(EventKind::rescan, ""), 50);
  EXPECT_EQ(removals.time_of("cache/a"), 50u);
}

TEST(Removals, LostEventsGiveATimeButProveNoRemoval) {
  Removals removals(2);
  removals.on_event(event(EventKind::rescan, "cache"), 10);
  EXPECT_EQ(removals.time_of("cache/a"), 10u);
  EXPECT_FALSE(removals.contains("cache/a"));
  removals.on_event(event(EventKind::vanished, "a"), 20);
  removals.on_event(event(EventKind::vanished, "b"), 30);
  EXPECT_EQ(removals.time_of("a"), 30u) << "the table was full";
  EXPECT_FALSE(removals.contains("a"));
}

}  // namespace
}  // namespace syncline::removals_cases
