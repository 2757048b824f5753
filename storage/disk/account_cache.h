#pragma once
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>

#include "protocol/error.h"

namespace syncline {

// Remembers the answers of one function of accounts.h for a few seconds. Each of its calls reads
// /etc/passwd or asks a directory service. While that fails, the last good answer stays in use, so
// that an outage of LDAP neither stops uploads nor changes their owners. Thread-safe.
template <class Key, auto look_up>
class AccountCache {
 public:
  using Value = decltype(look_up(Key{}, false));
  using TimePoint = std::chrono::steady_clock::time_point;

  Value operator()(const Key& key, bool is_group,
                   TimePoint now = std::chrono::steady_clock::now()) {
    const std::pair account(key, is_group);
    std::unique_lock lock(mutex_);
    auto known = answers_.find(account);
    if (known != answers_.end() && now < known->second.expires) return known->second.value;
    lock.unlock();
    Value value = look_up(key, is_group);
    lock.lock();
    known = answers_.find(account);
    if (!value && known != answers_.end() && known->second.value) value = known->second.value;
    if (!value && value.error().code != Error::Code::not_found) return value;
    if (known == answers_.end() && answers_.size() >= kMaxAnswers) answers_.erase(answers_.begin());
    answers_.insert_or_assign(account, Answer{value, now + kLifetime});
    return value;
  }

 private:
  static constexpr std::size_t kMaxAnswers = 4096;
  static constexpr std::chrono::seconds kLifetime{5};
  struct Answer {
    Value value;
    TimePoint expires;
  };

  std::mutex mutex_;
  std::map<std::pair<Key, bool>, Answer> answers_;
};

}  // namespace syncline
