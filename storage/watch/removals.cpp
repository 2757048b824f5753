#include "storage/watch/removals.h"

#include <algorithm>

#include "protocol/record.h"

namespace syncline {

void Removals::on_event(const WatchEvent& event, std::uint64_t now_ms) {
  using EventKind = WatchEvent::Kind;
  const std::lock_guard lock(mutex_);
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
  paths_.clear();
  returns_.clear();
  subtrees_.clear();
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

void Removals::forget_until(std::uint64_t ms) {
  const std::lock_guard lock(mutex_);
  for (Times* times : {&paths_, &returns_, &subtrees_, &lost_events_})
    std::erase_if(*times, [ms](const auto& event) { return event.second <= ms; });
}

}  // namespace syncline
