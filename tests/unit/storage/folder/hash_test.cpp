#include "storage/folder/hash.h"

#include <gtest/gtest.h>
#include <sodium.h>

#include "storage/folder/stream_hasher.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::hash_cases {
namespace {

// Hashing in pieces, and on another thread, must give the same result wherever the content ends.
class LargeHashTest : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  LargeHashTest() {
    randombytes_buf(content_.data(), content_.size());
    SignatureBuilder serial(key_);
    serial.expect(content_.size());
    serial.update(content_);
    expected_ = serial.finish().value();
  }

  const HashKey key_{Key32{{7}}};
  Bytes content_ = Bytes(GetParam(), '\0');
  Signature expected_;
};

TEST_P(LargeHashTest, AFileHasTheHashAndTheSignatureOfItsBytes) {
  const auto world = testing::make_world(testing::Disk::memory);
  world->write("video", content_);
  const auto file = world->fs().open("video").value();
  const HashedFile hashed =
      hash_file(*file, content_.size(), key_, SignatureFor::overwrite).value();
  EXPECT_EQ(hashed.hash, key_.hash(content_));
  EXPECT_TRUE(*hashed.signature == expected_);
  EXPECT_EQ(hash_file(*file, content_.size() + 1, key_).error().code, Error::Code::busy);
}

TEST_P(LargeHashTest, AStreamHasTheHashAndTheSignatureOfItsBytes) {
  constexpr std::size_t kPieceBytes = 100'003;
  StreamHasher hasher(key_, content_.size(), SignatureFor::overwrite);
  for (std::size_t at = 0; at < content_.size(); at += kPieceBytes)
    hasher.update(BytesView(content_).substr(at, kPieceBytes));
  EXPECT_TRUE(hasher.end().finish().value() == expected_);
}

TEST_P(LargeHashTest, ANewFileThatDoesNotCompressGetsBlockSumsOnlyIfLargerThanAPhoto) {
  StreamHasher hasher(key_, content_.size(), SignatureFor::new_file);
  hasher.update(content_);
  EXPECT_EQ(hasher.end().file_hash(), expected_.file_hash);
  EXPECT_EQ(hasher.end().finish().has_value(), content_.size() > (16 << 20));
}

INSTANTIATE_TEST_SUITE_P(Sizes, LargeHashTest,
                         ::testing::Values(kThreadedBytes - 1, kThreadedBytes, kThreadedBytes + 1,
                                           (23 << 20) + 70'001));

}  // namespace
}  // namespace syncline::hash_cases
