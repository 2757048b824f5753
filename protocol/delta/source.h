#pragma once
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// Reads up to into.size() bytes at `offset`. Returns the count, which is 0 only at the end.
using ReadAt = std::function<Result<std::size_t>(std::uint64_t offset, std::span<char> into)>;

// The input of a delta: either a `view` of the whole content, or a `read` function. If the content
// changes meanwhile, the receiver's hash check rejects the delta.
struct DeltaSource {
  std::uint64_t bytes = 0;
  BytesView view;
  ReadAt read;

  static DeltaSource of(BytesView content) { return {content.size(), content, nullptr}; }
  static DeltaSource from(std::uint64_t bytes, ReadAt read) { return {bytes, {}, std::move(read)}; }
};

// Fills `into`. Fails with Error::busy if the content has been truncated.
Status read_exactly(const ReadAt& read, std::uint64_t offset, std::span<char> into);

// A window that slides over a source, mostly forward, with a bounded buffer. One thread.
class SourceWindow {
 public:
  explicit SourceWindow(const DeltaSource& source) : source_(source) {}

  // Returns a range inside the source, valid until the next call. After a failed read it always
  // returns nullptr, and error() says why.
  const char* at(std::uint64_t offset, std::size_t bytes);
  const std::optional<Error>& error() const { return error_; }

 private:
  bool slide(std::uint64_t offset, std::size_t bytes);

  const DeltaSource& source_;
  Bytes buffer_;  // the bytes from first_ on
  std::uint64_t first_ = 0;
  std::optional<Error> error_;
};

}  // namespace syncline
