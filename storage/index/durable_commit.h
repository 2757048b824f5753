#pragma once
#include "storage/index/index.h"

namespace syncline {

// Commits the index, whose store is `kv`, and blocks the index's thread until that is durable.
// Fails like Index::commit() and Kv::flush_wait(), but waits for a slow disk instead of failing
// with Error::busy.
inline Status commit_durably(Index& index, Kv& kv) {
  Result<std::uint64_t> batch = index.commit();
  if (!batch && batch.error().code == Error::Code::busy)
    batch = kv.flush_wait().and_then([&] { return index.commit(); });
  return batch.and_then([&](std::uint64_t) { return kv.flush_wait(); });
}

}  // namespace syncline
