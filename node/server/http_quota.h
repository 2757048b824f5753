#pragma once
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace syncline {

// Bounds how many requests of one kind are in progress. Thread-safe. Must outlive its permits.
class HttpQuota {
 public:
  struct GiveBack {
    std::string holder;
    void operator()(HttpQuota* quota) const { quota->give_back(holder); }
  };
  using Permit = std::unique_ptr<HttpQuota, GiveBack>;

  explicit HttpQuota(std::size_t max) : HttpQuota(max, max) {}
  HttpQuota(std::size_t max, std::size_t max_per_holder)
      : max_(max), max_per_holder_(max_per_holder) {}

  // Returns null if no permit is left. The empty `holder` is unknown, and has no limit of its own.
  Permit take(const std::string& holder = {}) {
    const std::lock_guard lock(mutex_);
    if (taken_ == max_) return nullptr;
    if (!holder.empty()) {
      std::size_t& held = held_[holder];
      if (held == max_per_holder_) return nullptr;
      ++held;
    }
    ++taken_;
    return Permit(this, {holder});
  }

 private:
  void give_back(const std::string& holder) {
    const std::lock_guard lock(mutex_);
    --taken_;
    if (!holder.empty() && --held_[holder] == 0) held_.erase(holder);
  }

  const std::size_t max_;
  const std::size_t max_per_holder_;
  std::mutex mutex_;
  std::size_t taken_ = 0;
  std::unordered_map<std::string, std::size_t> held_;
};

}  // namespace syncline
