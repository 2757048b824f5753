// A new directory appears with all its known entries, and replaces nothing.
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::new_cases {
namespace {

using Outcome = ApplyResult::Outcome;

class FolderNewTest : public ::testing::TestWithParam<Disk>, public Bench {
 protected:
  FolderNewTest() : Bench(GetParam()) { add("d", directory(0750)); }
  void TearDown() override { EXPECT_TRUE(staging().empty()) << staging().front(); }

  void add(const std::string& path, const Content& content,
           const std::optional<std::string>& bytes = {}) {
    ApplyRequest& r = requests_.emplace_back();
    r.path = path;
    r.content = content;
    if (bytes) r.bytes = SharedBytes(*bytes);
  }
  void add_file(const std::string& path, const std::string& bytes) {
    add(path, file(bytes), bytes);
  }
  std::vector<ApplyResult> apply() {
    std::vector<const ApplyRequest*> together;
    for (const ApplyRequest& r : requests_) together.push_back(&r);
    return folder->apply_new([&] { return std::exchange(together, {}); });
  }
  std::vector<Outcome> outcomes() {
    std::vector<Outcome> out;
    for (const ApplyResult& r : apply()) out.push_back(r.outcome);
    return out;
  }

  std::vector<ApplyRequest> requests_;
};

INSTANTIATE_TEST_SUITE_P(Disks, FolderNewTest,
                         ::testing::Values(Disk::real, Disk::memory, Disk::memory_without_exchange),
                         disk_name);

TEST_P(FolderNewTest, AllOfItIsThereAndKnown) {
  add_file("d/a", "one");
  add_file("d/b", "");
  add("d/link", symlink("a"));
  const auto results = apply();
  ASSERT_EQ(results.size(), requests_.size());
  for (std::size_t i = 0; i < results.size(); ++i) {
    ASSERT_EQ(results[i].outcome, Outcome::applied)
        << requests_[i].path << ": " << results[i].problem;
    EXPECT_EQ(results[i].disk.content, requests_[i].content) << requests_[i].path;
    EXPECT_EQ(folder->observe(requests_[i].path, results[i].disk).state,
              Observation::State::unchanged)
        << requests_[i].path;
  }
  EXPECT_EQ(world->read("d/a"), "one");
  const auto made = world->fs().stat("d");
  EXPECT_EQ(made->mode, 0750U);
}

TEST_P(FolderNewTest, ADirectoryThatIsThereStays) {
  world->make_directory("d");
  world->write("d/a", "an application's");
  add_file("d/a", "one");
  add_file("d/b", "two");
  EXPECT_EQ(outcomes(), (std::vector{Outcome::changed, Outcome::changed, Outcome::applied}));
  EXPECT_EQ(world->read("d/a"), "an application's");
  EXPECT_EQ(world->read("d/b"), "two");
}

TEST_P(FolderNewTest, WhatIsAboveIsMade) {
  requests_[0].path = "up/d";
  add_file("up/d/a", "one");
  const auto results = apply();
  EXPECT_EQ(results[0].made_parents, std::vector<std::string>{"up"});
  EXPECT_EQ(world->read("up/d/a"), "one");
}

TEST_P(FolderNewTest, WhatWasMadeAboveIsSaidThoughAnApplicationWasQuicker) {
  if (GetParam() == Disk::real)
    GTEST_SKIP() << "only the disk in memory lets an application in between";
  auto& disk = dynamic_cast<MemoryFileSystem&>(world->fs());
  requests_[0].path = "up/d";
  add_file("up/d/a", "one");
  bool came = false;
  disk.before_each([&](const MemoryFileSystem::Access& access) {
    const bool is_above_there = world->paths() == std::vector<std::string>{"up"};
    if (came || !is_above_there || std::string_view(access.operation) != "rename_new") return;
    came = true;
    world->make_directory("up/d");
  });
  const auto results = apply();
  disk.before_each({});
  ASSERT_TRUE(came);
  EXPECT_EQ(results[0].outcome, Outcome::changed);
  EXPECT_EQ(results[0].made_parents, std::vector<std::string>{"up"});
  EXPECT_EQ(world->read("up/d/a"), "one");
}

TEST_P(FolderNewTest, WhatCannotBeMadeHoldsNothingElseUp) {
  add("d/a", file("one"), "other bytes");
  add_file("d/" + std::string(300, 'n'), "two");
  add_file("d/b", "three");
  EXPECT_EQ(outcomes(), (std::vector{Outcome::applied, Outcome::no_content, Outcome::unsupported,
                                     Outcome::applied}));
  EXPECT_EQ(world->paths(), (std::vector<std::string>{"d", "d/b"}));
}

TEST_P(FolderNewTest, ADirectoryThatTookItsPlaceGetsTheRest) {
  requests_.clear();
  add_file("d/a", "one");
  add_file("d/b", "two");
  world->make_directory("d");
  std::size_t given = 0;
  const auto results = folder->apply_new([&]() -> std::vector<const ApplyRequest*> {
    if (given == requests_.size()) return {};
    if (given == 1) {
      EXPECT_TRUE(world->fs().rename_new("d", "before"));
      world->make_directory("d");
    }
    return {&requests_[given++]};
  });
  EXPECT_EQ(results.size(), 2U);
  EXPECT_EQ(world->paths(), (std::vector<std::string>{"before", "before/a", "d", "d/b"}));
}

TEST_P(FolderNewTest, OneNameIsMadeOnce) {
  add_file("d/a", "one");
  add_file("d/a", "two");  // as names that are one to the file system
  EXPECT_EQ(outcomes(), (std::vector{Outcome::applied, Outcome::applied, Outcome::changed}));
  EXPECT_EQ(world->read("d/a"), "one");
}

TEST_P(FolderNewTest, WhatComesMeanwhileAppearsWithTheRest) {
  add_file("d/a", "one");
  add_file("d/b", "two");
  add_file("d/c", "three");
  std::size_t given = 1;
  const auto next = [&] {
    EXPECT_TRUE(world->paths().empty());
    std::vector<const ApplyRequest*> out;
    for (const std::size_t end = std::min(given + 1, requests_.size());
         out.size() < 2 && given < end; ++given)
      out.push_back(&requests_[given]);
    if (given == 2) out.insert(out.begin(), &requests_[0]);
    return out;
  };
  std::string watched;
  const auto results =
      folder->apply_new(next, [&](const std::string& directory, const std::string& path) {
        EXPECT_TRUE(world->paths().empty());
        EXPECT_EQ(world->fs().list(directory)->size(), 3U) << "complete";
        watched = path;
      });
  EXPECT_EQ(results.size(), 4U);
  EXPECT_EQ(world->paths(), (std::vector<std::string>{"d", "d/a", "d/b", "d/c"}));
  EXPECT_EQ(watched, "d");
}

}  // namespace
}  // namespace syncline::testing::new_cases
