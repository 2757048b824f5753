#include "storage/watch/removals.h"

#include <algorithm>
#include <utility>

#include "protocol/record.h"

namespace syncline {

void Removals::on_event(const WatchEvent& event, std::uint64_t now_ms) {
  using EventKind = WatchEvent::Kind;
  const std::lock_guard lock(mutex_);
  free_discarded(1);  // an event adds at most one path
  if (event.kind == EventKind::rescan) {
    lost_events_[event.path] = now_ms;
  } else if (event.kind == EventKind::vanished || event.kind == EventKind::moved) {
    const std::string& gone = event.kind == EventKind::moved ? event.from : event.path;
    (event.subtree ? subtrees_ : paths_)[gone] = now_ms;
    returns_.erase(gone);
  }
  const bool appears = event.kind == EventKind::created || event.kind == EventKind::arrived ||
                       event.kind == EventKind::moved;
  if (appears && paths_.erase(event.path) > 0) returns_[event.path] = now_ms;
  if (paths_.size() + returns_.size() + subtrees_.size() + lost_events_.size() <= paths_max_)
    return;
  discard_tables();
  lost_events_ = {{"", now_ms}};
}

// A path may have come back after its directory went. So the latest event counts.
std::optional<std::uint64_t> Removals::at_or_above(const Times& times, std::string_view path) {
  std::optional<std::uint64_t> latest;
  for (bool is_root = times.empty(); !is_root; path = parent_path(path)) {
    is_root = path.empty();
    if (const auto found = times.find(path); found != times.end())
      latest = std::max(latest.value_or(0), found->second);
  }
  return latest;
}

// A path that has come back was still there after all older events, so none of them dates it.
std::optional<std::uint64_t> Removals::inferred_time(std::string_view path) const {
  const auto back = returns_.find(path);
  for (const Times* times : {&subtrees_, &lost_events_}) {
    const auto time = at_or_above(*times, path);
    if (time && (back == returns_.end() || *time >= back->second)) return time;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> Removals::time_of(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  const auto own = paths_.find(path);
  return own != paths_.end() ? std::optional(own->second) : inferred_time(path);
}

bool Removals::is_time_inferred(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  return !paths_.contains(path) && inferred_time(path);
}

bool Removals::contains(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  return paths_.contains(path) || at_or_above(subtrees_, path);
}

bool Removals::was_removed_earlier(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  return at_or_above(earlier_, path).has_value();
}

std::vector<std::string> Removals::outermost() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> paths;
  for (const Times* times : {&paths_, &subtrees_, &earlier_}) {
    for (const auto& [path, ms] : *times)
      if (!times->contains(parent_path(path))) paths.push_back(path);
  }
  return paths;
}

void Removals::add_earlier(std::string path, std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (!path.empty() && earlier_.size() < paths_max_) earlier_.emplace(std::move(path), now_ms);
}

// Freeing a full table in one go would hold up the event loop for a tenth of a second.
void Removals::discard_tables() {
  for (Times* times : tables()) {
    if (!times->empty()) discarded_.push_back(std::exchange(*times, {}));
  }
}

void Removals::free_discarded(std::size_t count) {
  for (; count > 0 && !discarded_.empty(); --count) {
    discarded_.back().erase(discarded_.back().begin());
    if (discarded_.back().empty()) discarded_.pop_back();
  }
}

void Removals::forget_all() {
  const std::lock_guard lock(mutex_);
  discard_tables();
}

bool Removals::forget_until(std::uint64_t ms) {
  const std::lock_guard lock(mutex_);
  free_discarded(kVisitedAtOnce);
  std::size_t visited = 0;
  for (; next_table_ < tables().size(); ++next_table_) {
    Times& times = *tables().at(next_table_);
    for (auto at = times.lower_bound(std::exchange(next_path_, {})); at != times.end();) {
      if (++visited > kVisitedAtOnce) {
        next_path_ = at->first;
        return true;
      }
      at = at->second <= ms ? times.erase(at) : std::next(at);
    }
  }
  next_table_ = 0;
  return !discarded_.empty();
}

}  // namespace syncline
