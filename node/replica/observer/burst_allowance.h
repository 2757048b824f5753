#pragma once
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace syncline::core {

// Lets a few files overtake a burst in their own top-level directory, such as an upload into
// 2027/01 while an archive is unpacked into 2027/import. The PushWindow cannot tell them apart.
//
// The burst's own files ask too, whenever it enters another directory. So that they do not use up
// what the uploads need, there is one allowance for each depth at which a path branches off from
// the burst's, and separate ones for new directories and for old ones. Not thread-safe.
class BurstAllowance {
 public:
  // Each allowance admits about `bytes` in each round.
  explicit BurstAllowance(std::size_t bytes) : bytes_(bytes) {}

  // Call with the path at which the burst waits.
  void on_burst_waits(const std::string& path) { burst_path_ = path; }

  // Returns whether the file may go first, and then charges its `cost`, in bytes. All allowances
  // are renewed when `round` changes, which is PushWindow::round().
  bool take(std::string_view path, bool is_in_new_directory, std::size_t cost,
            std::uint64_t round) {
    if (std::exchange(round_, round) != round) used_.clear();
    const auto depth = std::count(path.begin(), std::ranges::mismatch(path, burst_path_).in1, '/');
    std::size_t& used = used_[{depth, is_in_new_directory}];
    if (used >= bytes_) return false;
    used += cost;
    return true;
  }

 private:
  const std::size_t bytes_;
  std::string burst_path_;
  std::uint64_t round_ = 0;
  std::map<std::pair<std::ptrdiff_t, bool>, std::size_t> used_;  // bounded by the depth of paths
};

}  // namespace syncline::core
