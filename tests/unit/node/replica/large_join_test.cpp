// A new upload passes the old records and the first scan of a joining node.
#include "tests/unit/node/replica/farm.h"

namespace syncline::large_join_cases {
namespace {

TEST(LargeJoinTest, AnUploadArrivesBeforeTheLogAndInItsPrivateDirectory) {
  testing::ReplicaFarm farm(2, true);
  farm.configure = [](std::size_t n, ReplicaOptions& options) { options.founder = n == 0; };
  farm.replace(1);
  farm.feed(0, ScanFinished{1});
  for (std::size_t n = 0; n < 3 * limits::entries_per_message; ++n)
    farm.upload(0, std::to_string(n), "");
  ASSERT_TRUE(farm.machines[0].disk->make_directory("private", 0700));
  farm.observe(0, "private");
  farm.upload(0, "before-the-link.jpg", "early");
  farm.held = [&](const auto& packet) {
    return packet.template is<Need>() && farm.machines[1].index->counts(1).files > 0;
  };
  farm.link_all();
  farm.upload(0, "private/new.jpg", "photo");
  farm.run();
  EXPECT_EQ(farm.shown(1, "before-the-link.jpg"), "early");
  EXPECT_EQ(farm.shown(1, "private/new.jpg"), "photo");
  EXPECT_EQ(farm.machines[1].disk->app_stat("private").value().mode, 0700u);
  EXPECT_FALSE(farm.machines[1].index->vector().covers(farm.machines[0].index->vector()));
}

}  // namespace
}  // namespace syncline::large_join_cases
