#pragma once
#include <cstdint>

namespace syncline::scale {

// Returns how many entries of version vectors this process has looked up so far. Unlike CPU time,
// the figure is the same in every run.
std::uint64_t vector_lookups();

}  // namespace syncline::scale
