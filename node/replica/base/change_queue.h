#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "node/replica/api/invariants.h"
#include "protocol/barrier.h"
#include "protocol/limits.h"

namespace syncline {

// A *barrier* delays a web request until the earlier changes of files have been replicated. Tickets
// number those changes in the order in which they became known. A barrier notes the latest ticket,
// and waits only for the changes up to it, so that new changes cannot starve it.
using ChangeTicket = std::uint64_t;

// Classifies a change by how long it will take, which decides who waits for it.
enum class ChangeSize : std::uint8_t {
  small,
  burst,  // small, but one of so many files that ordinary uploads are read first
  large,
};
inline constexpr std::array kChangeSizes{ChangeSize::small, ChangeSize::burst, ChangeSize::large};

// A small file is sent in the same message as its version, so waiting for it is cheap.
inline ChangeSize size_of_change(std::uint64_t file_bytes) {
  return file_bytes > limits::inline_content_bytes ? ChangeSize::large : ChangeSize::small;
}
// A client that has only been reading does not wait for large files, because they cannot be its own
// uploads.
inline bool waits_for(ClientRole role, ChangeSize size) {
  return size != ChangeSize::large || role != ClientRole::reader;
}

// What keeps a barrier from passing a ChangeQueue.
struct Obstacle {
  enum class Kind : std::uint8_t {
    none,
    overdue,  // changes are left, but they take so long that this client does not wait for them
    awaited,  // the barrier has to wait
  } kind = Kind::none;
  // One such change; valid until the queue changes; empty after an overflow.
  std::string_view path{};
};

// The unfinished changes of one folder, oldest first. It tells a barrier whether it has to wait.
// `Goal` is data that the queue's owner attaches to each change, to decide when that is finished.
//
// Every change is in exactly one of the maps in `changes_`, and has one element in `by_path_`. Each
// call costs O(log n), and O(k) more for a path with k changes. Not thread-safe.
template <class Goal>
class ChangeQueue {
 public:
  struct Change {
    std::string path;
    std::uint64_t since_ms = 0;  // monotonic
    Goal goal;
  };
  using Changes = std::map<ChangeTicket, Change>;

  // `max`: how many changes of each size the queue holds.
  explicit ChangeQueue(std::size_t max = limits::barrier_changes) : max_(max) {}

  // Tickets and times must ascend from call to call. A full queue calls overflow() instead of
  // taking the change.
  void add(ChangeTicket ticket, ChangeSize size, Change change) {
    if (of(size).size() >= max_) return overflow(size);
    by_path_.emplace(change.path, ticket);
    edit(size).emplace_hint(of(size).end(), ticket, std::move(change));
  }
  // Notes that there are changes of this size that the queue does not list. They count as overdue
  // until end_overflow().
  void overflow(ChangeSize size) { overflowed_[static_cast<std::size_t>(size)] = true; }
  bool has_overflowed() const { return std::ranges::count(overflowed_, true) > 0; }
  void end_overflow() { overflowed_ = {}; }

  // Removes the path's changes for which `is_finished(ticket, goal)` is true.
  template <class Predicate>
  void finish(std::string_view path, Predicate is_finished) {
    for (auto at = first_of(path); at != by_path_.end() && at->first == path;) {
      const ChangeTicket ticket = at->second;
      Changes& changes = edit(size_of(ticket));
      if (!is_finished(ticket, changes.at(ticket).goal)) {
        ++at;
        continue;
      }
      if (size_of(ticket) == ChangeSize::small)
        latest_small_finished_ = std::max(latest_small_finished_, ticket);
      changes.erase(ticket);
      at = by_path_.erase(at);
    }
  }
  // Removes the oldest changes of each size for as long as `is_finished(change)` is true.
  template <class Predicate>
  void sweep(Predicate is_finished) {
    for (Changes& changes : changes_) {
      while (!changes.empty() && is_finished(changes.begin()->second)) {
        by_path_.erase({changes.begin()->second.path, changes.begin()->first});
        changes.erase(changes.begin());
      }
    }
  }
  // Reclassifies the path's small changes as large. For a path that has got a large change, because
  // its other changes cannot finish before that one.
  void make_large(std::string_view path) {
    for (auto at = first_of(path); at != by_path_.end() && at->first == path; ++at)
      edit(ChangeSize::large).insert(edit(ChangeSize::small).extract(at->second));
  }
  // Makes the path's small changes part of a burst. A full queue overflows instead.
  void make_burst(std::string_view path) {
    for (auto at = first_of(path); at != by_path_.end() && at->first == path; ++at)
      edit(ChangeSize::burst).insert(edit(ChangeSize::small).extract(at->second));
    if (of(ChangeSize::burst).size() <= max_) return;
    overflow(ChangeSize::burst);
    finish(path,
           [this](ChangeTicket ticket, Goal&) { return size_of(ticket) == ChangeSize::burst; });
  }

  bool empty() const { return by_path_.empty(); }
  std::size_t size() const { return by_path_.size(); }
  const Changes& of(ChangeSize size) const { return changes_[static_cast<std::size_t>(size)]; }
  // Returns the ticket of the path's oldest or latest change; 0 if it has none.
  ChangeTicket first_ticket(std::string_view path) const {
    const auto at = first_of(path);
    return at != by_path_.end() && at->first == path ? at->second : 0;
  }
  ChangeTicket last_ticket(std::string_view path) const {
    auto at = by_path_.upper_bound(Key{path, UINT64_MAX});
    return at != by_path_.begin() && (--at)->first == path ? at->second : 0;
  }
  ChangeSize size_of(ChangeTicket ticket) const {
    if (of(ChangeSize::large).contains(ticket)) return ChangeSize::large;
    return of(ChangeSize::burst).contains(ticket) ? ChangeSize::burst : ChangeSize::small;
  }
  // The change must be in the queue.
  Goal& goal(ChangeTicket ticket) { return edit(size_of(ticket)).at(ticket).goal; }

  // True if a change up to `upto` is at, above or below the path. Ignores an overflow. Costs O(k)
  // more for k later changes below the path.
  bool concerns(std::string_view path, ChangeTicket upto) const {
    const std::string prefix = std::string(path) + '/';
    for (auto at = first_of(prefix); at != by_path_.end() && at->first.starts_with(prefix); ++at) {
      if (at->second <= upto) return true;
    }
    for (std::size_t end = 0; end != std::string::npos; end = prefix.find('/', end + 1)) {
      const ChangeTicket ticket = first_ticket(path.substr(0, end));
      if (ticket != 0 && ticket <= upto) return true;
    }
    return false;
  }

  // Returns the worst obstacle among the changes up to `upto`.
  Obstacle obstacle(ClientRole role, ChangeTicket upto, std::uint64_t now_ms) const {
    Obstacle worst;
    for (const ChangeSize size : kChangeSizes) {
      const Obstacle found = waits_for(role, size) ? obstacle(size, upto, now_ms) : Obstacle{};
      if (found.kind > worst.kind) worst = found;
    }
    if (role == ClientRole::uploader && worst.kind == Obstacle::Kind::overdue)
      worst.kind = Obstacle::Kind::awaited;
    return worst;
  }

  void check_invariants(InvariantReport& report) const {
    const InvariantCheck expect(report, "ChangeQueue");
    std::size_t count = 0;
    for (const Changes& changes : changes_) {
      count += changes.size();
      std::uint64_t since_ms = 0;
      for (const auto& [ticket, change] : changes) {
        expect(by_path_.contains(Key{change.path, ticket}), "each change is listed by its path",
               change.path);
        expect(std::exchange(since_ms, change.since_ms) <= change.since_ms,
               "the times ascend with the tickets", change.path);
      }
    }
    expect(count == by_path_.size(), "each element of by_path_ has exactly one change");
  }

 private:
  // With this many overdue changes ahead of it, a new change will become overdue, too. Barriers
  // then give up at once, instead of waiting for their timeout.
  static constexpr std::size_t kOverdueUntilOverloaded = 64;

  using Key = std::pair<std::string_view, ChangeTicket>;
  struct ByPathAndTicket {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const {
      return Key{a.first, a.second} < Key{b.first, b.second};
    }
  };

  Changes& edit(ChangeSize size) { return changes_[static_cast<std::size_t>(size)]; }
  auto first_of(std::string_view path) const { return by_path_.lower_bound(Key{path, 0}); }

  static bool is_overdue(const Change& change, std::uint64_t now_ms) {
    return now_ms >= change.since_ms + to_ms(limits::barrier_short);
  }

  // Returns the oldest change that is not overdue, by bisection of the tickets. There must be one.
  static auto first_not_overdue(const Changes& changes, std::uint64_t now_ms) {
    ChangeTicket low = changes.begin()->first;
    ChangeTicket high = changes.rbegin()->first;
    while (low < high) {
      const ChangeTicket middle = low + (high - low) / 2;
      if (is_overdue(changes.lower_bound(middle)->second, now_ms))
        low = middle + 1;
      else
        high = middle;
    }
    return changes.lower_bound(low);
  }

  // True if so many overdue changes precede `young` that waiting for it is pointless. Small changes
  // that are long overdue while later ones have finished do not count: they are stuck for reasons
  // of their own, which say nothing about the load.
  bool is_overloaded(ChangeSize size, typename Changes::const_iterator young,
                     std::uint64_t now_ms) const {
    auto oldest_of_many = young;
    for (std::size_t count = 0; count < kOverdueUntilOverloaded; ++count) {
      if (oldest_of_many == of(size).begin()) return false;
      --oldest_of_many;
    }
    const auto& [ticket, change] = *oldest_of_many;
    return size == ChangeSize::large || ticket > latest_small_finished_ ||
           now_ms < change.since_ms + 2 * to_ms(limits::barrier_short);
  }

  // Only changes that are not overdue yet are awaited, so that one change that hangs does not slow
  // down every request.
  Obstacle obstacle(ChangeSize size, ChangeTicket upto, std::uint64_t now_ms) const {
    if (overflowed_[static_cast<std::size_t>(size)]) return {Obstacle::Kind::overdue};
    const Changes& changes = of(size);
    const auto end = changes.upper_bound(upto);
    if (end == changes.begin()) return {};
    const Obstacle overdue{Obstacle::Kind::overdue, changes.begin()->second.path};
    if (size == ChangeSize::burst &&
        now_ms >= changes.begin()->second.since_ms + to_ms(limits::barrier_burst))
      return overdue;
    if (is_overdue(std::prev(end)->second, now_ms)) return overdue;
    const auto young = first_not_overdue(changes, now_ms);
    if (is_overloaded(size, young, now_ms)) return overdue;
    return {Obstacle::Kind::awaited, young->second.path};
  }

  std::size_t max_;
  std::array<Changes, kChangeSizes.size()> changes_;  // by ChangeSize
  std::array<bool, kChangeSizes.size()> overflowed_{};
  ChangeTicket latest_small_finished_ = 0;
  std::set<std::pair<std::string, ChangeTicket>, ByPathAndTicket> by_path_;
};

}  // namespace syncline
