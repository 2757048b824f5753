#include "protocol/delta/roll.h"

#include <algorithm>
#include <bit>

#if defined(__x86_64__) && defined(__GNUC__)
#define SYNCLINE_ROLL_AVX2 1
#include <immintrin.h>
#endif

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

std::uint64_t roll_batch_portable(const WeakFilter& filter, const char* leaving,
                                  unsigned block_bits, std::size_t count, WeakSum& sum,
                                  std::uint32_t* weak) {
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

#ifdef SYNCLINE_ROLL_AVX2
namespace {

#define SYNCLINE_AVX2 __attribute__((target("avx2")))

SYNCLINE_AVX2 inline __m256i load_8_bytes(const char* from) {
  return _mm256_cvtepu8_epi32(_mm_loadl_epi64(reinterpret_cast<const __m128i*>(from)));
}

// Lane i becomes the sum of lanes 0 to i.
SYNCLINE_AVX2 inline __m256i running_sums(__m256i x) {
  x = _mm256_add_epi32(x, _mm256_slli_si256(x, 4));
  x = _mm256_add_epi32(x, _mm256_slli_si256(x, 8));
  const __m256i low_half_in_high = _mm256_permute2x128_si256(x, x, 0x08);
  return _mm256_add_epi32(x, _mm256_shuffle_epi32(low_half_in_high, 0xff));
}

// Eight windows at a time: the two chains of roll() are running sums, the filter one gather. 1.05
// GB/s where the portable form does 0.55 (EPYC 9005, g++ 12, 128 KiB of filter, 2026-11).
SYNCLINE_AVX2 std::uint64_t roll_batch_avx2(const WeakFilter& filter, const char* leaving,
                                            unsigned block_bits, std::size_t count, WeakSum& sum,
                                            std::uint32_t* weak) {
  if (count != kRollBatch)
    return roll_batch_portable(filter, leaving, block_bits, count, sum, weak);
  const char* entering = leaving + (std::size_t{1} << block_bits);
  const auto shift = [](unsigned bits) { return _mm_cvtsi32_si128(static_cast<int>(bits)); };
  const __m128i by_block = shift(block_bits), by_word = shift(filter.word_shift);
  const __m128i by_bit = shift(filter.bit_shift), by_bit2 = shift(filter.bit2_shift);
  const __m256i low5 = _mm256_set1_epi32(31), last = _mm256_set1_epi32(7);
  const __m256i mix_a = _mm256_set1_epi32(static_cast<int>(WeakSum::kMixA));
  const __m256i mix = _mm256_set1_epi32(static_cast<int>(WeakSum::kMix));
  __m256i a = _mm256_set1_epi32(static_cast<int>(sum.a)),
          b = _mm256_set1_epi32(static_cast<int>(sum.b));
  std::uint64_t maybe = 0;
  for (unsigned i = 0; i < kRollBatch; i += 8) {
    const __m256i out = load_8_bytes(leaving + i);
    const __m256i a_step = _mm256_sub_epi32(load_8_bytes(entering + i), out);
    const __m256i a_after = _mm256_add_epi32(a, running_sums(a_step));
    const __m256i b_step = _mm256_sub_epi32(a_after, _mm256_sll_epi32(out, by_block));
    const __m256i b_after = _mm256_add_epi32(b, running_sums(b_step));
    const __m256i a_before = _mm256_sub_epi32(a_after, a_step),
                  b_before = _mm256_sub_epi32(b_after, b_step);
    const __m256i value =
        _mm256_mullo_epi32(_mm256_add_epi32(b_before, _mm256_mullo_epi32(a_before, mix_a)), mix);
    _mm256_storeu_si256(reinterpret_cast<__m256i*>(weak + i), value);
    const __m256i word = _mm256_i32gather_epi32(reinterpret_cast<const int*>(filter.words.data()),
                                                _mm256_srl_epi32(value, by_word), 4);
    const __m256i bit =
        _mm256_srlv_epi32(word, _mm256_and_si256(_mm256_srl_epi32(value, by_bit), low5));
    const __m256i bit2 =
        _mm256_srlv_epi32(word, _mm256_and_si256(_mm256_srl_epi32(value, by_bit2), low5));
    const __m256i both_in_sign = _mm256_slli_epi32(_mm256_and_si256(bit, bit2), 31);
    const auto lanes =
        static_cast<std::uint32_t>(_mm256_movemask_ps(_mm256_castsi256_ps(both_in_sign)));
    maybe |= std::uint64_t{lanes} << i;
    a = _mm256_permutevar8x32_epi32(a_after, last);
    b = _mm256_permutevar8x32_epi32(b_after, last);
  }
  sum.a = static_cast<std::uint32_t>(_mm256_extract_epi32(a, 0));
  sum.b = static_cast<std::uint32_t>(_mm256_extract_epi32(b, 0));
  return maybe;
}

#undef SYNCLINE_AVX2

}  // namespace

RollBatch best_roll_batch() {
  return __builtin_cpu_supports("avx2") ? roll_batch_avx2 : roll_batch_portable;
}
#else
RollBatch best_roll_batch() { return roll_batch_portable; }
#endif

}  // namespace syncline
