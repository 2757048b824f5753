#include "node/folder/scan_queue.h"

#include <algorithm>

#include "protocol/rule.h"
#include "protocol/subtree.h"

namespace syncline {

namespace {
constexpr std::size_t kScanBacklogMax = 8192;  // reads; the scan pauses above this
constexpr std::size_t kSliceEntries = 2000;
constexpr std::size_t kWaitingScansMax = 16384;
constexpr std::chrono::milliseconds kIndexRetry{100};
}  // namespace

struct ScanQueue::Scan {
  Scan(Request r, Kv& kv) : request(std::move(r)), index(kv) {}
  const Request request;
  const IndexReader index;
  std::optional<Scanner> scanner;  // set once the scan may start
  bool scheduled = false;          // the scheduler will call back
};

void ScanQueue::add(Request request) {
  if (waiting_.size() >= kWaitingScansMax) request.subtree = request.moved_from = "";
  for (const Request& waiting : waiting_) {
    const bool covers = waiting.subtree.empty() || waiting.subtree == request.subtree;
    if (covers && waiting.accept_deletions == request.accept_deletions) return;
  }
  const std::string old_name = request.moved_from;
  waiting_.push_back(std::move(request));
  // A scan below the old name would report everything as deleted before the new name is known.
  const auto may_stay_ahead = [&](const Request& r) {
    return !is_at_or_below(r.subtree, old_name);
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
  if (current_->scheduled || context_.options.scan_backlog() >= kScanBacklogMax) return;
  if (current_->scanner) return run_slice();
  await_index();
}

ScanOptions ScanQueue::options_for(const Request& request) const {
  ScanOptions options;
  options.folder = context_.options.id;
  options.subtree = request.subtree;
  options.moved_from = request.moved_from;
  options.accept_deletions = request.accept_deletions ||
                             RULE(watched_deletions_are_believed, request.was_watched) ||
                             RULE(disposable_folder_never_asks, context_.options.is_disposable());
  options.missing_percent = context_.options.missing_percent;
  // What goes together with the marker may be the beginning of an `rm -rf`, reported or not.
  if (request.needs_marker) options.removals = removals_;
  options.ignore = exclusions_.rules();
  Folder& folder = *request.folder->folder;
  options.check_marker = [&folder, needs_marker = request.needs_marker] {
    return needs_marker ? folder.check_marker() : folder.file_system().check_root();
  };
  // Without its marker, an empty folder cannot be told from an emptied mount point.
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
    if (context_.options.is_held_up())
      return context_.scheduler.set_timer(retry_timer_, context_.scheduler.now() + kIndexRetry);
    scan->scanner.emplace(*scan->request.folder->fs, scan->index, options_for(scan->request));
    run_slice();
  });
}

void ScanQueue::run_slice() {
  current_->scheduled = true;
  context_.scheduler.run_scan([scan = current_] { return scan->scanner->step(kSliceEntries); },
                              [this, scan = current_](ScanSlice slice) {
                                if (scan != current_) return;
                                scan->scheduled = false;
                                if (slice.state != ScanSlice::State::more) current_.reset();
                                slice_done_(std::move(slice), scan->request.subtree.empty());
                              });
}

}  // namespace syncline
