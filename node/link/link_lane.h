#pragma once
#include <algorithm>
#include <deque>
#include <functional>
#include <optional>

#include "protocol/bytes.h"

namespace syncline {

// A lane is a byte stream of messages, each preceded by its length (u32, little-endian). The stream
// is cut into chunks, one per ENet packet, regardless of message boundaries.

// Queues messages and cuts them into chunks.
class LaneSender {
 public:
  explicit LaneSender(std::size_t chunk_bytes) : chunk_bytes_(chunk_bytes) {}
  // Raises the size of future chunks. A smaller size is ignored.
  void set_chunk_bytes(std::size_t bytes) { chunk_bytes_ = std::max(chunk_bytes_, bytes); }

  // Appends a message. Chunks that lie within one part are shared, not copied.
  void push(const SharedParts& message);
  SharedBytes pop();  // returns the next chunk, or an empty one
  std::size_t bytes() const { return bytes_; }

 private:
  void append(BytesView part, std::size_t more);

  std::size_t chunk_bytes_;
  std::deque<SharedBytes> full_;
  Bytes last_;  // the chunk being filled
  std::size_t bytes_ = 0;
};

// Reassembles messages from chunks.
class LaneReceiver {
 public:
  // Adds one chunk, which must stay valid until next() returns nullopt.
  void feed(BytesView chunk) { chunk_ = chunk; }
  // Returns the next complete message, or nullopt if it needs another chunk.
  std::optional<SharedBytes> next();
  // Returns whether the peer announced a length above limits::message_bytes.
  bool broken() const { return broken_; }

 private:
  BytesView chunk_;
  Bytes head_,
      partial_;  // an incomplete message: its length field and its bytes so far
  bool broken_ = false;
};

}  // namespace syncline
