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
  }
  if (event.kind == EventKind::created || event.kind == EventKind::arrived ||
      event.kind == EventKind::moved)
    paths_.erase(event.path);
  if (paths_.size() + subtrees_.size() + lost_events_.size() <= paths_max_) return;
  paths_.clear();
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

std::optional<std::uint64_t> Removals::reported(std::string_view path) const {
  const auto own = paths_.find(path);
  return own != paths_.end() ? std::optional(own->second) : at_or_above(subtrees_, path);
}

std::optional<std::uint64_t> Removals::time_of(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  const auto time = reported(path);
  return time ? time : at_or_above(lost_events_, path);
}

bool Removals::contains(std::string_view path) const {
  const std::lock_guard lock(mutex_);
  return reported(path).has_value();
}

void Removals::forget_until(std::uint64_t ms) {
  const std::lock_guard lock(mutex_);
  for (Times* times : {&paths_, &subtrees_, &lost_events_})
    std::erase_if(*times, [ms](const auto& event) { return event.second <= ms; });
}

}  // namespace syncline
