#include "protocol/ids.h"
#include "storage/kv/wal.h"
#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::frozen_cases {
namespace {

using namespace kv_test;

// A log as FORMAT.md describes version 1: a header, batches 300 and 301. Never edit it.
constexpr std::string_view kLogOfFormat1 =
    "53594e4357414c3106626f6f742d31"
    "1700000084d7ba2750c412d2ac0202046b657074010576616c756505656d7074790100"
    "0900000068c3cf116e6d2bd4ad020104676f6e6500";

TEST(FrozenLog, ALogOfFormat1IsReplayed) {
  TempDirectory temp;
  fs::create_directory(temp / "index");
  write_whole(temp / "index/wal-000000000000012c", from_hex(kLogOfFormat1).value());
  std::uint64_t last = 299;
  std::vector<KvBatch> batches;
  ASSERT_TRUE(Wal::open(temp / "index", "boot-1", last,
                        [&](KvBatch batch) { batches.push_back(std::move(batch)); }));
  EXPECT_EQ(last, 301u);
  const std::vector<KvBatch> written{{{"kept", "value"}, {"empty", ""}}, {{"gone", std::nullopt}}};
  EXPECT_EQ(batches, written);
}

}  // namespace
}  // namespace syncline::frozen_cases
