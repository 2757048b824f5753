#include "node/link/link_lane.h"

#include <algorithm>
#include <utility>

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::size_t kHeadBytes = 4;

std::size_t length_of(BytesView head) {
  Reader r(head);
  return r.u32();
}

}  // namespace

void LaneSender::push(const SharedParts& message) {
  const std::size_t size = size_of(message);
  Writer head;
  head.u32(static_cast<std::uint32_t>(size));
  append(head.data(), size);
  std::size_t left = size;
  for (const SharedBytes& part : message) {
    left -= part.size();
    std::size_t at = last_.empty() ? 0 : std::min(chunk_bytes_ - last_.size(), part.size());
    append(BytesView(part).substr(0, at), left);
    for (; part.size() - at >= chunk_bytes_; at += chunk_bytes_)
      full_.push_back(part.part(at, chunk_bytes_));
    append(BytesView(part).substr(at), left);
  }
  bytes_ += kHeadBytes + size;
}

// `more`: how much will follow, so that a chunk is allocated once.
void LaneSender::append(BytesView part, std::size_t more) {
  while (!part.empty()) {
    if (last_.empty()) last_.reserve(std::min(chunk_bytes_, part.size() + more));
    const BytesView now = part.substr(0, chunk_bytes_ - last_.size());
    last_ += now;
    part.remove_prefix(now.size());
    if (last_.size() == chunk_bytes_) full_.emplace_back(std::exchange(last_, {}));
  }
}

SharedBytes LaneSender::pop() {
  if (full_.empty() && !last_.empty()) full_.emplace_back(std::exchange(last_, {}));
  if (full_.empty()) return {};
  SharedBytes chunk = std::move(full_.front());
  full_.pop_front();
  bytes_ -= chunk.size();
  return chunk;
}

std::optional<SharedBytes> LaneReceiver::next() {
  if (broken_) return std::nullopt;
  const auto take = [&](Bytes& into, std::size_t wanted) {
    const BytesView part = chunk_.substr(0, wanted - into.size());
    into += part;
    chunk_.remove_prefix(part.size());
    return into.size() == wanted;
  };
  if (head_.size() < kHeadBytes && !take(head_, kHeadBytes)) return std::nullopt;
  const std::size_t length = length_of(head_);
  if (length > limits::message_bytes) {
    broken_ = true;
    return std::nullopt;
  }
  partial_.reserve(length);
  if (!take(partial_, length)) return std::nullopt;
  head_.clear();
  return SharedBytes(std::exchange(partial_, {}));
}

}  // namespace syncline
