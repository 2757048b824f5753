#pragma once
#include <deque>

#include "node/replica/api/invariants.h"
#include "protocol/bytes.h"
#include "protocol/ids.h"

namespace syncline::core {

// Keeps the deltas that this node has computed most recently, so that it can answer the peers'
// requests for them. The oldest are dropped when kMaxBytes or kMaxDeltas is exceeded.
class DeltaCache {
 public:
  static constexpr std::size_t kMaxBytes = 64 << 20, kMaxDeltaBytes = kMaxBytes / 2;

  void add(const Hash128& base, const Hash128& target, SharedBytes delta);
  // Returns null if there is none. The pointer is valid until add().
  const SharedBytes* find(const Hash128& base, const Hash128& target) const {
    for (const Delta& delta : deltas_) {
      if (delta.base == base && delta.target == target) return &delta.bytes;
    }
    return nullptr;
  }

  void check_invariants(InvariantReport& report) const;

 private:
  static constexpr std::size_t kMaxDeltas = 64;
  struct Delta {
    Hash128 base, target;
    SharedBytes bytes;
  };

  std::deque<Delta> deltas_;
  std::size_t bytes_ = 0;
};

}  // namespace syncline::core
