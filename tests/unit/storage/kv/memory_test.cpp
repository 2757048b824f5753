// What has been read of the database does not stay in the process.
#include <sstream>

#include "storage/kv/file.h"
#include "storage/kv/lmdb_store.h"
#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::kv_test::memory_cases {
namespace {

// Of the file's maps, as proc(5) has it in smaps.
std::size_t resident_kib(const std::string& file) {
  std::ifstream smaps("/proc/self/smaps");
  std::size_t sum = 0;
  bool inside = false;
  for (std::string line; std::getline(smaps, line);) {
    std::istringstream words(line);
    std::string first;
    words >> first;
    if (first.find('-') != std::string::npos) inside = line.ends_with(file);
    std::size_t kib = 0;
    if (inside && first == "Rss:" && words >> kib) sum += kib;
  }
  return sum;
}

TEST(KvLmdbMemory, MappedPagesAreReleasedAndCanBeReadAgain) {
  const TempDirectory temp;
  const std::string directory = temp / "kv";
  ASSERT_TRUE(make_private_directory(directory));
  auto store = LmdbStore::open(directory, std::uint64_t{1} << 30);
  ASSERT_TRUE(store) << store.error().message;
  KvOverlay changes;
  for (int i = 0; i < 20'000; ++i) changes[fmt::format("{:06}", i)] = Bytes(1000, 'v');
  ASSERT_TRUE((*store)->commit(changes, {}));
  const auto read_all = [&] {
    for (const auto& [key, value] : changes) {
      const auto got = (*store)->get(key);
      ASSERT_TRUE(got && *got == value) << BytesView(key);
    }
  };
  read_all();
  EXPECT_GT(resident_kib("/data.mdb"), 10'000u);
  (*store)->release_memory();
  EXPECT_LT(resident_kib("/data.mdb"), 1'000u);
  read_all();
}

}  // namespace
}  // namespace syncline::kv_test::memory_cases
