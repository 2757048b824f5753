// Connects the real ChangeDetector to a simulated node, as the daemon does to a real one.
#include <utility>

#include "node/folder/recovery/tree_origin.h"
#include "node/replica/base/path_table.h"
#include "tests/sim/node.h"

namespace syncline::sim {

FolderOptions Node::folder_options(const Folder::Identity& identity) {
  Process& p = *process_;
  const FolderId id = identity.folder;
  FolderOptions options;
  options.id = id;
  options.identity = identity;
  options.key = &world_.hash_key;
  options.queues = world_.conditions.queues;
  if (world_.conditions.windows != 0) options.attributes.owners = Owners::number;
  options.scan_backlog = [&p, id] {
    const core::PathTable* table = p.replica->path_table(id);
    return table ? table->scan_backlog() : 0;
  };
  options.is_busy = [&p, id] { return p.replica->is_busy(id); };
  options.forget_disk = [this, &p, id](const std::string& after, const CopyLookup& copy) {
    world_.safeguards.on_old_copy(number_);
    return p.replica->forget_disk(id, after, copy);
  };
  return options;
}

ChangeDetector* Node::detector_of(FolderId folder) const {
  return folder == kSessionFolder ? process_->session_detector.get() : process_->detector;
}

std::string Node::restore_report() {
  return process_->detector ? process_->detector->restores().problem(wall_ms()) : "";
}

void Node::open_folder() {
  Process& p = *process_;
  world_.watched_since_us.erase(number_);
  FolderOptions options = folder_options(folder_identity());
  p.detector = p.detectors
                   .emplace_back(std::make_unique<ChangeDetector>(
                       FolderContext{std::move(options), *p.scheduler, *p.index, *kv_,
                                     std::bind_front(&Node::tell, this)},
                       *p.platform))
                   .get();
  p.detector->start();
}

// Queues an event: the process may die in feed(), and must not do so inside the detector.
void Node::tell(Event event) {
  if (process_->events.empty()) later(0, [this] { feed_queued(); });
  process_->events.push_back(std::move(event));
}

static bool is_about_sessions(const Event& event) {
  const auto is = [](const auto& e) {
    if constexpr (requires { e.folder; }) return e.folder == kSessionFolder;
    return false;
  };
  return std::visit(is, event);
}

void Node::feed_queued() {
  while (process_ && !process_->events.empty()) {
    const Event event = std::move(process_->events.front());
    process_->events.pop_front();
    if (const auto* stop = std::get_if<FolderStopped>(&event); stop && detector_of(stop->folder)) {
      world_.safeguards.on_stopped(number_, *stop,
                                   origin_question(detector_of(stop->folder)->options()));
    }
    if (is_about_sessions(event)) {
      feed(event);
      continue;
    }
    note_event(event);
    const bool first_scan =
        std::holds_alternative<ScanFinished>(event) && !std::exchange(process_->scanned, true);
    feed(event);
    if (process_ && first_scan) network_.node_up(number_);
  }
}

// Records what the checkers need to know of an event.
void Node::note_event(const Event& event) {
  Process& p = *process_;
  if (const auto* observed = std::get_if<Observed>(&event)) {
    using Seen = Observation::State;
    const Observation& o = observed->observation;
    ++world_.stats.reads;
    if (o.written) p.closed.erase(o.path);
    if (o.state != Seen::unchanged) world_.last_activity_us = world_.queue.now_us();
    if (o.state == Seen::present || o.state == Seen::unchanged)
      world_.history.told(number_, o.path);
  } else if (const auto* changed = std::get_if<IgnoreChanged>(&event)) {
    const std::string& text = changed->rules->text();
    if (std::exchange(rules_text_, text) != text) rules_since_us_ = world_.queue.now_us();
    p.awaits_scan = true;
  } else if (std::holds_alternative<ScanFinished>(event)) {
    p.awaits_scan = false;
    world_.watched_since_us.try_emplace(number_, world_.queue.now_us());
    world_.history.mark_verified(number_);
  } else if (const auto* stopped = std::get_if<FolderStopped>(&event)) {
    if (!stopped->reason.empty()) world_.watched_since_us.erase(number_);
    // The administrator confirms at once that the folder was emptied on purpose.
    if (!p.paused && !given_up_ && stopped->reason.ends_with("--accept-deletions"))
      p.detector->resume(true);
    if (p.detector && stopped->reason == origin_question(p.detector->options()))
      answer_origin_question();
  }
}

void Node::notice(const std::vector<WatchEvent>& events) {
  if (!process_ || world_.queue.now_us() < events_lost_until_us_) return;
  for (const WatchEvent& event : events) {
    if (event.kind == WatchEvent::Kind::closed_write) process_->closed.insert(event.path);
    process_->platform->report(event, draw(world_.conditions.watch_us_max));
  }
}

void Node::lose_events(std::uint64_t ms) {
  events_lost_until_us_ = world_.queue.now_us() + ms * 1000;
  world_.queue.at(events_lost_until_us_, [this] { rescan(); });
}

void Node::order_read(const std::string& path, bool is_awaited) {
  std::function<void(bool)> done;
  if (is_awaited) done = [](bool) {};
  process_->replica->read_path(1, path, std::move(done), now());
  tell(Tick{});
}

void Node::rescan() {
  if (!process_) return;
  world_.trace(name_ + " scans its folder");
  process_->platform->report(watch_event(WatchEvent::Kind::rescan, "", true), 0);
}

void Node::read_everything() {
  if (!process_) return;
  for (const auto& [path, shown] : tree()) {
    WatchEvent event =
        watch_event(WatchEvent::Kind::attributes, path, shown.state.type == FileType::directory);
    event.writes_reported = false;
    process_->platform->report(std::move(event), 0);
  }
}

void Node::pause() {
  if (!linkable() || given_up_ || std::exchange(process_->paused, true)) return;
  process_->detector->pause();
  feed_queued();
}

void Node::unpause() {
  if (!process_ || !std::exchange(process_->paused, false)) return;
  process_->detector->resume(false);
  feed_queued();
}

bool Node::has_replaced_files() const {
  const auto open = process_->detector ? process_->detector->open() : nullptr;
  return open && open->folder->retired_count() > 0;
}

}  // namespace syncline::sim
