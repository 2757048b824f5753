#pragma once
#include <memory>

#include "protocol/ids.h"

namespace syncline {

// The hash functions of one cluster. The key never changes. Thread-safe.
class HashKey {
 public:
  explicit HashKey(const Key32& key);

  // Returns the name of a content: keyed BLAKE3, cut to 128 bits. Not even a member can find other
  // bytes for a given name.
  Hash128 hash(BytesView content) const;
  // Returns keyed XXH3-128, which is several times as fast. A member can construct collisions, so
  // use it only where hash() checks the result.
  Hash128 checksum(BytesView block) const;

 private:
  friend class ContentHasher;
  Key32 key_;
  std::array<std::uint8_t, 192> secret_;  // for XXH3
};

// Computes HashKey::hash() piece by piece. Not thread-safe; must not outlive the key.
class ContentHasher {
 public:
  explicit ContentHasher(const HashKey& key);
  ~ContentHasher();
  ContentHasher(ContentHasher&&) noexcept;
  void update(BytesView piece);
  // Returns the hash of the pieces so far. More pieces may follow.
  Hash128 digest() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace syncline
