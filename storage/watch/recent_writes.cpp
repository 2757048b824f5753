#include "storage/watch/recent_writes.h"

#include <algorithm>
#include <utility>

namespace syncline {
namespace {

using WriteState = WriteTracker::State;

constexpr std::size_t kGenerationEntries = 16'384;  // About 1.3 MB.
// Writes through a mapping cause no event, so a close is not believed for ever.
constexpr std::chrono::seconds kCloseValid{10};
constexpr std::chrono::milliseconds kQuickClose{250};
constexpr std::chrono::milliseconds kHot{10}, kHotWhenRewritten{100};
// After this many quick closes a file counts as rewritten all the time. It may never cool down for
// a lease, so its closes are believed.
constexpr unsigned kRewrittenCloses = 3;

}  // namespace

RecentWrites::Key RecentWrites::key(std::uint64_t directory, std::string_view name) {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
  return std::hash<std::string_view>{}(name) ^ (directory * golden_ratio);
}

RecentWrites::Entry* RecentWrites::find(Key file) {
  if (const auto found = young_.find(file); found != young_.end()) return &found->second;
  const auto found = old_.find(file);
  return found == old_.end() ? nullptr : &found->second;
}

RecentWrites::Entry& RecentWrites::find_or_add(Key file) {
  if (young_.size() >= kGenerationEntries) old_ = std::exchange(young_, {});
  young_.insert(old_.extract(file));
  return young_[file];
}

void RecentWrites::modified(Key file) {
  Entry& entry = find_or_add(file);
  entry.state = WriteState::unclosed;
  entry.last_event = entry.last_write = ++events_;
}

void RecentWrites::closed(Key file, TimePoint now) {
  Entry& entry = find_or_add(file);
  const bool quick = now - entry.closed_at < kQuickClose;
  entry.quick_closes = quick ? std::min(entry.quick_closes + 1, kRewrittenCloses) : 0;
  const bool rewritten = entry.quick_closes == kRewrittenCloses;
  if (rewritten) entry.had_writer = false;
  entry.state = WriteState::closed;
  entry.last_event = ++events_;
  entry.closed_at = now;
  entry.hot_until = now + (rewritten ? kHotWhenRewritten : kHot);
}

// The name stays hot: applications open names, not inodes.
void RecentWrites::left(Key file, std::uint32_t cookie) {
  Entry* entry = find(file);
  moving_ = entry ? *entry : Entry{};
  moving_cookie_ = cookie;
  if (!entry) return;
  entry->state = WriteState::unknown;
  entry->had_writer = false;
}

void RecentWrites::moved_in(Key file, std::uint32_t cookie) {
  const Entry source = cookie == moving_cookie_ ? moving_ : Entry{};
  if (source.state == WriteState::unknown && !find(file)) return;
  Entry& entry = find_or_add(file);
  // An exchange is reported as two renames: the file that was here may be the next to move.
  if (entry.state != WriteState::unclosed) entry.state = source.state;
  entry.had_writer |= source.had_writer;
  entry.closed_at = std::max(entry.closed_at, source.closed_at);
  entry.last_event = ++events_;
}

void RecentWrites::events_lost() {
  young_.clear();
  old_.clear();
  moving_ = {};
  lost_at_ = ++events_;
}

WriteTracker::Activity RecentWrites::activity(Key file, TimePoint now) {
  const Entry* found = find(file);
  Entry entry = found ? *found : Entry{};
  if (entry.state == WriteState::closed && now - entry.closed_at > kCloseValid)
    entry.state = WriteState::unknown;
  entry.last_write = std::max(entry.last_write, lost_at_);
  return entry;
}

void RecentWrites::record_probe(Key file, std::uint64_t last_event, bool has_writer) {
  Entry* entry = has_writer ? &find_or_add(file) : find(file);
  if (!entry || entry->last_event != last_event) return;
  entry->had_writer = has_writer;
  if (!has_writer && entry->state == WriteState::unclosed) entry->state = WriteState::unknown;
}

}  // namespace syncline
