#include "protocol/content_hash.h"

#include <blake3.h>
#include <sodium.h>
#include <xxhash.h>
#ifdef SYNCLINE_XXHASH_DISPATCH
#include <xxh_x86dispatch.h>  // redirects the XXH3 functions by macros
#endif

namespace syncline {

static Hash128 canonical(XXH128_hash_t h) {
  XXH128_canonical_t big_endian;
  XXH128_canonicalFromHash(&big_endian, h);
  return Hash128::from({reinterpret_cast<const char*>(big_endian.digest), Hash128::size});
}

HashKey::HashKey(const Key32& key) : key_(key) {
  static_assert(sizeof secret_ >= XXH3_SECRET_SIZE_MIN &&
                sizeof secret_ % crypto_generichash_BYTES_MAX == 0);
  constexpr std::uint8_t kBlocks = sizeof secret_ / crypto_generichash_BYTES_MAX;
  for (std::uint8_t block = 0; block < kBlocks; ++block) {
    crypto_generichash(secret_.data() + block * crypto_generichash_BYTES_MAX,
                       crypto_generichash_BYTES_MAX, &block, 1, key.bytes.data(), key.bytes.size());
  }
}

Hash128 HashKey::checksum(BytesView block) const {
  return canonical(
      XXH3_128bits_withSecret(block.data(), block.size(), secret_.data(), secret_.size()));
}

Hash128 HashKey::hash(BytesView content) const {
  ContentHasher hasher(*this);
  hasher.update(content);
  return hasher.digest();
}

struct ContentHasher::State {
  blake3_hasher blake3;
};

ContentHasher::ContentHasher(const HashKey& key) : state_(std::make_unique<State>()) {
  blake3_hasher_init_keyed(&state_->blake3, key.key_.bytes.data());
}
ContentHasher::~ContentHasher() = default;
ContentHasher::ContentHasher(ContentHasher&&) noexcept = default;

void ContentHasher::update(BytesView piece) {
  blake3_hasher_update(&state_->blake3, piece.data(), piece.size());
}

Hash128 ContentHasher::digest() const {
  Hash128 hash;
  blake3_hasher_finalize(&state_->blake3, hash.bytes.data(), Hash128::size);
  return hash;
}

}  // namespace syncline
