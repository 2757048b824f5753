#include "node/link/enet_memory.h"

#include <enet/enet.h>

#include <cstddef>
#include <cstdlib>
#include <new>

namespace syncline {
namespace {

constexpr std::size_t kPooledBytes = 128;
constexpr std::size_t kKept = 16'384;  // blocks of a thread: two windows of datagrams

// The header of every block. Links a free pooled block into its thread's list.
struct alignas(std::max_align_t) Head {
  Head* next;
  bool pooled;
};

struct Pool {
  Head* take() {
    Head* const head = first;
    if (head) {
      first = head->next;
      --count;
    }
    return head;
  }
  void keep(Head* head) {
    head->next = first;
    first = head;
    ++count;
  }

  Head* first = nullptr;
  std::size_t count = 0;
  bool over = false;  // the thread is ending
};
thread_local Pool pool;

struct Emptier {
  ~Emptier() {
    while (Head* head = pool.take()) std::free(head);
    pool.over = true;
  }
  void wake() const {}  // a thread_local is destroyed only if it was used
};
thread_local const Emptier emptier;

void* ENET_CALLBACK allocate(std::size_t bytes) {
  const bool pooled = bytes <= kPooledBytes;
  void* block = pooled ? pool.take() : nullptr;
  if (!block) block = std::malloc(sizeof(Head) + (pooled ? kPooledBytes : bytes));
  return block ? new (block) Head{nullptr, pooled} + 1 : nullptr;
}

void ENET_CALLBACK release(void* memory) {
  if (!memory) return;
  Head* const head = static_cast<Head*>(memory) - 1;
  if (!head->pooled || pool.over || pool.count == kKept) return std::free(head);
  emptier.wake();
  pool.keep(head);
}

}  // namespace

void use_enet_pools() {
  static const bool done = [] {
    const ENetCallbacks callbacks{allocate, release, nullptr};
    return enet_initialize_with_callbacks(ENET_VERSION, &callbacks) == 0;
  }();
  (void)done;
}

}  // namespace syncline
