#include "node/folder/dirty_paths.h"

#include "protocol/limits.h"

namespace syncline {

constexpr std::chrono::milliseconds kSweepDirtyPaths{100};

DirtyPaths::DirtyPaths(const FolderContext& context)
    : context_(context), sweep_timer_(context.scheduler.add_timer([this] { sweep(); })) {}

void DirtyPaths::on_event(const WatchEvent& event, std::uint64_t last_look) {
  if (event.kind == WatchEvent::Kind::modified) {
    if (modified_.size() >= limits::intake_paths) modified_.clear();
    modified_[event.path] = last_look;
  }
  if (event.kind == WatchEvent::Kind::closed_write) on_closed(event, last_look);
  if (event.kind == WatchEvent::Kind::moved) follow_rename(event.from, event.path, last_look);
}

void DirtyPaths::on_closed(const WatchEvent& event, std::uint64_t last_look) {
  const bool was_modified = modified_.erase(event.path) > 0 || !event.writes_reported;
  const bool follows_write = check(event.path) && !writes_.at(event.path).may_be_touch;
  mark_dirty(event.path,
             {.after_look = last_look, .may_be_touch = !was_modified && !follows_write});
}

void DirtyPaths::mark_dirty(const std::string& path, Write write) {
  if (writes_.size() >= limits::intake_paths) writes_.clear();  // the Intake orders a scan then
  if (write.read && !std::exchange(sweep_planned_, true))
    context_.scheduler.set_timer(sweep_timer_, context_.scheduler.now() + kSweepDirtyPaths);
  writes_[path] = std::move(write);
}

void DirtyPaths::follow_rename(const std::string& from, const std::string& to,
                               std::uint64_t last_look) {
  std::vector<std::string> moved{from};
  const std::string prefix = from + "/";
  for (auto it = writes_.lower_bound(prefix); it != writes_.end() && it->first.starts_with(prefix);
       ++it)
    moved.push_back(it->first);
  for (const std::string& path : moved) {
    if (!check(path)) continue;
    writes_.erase(path);
    mark_dirty(to + path.substr(from.size()), {last_look});
  }
}

void DirtyPaths::on_look(std::uint64_t look, const DiskState& known, Observation& seen) {
  using State = Observation::State;
  if (seen.state == State::busy || seen.state == State::failed || seen.state == State::unchanged)
    return;
  // No close follows a truncate() or a new mtime.
  if (const auto open = modified_.find(seen.path); open != modified_.end() && look > open->second)
    modified_.erase(open);
  const Hash128& hash = seen.disk.content.hash;
  if (const auto dirty = writes_.find(seen.path); dirty != writes_.end()) {
    const Write& write = dirty->second;
    if (look <= write.after_look) return;
    // Bytes that have changed again, without a report, may be bit rot.
    seen.written = !write.read || write.read->content.hash == hash;
    if (write.may_be_touch && known.present() && known.content.hash == hash) seen.written = false;
    writes_.erase(dirty);
  }
  if (seen.state != State::present || seen.disk.content.kind != Kind::file) return;
  seen.written |= known.present() && known.print != seen.disk.print && known.content.hash != hash;
  if (seen.written) mark_dirty(seen.path, {look, seen.disk});
}

bool DirtyPaths::check(const std::string& path) {
  const auto dirty = writes_.find(path);
  if (dirty == writes_.end()) return false;
  if (!is_in_index(path, dirty->second)) return true;
  writes_.erase(dirty);
  return false;
}

bool DirtyPaths::is_in_index(const std::string& path, const Write& write) const {
  const PathEntry* entry = write.read ? context_.index.peek(context_.options.id, path) : nullptr;
  return entry && entry->disk && entry->disk->state.print == write.read->print &&
         entry->disk->state.content.hash == write.read->content.hash;
}

void DirtyPaths::sweep() {
  sweep_planned_ = false;
  std::erase_if(writes_,
                [this](const auto& dirty) { return is_in_index(dirty.first, dirty.second); });
}

}  // namespace syncline
