#pragma once
#include <cstdint>
#include <map>

namespace syncline {

// The median of measurements that each stand for some cases. Keeps two digits of a measurement,
// and so needs at most 90 counters for each power of ten.
class Median {
 public:
  void add(std::uint64_t value, std::uint64_t cases) {
    std::uint64_t unit = 1;
    while (value / unit >= 100) unit *= 10;
    cases_[value / unit * unit] += cases;
    total_ += cases;
  }
  void add(const Median& other) {
    for (const auto& [value, cases] : other.cases_) add(value, cases);
  }
  // Returns the lowest measurement that half of all cases do not exceed, or 0 if there is none.
  std::uint64_t get() const {
    std::uint64_t so_far = 0;
    for (const auto& [value, cases] : cases_) {
      so_far += cases;
      if (so_far >= total_ - so_far) return value;
    }
    return 0;
  }

 private:
  std::map<std::uint64_t, std::uint64_t> cases_;  // by measurement
  std::uint64_t total_ = 0;
};

}  // namespace syncline
