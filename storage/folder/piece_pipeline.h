#pragma once
#include <array>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <span>
#include <thread>

#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// Hands a content in order, and in equal pieces, to `take`: for a large one on a thread of its own,
// while its owner makes the next piece. To read, to hash and to write take about as long each. The
// owner's calls come from one thread.
class PiecePipeline {
 public:
  // Every piece but the last has limits::range_bytes.
  using Take = std::function<Status(BytesView piece)>;
  PiecePipeline(std::uint64_t content_bytes, Take take);
  ~PiecePipeline();
  PiecePipeline(const PiecePipeline&) = delete;
  PiecePipeline& operator=(const PiecePipeline&) = delete;

  // Where the next bytes go, one at least; waits until there is room.
  std::span<char> space();
  // The next bytes, in that room or elsewhere. An error of `take`, which gets nothing more after
  // it, comes from here or from end().
  Status add(BytesView bytes);
  // When all was taken. Only the destructor may follow.
  Status end();

 private:
  static constexpr std::size_t kSlots = 8;
  struct Slot {
    Bytes room;
    std::size_t bytes = 0;
  };
  Slot& current() { return slots_[thread_.joinable() ? added_ % kSlots : 0]; }
  Status hand_over();
  void work();

  const std::size_t piece_bytes_;
  const Take take_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::array<Slot, kSlots> slots_;
  std::size_t filled_ = 0;              // of the current slot; the owner's alone
  std::uint64_t added_ = 0, done_ = 0;  // pieces
  bool ended_ = false;
  Status status_;
  std::thread thread_;
};

}  // namespace syncline
