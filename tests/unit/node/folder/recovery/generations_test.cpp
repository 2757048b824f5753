#include "node/folder/recovery/generations.h"

#include <gtest/gtest.h>

namespace syncline::generations_cases {
namespace {

// The times are milliseconds. The last generation is 100.7 s, on the inode 7.
bool is_backup(std::int64_t mtime_ms, std::int64_t ctime_ms, std::uint64_t inode = 7) {
  constexpr std::int64_t kMs = 1'000'000;
  Marker marker;
  marker.fingerprint.inode = inode;
  marker.fingerprint.mtime_ns = mtime_ms * kMs;
  marker.fingerprint.ctime_ns = ctime_ms * kMs;
  return is_reset_by_backup(marker, {7, 100'700 * kMs, 100'701 * kMs});
}

TEST(Generations, ABackupMayTruncateOrResetTheMarkersMtime) {
  EXPECT_TRUE(is_backup(100'000, 500'000)) << "cut to whole seconds";
  EXPECT_TRUE(is_backup(100'650, 100'760)) << "the generation advanced while it was read";
}

TEST(Generations, ARestoreIsNotMistakenForABackup) {
  EXPECT_FALSE(is_backup(99'000, 500'000)) << "tar, from an earlier second";
  EXPECT_FALSE(is_backup(100'650, 500'000)) << "cp -a, from the same second";
  EXPECT_FALSE(is_backup(100'000, 500'000, 8)) << "another file";
  EXPECT_FALSE(is_backup(100'000, 100'050)) << "a snapshot";
}

}  // namespace
}  // namespace syncline::generations_cases
