// Every run of a node that writes a path adds an actor to what the next version has seen.
#include "node/replica/ledger/ledger.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::context_cases {
namespace {

TEST(ContextTest, StaysShortAcrossManyRestartsOfItsWriters) {
  ReplicaFarm farm(3, true);
  for (std::size_t n = 0; n < 3; ++n) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto write = [&](std::size_t n, const std::string& text) {
    farm.upload(n, "counter", text);
    for (int i = 0; i < 3; ++i) farm.advance(200);
    for (const auto& machine : farm.machines) ASSERT_EQ(machine.disk->app_read("counter"), text);
  };
  for (std::size_t start = 0; start < 2 * core::kMaxContextActors - 40; ++start) {
    farm.restart(0);
    farm.feed(0, ScanFinished{1});
    farm.link(0, 1);
    farm.link(0, 2);
    write(0, "start " + std::to_string(start));
    if (start % 10 == 0) write(1, "by one that runs on, " + std::to_string(start));
  }
  for (const auto& machine : farm.machines) {
    EXPECT_LE(machine.index->get(1, "counter")->live->context.entries().size(),
              core::kMaxContextActors + 1);
    EXPECT_EQ(machine.index->counts(1).open_conflicts, 0u)
        << "everybody had seen what he wrote over";
  }
}

}  // namespace
}  // namespace syncline::testing::context_cases
