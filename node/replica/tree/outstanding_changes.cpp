#include "node/replica/tree/outstanding_changes.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kFailedPathsAtOnce = 8;
constexpr std::size_t kMaxAwaitedWriters = 32;
constexpr std::size_t kMaxGivenUpOfAWriter = 1024;
// How many attempts to fetch a file are awaited after its writer has reconnected. One is not
// enough, because it may have begun before the connection was up.
constexpr unsigned kAttemptsAfterReturn = 2;

OutstandingChanges::OutstandingChanges(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                                       const Retries& retries, Renames& renames)
    : folder_(folder), peers_(peers), tasks_(tasks), retries_(retries), renames_(renames) {
  // The queue does not list the paths that an earlier run has left unapplied.
  if (folder_.counts().pending > 0) unapplied_.overflow(ChangeSize::large);
}

// All changes of a path count as large once one of them is, because they finish together.
void OutstandingChanges::add(const std::string& path, std::uint64_t file_bytes, Version version) {
  ChangeSize size = size_of_change(file_bytes);
  if (size == ChangeSize::large)
    unapplied_.make_large(path);
  else
    size = unapplied_.size_of(unapplied_.last_ticket(path));
  unapplied_.add(++folder_.env.last_change, size, {path, folder_.now_ms(), std::move(version)});
}

void OutstandingChanges::on_entry(const std::string& path) {
  const bool is_behind = lacks_data(path);
  const PathEntry& entry = folder_.peek(path);
  unapplied_.finish(path, [&](ChangeTicket, const Version& version) {
    return !is_behind || (shows_version(entry) && version.origin <= origin_of(*entry.disk));
  });
  if (!is_behind || folder_.problems.is_stuck(path)) return;
  const Origin version = origin_of(*entry.live);
  const ChangeTicket last = unapplied_.last_ticket(path);
  if (last == 0 || unapplied_.goal(last).origin != version)
    add(path, entry.live->content.size, Version{version});
}

// True if the disk differs from the path's winning version by more than attributes. That includes a
// deleted path that is not on the disk, if a running task or rename is about to create it.
bool OutstandingChanges::lacks_data(const std::string& path) const {
  const PathEntry& entry = folder_.peek(path);
  if (entry.pending())
    return !(entry.live->revision && entry.disk &&
             same_data(entry.disk->state.content, entry.live->content));
  if (!has_tombstone(entry) || entry.held != Held::no) return false;
  if (renames_.covers(path)) return true;
  const auto creates = [](const Task& task) { return task.target.content.kind != Kind::deleted; };
  const auto task = tasks_.find(path);
  return (task != tasks_.end() && creates(task->second)) || any_task_below(tasks_, path, creates);
}

// True if requests should stop waiting for the path: `status` lists it as stuck, or an attempt has
// failed and the version's writer is disconnected.
bool OutstandingChanges::should_stop_waiting(const std::string& path,
                                             const Version& version) const {
  const unsigned failures = retries_.failures(path);
  const auto has_writer = [&] {
    return peers_.greeted(folder_.ledger.members.node_of(version.origin.dot.actor)) != nullptr;
  };
  if (!folder_.problems.is_stuck(path)) return failures > 0 && !has_writer();
  return failures >= version.failure_limit || !folder_.problems.is_unavailable(path) ||
         !has_writer();
}

void OutstandingChanges::give_up(const std::string& path, const Version& version) {
  const NodeId writer = folder_.ledger.members.node_of(version.origin.dot.actor);
  if (peers_.greeted(writer)) return;
  if (given_up_.size() >= kMaxAwaitedWriters && !given_up_.contains(writer))
    given_up_.erase(given_up_.begin());
  std::set<std::string>& paths = given_up_[writer];
  if (paths.size() < kMaxGivenUpOfAWriter) paths.insert(path);
}

// Makes requests wait again for the paths that were given up while their writer was disconnected.
void OutstandingChanges::await_returned_writers() {
  std::erase_if(given_up_, [this](const auto& entry) {
    const auto& [writer, paths] = entry;
    // Once the writer is back, barriers let its users' uploads continue on this server. The next
    // chunk of such an upload must not be appended to a missing or outdated file.
    const bool is_back = RULE(returned_writer_is_awaited, peers_.greeted(writer) != nullptr);
    if (!is_back) return false;
    if (paths.size() == kMaxGivenUpOfAWriter) unapplied_.overflow(ChangeSize::large);
    for (const std::string& path : paths) {
      if (!lacks_data(path)) continue;
      const Record live = *folder_.peek(path).live;
      add(path, live.content.size,
          Version{.origin = origin_of(live),
                  .failure_limit = retries_.failures(path) + kAttemptsAfterReturn});
    }
    return true;
  });
}

void OutstandingChanges::tick() {
  await_returned_writers();
  unapplied_.sweep([this](const auto& change) {
    if (!lacks_data(change.path)) return true;
    if (!should_stop_waiting(change.path, change.goal)) return false;
    give_up(change.path, change.goal);
    return true;
  });
  if (unapplied_.has_overflowed() && folder_.counts().pending <= folder_.problems.stuck_count())
    unapplied_.end_overflow();
}

Obstacle OutstandingChanges::unapplied(ClientRole role, ChangeTicket upto) const {
  return unapplied_.obstacle(role, upto, folder_.now_ms());
}

std::vector<std::string> OutstandingChanges::take_failed_paths() {
  std::vector<std::string> paths;
  std::size_t count = 0;
  for (const auto& [ticket, change] : unapplied_.of(ChangeSize::small)) {
    if (++count > kFailedPathsAtOnce) break;
    const unsigned failures = retries_.failures(change.path);
    if (ticket != unapplied_.first_ticket(change.path) || tasks_.contains(change.path)) continue;
    if (std::exchange(unapplied_.goal(ticket).failures, failures) < failures)
      paths.push_back(change.path);
  }
  return paths;
}

bool OutstandingChanges::has_unapplied(const std::string& path, ChangeTicket upto) const {
  if (unapplied_.concerns(path, upto)) return true;
  if (lacks_data(path)) return unapplied_.first_ticket(path) == 0;
  const PathEntry& entry = folder_.peek(path);
  return has_overflowed() && entry.live && entry.live->content.kind == Kind::directory;
}

bool OutstandingChanges::has_unapplied_from(const NodeId& writer, ChangeSize size,
                                            ChangeTicket upto) const {
  std::set<ActorId> others;  // the writers' ids already looked up, to save reads of the index
  for (const auto& [ticket, change] : unapplied_.of(size)) {
    if (ticket > upto) break;
    const ActorId& actor = change.goal.origin.dot.actor;
    if (others.insert(actor).second && folder_.ledger.members.node_of(actor) == writer) return true;
  }
  return false;
}

}  // namespace syncline::core
