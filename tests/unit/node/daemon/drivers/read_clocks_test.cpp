#include "node/daemon/drivers/read_clocks.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace syncline::read_clocks_cases {
namespace {

constexpr std::uint64_t kBootWallMs = 1'800'000'000'000;

// A machine on which `pause_ms` pass just before the first read of the wall clock.
struct Machine {
  std::uint64_t pause_ms = 0;
  std::uint64_t uptime_ms = 5000;
  int wall_reads = 0;

  Now read() {
    const auto wall_ms = [this] {
      if (++wall_reads == 1) uptime_ms += pause_ms;
      return kBootWallMs + uptime_ms;
    };
    return read_clocks([this] { return uptime_ms; }, wall_ms);
  }
};

TEST(ReadClocks, AFreezeBetweenTheReadsIsNoClockStep) {
  const Now now = Machine{.pause_ms = 100'000}.read();
  EXPECT_EQ(now.mono_ms, 105'000u);
  EXPECT_EQ(now.wall_ms - now.mono_ms, kBootWallMs);
}

TEST(ReadClocks, AShortPauseCausesNoSecondRead) {
  Machine machine{.pause_ms = 20};
  EXPECT_EQ(machine.read().mono_ms, 5000u);
  EXPECT_EQ(machine.wall_reads, 1);
}

}  // namespace
}  // namespace syncline::read_clocks_cases
