#include "node/folder/recovery/tree_origin.h"

#include <gtest/gtest.h>

#include "storage/disk/attributes.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::tree_origin_cases {
namespace {

TEST(TreeOriginTest, AfterABackupTruncatedMtimesOnlyARecentFileIsFetchedAgain) {
  constexpr std::uint64_t kNowMs = 1'700'000'000'500, kOldMs = kNowMs - 60'000;
  std::int64_t now_ns = kNowMs * 1'000'000;
  MemoryFileSystem disk([&] { return now_ns; });
  const std::unique_ptr<Kv> kv = make_memory_kv();
  const std::unique_ptr<Index> index = *Index::open(*kv);
  for (const std::string path : {"a", "b", "c", "old", "recent"}) {
    disk.app_write(path, "");
    const FileStat found = disk.app_stat(path).value();
    const Hlc written = Hlc::at_ms(path == "recent" ? kNowMs : kOldMs);
    index->put(1, path, {.disk = OnDisk{{content_of(found), found.fingerprint}, {}, {}, written}});
  }
  const FolderOptions options;
  ASSERT_TRUE(create_marker(disk, {}));
  ASSERT_TRUE(mark_tree_known(*index, disk, options));
  const std::int64_t cut_ns = whole_seconds_of(now_ns);
  now_ns += to_ns(std::chrono::seconds(10));
  ASSERT_TRUE(set_marker_mtime(disk, {}, cut_ns));

  disk.app_remove("old");
  EXPECT_EQ(tree_origin(*index, disk, options).value(), TreeOrigin::known);
  disk.app_remove("recent");
  EXPECT_EQ(tree_origin(*index, disk, options).value(), TreeOrigin::copied);
}

}  // namespace
}  // namespace syncline::tree_origin_cases
