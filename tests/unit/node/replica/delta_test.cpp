#include <gtest/gtest.h>

#include <random>

#include "tests/unit/node/replica/farm.h"

// Deltas that refer to the file beside, on their way through the replica.
namespace syncline::delta_cases {
namespace {

using testing::ReplicaFarm;

// Lines of digits, two thirds of a MiB. The same `seed` gives the same ones, behind another
// `indent`, so that no block is that of another.
std::string text(std::uint64_t seed, const std::string& indent) {
  std::mt19937_64 random(seed);
  std::string out;
  while (out.size() < 700'000)
    out += indent + std::to_string(random()) + std::to_string(random()) + "\n";
  return out;
}

class DeltaTest : public ::testing::Test {
 protected:
  DeltaTest() {
    farm_.link_all();
    farm_.machines[0].disk->app_make_directory("lib"), farm_.observe(0, "lib");
    farm_.upload(0, "lib/a.js", text(1, "")), farm_.upload(0, "lib/b.js", text(1, "old "));
    settle();
    EXPECT_TRUE(is_equal("lib/a.js") && is_equal("lib/b.js"));
    farm_.held = [this](const ReplicaFarm::Packet& p) {
      if (p.to != 1) return false;
      if (holds_pieces && p.is<Piece>()) return true;
      sent_ += p.message.size();
      return false;
    };
  }
  void settle() {
    for (int i = 0; i < 10; ++i) farm_.advance(100);
  }
  bool is_equal(const std::string& path) {
    return farm_.machines[0].disk->app_read(path).value() == farm_.shown(1, path);
  }

  ReplicaFarm farm_{2, true};
  std::size_t sent_ = 0;
  bool holds_pieces = false;
};

TEST_F(DeltaTest, SendsATextOnceThatTwoFilesHaveAnew) {
  farm_.upload(0, "lib/a.js", text(2, ""));
  settle();
  const std::size_t first = std::exchange(sent_, 0);
  farm_.upload(0, "lib/b.js", text(2, "new "));
  settle();
  EXPECT_TRUE(is_equal("lib/a.js") && is_equal("lib/b.js"));
  EXPECT_LT(sent_, first / 2);
}

TEST_F(DeltaTest, WaitsForTheOtherFile) {
  holds_pieces = true;
  farm_.upload(0, "lib/a.js", text(2, "")), farm_.upload(0, "lib/b.js", text(2, "new "));
  settle();
  EXPECT_FALSE(is_equal("lib/a.js") || is_equal("lib/b.js"));
  holds_pieces = false;
  settle();
  EXPECT_TRUE(is_equal("lib/a.js") && is_equal("lib/b.js"));
  EXPECT_LT(sent_, text(2, "").size() * 2 / 3) << "it was not fetched by itself";
}

TEST_F(DeltaTest, FetchesTheWholeWhereTheOtherFileHasMovedOn) {
  holds_pieces = true;
  farm_.upload(0, "lib/a.js", text(2, "")), farm_.upload(0, "lib/b.js", text(2, "new "));
  settle();
  farm_.upload(0, "lib/a.js", "short");
  settle();
  EXPECT_TRUE(is_equal("lib/a.js"));
  holds_pieces = false;
  settle();
  EXPECT_TRUE(is_equal("lib/b.js"));
}

}  // namespace
}  // namespace syncline::delta_cases
