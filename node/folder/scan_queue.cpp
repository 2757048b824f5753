#include "node/folder/scan_queue.h"

#include <algorithm>

#include "protocol/rule.h"
#include "protocol/subtree.h"

namespace syncline {

namespace {
constexpr std::chrono::milliseconds kIndexRetry{100};
}  // namespace

struct ScanQueue::Scan {
  Scan(Request r, Kv& kv) : request(std::move(r)), index(kv) {}
  const Request request;
  const IndexReader index;
  std::optional<Scanner> scanner;  // set once the scan may start
  bool scheduled = false;  // a slice or the start is in progress, and its callback is awaited
};

void ScanQueue::add(Request request) {
  if (waiting_.size() >= context_.options.queues.queued_scans)
    request.subtree = request.moved_from = "";
  const bool is_covered = std::ranges::any_of(waiting_, [&](const Request& waiting) {
    return (waiting.subtree.empty() || waiting.subtree == request.subtree) &&
           waiting.accept_deletions == request.accept_deletions;
  });
  const std::string old_name = request.moved_from;
  if (is_covered && old_name.empty()) return;
  if (!is_covered) waiting_.push_back(std::move(request));
  // Scan a renamed directory's new name before its old name and its old parents. Otherwise its
  // files would be published as deleted first, and the peers could not move their copies.
  const auto may_stay_ahead = [&](const Request& r) {
    const bool is_old_parent =
        !r.subtree.empty() && r.moved_from.empty() && is_below(old_name, r.subtree);
    return !is_at_or_below(r.subtree, old_name) && !is_old_parent;
  };
  if (!old_name.empty()) {
    if (current_ && !may_stay_ahead(current_->request))
      waiting_.push_front(std::exchange(current_, nullptr)->request);
    std::ranges::stable_partition(waiting_, may_stay_ahead);
  }
  advance();
}

void ScanQueue::cancel() {
  waiting_.clear();
  current_.reset();
}

void ScanQueue::advance() {
  if (empty()) return;
  if (!current_) {
    current_ = std::make_shared<Scan>(std::move(waiting_.front()), context_.kv);
    waiting_.pop_front();
  }
  if (current_->scheduled ||
      context_.options.scan_backlog() >= context_.options.queues.scan_backlog)
    return;
  if (current_->scanner) return run_slice();
  await_index();
}

ScanOptions ScanQueue::options_for(const Request& request) const {
  ScanOptions options;
  options.folder = context_.options.id;
  options.subtree = request.subtree;
  options.moved_from = request.moved_from;
  // A scan normally stops the folder if too many files are missing. It does not if the folder was
  // watched all along, because then the site has deleted them. Nor does it in a folder of session
  // files, where that is normal, or after a power loss, when missing files are fetched again.
  options.accept_deletions =
      request.accept_deletions || RULE(watched_deletions_are_believed, request.was_watched) ||
      RULE(recovery_asks_nobody, context_.index.is_recovering(options.folder)) ||
      RULE(disposable_folder_never_asks, context_.options.is_disposable());
  options.missing_percent = context_.options.missing_percent;
  options.caches = context_.options.caches();
  // Deletions that the watcher has reported do not count as missing files. That does not hold if
  // the marker file is gone, too, because they may then be part of an `rm -rf` of the whole folder.
  if (request.needs_marker) options.removals = removals_;
  options.ignore = exclusions_.rules();
  Folder& folder = *request.folder->folder;
  options.check_marker = [&folder, needs_marker = request.needs_marker] {
    return needs_marker ? folder.check_marker() : folder.file_system().check_root();
  };
  // An empty folder always needs its marker, because it could be the mount point of a missing disk.
  options.check_empty_root = [&folder] { return folder.check_marker(); };
  options.hash_of = [&folder](const std::string& path) {
    const Content content = folder.observe(path, {}, Reading::always).disk.content;
    return content.kind == Kind::file ? std::optional(content.hash) : std::nullopt;
  };
  return options;
}

void ScanQueue::await_index() {
  current_->scheduled = true;
  context_.scheduler.next_turn([this, scan = current_] {
    if (scan != current_) return;
    scan->scheduled = false;
    if (context_.options.is_index_stalled())
      return context_.scheduler.set_timer(retry_timer_, context_.scheduler.now() + kIndexRetry);
    scan->scanner.emplace(*scan->request.folder->fs, scan->index, options_for(scan->request));
    run_slice();
  });
}

void ScanQueue::run_slice() {
  current_->scheduled = true;
  const std::size_t entries = context_.options.queues.slice_entries;
  context_.scheduler.run_scan([scan = current_, entries] { return scan->scanner->step(entries); },
                              [this, scan = current_](ScanSlice slice) {
                                if (scan != current_) return;
                                scan->scheduled = false;
                                if (slice.state != ScanSlice::State::more) current_.reset();
                                slice_done_(std::move(slice), scan->request.subtree.empty());
                              });
}

}  // namespace syncline
