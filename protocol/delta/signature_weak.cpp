#include "protocol/delta/signature_weak.h"

#include <bit>
#include <cstring>

// Not for Windows, where g++ does not align the stack for AVX registers (GCC bug 54412).
#if defined(__x86_64__) && !defined(_WIN32)
#define SYNCLINE_WEAK_SUM_AVX2
#include <immintrin.h>
#endif

namespace syncline {
namespace {

#ifdef __GNUC__  // also clang; other compilers take the plain loop
// Eight 16-bit lanes work on every processor. They reach 13 GB/s per core, and the plain loop 1
// GB/s (EPYC 9005, g++ 12 -O2, 2026-11).
using Lanes = std::uint16_t __attribute__((vector_size(16)));
constexpr std::size_t kRowBytes = sizeof(Lanes);
constexpr std::size_t kRows = 8;  // 28 * 255 still fits the 16 bits of a lane of `weighted`
constexpr std::size_t kTileBytes = kRows * kRowBytes;

// The sums of one tile as a window of its own.
WeakSum sum_of_tile(const char* tile) {
  Lanes even{}, odd{}, even_weighted{}, odd_weighted{};
  for (std::size_t row = 0; row < kRows; ++row) {
    Lanes x;
    std::memcpy(&x, tile + row * kRowBytes, kRowBytes);
    // Each byte counts once for every later row.
    even_weighted += even;
    odd_weighted += odd;
    even += x & 0xff;
    odd += x >> 8;
  }
  WeakSum sum;
  for (std::uint32_t lane = 0; lane < 8; ++lane) {
    const std::uint32_t e = even[lane], o = odd[lane];
    const std::uint32_t weighted =
        static_cast<std::uint32_t>(even_weighted[lane]) + odd_weighted[lane];
    sum.a += e + o;
    sum.b += 16 * weighted + (16 - 2 * lane) * e + (15 - 2 * lane) * o;
  }
  return sum;
}
#endif

void append_bytewise(WeakSum& sum, BytesView bytes) {
  for (const char byte : bytes) {
    sum.a += static_cast<std::uint8_t>(byte);
    sum.b += sum.a;
  }
}

#ifdef SYNCLINE_WEAK_SUM_AVX2
__attribute__((target("avx2"))) std::uint32_t sum_of_lanes(__m256i lanes) {
  std::uint32_t values[8], sum = 0;
  std::memcpy(values, &lanes, sizeof values);
  for (const std::uint32_t value : values) sum += value;
  return sum;
}

// The lanes have 32 bits and overflow as the sums themselves do, so they are added up only once.
//
// On a 2 GHz Xeon with AVX-512, this sums blocks of 4 KiB at 15 GB/s, and the portable code at
// 6.7 GB/s, which is more time than BLAKE3 needs there (g++ 12 -O2, 2027-01). On an EPYC 9005 the
// portable code reaches 13 GB/s, and an earlier AVX2 version gained less than the noise of the
// benchmarks (2026-11). So measure on both before you remove either.
__attribute__((target("avx2"))) WeakSum avx2_sum_of(BytesView window) {
  constexpr std::uint32_t kStepBytes = sizeof(__m256i);
  const __m256i zero = _mm256_setzero_si256(), one = _mm256_set1_epi16(1);
  const __m256i weights =
      _mm256_setr_epi8(32, 31, 30, 29, 28, 27, 26, 25, 24, 23, 22, 21, 20, 19, 18, 17, 16, 15, 14,
                       13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1);
  __m256i plain = zero, across_steps = zero, within_steps = zero;
  for (; window.size() >= kStepBytes; window.remove_prefix(kStepBytes)) {
    __m256i x;
    std::memcpy(&x, window.data(), kStepBytes);
    across_steps = _mm256_add_epi32(across_steps, plain);  // once for every later step
    plain = _mm256_add_epi32(plain, _mm256_sad_epu8(x, zero));
    // A weighted pair is at most 63 * 255, so the multiplication never saturates.
    const __m256i pairs = _mm256_maddubs_epi16(x, weights);
    within_steps = _mm256_add_epi32(within_steps, _mm256_madd_epi16(pairs, one));
  }
  WeakSum sum{sum_of_lanes(plain),
              kStepBytes * sum_of_lanes(across_steps) + sum_of_lanes(within_steps)};
  append_bytewise(sum, window);
  return sum;
}
#endif

}  // namespace

WeakSum WeakSum::of(BytesView window) {
#ifdef SYNCLINE_WEAK_SUM_AVX2
  if (__builtin_cpu_supports("avx2")) return avx2_sum_of(window);
#endif
  return portable_of(window);
}

WeakSum WeakSum::portable_of(BytesView window) {
  WeakSum sum;
  std::size_t i = 0;
#ifdef __GNUC__
  if constexpr (std::endian::native == std::endian::little) {
    for (; i + kTileBytes <= window.size(); i += kTileBytes) {
      const WeakSum tile = sum_of_tile(window.data() + i);
      sum.b += static_cast<std::uint32_t>(kTileBytes) * sum.a + tile.b;
      sum.a += tile.a;
    }
  }
#endif
  append_bytewise(sum, window.substr(i));
  return sum;
}

}  // namespace syncline
