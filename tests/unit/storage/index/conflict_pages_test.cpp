#include <set>

#include "protocol/subtree.h"
#include "tests/unit/storage/index/index_support.h"

namespace syncline::conflict_page_cases {
namespace {

using namespace index_test;

TEST(ConflictPagesTest, ListEachConflictOfASubtreeOnce) {
  const auto kv = make_memory_kv();
  const auto index = must_open(*kv);
  Rng rng(1);
  Dots dots;
  std::vector<Conflict> all;
  for (int n = 0; n < 300; ++n) {
    const Record loser = random_record(rng, dots, n % 10 == 0 ? 2 : 1, random_path(rng));
    all.push_back({.loser = loser, .resolved = n % 3 == 0, .dot = dots.next(rng)});
    index->put_conflict(all.back());
  }
  for (const std::string path : {"", "a", "a/b", "nothing"}) {
    std::multiset<Dot> expected;
    for (const Conflict& each : all) {
      if (each.loser.folder == 1 && is_at_or_below(each.loser.path, path))
        expected.insert(each.dot);
    }
    for (const std::size_t limit : {1U, 7U, 1000U}) {
      std::multiset<Dot> listed;
      Bytes cursor;
      do {
        const auto page = index->conflicts_below(1, path, cursor, limit);
        EXPECT_LE(page.size(), limit);
        for (const Conflict& each : page) listed.insert(each.dot);
      } while (!cursor.empty());
      EXPECT_EQ(listed, expected) << path << " in pages of " << limit;
    }
  }
}

}  // namespace
}  // namespace syncline::conflict_page_cases
