// A node's second folder, which is disposable and holds session files (Conditions::sessions). It
// has a disk of its own, on which no operation fails.
#include "storage/folder/marker.h"
#include "tests/sim/node.h"

namespace syncline::sim {

static Folder::Identity sessions_identity() { return {folder_identity().cluster, kSessionFolder}; }

void Node::set_up_session_disk() {
  session_disk_ = std::make_unique<MemoryFileSystem>(disk_clock());
  const Status marked = create_marker(*session_disk_, sessions_identity());
  if (!marked) world_.violation("setup", marked.error().message);
  (void)session_disk_->sync_all();
}

void Node::open_session_folder() {
  Process& p = *process_;
  p.replica->set_disposable(kSessionFolder, true, now());
  FolderOptions options = folder_options(sessions_identity());
  options.is_disposable = [] { return true; };
  p.session_platform.emplace(*session_disk_, *p.scheduler);
  p.session_detector =
      std::make_unique<ChangeDetector>(FolderContext{std::move(options), *p.scheduler, *p.index,
                                                     *kv_, std::bind_front(&Node::tell, this)},
                                       *p.session_platform);
  p.session_detector->start();
}

void Node::sync_session_folder() {
  const auto open = process_->session_detector ? process_->session_detector->open() : nullptr;
  if (open && !open->folder->sync()) world_.violation("setup", "the sessions cannot be synced");
}

void Node::notice_sessions(const std::vector<WatchEvent>& events) {
  if (!process_) return;
  for (const WatchEvent& event : events)
    process_->session_platform->report(event, draw(world_.conditions.watch_us_max));
}

std::optional<std::string> Node::session(const std::string& name) {
  return session_disk_->app_read(name);
}

void Node::write_session(const std::string& name, const std::string& bytes) {
  if (!session(name)) notice_sessions({watch_event(WatchEvent::Kind::created, name)});
  session_disk_->app_write(name, bytes);
  notice_sessions({watch_event(WatchEvent::Kind::closed_write, name)});
}

void Node::touch_session(const std::string& name) {
  session_disk_->app_set_mtime(name, disk_clock()());
  notice_sessions({watch_event(WatchEvent::Kind::attributes, name)});
}

void Node::remove_session(const std::string& name) {
  session_disk_->app_remove(name);
  notice_sessions({watch_event(WatchEvent::Kind::vanished, name)});
}

}  // namespace syncline::sim
