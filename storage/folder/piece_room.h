#pragma once
#include <cstddef>
#include <memory>

namespace syncline {

// Room for a piece of a content, with anything in it. What pieces leave is kept for the next ones
// as long as some are in use: to get it from the kernel again, page by page, takes longer than to
// read the piece. Thread-safe.
std::shared_ptr<char[]> piece_room(std::size_t bytes);

}  // namespace syncline
