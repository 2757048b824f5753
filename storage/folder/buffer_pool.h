#pragma once
#include <cstddef>
#include <memory>

namespace syncline {

// Returns an uninitialised buffer. Large buffers are reused while any of their size is in use,
// because faulting in fresh pages takes longer than reading a piece. Thread-safe.
std::shared_ptr<char[]> pooled_buffer(std::size_t bytes);

}  // namespace syncline
