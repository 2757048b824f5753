// A wait for a directory covers the files below it, in both directions, and no others.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::subtree_wait_cases {
namespace {

using Farm = ReplicaFarm;

class SubtreeWaitTest : public ::testing::Test {
 protected:
  explicit SubtreeWaitTest(const std::map<std::size_t, FolderMode>& modes = {},
                           const std::set<std::size_t>& without = {})
      : farm_(3, true, modes, without) {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.machines[0].disk->app_make_directory("d");
    farm_.observe(0, "d");
    farm_.upload(0, "d/old", "old");
    pass(5000);
  }
  void pass(std::uint64_t ms) {
    for (; ms > 0; ms -= 50) farm_.advance(50);
  }
  std::uint64_t start(const std::string& path, bool durable = false) {
    const WaitGoal goal{.durable = durable, .catches_up = true, .whole_folder = path.empty()};
    const auto id = farm_.machines[0].replica->start_wait(1, path, goal, farm_.now());
    EXPECT_TRUE(id);
    pass(1000);
    return id.value_or(0);
  }
  WaitView view(std::uint64_t id) { return farm_.machines[0].replica->wait_state(id); }
  bool has(std::uint64_t id, std::size_t n) {
    return std::ranges::count(view(id).have, Farm::node(n)) > 0;
  }
  // The file is too large to be sent with its version, and its content does not reach `reader`.
  void upload_slowly(std::size_t writer, const std::string& path, std::size_t reader) {
    farm_.held = [reader](const Farm::Packet& p) { return p.to == reader && p.is<Piece>(); };
    farm_.upload(writer, path, std::string(1 << 20, 'v') + path);
    farm_.run();
  }
  void expect_done_after_arrival(std::uint64_t id) {
    EXPECT_FALSE(view(id).over);
    farm_.held = nullptr;
    pass(1000);
    EXPECT_TRUE(view(id).done);
    EXPECT_EQ(view(id).have.size(), 3u);
  }

  Farm farm_;
};

TEST_F(SubtreeWaitTest, WaitsForAFileThatIsMissingOnAPeer) {
  upload_slowly(0, "d/video", 1);
  const std::uint64_t root = start(""), directory = start("d");
  EXPECT_FALSE(has(directory, 1));
  EXPECT_TRUE(has(directory, 2));
  EXPECT_FALSE(view(root).over);
  expect_done_after_arrival(directory);
  EXPECT_TRUE(view(root).done) << "a later question does not replace an earlier one";
}

TEST_F(SubtreeWaitTest, WaitsForAFileThatIsMissingOnThisServer) {
  upload_slowly(1, "d/video", 0);
  expect_done_after_arrival(start("d"));
}

TEST_F(SubtreeWaitTest, AFileBetweenTwoOtherServersIsWaitedFor) {
  upload_slowly(1, "d/video", 2);
  expect_done_after_arrival(start("d"));
}

TEST_F(SubtreeWaitTest, AFileOutsideOfTheDirectoryIsNotWaitedFor) {
  upload_slowly(0, "d2", 1);
  upload_slowly(0, "c", 1);
  EXPECT_TRUE(view(start("d")).done);
}

TEST_F(SubtreeWaitTest, LaterUploadsDoNotDelayTheWait) {
  farm_.machines[1].stalls = true;
  farm_.upload(0, "d/early", "early");
  const std::uint64_t id = start("d");
  ASSERT_FALSE(view(id).over);
  upload_slowly(0, "d/late", 1);
  farm_.machines[1].stalls = false;
  pass(1000);
  EXPECT_TRUE(view(id).done);
  EXPECT_EQ(farm_.shown(1, "d/early"), "early");
}

TEST_F(SubtreeWaitTest, OverwritesHideNoVersionThatHasNotArrived) {
  upload_slowly(0, "d/old", 1);
  const std::uint64_t id = start("d");
  for (const char letter : {'a', 'b', 'c'}) {
    farm_.upload(0, "d/old", std::string(1 << 20, letter));
    farm_.machines[1].stalls = true;
    pass(500);
  }
  ASSERT_EQ(farm_.shown(1, "d/old"), "old");
  EXPECT_FALSE(has(id, 1));
}

TEST_F(SubtreeWaitTest, ADurableWaitNeedsThePeersSync) {
  farm_.upload(0, "d/new", "new");
  farm_.machines[1].never_syncs = true;
  const std::uint64_t id = start("d", true);
  EXPECT_FALSE(view(id).over);
  farm_.machines[1].never_syncs = false;
  pass(1000);
  EXPECT_TRUE(view(id).done);
}

TEST_F(SubtreeWaitTest, AnAnswerWithoutDurabilityIsNoCopyForADurableWait) {
  farm_.held = [](const Farm::Packet& p) { return p.from == 1 && p.is<Settled>(); };
  const std::uint64_t id = start("d", true);
  for (Farm::Packet& packet : farm_.packets) {
    if (!packet.is<Settled>()) continue;
    Settled answer = std::get<Settled>(*decode(packet.message));
    answer.what = Settled::What::applied;
    packet.message = encode(answer);
  }
  farm_.held = nullptr;
  pass(1000);
  EXPECT_FALSE(has(id, 1));
  EXPECT_EQ(view(id).absent, std::vector{Farm::node(1)});
}

TEST_F(SubtreeWaitTest, APausedPeerIsNoCopy) {
  farm_.feed(1, FolderStopped{1, "paused", true});
  farm_.upload(0, "d/new", "new");
  const std::uint64_t id = start("d");
  EXPECT_EQ(view(id).absent, std::vector{Farm::node(1)});
}

class SubtreeWaitWithOddPeersTest : public SubtreeWaitTest {
 protected:
  SubtreeWaitWithOddPeersTest() : SubtreeWaitTest({{1, FolderMode::send_only}}, {2}) {}
};

TEST_F(SubtreeWaitWithOddPeersTest, SendOnlyServersAndThoseWithoutTheFolderAreNoCopies) {
  const WaitView waited = view(start(""));
  EXPECT_TRUE(waited.over);
  EXPECT_EQ(waited.have, std::vector{Farm::node(0)});
}

}  // namespace
}  // namespace syncline::testing::subtree_wait_cases
