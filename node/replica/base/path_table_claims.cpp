// The part of PathTable that grants claims. A *claim* is one job's exclusive right to a path.
#include "node/replica/base/path_table.h"
#include "protocol/check.h"
#include "protocol/subtree.h"

namespace syncline::core {

// The pause before a file that has a writer is read again. It doubles with each attempt.
constexpr std::uint64_t kFirstBusyPauseMs = 200, kMaxBusyPauseMs = 5'000;

// The *load* of a read estimates its cost from the file's size. With the limits below, each bulk
// priority runs up to 64 reads of small files at a time, or one of a large file. Uploads may have
// two large reads running, and still have capacity for small ones.
constexpr std::uint64_t kMaxReadLoad = 7 << 20, kMaxBulkLoad = 8 << 20, kMaxUploadLoad = 20 << 20;

std::uint64_t PathTable::load_of(const ReadRequest& request) const {
  const std::uint64_t least = kMaxBulkLoad / limits_.running_reads;
  // Reading only attributes is cheap, but every peer has to apply the resulting version, so such a
  // read counts twice. With 64 at a time instead of 32, the slowest uploads during a `chown -R`
  // took twice as long.
  if (request.only_attributes) return std::min(2 * least, kMaxReadLoad);
  // A small file is pushed whole, but enters the PushWindow only when its read ends. So its size
  // weighs more, or 64 thumbnails would overshoot that window many times over.
  const std::uint64_t bytes = request.file_bytes.value_or(0);
  const std::uint64_t load = size_of_change(bytes) == ChangeSize::small ? 8 * bytes : bytes / 2;
  return std::min(std::max(load, least), kMaxReadLoad);
}

bool PathTable::has_capacity(Priority priority, const PendingRead& read) const {
  const auto load = load_.find(priority);
  return load == load_.end() || load->second + load_of(read.request) <=
                                    (priority < Priority::bulk ? kMaxUploadLoad : kMaxBulkLoad);
}

PathTable::Step PathTable::step_of(std::string_view path) const {
  const auto found = claims_.find(path);
  return found == claims_.end() ? Step::idle : found->second.step;
}

std::vector<std::string> PathTable::claimed_below(const std::string& directory) const {
  std::vector<std::string> paths;
  if (claims_.contains(directory)) paths.push_back(directory);
  for (auto at = claims_.lower_bound(directory.empty() ? directory : directory + '/');
       at != claims_.end() && is_below(at->first, directory); ++at)
    paths.push_back(at->first);
  return paths;
}

bool PathTable::has_claims_before(const std::string& directory, ChangeTicket ticket) const {
  const auto is_older = [&](const Claim& claim) {
    return claims_.at(claim.owner).covers_upto < ticket;
  };
  if (const auto own = claims_.find(directory); own != claims_.end() && is_older(own->second))
    return true;
  for (auto at = claims_.lower_bound(directory.empty() ? directory : directory + '/');
       at != claims_.end() && is_below(at->first, directory); ++at) {
    if (is_older(at->second)) return true;
  }
  return false;
}

// Returns the claimed path that keeps a job from claiming these two paths, or null.
const std::string* PathTable::blocker_of(std::string_view path, std::string_view old_name) const {
  for (const std::string_view wanted : {path, old_name}) {
    for (auto at = wanted; !at.empty(); at = parent_path(at)) {
      const auto found = claims_.find(at);
      if (found != claims_.end() && (at == wanted || found->second.covers_subtree))
        return &found->first;
    }
  }
  return nullptr;
}

// No claim is granted below one that covers its subtree. So a job waits only for older ones, and
// waits cannot form a cycle.
bool PathTable::has_older_claims_below(const Claim& claim) const {
  for (const std::string* top : {&claim.owner, &claim.old_name}) {
    if (top->empty() || !claim.covers_subtree) continue;
    for (auto at = claims_.lower_bound(*top + '/');
         at != claims_.end() && is_below(at->first, *top); ++at) {
      if (at->second.owner != claim.owner) return true;
    }
  }
  return false;
}

PathTable::Claim& PathTable::claim(Step step, const std::string& path, std::string_view old_name,
                                   bool covers_subtree) {
  if (!old_name.empty()) claims_.emplace(old_name, Claim{step, path, "", covers_subtree});
  const auto [at, is_new] =
      claims_.emplace(path, Claim{step, path, std::string(old_name), covers_subtree});
  CHECK(is_new, path);
  at->second.covers_upto = env_.last_change;
  at->second.since_ms = env_.now.mono_ms;
  at->second.has_begun = !has_older_claims_below(at->second);
  return at->second;
}

void PathTable::release_one(const std::string& path) {
  const auto ended = claims_.extract(path);
  for (std::string& parked : ended.mapped().parked)
    env_.post(folder_, std::move(parked), PathUnblocked{});
  for (auto above = parent_path(path); !above.empty(); above = parent_path(above)) {
    const auto found = claims_.find(above);
    if (found == claims_.end() || found->second.owner == ended.mapped().owner) continue;
    Claim& waiting = claims_.at(found->second.owner);
    if (waiting.has_begun || has_older_claims_below(waiting)) continue;
    waiting.has_begun = true;
    env_.post(folder_, waiting.owner, PathUnblocked{.is_read = waiting.step == Step::reading});
  }
}

void PathTable::release(const std::string& path) {
  if (const std::string old_name = claims_.at(path).old_name; !old_name.empty())
    release_one(old_name);
  release_one(path);
}

bool PathTable::begin_apply(const std::string& path, const std::string& moved_from,
                            bool keeps_directory) {
  if (const auto own = claims_.find(path);
      own != claims_.end() && own->second.step == Step::applying && own->second.owner == path)
    return own->second.has_begun;
  const std::string* blocker = blocker_of(path, moved_from);
  if (!blocker) return claim(Step::applying, path, moved_from, !keeps_directory).has_begun;
  claims_.at(*blocker).parked.push_back(path);
  return false;
}

void PathTable::end_apply(const std::string& path) {
  const auto own = claims_.find(path);
  if (own != claims_.end() && own->second.step == Step::applying && own->second.owner == path)
    release(path);
}

bool PathTable::begin_read(const std::string& path, Priority priority) {
  auto read = std::make_unique<PendingRead>(take(waiting_.find(path)));
  ReadRequest& request = read->request;
  if (usable_old_name(request).empty()) request.moved_from.clear();
  read->priority = priority;
  load_[priority] += load_of(request);
  ++running_reads_;
  const bool covers_subtree = read->claims_subtree || known_kind(request.path) != Kind::directory;
  read->claims_subtree = covers_subtree;
  Claim& own = claim(Step::reading, request.path, request.moved_from, covers_subtree);
  own.read = std::move(read);
  return own.has_begun;
}

const PendingRead* PathTable::read_at(const std::string& path) const {
  const auto own = claims_.find(path);
  return own == claims_.end() ? nullptr : own->second.read.get();
}

void PathTable::begin_publishing(const std::string& path) {
  Claim& own = claims_.at(path);
  own.step = Step::publishing;
  load_[own.read->priority] -= load_of(own.read->request);
  ++publishing_;
}

void PathTable::begin_removing(const std::string& path) {
  begin_publishing(path);
  claims_.at(path).is_removing = true;
  ++removing_;
}

// Returns a new attempt for a *read* (a check of a path for local changes) that could not publish
// its file. The callbacks are not carried over, because end_read() has already answered them.
static PendingRead repetition_of(PendingRead&& read, bool was_busy, std::uint64_t now_ms) {
  PendingRead again{std::move(read.request), ReadCause::watcher, now_ms};
  again.request.scan_generation = 0;
  again.reported = read.reported;
  again.since_ms = read.busy_reads > 0 ? read.since_ms : now_ms;
  if (was_busy) {
    again.due_ms += std::min(kFirstBusyPauseMs << std::min(read.busy_reads, 8U), kMaxBusyPauseMs);
    again.busy_reads = read.busy_reads + 1;
  } else {
    again.request.force = true;
    again.request.only_attributes = false;
  }
  return again;
}

PendingRead PathTable::release_read(const std::string& path) {
  Claim& own = claims_.at(path);
  PendingRead read = std::move(*own.read);
  if (own.step == Step::publishing) {
    --publishing_;
  } else {
    load_[read.priority] -= load_of(read.request);
  }
  removing_ -= own.is_removing;
  --running_reads_;
  read_ended_ms_[read.priority] = env_.now.mono_ms;
  release(path);
  return read;
}

void PathTable::postpone_read(const std::string& path, std::uint64_t due_ms) {
  PendingRead read = release_read(path);
  scan_backlog_ -= std::exchange(read.is_of_scan, false);
  read.request.missing = true;
  read.due_ms = due_ms;
  read.delay = Delay::none;
  read.is_expedited = true;
  put_back(std::move(read));
  changes_.finish(path, [](ChangeTicket, Change& each) { return each.kind != ChangeKind::scan; });
  postponed_.insert(path);
}

bool PathTable::has_postponed_read(ChangeTicket upto, const std::string& path) {
  for (auto at = postponed_.begin(); at != postponed_.end();) {
    const PendingRead* read = read_at(*at) ? read_at(*at) : waiting(*at);
    if (read && read->ticket <= upto && is_at_or_below(*at, path)) return true;
    at = read ? std::next(at) : postponed_.erase(at);
  }
  return false;
}

bool PathTable::end_read(const Observation& seen, ReadEnd end) {
  const ChangeTicket upto = claims_.at(seen.path).covers_upto;
  PendingRead read = release_read(seen.path);
  if (end == ReadEnd::stale) {
    read.claims_subtree = true;
    put_back(std::move(read));
    return false;
  }
  postponed_.erase(seen.path);
  scan_backlog_ -= read.is_of_scan;
  for (PendingRead::Callback& callback : read.callbacks) {
    Observation result = seen;
    if (end != ReadEnd::done) result.state = Observation::State::busy;
    env_.post(folder_, seen.path,
              ReadAnswered{std::bind_front(std::move(callback), std::move(result))});
  }
  if (end == ReadEnd::busy || end == ReadEnd::outdated) {
    PendingRead again = repetition_of(std::move(read), end == ReadEnd::busy, env_.now.mono_ms);
    again.ticket = ++env_.last_change;
    put_back(std::move(again));
  }
  return end_changes(seen.path, upto, end);
}

}  // namespace syncline::core
