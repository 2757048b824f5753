// The part of Tree that answers `syncline explain`: whether a path is synced, and if not, what it
// waits for. It only reads the index and the queues.
#include <fmt/format.h>

#include "node/replica/tree/tree.h"
#include "protocol/arrival.h"

namespace syncline::core {

static PathReason reason_of_stuck(const Problems& problems, const std::string& path) {
  if (problems.lacks_space(path)) return PathReason::disk_full;
  if (problems.is_unsupported(path)) return PathReason::cannot_hold;
  return problems.is_unavailable(path) ? PathReason::no_source : PathReason::stuck;
}

PathView Tree::explain_task(const Task& task) const {
  std::vector<TransferView> transfers;
  contents_.fetcher.append_to(transfers);
  const auto transfer = std::ranges::find(transfers, task.target.path, &TransferView::path);
  if (transfer != transfers.end() && transfer->size > 0)
    return {PathReason::transfer, fmt::format("{} % done", transfer->done * 100 / transfer->size)};
  if (contents_.fetcher.find(task.target.content.hash)) return {PathReason::transfer};
  return {task.intent && !task.applying ? PathReason::disk_sync : PathReason::applying};
}

PathView Tree::explain_pending(const std::string& path) {
  const Problems& problems = folder_.problems;
  if (problems.is_stuck(path)) {
    const PathReason reason = reason_of_stuck(problems, path);
    const bool has_detail = reason == PathReason::cannot_hold || reason == PathReason::stuck;
    return {reason, has_detail ? std::string(problems.text(path)) : "", problems.since_ms(path)};
  }
  const auto task = tasks_.find(path);
  PathView view{PathReason::queued};
  if (observer_.is_publishing(path))
    view = {PathReason::making_delta};
  else if (task != tasks_.end())
    view = explain_task(task->second);
  else if (!folder_.scanned)
    view = {PathReason::first_scan};
  else if (applier_.renames.covers(path))
    view = {PathReason::rename};
  else if (applier_.retries.is_backing_off(path))
    view = {PathReason::retrying, std::string(problems.text(path))};
  else if (needs_bytes(folder_.peek(path).live->content) && transfers_.since_ms() != kNever)
    view = {PathReason::transfer_queue};
  const std::uint64_t since_ms =
      task != tasks_.end() ? task->second.since_ms : applier_.retries.since_ms(path, kNever);
  const Now& now = folder_.env.now;
  view.since_wall_ms = since_ms <= now.mono_ms ? now.wall_ms - (now.mono_ms - since_ms)
                                               : folder_.peek(path).live->hlc.ms();
  return view;
}

// Explains a directory by one path below it that is not synced. A path with a reported problem is
// preferred, because one that merely waits to be applied needs no attention.
PathView Tree::explain_entries(const std::string& directory) {
  std::vector<std::string> firsts{folder_.problems.first_below(directory)};
  std::ranges::move(folder_.index.held(folder_.id, directory, 1), std::back_inserter(firsts));
  std::ranges::move(folder_.index.pending(folder_.id, directory, 1), std::back_inserter(firsts));
  std::string cursor;
  firsts.push_back(old_files().find_below(directory, cursor).value_or(""));
  for (const std::string& path : firsts) {
    if (!is_below(path, directory)) continue;
    const PathView view = explain(path);
    return {PathReason::entries_behind,
            fmt::format("{}: {}", folder_.env.shown(folder_.id, path), text_of(view.reason).text),
            view.since_wall_ms};
  }
  return {PathReason::synced};
}

PathView Tree::explain(const std::string& path, Kind on_disk) {
  const PathEntry entry = folder_.get(path);
  if (folder_.paused) return {PathReason::folder_paused};
  if (folder_.stopped()) return {PathReason::folder_stopped, folder_.stop_reason};
  if (entry.held != Held::no) return {folder_.policy.reason_of_hold(entry)};
  if (folder_.policy.ignores(path, exists(entry) ? live_kind(entry) : on_disk))
    return {PathReason::ignored};
  if (const std::string closed = folder_.problems.private_directory_at(path); !closed.empty())
    return {PathReason::unreadable,
            fmt::format("{}: {}", folder_.env.shown(folder_.id, closed), kPrivateDirectory),
            folder_.problems.since_ms(closed)};
  if (entry.pending()) return explain_pending(path);
  if (folder_.problems.has_problem(path))
    return {PathReason::unreadable, std::string(folder_.problems.text(path)),
            folder_.problems.since_ms(path)};
  if (const auto reason = folder_.table.why_unread(path)) return {*reason};
  if (old_files().keeps(path)) return {PathReason::old_file};
  if (has_tombstone(entry))
    return {PathReason::deleted, "", arrival_ms(*entry.live, folder_.env.now.wall_ms)};
  if (live_kind(entry) == Kind::directory) return explain_entries(path);
  return {exists(entry) ? PathReason::synced : PathReason::unknown};
}

}  // namespace syncline::core
