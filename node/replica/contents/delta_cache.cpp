#include "node/replica/contents/delta_cache.h"

namespace syncline::core {

void DeltaCache::add(const Hash128& base, const Hash128& target, SharedBytes delta) {
  bytes_ += delta.size();
  deltas_.push_back({base, target, std::move(delta)});
  for (; bytes_ > kMaxBytes || deltas_.size() > kMaxDeltas; deltas_.pop_front())
    bytes_ -= deltas_.front().bytes.size();
}

void DeltaCache::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "DeltaCache");
  std::size_t bytes = 0;
  for (const Delta& delta : deltas_) bytes += delta.bytes.size();
  expect(bytes_ == bytes, "bytes_ is the sum over the deltas");
  expect(bytes <= kMaxBytes && deltas_.size() <= kMaxDeltas, "the cache is within its limits");
}

}  // namespace syncline::core
