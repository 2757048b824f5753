#pragma once
#include <algorithm>
#include <cstdint>

namespace syncline {

// An amount of disk space. A disk is full when either part runs out. Differences stop at zero.
struct Footprint {
  static constexpr std::uint64_t kBlockBytes = 4096;
  // Stands for the inodes of a disk that makes them as needed.
  static constexpr std::uint64_t kEndless = std::uint64_t{1} << 48;

  std::uint64_t bytes = 0, inodes = 0;

  // Returns what a file of this size takes. Holes count as data.
  static Footprint of_file(std::uint64_t size) {
    return {(size + kBlockBytes - 1) / kBlockBytes * kBlockBytes, 1};
  }
  bool empty() const { return bytes == 0 && inodes == 0; }
  bool fits(const Footprint& space) const { return bytes <= space.bytes && inodes <= space.inodes; }
  Footprint percent(std::uint64_t share) const {
    return {bytes / 100 * share, inodes * share / 100};
  }
  Footprint least(const Footprint& other) const {
    return {std::min(bytes, other.bytes), std::min(inodes, other.inodes)};
  }
  Footprint most(const Footprint& other) const { return *this + (other - *this); }

  Footprint operator+(const Footprint& other) const {
    return {bytes + other.bytes, inodes + other.inodes};
  }
  Footprint operator-(const Footprint& other) const {
    return {bytes - std::min(bytes, other.bytes), inodes - std::min(inodes, other.inodes)};
  }
  Footprint operator/(std::uint64_t parts) const { return {bytes / parts, inodes / parts}; }
  Footprint& operator+=(const Footprint& other) { return *this = *this + other; }
  Footprint& operator-=(const Footprint& other) { return *this = *this - other; }
  bool operator==(const Footprint&) const = default;
};

// As an ordinary user sees the disk: what is reserved for root is left out.
struct DiskUsage {
  Footprint total, free;
};

}  // namespace syncline
