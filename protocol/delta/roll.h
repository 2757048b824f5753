#pragma once
#include <cstdint>
#include <vector>

#include "protocol/delta/signature_weak.h"

namespace syncline {

// A Bloom filter of weak sums, with 1 to 2 % false positives and 16 to 32 bits per sum. Both bits
// of a sum lie in one word, so the rolling scan makes one memory access per byte.
struct WeakFilter {
  explicit WeakFilter(std::size_t sums = 0);
  void add(std::uint32_t weak);
  bool may_have(std::uint32_t weak) const {
    const std::uint32_t word = words[weak >> word_shift];
    return ((word >> (weak >> bit_shift & 31)) & (word >> (weak >> bit2_shift & 31)) & 1) != 0;
  }

  std::vector<std::uint32_t> words;  // a power of two many, indexed by a sum's high bits
  unsigned word_shift, bit_shift, bit2_shift;
};

inline constexpr std::size_t kRollBatch = 64;

// Rolls a window of 1 << block_bits bytes forward by `count` <= kRollBatch bytes. weak[i] receives
// the sum of the window at leaving + i. Bit i of the result is set if the filter may have that sum.
// `sum` must belong to the first window, and is advanced by `count`. Reads `count` bytes at
// `leaving`, and `count` bytes one window later.
std::uint64_t roll_batch(const WeakFilter& filter, const char* leaving, unsigned block_bits,
                         std::size_t count, WeakSum& sum, std::uint32_t* weak);

}  // namespace syncline
