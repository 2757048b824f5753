#pragma once
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// At most one timer for each path, in monotonic milliseconds. The cost of take_due() depends on the
// number of timers that are due, not on the number that are running.
class PathTimers {
 public:
  bool empty() const { return at_.empty(); }
  std::size_t size() const { return at_.size(); }
  bool contains(const std::string& path) const { return at_.contains(path); }
  // False for an unknown path, and for a path that take_due() has returned.
  bool is_running(const std::string& path) const {
    const auto it = at_.find(path);
    return it != at_.end() && it->second != kNever;
  }
  std::uint64_t next_ms() const { return queue_.empty() ? kNever : queue_.begin()->first; }

  void set(const std::string& path, std::uint64_t at_ms) {
    const auto [it, fresh] = at_.try_emplace(path, at_ms);
    if (!fresh) queue_.erase({std::exchange(it->second, at_ms), path});
    queue_.insert({at_ms, path});
  }
  void erase(const std::string& path) {
    if (const auto timer = at_.extract(path)) queue_.erase({timer.mapped(), path});
  }
  // Stops the timers that are due. Their paths stay until the caller sets or erases them.
  std::vector<std::string> take_due(std::uint64_t now_ms) {
    std::vector<std::string> due;
    for (; next_ms() <= now_ms; queue_.erase(queue_.begin())) {
      due.push_back(queue_.begin()->second);
      at_[due.back()] = kNever;
    }
    return due;
  }

  void check_invariants(InvariantReport& report) const;

 private:
  std::map<std::string, std::uint64_t> at_;  // each path's due time; kNever if its timer is stopped
  // Exactly the running timers, by due time.
  std::set<std::pair<std::uint64_t, std::string>> queue_;
};

}  // namespace syncline::core
