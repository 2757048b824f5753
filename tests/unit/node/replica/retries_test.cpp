// A failed path is always retried.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::retries_cases {
namespace {

using Farm = testing::ReplicaFarm;

TEST(RetriesTest, AnAttemptGivenUpForAVersionThatFoundNoRoomIsNotTheLast) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto pass = [&](unsigned seconds) {
    for (unsigned i = 0; i < seconds; ++i) farm.advance(1000);
  };
  farm.held = [](const Farm::Packet& p) { return p.is<Piece>(); };
  farm.upload(0, "p", std::string(1 << 20, 'x'));
  farm.run();
  // the first attempt fails
  farm.cut(0, 1);
  pass(70);
  farm.held = [](const Farm::Packet& p) { return p.is<Piece>(); };
  // the second is under way
  farm.link_all();
  pass(6);
  ASSERT_FALSE(farm.packets.empty());
  farm.feed(1, FolderStopped{1, "unmounted"});
  farm.upload(0, "p", std::string(1 << 20, 'y'));
  farm.run();
  farm.packets.clear();
  farm.held = nullptr;
  farm.feed(1, FolderStopped{1, ""});
  pass(30);
  EXPECT_EQ(farm.shown(1, "p"), std::string(1 << 20, 'y'));
}

// As after `chown -R` and `chmod -R` on two servers, when thousands of looks wait.
TEST(RetriesTest, ANewModeThatMeetsALocalChangeWaitsForTheLookAndNotForATimer) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  farm.upload(0, "p", "bytes");
  farm.run();
  farm.advance(1000);
  farm.observe(1, "p");
  Farm::Machine& busy = farm.machines[1];
  busy.blind = true;
  busy.disk->app_chmod("p", busy.disk->app_stat("p")->mode);  // changes only the ctime
  farm.machines[0].disk->app_chmod("p", 0600);
  farm.observe(0, "p");
  for (int n = 0; n < 40; ++n) farm.advance(100);
  EXPECT_EQ(busy.looks.size(), 1u) << "each attempt orders one";
  busy.blind = false;
  farm.run();
  EXPECT_EQ(busy.disk->app_stat("p")->mode, 0600u);
}

}  // namespace
}  // namespace syncline::retries_cases
