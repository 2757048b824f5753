#include <gtest/gtest.h>

#include "protocol/codec.h"
#include "protocol/delta/encode.h"
#include "tests/unit/protocol/delta/delta_support.h"

// Deltas that refer to another content than their base.
namespace syncline::delta_test::reference_cases {
namespace {

constexpr std::size_t kMiB = 1024 * 1024;

class ReferringDelta : public ::testing::Test {
 protected:
  Made make_with(BytesView target, DeltaReference reference) {
    DeltaOptions options;
    options.reference = std::move(reference);
    Made made = make(base_, target, options);
    made.header = peek_delta_header(made.delta).value();
    return made;
  }
  Result<Bytes> patch_with(const Made& made, BytesView reference) {
    return patch(made, base_, 1000, &key(), reference);
  }

  const Bytes reference_ = text(1, kMiB), target_ = text(1, kMiB, "    "), base_ = text(2, kMiB);
  const DeltaReference beside_{key().hash(reference_), reference_.size(),
                               reader_of(reference_, 100'000)};
};

TEST_F(ReferringDelta, IsSmallWhereTheOtherContentHasTheText) {
  const Made alone = make_with(target_, {}), made = make_with(target_, beside_);
  EXPECT_EQ(alone.header.reference_bytes, 0u);
  EXPECT_EQ(made.header.reference_hash, beside_.hash);
  EXPECT_EQ(made.header.reference_bytes, beside_.bytes);
  EXPECT_LT(made.delta.size(), alone.delta.size() / 4);
  EXPECT_EQ(patch_with(made, reference_).value(), target_);
  EXPECT_EQ(patch(alone, base_).value(), target_);
}

TEST_F(ReferringDelta, IsNotMadeWhereItDoesNotPay) {
  const Bytes foreign = text(3, kMiB), changed = Bytes(base_).replace(500'000, 1000, text(1, 1000));
  const Made alone = make_with(target_, {});
  EXPECT_EQ(make_with(target_, {key().hash(foreign), foreign.size(), reader_of(foreign)}).delta,
            alone.delta);
  const ReadAt broken = [](std::uint64_t, std::span<char>) -> Result<std::size_t> {
    return fail(Error::Code::busy, "it has changed");
  };
  EXPECT_EQ(make_with(target_, {beside_.hash, beside_.bytes, broken}).delta, alone.delta);
  EXPECT_EQ(make_with(changed, beside_).header.reference_bytes, 0u) << "for a few literals";
}

TEST_F(ReferringDelta, MakesNothingOfAnotherReference) {
  const Made made = make_with(target_, beside_);
  EXPECT_FALSE(patch_with(made, ""));
  EXPECT_FALSE(patch_with(made, BytesView(reference_).substr(1)));
  EXPECT_FALSE(patch_with(made, base_.substr(0, reference_.size())));
  Made other = made;
  other.header.reference_hash = key().hash(base_);
  EXPECT_FALSE(patch_with(other, reference_)) << "not the header that was expected";
}

TEST_F(ReferringDelta, HasAHeaderWithinTheLimits) {
  const auto header = [&](BytesView magic, std::optional<std::uint64_t> reference_bytes) {
    Writer w;
    w.raw(magic), w.id(key().hash(base_)), w.varint(base_.size()), w.id(key().hash(target_)),
        w.varint(target_.size());
    if (reference_bytes) w.id(beside_.hash), w.varint(*reference_bytes);
    return peek_delta_header(w.data());
  };
  EXPECT_TRUE(header(kDeltaMagic, std::nullopt));
  EXPECT_TRUE(header(kReferringDeltaMagic, limits::delta_reference_bytes));
  EXPECT_FALSE(header(kReferringDeltaMagic, limits::delta_reference_bytes + 1));
  EXPECT_FALSE(header(kReferringDeltaMagic, 0));
  EXPECT_FALSE(header(kReferringDeltaMagic, std::nullopt));
  EXPECT_FALSE(header("SLD\x04", 1));
}

}  // namespace
}  // namespace syncline::delta_test::reference_cases
