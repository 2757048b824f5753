#include "node/folder/read_runner.h"

#include <spdlog/spdlog.h>

#include <cstdlib>

#include "protocol/rule.h"

namespace syncline {

namespace {

using State = Observation::State;

constexpr std::size_t kProblemPathsMax = 1000;  // the replica lists no more problems than this
// Without file leases, a file that was not closed counts as complete after this long without a
// change.
constexpr std::int64_t kWriterTimeoutNs = 10'000'000'000;

Observation read_path(const OpenFolder& open, const ReadOrder& order,
                      const OnHashed& on_hashed = {}) {
  const ReadRequest& request = order.request;
  Observation seen;
  if (!request.moved_from.empty()) {
    DiskState known = order.known;
    if (request.force) known.fingerprint = {};  // matches no file, which forces hashing
    seen = open.folder->observe_moved(request.path, request.moved_from, known);
  } else {
    const Reading reading = request.only_attributes                  ? Reading::attributes
                            : request.file && !order.known.present() ? Reading::new_file
                            : request.force                          ? Reading::always
                                                                     : Reading::if_changed;
    seen = open.folder->observe(request.path, order.known, reading, on_hashed);
  }
  if (may_be_half_written(*open.fs, request, order.known, seen)) seen.state = State::busy;
  // A close without a reported write comes from touch(1), and is not a write, unless the bytes have
  // changed, as they can through mmap().
  const bool has_same_bytes =
      order.known.present() && order.known.content.hash == seen.disk.content.hash;
  seen.written = request.closed && (request.modified || !has_same_bytes) &&
                 (seen.state == State::present || seen.state == State::absent);
  return seen;
}

Observation read_metered(const OpenFolder& open, const ReadOrder& order, ScanMeter& meter) {
  std::uint64_t hashed = 0;
  Observation seen = read_path(open, order, [&](std::uint64_t bytes) {
    hashed += bytes;
    meter.running_bytes += bytes;
    return true;
  });
  meter.running_bytes -= hashed;
  meter.ended_bytes += seen.state == State::present ? seen.read_bytes : hashed;
  return seen;
}

bool can_share_walk(const Observation& previous, const ReadRequest& next) {
  return previous.read_bytes <= limits::inline_content_bytes && next.moved_from.empty() &&
         parent_path(previous.path) == parent_path(next.path);
}

bool keeps_known_hash(const ReadOrder& order, const Observation& seen) {
  return order.request.only_attributes && seen.read_bytes == 0 && seen.state == State::present &&
         seen.disk.content.kind == Kind::file;
}

}  // namespace

struct ReadRunner::Batch {
  std::shared_ptr<OpenFolder> folder;
  std::vector<ReadOrder> orders;
  bool absences_unverified = false;
  std::shared_ptr<ScanMeter> meter{};
  std::vector<Observation> results{};
  // If a path was found missing: whether the folder's marker file still existed afterwards. If the
  // marker was known to be gone before, this only says that the folder's directory is still in
  // place.
  bool is_folder_there = true;
};

bool may_be_half_written(FileSystem& fs, const ReadRequest& request, const DiskState& known,
                         const Observation& seen) {
  if (!seen.unguarded || request.closed || request.whole || seen.state != State::present)
    return false;
  if (known.present() && known.content.hash == seen.disk.content.hash) return false;
  return std::abs(fs.now_ns() - seen.disk.fingerprint.ctime_ns) < kWriterTimeoutNs;
}

void refuse_reads(const ReadPaths& reads, const std::function<void(Event)>& tell) {
  for (const ReadOrder& order : reads.orders) {
    Observation unknown;
    unknown.state = State::busy;
    unknown.path = order.request.path;
    tell(Observed{reads.folder, std::move(unknown)});
  }
}

ReadRunner::ReadRunner(const FolderContext& context, const FolderCondition& condition,
                       std::shared_ptr<const Removals> removals, Listener listener)
    : context_(context),
      condition_(condition),
      removals_(std::move(removals)),
      listener_(std::move(listener)),
      hard_links_(context, [this](const std::string& path) {
        const WatchEvent event{WatchEvent::Kind::attributes, path, {}, false, false, {}};
        context_.tell(PathsChanged{context_.options.id, {event}});
      }) {}

void ReadRunner::start(std::shared_ptr<OpenFolder> folder, ReadPaths reads,
                       std::shared_ptr<ScanMeter> meter) {
  // Hash the file if the watcher may have missed a write to it. If the index got the new ctime with
  // the old hash, the coming scan would take the file for unchanged.
  for (ReadOrder& order : reads.orders)
    order.request.only_attributes &= !condition_.unverified.covers(order.request.path);
  const auto batch =
      std::make_shared<Batch>(Batch{std::move(folder), std::move(reads.orders),
                                    condition_.absences_unverified, std::move(meter)});
  context_.scheduler.run(
      batch->orders.front().request.path, reads.priority,
      [batch] {
        run(*batch);
        return true;
      },
      [this, batch](bool) { finish(*batch); });
}

// Runs on a worker.
void ReadRunner::run(Batch& batch) {
  // Each directory of a path is checked on the way, which costs more than reading a small file. So
  // small files that follow each other in one directory share that walk.
  const auto hold = batch.folder->fs->hold_directories();
  for (const ReadOrder& order : batch.orders) {
    if (!batch.results.empty() && !can_share_walk(batch.results.back(), order.request))
      hold->renew();
    const bool is_metered = batch.meter && order.request.scan_generation != 0;
    batch.results.push_back(is_metered ? read_metered(*batch.folder, order, *batch.meter)
                                       : read_path(*batch.folder, order));
  }
  hold->renew();
  if (std::ranges::count(batch.results, State::absent, &Observation::state) == 0) return;
  batch.is_folder_there = batch.absences_unverified
                              ? batch.folder->fs->check_root().has_value()
                              : batch.folder->folder->check_marker().has_value();
}

void ReadRunner::finish(Batch& batch) {
  // The folder was closed or reopened during the reads, so the results may be of another directory.
  if (context_.options.slot->get() != batch.folder)
    return refuse_reads({context_.options.id, {}, std::move(batch.orders)}, context_.tell);
  std::optional<bool> is_drained;
  for (std::size_t at = 0; at < batch.orders.size(); ++at) {
    const ReadOrder& order = batch.orders[at];
    Observation& seen = batch.results[at];
    if (seen.state == State::busy && seen.unguarded) do_without_leases();
    // Only a change of attributes was reported, so the read has not hashed the file. But the new
    // ctime may stem from a write whose event is still queued. The replica must get that event
    // before this result, or it would miss the write.
    if (RULE(unread_file_awaits_events, keeps_known_hash(order, seen))) {
      if (!is_drained) is_drained = listener_.drain_events();
      if (!*is_drained) seen.state = State::busy;
    }
    // The read found a file gone before the watcher reported that, so fetch the event with the real
    // time. If the deletion got the time of an older event, restoring the folder to a time between
    // the two would not bring the file back.
    if (RULE(removal_awaits_its_event, !is_drained && seen.state == State::absent &&
                                           order.known.present() &&
                                           (removals_->is_time_inferred(seen.path) ||
                                            context_.index.is_recovering(context_.options.id))))
      is_drained = listener_.drain_events();
    // While the marker is missing, only the full scan that began after its loss may report
    // deletions, because that scan checks that not too many files are gone.
    const bool is_of_scan = order.request.scan_generation == condition_.scan_generation;
    const bool is_verified = seen.state != State::absent ||
                             (batch.is_folder_there && (!batch.absences_unverified || is_of_scan));
    const bool is_deletion = order.known.present() && order.request.moved_from.empty();
    if (!is_verified && (is_deletion || !condition_.absences_unverified))
      listener_.absence_unverified(order.is_reported || is_of_scan);
    report(order, std::move(seen), is_verified || !is_deletion);
  }
}

void ReadRunner::report(const ReadOrder& order, Observation seen, bool is_verified) {
  const ReadRequest& request = order.request;
  note_step_back(order.known, seen);
  find_closed_directory(seen);
  if (seen.state == State::busy) {
    spdlog::debug("{}: waits: {}", context_.options.shown(request.path),
                  text_of(PathReason::open_for_writing).name);
  } else if (is_verified) {
    note_problem(seen);
    if (request.path == kIgnoreFile) listener_.ignore_file_touched();
    // Have the file's other hard links read, too. Those reads have neither `force` nor
    // `only_attributes`, so they do not trigger each other endlessly.
    const DiskState& known = request.moved_from.empty() ? order.known : DiskState{};
    if (seen.links > 1 && (request.force || request.only_attributes) &&
        known.content != seen.disk.content)
      hard_links_.on_changed(seen, known);
  }
  if (seen.state == State::absent)
    seen.removed_ms = removal_time(seen.path);
  else if (!seen.vacated.empty())
    seen.removed_ms = removal_time(seen.vacated);
  if (is_verified) missed.on_read(order, seen);
  context_.tell(Observed{context_.options.id, std::move(seen), !is_verified});
}

// After a power loss, the replica fetches a missing file again unless its removal has a time. So it
// gets one only if the deletion is certain. An ended session must never come back.
std::optional<std::uint64_t> ReadRunner::removal_time(const std::string& path) const {
  const FolderOptions& options = context_.options;
  if (!context_.index.is_recovering(options.id) || removals_->contains(path))
    return removals_->time_of(path);
  if (!listener_.accepts_deletions() && !options.is_disposable()) return std::nullopt;
  const std::int64_t now_ns = options.slot->get()->fs->now_ns();
  return static_cast<std::uint64_t>(std::max<std::int64_t>(now_ns, 0) / 1'000'000);
}

void ReadRunner::note_step_back(const DiskState& known, const Observation& seen) {
  if (known.content.kind != Kind::file) return;
  const Fingerprint& found = seen.disk.fingerprint;
  if (seen.state == State::absent) {
    if (const auto ms = removals_->time_of(seen.path)) listener_.stepped_back(*ms);
  } else if (seen.state == State::present && found.mtime_ns < known.fingerprint.mtime_ns &&
             found.ctime_ns > 0) {
    listener_.stepped_back(static_cast<std::uint64_t>(found.ctime_ns / 1'000'000));
  }
}

// This looks at the disk again, because the event of a chown that has opened the directory may have
// passed already. Every later event reaches the replica after this observation.
void ReadRunner::find_closed_directory(Observation& seen) {
  const bool is_private = seen.problem_kind == ProblemKind::private_directory;
  if (!is_private && seen.problem_kind != ProblemKind::permission_denied) return;
  const auto folder = context_.options.slot->get();
  if (!folder) return;
  if (is_private)
    seen.private_directory = folder->fs->private_directory_at(seen.path);
  else if (seen.type == FileType::other)
    seen.is_in_closed_directory = folder->fs->denies_search(parent_path(seen.path));
}

void ReadRunner::note_problem(const Observation& seen) {
  if (seen.state == State::failed || seen.state == State::unsupported) unread_.add(seen.path);
  if (seen.problem.empty())
    problem_paths_.erase(seen.path);
  else if (problem_paths_.size() < kProblemPathsMax)
    problem_paths_.insert(seen.private_directory.empty() ? seen.path : seen.private_directory);
}

Observation ReadRunner::on_problem(ScanProblem problem) {
  Observation seen;
  seen.state = problem.unreadable ? State::failed : State::unsupported;
  seen.path = std::move(problem.path);
  seen.problem = std::move(problem.reason);
  seen.problem_kind = problem.kind;
  if (problem.is_unlistable) seen.type = FileType::directory;
  find_closed_directory(seen);
  note_problem(seen);
  if (seen.path == kIgnoreFile) listener_.ignore_file_touched();
  return seen;
}

std::vector<ReadRequest> ReadRunner::problems_to_retry() const {
  std::vector<ReadRequest> requests;
  for (const std::string& path : problem_paths_) requests.push_back({.path = path, .force = true});
  return requests;
}

void ReadRunner::prepare_scan_reads(std::vector<ReadRequest>& reads, bool trusts_watcher) const {
  for (ReadRequest& read : reads) {
    read.scan_generation = condition_.scan_generation;
    read.only_attributes = read.only_attributes && trusts_watcher &&
                           !condition_.unverified.covers(read.path) && !unread_.covers(read.path);
  }
}

void ReadRunner::do_without_leases() {
  if (!std::exchange(has_leases_, false)) return;
  spdlog::warn(
      "{}: without CAP_LEASE, Syncline cannot tell whether a file is being written: it syncs a "
      "file when that is closed, or has not changed for {} s",
      context_.options.path, kWriterTimeoutNs / 1'000'000'000);
}

}  // namespace syncline
