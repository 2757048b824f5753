#pragma once
#include <memory>

#include "protocol/ids.h"

namespace syncline {

// The cluster's content hash: XXH3-128 with a secret derived from the cluster's hash key. The
// secret makes it hard for outsiders to prepare collisions. The key never changes. Thread-safe.
class HashKey {
 public:
  explicit HashKey(const Key32& key);
  Hash128 hash(BytesView content) const;

 private:
  friend class ContentHasher;
  std::array<std::uint8_t, 192> secret_;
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
