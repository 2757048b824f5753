// LmdbStore keeps readers and the writer apart without LMDB's lock file.
#include <atomic>
#include <future>

#include "storage/kv/file.h"
#include "storage/kv/lmdb_store.h"
#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::kv_test::snapshot_cases {
namespace {

class KvSnapshot : public ::testing::Test {
 protected:
  static constexpr int kKeys = 200;
  static constexpr std::size_t kValueBytes = 500;

  void SetUp() override {
    ASSERT_TRUE(make_private_directory(temp_ / "kv"));
    store_ = LmdbStore::open(temp_ / "kv", std::uint64_t{1} << 30).value();
    write_all('a');
  }
  void write_all(char fill) {
    KvOverlay changes;
    for (int i = 0; i < kKeys; ++i) changes[std::to_string(i)] = Bytes(kValueBytes, fill);
    EXPECT_TRUE(store_->commit(changes, {}));
  }
  static bool has_only(LmdbStore::Snapshot& snapshot, char fill) {
    for (int i = 0; i < kKeys; ++i) {
      const auto value = snapshot.get(std::to_string(i));
      if (!value || *value != Bytes(kValueBytes, fill)) return false;
    }
    return true;
  }

  const TempDirectory temp_;
  std::unique_ptr<LmdbStore> store_;
};

TEST_F(KvSnapshot, ItsPagesAreNotReusedWhileItLives) {
  std::future<void> writer;
  {
    LmdbStore::Snapshot old(*store_);
    write_all('b');
    EXPECT_EQ(store_->get("0").value(), Bytes(kValueBytes, 'b'));
    writer = std::async(std::launch::async, [this] {
      for (const char fill : {'c', 'd', 'e'}) write_all(fill);
    });
    EXPECT_EQ(writer.wait_for(std::chrono::milliseconds(200)), std::future_status::timeout);
    EXPECT_TRUE(has_only(old, 'a'));
  }
  writer.get();
  LmdbStore::Snapshot now(*store_);
  EXPECT_TRUE(has_only(now, 'e'));
}

TEST_F(KvSnapshot, ReadersBesideAWriterSeeWholeCommits) {
  std::atomic<bool> is_over = false;
  const auto read = [&] {
    while (!is_over) {
      LmdbStore::Snapshot snapshot(*store_);
      const Bytes first = snapshot.get("0").value_or("?").value_or("?");
      ASSERT_TRUE(has_only(snapshot, first[0]));
    }
  };
  const std::array readers{std::async(std::launch::async, read),
                           std::async(std::launch::async, read)};
  for (char fill = 'b'; fill <= 'z'; ++fill) write_all(fill);
  is_over = true;
}

}  // namespace
}  // namespace syncline::kv_test::snapshot_cases
