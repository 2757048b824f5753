#include "protocol/delta/roll.h"

#include <algorithm>
#include <bit>

namespace syncline {

WeakFilter::WeakFilter(std::size_t sums)
    : words(std::bit_ceil(std::max<std::size_t>(sums / 2 + 1, 2))) {
  const auto word_bits = static_cast<unsigned>(std::countr_zero(words.size()));
  word_shift = 32 - word_bits;
  bit_shift = word_shift > 5 ? word_shift - 5 : 0;
  bit2_shift = word_shift > 10 ? word_shift - 10 : 0;
}

void WeakFilter::add(std::uint32_t weak) {
  words[weak >> word_shift] |= 1u << (weak >> bit_shift & 31) | 1u << (weak >> bit2_shift & 31);
}

std::uint64_t roll_batch(const WeakFilter& filter, const char* leaving, unsigned block_bits,
                         std::size_t count, WeakSum& sum, std::uint32_t* weak) {
  const char* entering = leaving + (std::size_t{1} << block_bits);
  WeakSum now = sum;  // a copy, to stay in registers
  for (std::size_t i = 0; i < count; ++i) {
    weak[i] = now.value();
    now.roll(static_cast<std::uint8_t>(leaving[i]), static_cast<std::uint8_t>(entering[i]),
             1u << block_bits);
  }
  sum = now;
  std::uint64_t maybe = 0;
  for (std::size_t i = 0; i < count; ++i) maybe |= std::uint64_t{filter.may_have(weak[i])} << i;
  return maybe;
}

}  // namespace syncline
