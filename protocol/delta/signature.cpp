#include "protocol/delta/signature.h"

#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <bit>

#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/delta/signature_weak.h"

namespace syncline {
namespace {

constexpr BytesView kMagic{"SLS\x01", 4};
constexpr std::size_t kHeaderBytesMax = 4 + 4 + 10 + Hash128::size;
constexpr std::size_t kBytesPerBlock = sizeof(std::uint32_t) + Hash128::size;
constexpr std::size_t kBlocksMax = (limits::signature_bytes - kHeaderBytesMax) / kBytesPerBlock;
// Each piece is hashed twice, for the file and for its blocks, so it should fit the L2 cache.
constexpr std::size_t kPieceBytes = 64 * 1024;

bool is_block_size(std::uint32_t bytes) {
  return std::has_single_bit(bytes) && bytes >= limits::delta_block_bytes_min &&
         bytes <= limits::delta_block_bytes_max;
}

std::uint64_t blocks_of(std::uint64_t file_bytes, std::uint32_t block_bytes) {
  return file_bytes / block_bytes + (file_bytes % block_bytes != 0 ? 1 : 0);
}

}  // namespace

std::uint32_t Signature::block_length(std::size_t block) const {
  CHECK(block < blocks());
  const std::uint64_t left = file_bytes - std::uint64_t{block} * block_bytes;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(left, block_bytes));
}

std::uint32_t signature_block_bytes(std::uint64_t file_bytes) {
  std::uint32_t bytes = limits::delta_block_bytes;
  while (bytes < limits::delta_block_bytes_max && blocks_of(file_bytes, bytes) > kBlocksMax)
    bytes *= 2;
  return bytes;
}

std::uint32_t signature_block_bytes(std::uint64_t file_bytes, BytesView beginning) {
  constexpr std::uint64_t fine_max = 32 << 20;
  constexpr std::size_t sample_bytes = 16 * 1024;
  const BytesView sample = beginning.substr(0, sample_bytes);
  if (file_bytes > fine_max || sample.empty()) return signature_block_bytes(file_bytes);
  std::array<char, ZSTD_COMPRESSBOUND(sample_bytes)> packed;
  const std::size_t bytes =
      ZSTD_compress(packed.data(), packed.size(), sample.data(), sample.size(), 1);
  const bool shrinks = ZSTD_isError(bytes) == 0 && bytes < sample.size() / 4 * 3;
  return shrinks ? limits::delta_block_bytes / 2 : limits::delta_block_bytes;
}

bool is_delta_likely(std::uint64_t file_bytes, std::uint32_t block_bytes, bool is_overwrite) {
  constexpr std::uint64_t kPhotoBytesMax = 16 << 20;
  const bool compresses = block_bytes < limits::delta_block_bytes;
  return file_bytes > kPhotoBytesMax || compresses || is_overwrite;
}

SignatureBuilder::SignatureBuilder(const HashKey& key, std::uint32_t block_bytes)
    : key_(key), file_(key) {
  CHECK(is_block_size(block_bytes));
  out_.block_bytes = block_bytes;
}

void SignatureBuilder::expect(std::uint64_t file_bytes, SignatureFor use) {
  expected_bytes_ = file_bytes;
  use_ = use;
}

void SignatureBuilder::update(BytesView piece) {
  if (use_ != SignatureFor::nothing && expected_bytes_ && !piece.empty()) {
    out_.block_bytes = signature_block_bytes(*expected_bytes_, piece);
    if (!is_delta_likely(*expected_bytes_, out_.block_bytes, use_ == SignatureFor::overwrite))
      use_ = SignatureFor::nothing;
    expected_bytes_.reset();
  }
  if (use_ == SignatureFor::nothing) return file_.update(piece);
  out_.file_bytes += piece.size();
  while (!piece.empty()) {
    const BytesView part = piece.substr(0, kPieceBytes);
    file_.update(part);
    add_blocks(part);
    piece.remove_prefix(part.size());
  }
}

void SignatureBuilder::add_blocks(BytesView piece) {
  if (!partial_.empty()) {
    const BytesView missing = piece.substr(0, out_.block_bytes - partial_.size());
    partial_.append(missing);
    piece.remove_prefix(missing.size());
    if (partial_.size() < out_.block_bytes) return;
    add_block(partial_);
    partial_.clear();
  }
  for (; piece.size() >= out_.block_bytes; piece.remove_prefix(out_.block_bytes)) {
    add_block(piece.substr(0, out_.block_bytes));
  }
  partial_ = piece;
}

void SignatureBuilder::add_block(BytesView block) {
  if (out_.blocks() == kBlocksMax) over_limit_ = true;
  if (over_limit_) return;
  out_.weak.push_back(weak_sum(block));
  out_.strong.push_back(key_.checksum(block));
}

Result<Signature> SignatureBuilder::finish() {
  if (use_ == SignatureFor::nothing)
    return fail(Error::Code::not_found, "no block sums were computed for this file");
  if (!partial_.empty()) add_block(partial_);
  if (over_limit_ || out_.file_bytes > limits::file_bytes) {
    return fail(Error::Code::full,
                fmt::format("a signature of {} bytes in blocks of {} would exceed {} bytes",
                            out_.file_bytes, out_.block_bytes, limits::signature_bytes));
  }
  out_.file_hash = file_.digest();
  return std::move(out_);
}

Bytes encode_signature(const Signature& signature) {
  CHECK(signature.weak.size() == signature.strong.size() && signature.blocks() <= kBlocksMax);
  CHECK(blocks_of(signature.file_bytes, signature.block_bytes) == signature.blocks());
  Writer w;
  w.reserve(kHeaderBytesMax + signature.blocks() * kBytesPerBlock);
  w.raw(kMagic), w.u32(signature.block_bytes), w.varint(signature.file_bytes),
      w.id(signature.file_hash);
  for (const std::uint32_t weak : signature.weak) w.u32(weak);
  for (const Hash128& strong : signature.strong) w.id(strong);
  return w.take();
}

Result<Signature> decode_signature(BytesView encoded) {
  const auto malformed = [] { return fail(Error::Code::invalid, "malformed block signature"); };
  if (encoded.size() > limits::signature_bytes) return malformed();
  Reader r(encoded);
  if (r.raw(kMagic.size()) != kMagic) return malformed();
  Signature out;
  out.block_bytes = r.u32();
  out.file_bytes = r.varint();
  out.file_hash = r.id<Hash128>();
  if (!r.ok() || !is_block_size(out.block_bytes) || out.file_bytes > limits::file_bytes)
    return malformed();
  const std::uint64_t blocks = blocks_of(out.file_bytes, out.block_bytes);
  if (blocks > kBlocksMax || r.left() != blocks * kBytesPerBlock) return malformed();
  out.weak.resize(blocks);
  out.strong.resize(blocks);
  for (std::uint32_t& weak : out.weak) weak = r.u32();
  for (Hash128& strong : out.strong) strong = r.id<Hash128>();
  return out;
}

}  // namespace syncline
