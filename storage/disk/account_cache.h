#pragma once
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>

namespace syncline {

// Remembers the answers of one function of accounts.h for a few seconds. Each of its calls reads
// /etc/passwd or asks a directory service. Thread-safe.
template <class Key, auto look_up>
class AccountCache {
 public:
  using Value = decltype(look_up(Key{}));

  Value operator()(const Key& key) {
    const auto now = std::chrono::steady_clock::now();
    std::unique_lock lock(mutex_);
    if (now >= expires_ || answers_.size() >= kMaxAnswers) {
      answers_.clear();
      expires_ = now + kLifetime;
    }
    if (const auto known = answers_.find(key); known != answers_.end()) return known->second;
    lock.unlock();
    const Value value = look_up(key);
    lock.lock();
    return answers_[key] = value;
  }

 private:
  static constexpr std::size_t kMaxAnswers = 4096;
  static constexpr std::chrono::seconds kLifetime{5};

  std::mutex mutex_;
  std::map<Key, Value> answers_;
  std::chrono::steady_clock::time_point expires_{};
};

}  // namespace syncline
