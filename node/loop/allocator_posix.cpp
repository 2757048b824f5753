#include "node/loop/allocator.h"

#include <pthread.h>

#include <cstdlib>  // says whether this is glibc

#ifdef __GLIBC__
#include <malloc.h>
#endif

namespace syncline {

// Memory kept for the next burst. Allocating it again costs 10 % of the time of 10,000 small files.
constexpr int kKeptBytes = 32 << 20;

// mallopt(3). Both thresholds grow by themselves, too, but only once a mapped block is freed, and
// then up to twice its size only.
void tune_allocator() {
#ifdef __GLIBC__
  constexpr int piece_bytes = 4 << 20;
  ::mallopt(M_MMAP_THRESHOLD, piece_bytes);
  ::mallopt(M_TRIM_THRESHOLD, 2 * kKeptBytes);
#endif
}

void set_thread_stack_size() {
  constexpr std::size_t kStackBytes = 8 << 20;
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, kStackBytes);
  ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

void release_memory() {
#ifdef __GLIBC__
  ::malloc_trim(kKeptBytes);
#endif
}

}  // namespace syncline
