#include "storage/index/entry_cache.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "tests/unit/storage/index/index_support.h"

namespace syncline::entry_cache_cases {
namespace {

using index_test::Rng;

// A small tree, so that paths come, go and come again below the same directories.
std::string path_in_tree(Rng& rng) {
  std::string path(1, static_cast<char>('a' + rng() % 3));
  for (std::size_t deeper = rng() % 4; deeper > 0; --deeper) path += fmt::format("/{}", rng() % 3);
  return path;
}

bool has_below(const std::set<std::string>& there, const std::string& directory) {
  return std::ranges::any_of(
      there, [&](const std::string& path) { return path.starts_with(directory + "/"); });
}

TEST(Index, FindsAWebConfigThatArrivesAfterItsDirectoryWasSearched) {
  const auto kv = make_memory_kv();
  const auto index = index_test::must_open(*kv);
  const auto put = [&](const std::string& path) {
    index->put(1, path, {.live = Record{.folder = 1, .path = path}});
  };
  for (const char* path : {"a/.htaccess", "a/Welcome", "a/b/web.config", "a/zoo"}) put(path);
  EXPECT_TRUE(index->web_configs_in(1, "a").empty());
  put("a/wEb.config");
  put("a/WEB.config");
  EXPECT_EQ(index->web_configs_in(1, "a"),
            (std::vector<std::string>{"a/WEB.config", "a/wEb.config"}));
  EXPECT_TRUE(index->web_configs_in(2, "a").empty());
}

// The index trusts its cache, so the cache must stay correct across evictions.
TEST(EntryCache, StaysCorrectAcrossEvictions) {
  constexpr FolderId folder = 1;
  Rng rng(7);
  std::size_t known = 0, leaves = 0;
  for (int round = 0; round < 200; ++round) {
    EntryCache cache;
    std::set<std::string> there;
    for (int step = 0; step < 300; ++step) {
      const std::string path = path_in_tree(rng);
      if (rng() % 200 == 0) {
        for (int other = 0; other < 5000; ++other)
          cache.put(folder + 1, fmt::format("{}", other), std::nullopt);
      } else if (rng() % 4 == 0) {
        there.erase(path);
        cache.put(folder, path, std::nullopt);
      } else if (rng() % 3 == 0) {
        there.insert(path);
        cache.put(folder, path, PathEntry{});
        if (!has_below(there, path)) cache.put_new(folder, path);
      }
      const std::string asked = path_in_tree(rng);
      if (const auto* found = cache.find(folder, asked)) {
        ASSERT_EQ(found->has_value(), there.contains(asked)) << asked;
        ++known;
      }
      if (cache.is_leaf(folder, asked)) {
        ASSERT_FALSE(has_below(there, asked)) << asked;
        ++leaves;
      }
    }
  }
  EXPECT_GT(known, 1000u);
  EXPECT_GT(leaves, 1000u);
}

// Ten thousand files that come directory by directory are not asked for in the database.
TEST(EntryCache, AnswersLookupsInNewDirectoriesWithoutTheDatabase) {
  EntryCache cache;
  for (int d = 0; d < 100; ++d) {
    cache.put(1, fmt::format("{}", d), PathEntry{});
    cache.put_new(1, fmt::format("{}", d));
  }
  int unknown = 0;
  for (int d = 0; d < 100; ++d) {
    for (int f = 0; f < 100; ++f) {
      const std::string path = fmt::format("{}/{}", d, f);
      unknown += cache.find(1, path) == nullptr;
      cache.put(1, path, PathEntry{});
    }
  }
  EXPECT_LE(unknown, 300);
}

}  // namespace
}  // namespace syncline::entry_cache_cases
