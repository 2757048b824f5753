#include "node/replica/tree/outstanding_changes.h"

#include "protocol/rule.h"

namespace syncline::core {

// After this many further looks, the Observer has its reasons not to publish what is there.
constexpr unsigned kMaxLooksAtUnpublished = 4;
constexpr std::size_t kLookedAtOnce = 8;
constexpr std::size_t kMaxAwaitedWriters = 32;
constexpr std::size_t kMaxGivenUpOfAWriter = 1024;
constexpr unsigned kAttemptsAfterReturn = 2;  // the first may have begun before the link

OutstandingChanges::OutstandingChanges(FolderScope& folder, const Peers& peers, const Tasks& tasks,
                                       const Observer& observer, const Retries& retries,
                                       Renames& renames)
    : folder_(folder),
      peers_(peers),
      tasks_(tasks),
      observer_(observer),
      retries_(retries),
      renames_(renames) {
  // The queue does not have what was pending before this start.
  if (folder_.counts().pending > 0) unapplied_.overflow(ChangeSize::large);
}

// A change that comes after a large one at the same path cannot end before it.
template <class Goal>
static void add_change(ChangeQueue<Goal>& queue, Env& env, const std::string& path,
                       std::uint64_t file_bytes, Goal goal) {
  ChangeSize size = size_of_change(file_bytes);
  if (size == ChangeSize::large)
    queue.make_large(path);
  else
    size = queue.size_of(queue.last_ticket(path));
  queue.add(++env.last_change, size, {path, env.now.mono_ms, std::move(goal)});
}

bool OutstandingChanges::is_in_index(const std::string& path, const Content& content) const {
  const PathEntry& entry = folder_.peek(path);
  return same_data(entry.disk ? entry.disk->state.content : Content{}, content);
}

void OutstandingChanges::on_look(const Observation& seen) {
  const std::string& path = seen.path;
  const Content& content = seen.disk.content;
  const bool is_conclusive =
      seen.state == Seen::present || seen.state == Seen::unchanged || seen.state == Seen::absent;
  if (!is_conclusive || is_in_index(path, content) || folder_.problems.has_problem(path) ||
      folder_.policy.ignores(seen, folder_.get(path))) {
    if (!observer_.is_publishing(path))
      return unpublished_.finish(path, [](ChangeTicket, const SeenData&) { return true; });
  } else if (const ChangeTicket last = unpublished_.last_ticket(path);
             last == 0 || !same_data(unpublished_.goal(last).content, content)) {
    add_change(unpublished_, folder_.env, path, content.size, SeenData{content});
  }
  unpublished_.finish(path, [](ChangeTicket, SeenData& data) {
    data.is_looking = false;
    return data.looks >= kMaxLooksAtUnpublished;
  });
}

void OutstandingChanges::on_entry(const std::string& path) {
  ChangeTicket published = 0;
  unpublished_.finish(path, [&](ChangeTicket ticket, const SeenData& data) {
    if (is_in_index(path, data.content)) published = ticket;
    return false;
  });
  unpublished_.finish(path,
                      [&](ChangeTicket ticket, const SeenData&) { return ticket <= published; });

  const bool is_behind = lacks_data(path);
  const PathEntry& entry = folder_.peek(path);
  unapplied_.finish(path, [&](ChangeTicket, const Version& version) {
    return !is_behind || (shows_version(entry) && version.origin <= origin_of(*entry.disk));
  });
  if (!is_behind || folder_.problems.is_stuck(path)) return;
  const Origin version = origin_of(*entry.live);
  const ChangeTicket last = unapplied_.last_ticket(path);
  if (last == 0 || unapplied_.goal(last).origin != version)
    add_change(unapplied_, folder_.env, path, entry.live->content.size, Version{version});
}

// A deleted path that is not on disk may still appear: an older version may be on its way there.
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

// Nobody waits for a path that `status` lists as stuck, or for bytes that left with their writer.
bool OutstandingChanges::is_hopeless(const std::string& path, const Version& version) const {
  const unsigned failures = retries_.failures(path);
  const auto has_writer = [&] {
    return peers_.greeted(folder_.ledger.members.node_of(version.origin.dot.actor)) != nullptr;
  };
  if (!folder_.problems.is_stuck(path)) return failures > 0 && !has_writer();
  return failures >= version.hope_below || !folder_.problems.is_sourceless(path) || !has_writer();
}

void OutstandingChanges::give_up(const std::string& path, const Version& version) {
  const NodeId writer = folder_.ledger.members.node_of(version.origin.dot.actor);
  if (peers_.greeted(writer)) return;
  if (given_up_.size() >= kMaxAwaitedWriters && !given_up_.contains(writer))
    given_up_.erase(given_up_.begin());
  std::set<std::string>& paths = given_up_[writer];
  if (paths.size() < kMaxGivenUpOfAWriter) paths.insert(path);
}

// A writer that is back vouches for its uploads again, and their next chunks need these files.
void OutstandingChanges::await_returned_writers() {
  std::erase_if(given_up_, [this](const auto& entry) {
    const auto& [writer, paths] = entry;
    if (!RULE(returned_writer_is_awaited, peers_.greeted(writer) != nullptr)) return false;
    if (paths.size() == kMaxGivenUpOfAWriter) unapplied_.overflow(ChangeSize::large);
    for (const std::string& path : paths) {
      if (!lacks_data(path)) continue;
      const Record live = *folder_.peek(path).live;
      add_change(unapplied_, folder_.env, path, live.content.size,
                 Version{.origin = origin_of(live),
                         .hope_below = retries_.failures(path) + kAttemptsAfterReturn});
    }
    return true;
  });
}

void OutstandingChanges::tick() {
  await_returned_writers();
  unpublished_.sweep([this](const auto& change) {
    return folder_.stopped() || is_in_index(change.path, change.goal.content);
  });
  if (unpublished_.has_overflowed() && unpublished_.of(ChangeSize::small).empty() &&
      !observer_.is_publishing())
    unpublished_.end_overflow();
  unapplied_.sweep([this](const auto& change) {
    if (!lacks_data(change.path)) return true;
    if (!is_hopeless(change.path, change.goal)) return false;
    give_up(change.path, change.goal);
    return true;
  });
  if (unapplied_.has_overflowed() && folder_.counts().pending <= folder_.problems.stuck_count())
    unapplied_.end_overflow();
}

Obstacle OutstandingChanges::unpublished(ClientRole role, ChangeTicket upto) const {
  return unpublished_.obstacle(role, upto, folder_.now_ms());
}

Obstacle OutstandingChanges::unapplied(ClientRole role, ChangeTicket upto) const {
  return unapplied_.obstacle(role, upto, folder_.now_ms());
}

std::vector<std::string> OutstandingChanges::take_paths_to_look_at(ClientRole role,
                                                                   ChangeTicket upto) {
  std::vector<std::string> paths;
  for (const ChangeSize size : kChangeSizes) {
    std::size_t count = 0;
    for (const auto& [ticket, change] : unpublished_.of(size)) {
      if (!waits_for(role, size) || ticket > upto || ++count > kLookedAtOnce) break;
      if (change.goal.is_looking || observer_.is_busy(change.path) ||
          ticket != unpublished_.first_ticket(change.path))
        continue;
      SeenData& data = unpublished_.goal(ticket);
      data.is_looking = true;
      ++data.looks;
      paths.push_back(change.path);
    }
  }
  return paths;
}

std::vector<std::string> OutstandingChanges::take_failed_paths() {
  std::vector<std::string> paths;
  std::size_t count = 0;
  for (const auto& [ticket, change] : unapplied_.of(ChangeSize::small)) {
    if (++count > kLookedAtOnce) break;
    const unsigned failures = retries_.failures(change.path);
    if (ticket != unapplied_.first_ticket(change.path) || observer_.is_busy(change.path)) continue;
    if (std::exchange(unapplied_.goal(ticket).failures, failures) < failures)
      paths.push_back(change.path);
  }
  return paths;
}

bool OutstandingChanges::has_unpublished(const std::string& path, ChangeTicket upto) const {
  return unpublished_.concerns(path, upto);
}

bool OutstandingChanges::has_unapplied(const std::string& path, ChangeTicket upto) const {
  if (unapplied_.concerns(path, upto)) return true;
  if (lacks_data(path)) return unapplied_.first_ticket(path) == 0;
  const PathEntry& entry = folder_.peek(path);
  return has_overflowed() && entry.live && entry.live->content.kind == Kind::directory;
}

bool OutstandingChanges::has_unapplied_from(const NodeId& writer, ChangeSize size,
                                            ChangeTicket upto) const {
  std::set<ActorId> others;  // saves a read of the index for each change
  for (const auto& [ticket, change] : unapplied_.of(size)) {
    if (ticket > upto) break;
    const ActorId& actor = change.goal.origin.dot.actor;
    if (others.insert(actor).second && folder_.ledger.members.node_of(actor) == writer) return true;
  }
  return false;
}

}  // namespace syncline::core
