#pragma once
#include <algorithm>
#include <deque>
#include <functional>
#include <optional>

#include "protocol/bytes.h"

namespace syncline {

// The messages of one lane as a stream: each is its length (u32, little-endian), then its bytes;
// the stream is cut into chunks wherever a chunk is full. A chunk is one ENet packet. Small
// messages share one, large ones span several.

// The messages that wait to be handed to ENet.
class LaneSender {
 public:
  explicit LaneSender(std::size_t chunk_bytes) : chunk_bytes_(chunk_bytes) {}
  void set_chunk_bytes(std::size_t bytes) {
    chunk_bytes_ = std::max(chunk_bytes_, bytes);
  }  // from the next chunk on; it only grows

  // Whole chunks of a part are not copied.
  void push(const SharedParts& message);
  SharedBytes pop();  // the next chunk; empty: nothing waits
  std::size_t bytes() const { return bytes_; }

 private:
  void append(BytesView part, std::size_t more);

  std::size_t chunk_bytes_;
  std::deque<SharedBytes> full_;
  Bytes last_;  // not full
  std::size_t bytes_ = 0;
};

// Puts the messages together again.
class LaneReceiver {
 public:
  // Adds one chunk.
  void feed(BytesView chunk) { chunk_ = chunk; }
  // The next whole message of what was fed. nullopt: none, feed more.
  std::optional<SharedBytes> next();
  // A length above limits::message_bytes was announced: the other end is broken.
  bool broken() const { return broken_; }

 private:
  BytesView chunk_;
  Bytes head_,
      partial_;  // of a message begun in an earlier chunk: its length, and what has come of it
  bool broken_ = false;
};

}  // namespace syncline
