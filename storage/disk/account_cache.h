#pragma once
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>

namespace syncline {

// Remembers the answers of one function of accounts.h for a few seconds. Each of its calls reads
// /etc/passwd or asks a directory service. Errors are not remembered. Thread-safe.
template <class Key, auto look_up>
class AccountCache {
 public:
  using Value = decltype(look_up(Key{}, false));

  Value operator()(const Key& key, bool is_group) {
    const auto now = std::chrono::steady_clock::now();
    std::unique_lock lock(mutex_);
    if (now >= expires_ || answers_.size() >= kMaxAnswers) {
      answers_.clear();
      expires_ = now + kLifetime;
    }
    if (const auto known = answers_.find({key, is_group}); known != answers_.end())
      return known->second;
    lock.unlock();
    const Value value = look_up(key, is_group);
    lock.lock();
    if (value) answers_[{key, is_group}] = value;
    return value;
  }

 private:
  static constexpr std::size_t kMaxAnswers = 4096;
  static constexpr std::chrono::seconds kLifetime{5};

  std::mutex mutex_;
  std::map<std::pair<Key, bool>, Value> answers_;
  std::chrono::steady_clock::time_point expires_{};
};

}  // namespace syncline
