// A disk that is full, or takes nothing at all. What it has no room for stays in the index's
// pending list, and is not brought from others meanwhile.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

// The disk has refused a path for lack of room. What it had taken of it goes: that would keep the
// disk full.
void Replica::Impl::no_room(const PathKey& key, std::uint64_t bytes) {
  Shortage& shortage = shortages[key.folder];
  shortage.misled = shortage.misled || (bytes > 0 && shortage.ask_ms != 0);
  shortage.room = 0;
  await_room(key, shortage, bytes);
  const Hash128 hash = works.at(key).target.content.hash;
  end_work(key);
  drop_staged(key.folder, hash);
}

void Replica::Impl::await_room(const PathKey& key, Shortage& shortage, std::uint64_t bytes) {
  shortage.least = std::min(shortage.least, bytes);
  stuck_at(key, shortage.refusal.empty() ? kNoSpace : shortage.refusal, true);
  retries.erase(key);
}

// Whether a path is to wait until there is more room.
bool Replica::Impl::lacks_room(const PathKey& key, const Content& content) {
  const auto it = shortages.find(key.folder);
  if (it == shortages.end()) return false;
  Shortage& shortage = it->second;
  if (content.size <= shortage.room) {
    shortage.room -= content.size;
    return false;
  }
  if (!stuck.contains(key) && !index.paths_with(key.folder, content.hash, 1).empty())
    return false;  // it may only have to be moved
  ++passes[key.folder].roomless;
  await_room(key, shortage, content.size);
  return true;
}

void Replica::Impl::ask_for_room() {
  for (auto it = shortages.begin(); it != shortages.end();) {
    const FolderId folder = it->first;
    Shortage& shortage = it->second;
    if (shortage.job != 0 || now.mono_ms < shortage.ask_ms || stopped.contains(folder)) {
      ++it;
    } else if (shortage.ask_ms != 0 && shortage.least == UINT64_MAX && shortage.refusal.empty()) {
      it = shortages.erase(it);
      backlog.insert(folder);
    } else {
      const std::uint64_t bytes =
          shortage.least > limits::range_bytes ? 1 : std::max<std::uint64_t>(shortage.least, 1);
      shortage.job = start_job(folder, "#" + to_hex(Hash128{}), false, RoomJob{bytes});
      ++it;
    }
  }
}

void Replica::Impl::room_told(JobId id, const Result<std::uint64_t>& free) {
  const auto it = std::ranges::find(shortages, id, [](const auto& s) { return s.second.job; });
  if (it == shortages.end()) return;
  auto& [folder, shortage] = *it;
  shortage.job = 0;
  shortage.wait_ms = std::exchange(shortage.misled, false)
                         ? std::min(shortage.wait_ms * 2, tuning::room_ms_max)
                         : tuning::room_ms;
  shortage.ask_ms = now.mono_ms + shortage.wait_ms;
  shortage.refusal = free || free.error().code == Error::Code::full ? "" : free.error().message;
  shortage.room = free && shortage.least == UINT64_MAX ? UINT64_MAX : free.value_or(0);
  for (const auto& [key, work] : works) {  // what is under way will need its part
    const auto fetch = fetches.find(work.target.content.hash);
    const std::uint64_t written = fetch == fetches.end() ? 0 : fetch->second.written;
    if (key.folder == folder)
      shortage.room -= std::min(
          shortage.room, work.target.content.size - std::min(work.target.content.size, written));
  }
  lag.due_ms = 0;
  if (shortage.least > shortage.room) return;
  shortage.least = UINT64_MAX;
  backlog.insert(folder);
  passes[folder].missed = true;  // the one under way may be past them
}

}  // namespace syncline
