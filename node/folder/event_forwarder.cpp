#include "node/folder/event_forwarder.h"

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/watch/spellings.h"

namespace syncline {

namespace {

using EventKind = WatchEvent::Kind;

constexpr std::uint64_t kRemovalKeptMs = 60'000;

// The clock of the folder's disk, in milliseconds since 1970.
std::uint64_t wall_ms(FileSystem& disk) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(disk.now_ns(), 0) / 1'000'000);
}

std::string removals_key(FolderId folder) { return "removals/" + std::to_string(folder); }

// Adds the file's size to the event. The size decides how urgently the file is read, and whether
// users' requests on other servers wait for it.
void measure(FileSystem& disk, WatchEvent& event, const WatchEvent* next) {
  const bool brings_file = event.kind == EventKind::created || event.kind == EventKind::arrived ||
                           event.kind == EventKind::closed_write || event.kind == EventKind::moved;
  if (!brings_file || event.directory) return;
  if (event.kind == EventKind::created && next && next->kind == EventKind::modified &&
      next->path == event.path) {
    event.file_bytes = 0;  // the file is still being written, and is measured when it is closed
  } else if (const auto stat = disk.stat(event.path); stat && stat->type == FileType::file) {
    event.file_bytes = stat->fingerprint.size;
  }
}

}  // namespace

void EventForwarder::complete(const OpenFolder& folder, std::vector<WatchEvent>& events) {
  const FolderId id = context_.options.id;
  // The events of a burst mostly follow each other in one directory, which is then opened once.
  const auto hold = folder.fs->hold_directories();
  for (std::size_t at = 0, count = events.size(); at < count; ++at) {
    WatchEvent& event = events[at];
    if (at > 0 && parent_path(event.path) != parent_path(events[at - 1].path)) hold->renew();
    measure(*folder.fs, event, at + 1 < count ? &events[at + 1] : nullptr);
    removals_->on_event(event, wall_ms(*folder.fs));
    if (event.kind != EventKind::vanished && event.kind != EventKind::moved) continue;
    // Windows may report a removed name as the application spelled it, which can differ in case
    // from the name in the index. So the removal is also reported for each spelling that the index
    // has.
    if (!folder.folder->traits().windows_names) continue;
    const std::string gone = event.kind == EventKind::moved ? event.from : event.path;
    if (const PathEntry* entry = context_.index.peek(id, gone);
        entry && entry->disk && entry->disk->state.present())
      continue;
    WatchEvent other{EventKind::vanished, {}, {}, event.directory, event.subtree, {}};
    for (const std::string& path : known_spellings(context_.index, id, gone)) {
      other.path = path;
      events.push_back(other);
    }
  }
}

void EventForwarder::send() {
  std::vector<WatchEvent> events = std::exchange(events_, {});
  if (events.empty() || untaken_ > limits::debounce_queue_paths) return;
  if (const auto folder = context_.options.slot->get()) complete(*folder, events);
  untaken_ += events.size();
  // From now on, events are dropped until the replica catches up. A full scan makes up for them.
  if (untaken_ > limits::debounce_queue_paths)
    events.push_back({EventKind::rescan, {}, {}, true, true, {}});
  context_.tell(PathsChanged{context_.options.id, std::move(events)});
}

void EventForwarder::save_removals() {
  constexpr std::size_t kMaxSavedBytes = 16 << 20;
  Writer out;
  for (const std::string& path : removals_->outermost())
    if (path.size() <= limits::path_bytes && out.data().size() < kMaxSavedBytes) out.bytes(path);
  if (!out.data().empty()) context_.index.put_meta(removals_key(context_.options.id), out.data());
}

void EventForwarder::load_removals(FileSystem& disk) {
  const std::string key = removals_key(context_.options.id);
  const auto saved = context_.index.meta(key);
  if (!saved) return;
  const std::uint64_t now_ms = wall_ms(disk);
  for (Reader in(*saved); in.ok() && in.left() > 0;)
    removals_->add_earlier(std::string(in.bytes(limits::path_bytes)), now_ms);
  context_.index.drop_meta(key);
}

void EventForwarder::forget_old_removals() {
  const auto folder = context_.options.slot->get();
  if (!folder) return;
  const std::uint64_t now_ms = wall_ms(*folder->fs);
  forget_removals_until(now_ms - std::min(now_ms, kRemovalKeptMs));
}

void EventForwarder::forget_removals_until(std::uint64_t ms) {
  if (removals_->forget_until(ms))
    context_.scheduler.next_turn([this, ms] { forget_removals_until(ms); });
}

}  // namespace syncline
