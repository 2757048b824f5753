#pragma once
#include <cstdint>
#include <functional>

#include "protocol/delta/signature.h"
#include "protocol/delta/source.h"

namespace syncline {

// The start of an encoded delta (PROTOCOL.md). A delta turns the base into the target.
struct DeltaHeader {
  Hash128 base_hash;
  std::uint64_t base_bytes = 0;
  Hash128 target_hash;
  std::uint64_t target_bytes = 0;
  bool operator==(const DeltaHeader&) const = default;
};

inline constexpr std::size_t kDeltaHeaderBytesMax = 4 + 2 * (Hash128::size + 10);
// Parses the header from the first kDeltaHeaderBytesMax bytes of a delta, or from all of a shorter
// one. Fails with Error::invalid.
Result<DeltaHeader> peek_delta_header(BytesView front);

struct DeltaOptions {
  // The target is scanned in segments of this size, which bounds the memory for operations. It is
  // rounded down to whole blocks, and is at least one block.
  std::uint64_t segment_bytes = 64 * 1024 * 1024;
  std::uint64_t max_delta_bytes = UINT64_MAX;  // a longer delta fails with Error::full
  bool compress = true;                        // compress literals with zstd where that saves bytes
  // The target's signature, or null. With it, blocks that have not moved are found without reading
  // them. It is ignored if its block size differs from that of the base.
  const Signature* target_signature = nullptr;
};

struct DeltaStats {
  std::uint64_t delta_bytes = 0;    // written to the sink
  std::uint64_t literal_bytes = 0;  // of the target, before compression
  std::uint64_t copied_bytes = 0;   // of the target, found in the base
  std::uint64_t copies = 0;         // copy operations
};

// Receives a delta in order, on the thread that called make_delta(). An error ends that call.
using DeltaSink = std::function<Status(BytesView piece)>;

// Writes the delta from `base` to `target` into `sink`. Fails with an error of the source or the
// sink, or with Error::full beyond max_delta_bytes. Discard the output after a failure.
// Needs about 4 MiB, 16 bytes per block of the base, and 24 bytes per run in the segment that is
// being scanned. Reads the target once, and its literals twice more.
Result<DeltaStats> make_delta(const Signature& base, const HashKey& key, const DeltaSource& target,
                              const Hash128& target_hash, const DeltaSink& sink,
                              const DeltaOptions& options = {});

}  // namespace syncline
