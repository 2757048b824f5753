#include "protocol/delta/signature_weak.h"

#include <bit>
#include <cstring>

#if defined(__x86_64__) && defined(__GNUC__)
#define SYNCLINE_SUM_AVX2 1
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

#ifdef SYNCLINE_SUM_AVX2
constexpr std::uint32_t kWideBytes = 32;

// Returns the sums of a window of `blocks` * 32 bytes. The lanes hold partial sums modulo 2^32.
__attribute__((target("avx2"))) WeakSum sum_of_wide(const char* at, std::size_t blocks) {
  const __m256i weights =
      _mm256_setr_epi8(32, 31, 30, 29, 28, 27, 26, 25, 24, 23, 22, 21, 20, 19, 18, 17, 16, 15, 14,
                       13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1);
  const __m256i ones = _mm256_set1_epi16(1), zero = _mm256_setzero_si256();
  __m256i a = zero, a_before = zero, weighted = zero;
  for (; blocks > 0; --blocks, at += kWideBytes) {
    const __m256i x = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at));
    // Each byte's weight grows by 32 for every later block.
    a_before = _mm256_add_epi32(a_before, a);
    a = _mm256_add_epi32(a, _mm256_sad_epu8(x, zero));
    weighted =
        _mm256_add_epi32(weighted, _mm256_madd_epi16(_mm256_maddubs_epi16(x, weights), ones));
  }
  std::uint32_t sums[3][8];
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(sums[0]), a);
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(sums[1]), a_before);
  _mm256_storeu_si256(reinterpret_cast<__m256i*>(sums[2]), weighted);
  WeakSum sum;
  for (std::size_t lane = 0; lane < 8; ++lane) {
    sum.a += sums[0][lane];
    sum.b += kWideBytes * sums[1][lane] + sums[2][lane];
  }
  return sum;
}
#endif

}  // namespace

WeakSum WeakSum::of(BytesView window) {
  WeakSum sum;
  std::size_t i = 0;
#ifdef SYNCLINE_SUM_AVX2
  static const bool has_avx2 = __builtin_cpu_supports("avx2");
  if (has_avx2) {
    sum = sum_of_wide(window.data(), window.size() / kWideBytes);
    i = window.size() / kWideBytes * kWideBytes;
  }
#endif
#ifdef __GNUC__
  if constexpr (std::endian::native == std::endian::little) {
    for (; i + kTileBytes <= window.size(); i += kTileBytes) {
      const WeakSum tile = sum_of_tile(window.data() + i);
      sum.b += static_cast<std::uint32_t>(kTileBytes) * sum.a + tile.b;
      sum.a += tile.a;
    }
  }
#endif
  for (; i < window.size(); ++i) {
    sum.a += static_cast<std::uint8_t>(window[i]);
    sum.b += sum.a;
  }
  return sum;
}

}  // namespace syncline
