#include "node/daemon/monitoring/log_pattern.h"

#include <gtest/gtest.h>

#include <array>

#include "protocol/ignore.h"

namespace syncline {
namespace {

TEST(LogPatternTest, MatchesLogsOfOtherDaysButNotNeighbouringFiles) {
  const std::string hash(32, 'a'), other_hash(32, '7');
  const std::array<std::string, 3> cases[] = {
      {"logs/laravel-2026-05-04.log", "logs/laravel-2027-01-31.log", "logs/laravel-manual.log"},
      {"error_20260504.txt", "error_20261231.txt", "error_page.txt"},
      {"04.05.2026.log", "01.01.2027.log", "a.log"},
      {"app-2026-05.log", "app-2027-01.log", "app-2026.log"},
      {"log/2026/05/04.php", "log/2027/01/01.php", "log/2026/05/index.php"},
      {"wc-logs/fatal-2026-05-04-" + hash + ".log",
       "wc-logs/fatal-2026-05-05-" + other_hash + ".log", "wc-logs/index.html"},
      {"a[1]\\-2026-05-04.log", "a[1]\\-2026-05-05.log", "a1-2026-05-04.log"},
  };
  for (const auto& [today, later, neighbour] : cases) {
    const IgnoreRules rules = IgnoreRules::parse(log_pattern(today));
    EXPECT_TRUE(rules.ignores(today, false)) << log_pattern(today);
    EXPECT_TRUE(rules.ignores(later, false)) << log_pattern(today);
    EXPECT_FALSE(rules.ignores(neighbour, false)) << log_pattern(today);
  }
}

TEST(LogPatternTest, LeavesOtherNumbersAndUploadDirectoriesUnchanged) {
  for (const char* path : {"error_log", "2026/05/logo.png", "2026/05/12.jpg", "php8.2.log",
                           "report-2026.pdf", "order-20269901.pdf"})
    EXPECT_EQ(log_pattern(path), std::string("/") + path);
}

}  // namespace
}  // namespace syncline
