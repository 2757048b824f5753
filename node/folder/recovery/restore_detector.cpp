#include "node/folder/recovery/restore_detector.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/replica/base/entries.h"
#include "protocol/arrival.h"
#include "protocol/codec.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {

namespace {
// A restore is recognised by the folder's older marker file, but may have changed many files before
// it reaches that. So it is taken to have begun with the series of *steps back* (files deleted, or
// replaced by older ones) that led up to the marker without a longer pause than this.
constexpr std::uint64_t kRestorePauseMs = 2'000;
// The series is traced back at most this far, because a busy site deletes files without any pause.
constexpr std::uint64_t kRestoreBeforeMarkerMs = 600'000;
constexpr std::uint64_t kClockSlackMs = 50;  // the kernel dates files by a coarse clock
// A restore is reported for as long as the history can undo it, with the default retention period.
constexpr std::uint64_t kRestoreReportedMs = 7 * 86'400'000ULL;
constexpr std::uint64_t kManyDeletions = 10;  // see many_files()

std::string restored_key(FolderId id) { return "restored/" + std::to_string(id); }
std::string deletions_key(FolderId id) { return "deletions/" + std::to_string(id); }

std::uint64_t disk_time_ms(FileSystem& fs) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(fs.now_ns(), 0) / 1'000'000);
}

// Compares the files themselves, because a copy of the folder has a marker with the same contents.
bool have_same_marker(FileSystem& one, FileSystem& other, const FolderOptions& options) {
  const std::lock_guard lock(*options.marker_mutex);
  const auto a = read_marker(one, options.identity), b = read_marker(other, options.identity);
  return a && b && a->fingerprint.inode == b->fingerprint.inode &&
         a->fingerprint.ctime_ns == b->fingerprint.ctime_ns;
}
}  // namespace

RestoreDetector::RestoreDetector(const FolderContext& context) : context_(context) {
  if (const auto series = context.index.meta(deletions_key(context.options.id))) {
    Reader in(*series);
    deletions_ = DeletionSeries{{in.varint(), in.varint()}, in.varint()};
  }
  const auto saved = context.index.meta(restored_key(context.options.id));
  if (!saved) return;
  Reader in(*saved);  // the last two numbers may be missing, and are then read as 0
  report_ = saved_ = Report{in.varint(), in.varint(), in.varint()};
}

void RestoreDetector::on_step_back(std::uint64_t ms) {
  if (ms > last_step_ms_ + kRestorePauseMs) first_step_ms_ = ms;
  first_step_ms_ = std::min(first_step_ms_, ms);
  last_step_ms_ = std::max(last_step_ms_, ms);
}

void RestoreDetector::on_marker(const Marker& marker) {
  const FolderOptions& options = context_.options;
  const auto known = known_generations(context_.index, options.id);
  // An older mtime on the same inode means no restore if the node cannot have set that time
  // (has_generation()). Somebody has then merely run `touch -d` on the marker.
  if (!known || marker.fingerprint.mtime_ns >= known->last_ns || options.is_disposable() ||
      (marker.fingerprint.inode == known->inode && !has_generation(marker)) ||
      is_reset_by_backup(marker, *known))
    return;
  const auto put_ms = static_cast<std::uint64_t>(
      std::max<std::int64_t>(marker.fingerprint.ctime_ns, 0) / 1'000'000);
  if (undo_ms(put_ms)) return;  // an earlier restore is still reported, and its time covers both
  std::uint64_t began_ms = put_ms;
  if (last_step_ms_ + kRestorePauseMs >= put_ms)
    began_ms =
        std::clamp(first_step_ms_, put_ms - std::min(put_ms, kRestoreBeforeMarkerMs), put_ms);
  report_ = Report{began_ms - std::min(began_ms, kClockSlackMs)};
  spdlog::warn("{}: an older marker file has appeared, so a backup may have been restored at {}",
               options.path, iso8601({report_->undo_ms}));
  context_.tell(Tick{});  // any event makes the daemon commit the index
}

void RestoreDetector::on_marker_missed(FileSystem& fs) {
  if (!deletions_.empty()) deletions_.prolong(disk_time_ms(fs));
}

// A deploy may switch directories just after the site has deleted some files. That is not worth a
// report, unless a tenth of the folder has gone, or half of a very small one.
std::uint64_t RestoreDetector::many_files() const {
  constexpr std::uint64_t kAtLeast = 3, kRemainingPerDeleted = 9;
  const std::uint64_t remaining = context_.index.counts(context_.options.id).files;
  return std::max(std::clamp(remaining, kAtLeast, kManyDeletions),
                  remaining / kRemainingPerDeleted);
}

// A slow `mv` to another disk may go on deleting after the node has replaced the marker. A cleanup
// job removes the marker, too, but it leaves most uploads, whereas a move empties the folder. So
// only a nearly empty folder is reported.
void RestoreDetector::report_if_emptied(std::uint64_t now_ms) {
  constexpr std::uint64_t kDeletedPerRemaining = 9;
  const std::uint64_t remaining = context_.index.counts(context_.options.id).files;
  report_deletions(now_ms, std::max(kManyDeletions, remaining * kDeletedPerRemaining));
}

void RestoreDetector::on_stop(FileSystem& fs) {
  if (deletions_.empty()) return;
  const auto marker = read_marker(fs, context_.options.identity);
  if (!marker && marker.error().code == Error::Code::not_found) {
    report_deletions(disk_time_ms(fs), 1);
  } else if (!fs.check_root()) {
    departure_ = Departure{deletions_, report_};
    report_deletions(disk_time_ms(fs), many_files());
  }
}

void RestoreDetector::on_open(FileSystem& fs) {
  const auto departure = std::exchange(departure_, std::nullopt);
  const auto previous = context_.options.slot->get();  // still open, wherever it has moved
  if (!departure || !previous || !have_same_marker(fs, *previous->fs, context_.options)) return;
  deletions_ = departure->deletions;
  has_unsaved_deletions_ = true;
  if (report_ == departure->report) return;
  report_ = departure->report;
  spdlog::info("{}: the same directory is back, so nothing needs to be restored",
               context_.options.path);
}

void RestoreDetector::on_restored(std::uint64_t now_ms) {
  report_deletions(std::min(now_ms, deletions_.ends_ms()), many_files());
  save();
}

void RestoreDetector::report_deletions(std::uint64_t now_ms, std::uint64_t min_files) {
  const auto undo = deletions_.undo(now_ms);
  if (!undo || undo->files < min_files || context_.options.is_disposable()) return;
  deletions_ = {};
  has_unsaved_deletions_ = true;
  if (!undo_ms(now_ms)) {
    report_ = Report{undo->ms};
  } else if (report_->missing_files == 0) {
    return;  // the rewind to before the backup undoes these deletions too
  }
  report_->missing_files += undo->files;
  report_->deleted_until_ms = now_ms + kClockSlackMs;
  spdlog::warn("{}: {}", context_.options.path, problem(now_ms));
  context_.tell(Tick{});  // commits the index
}

std::optional<std::uint64_t> RestoreDetector::undo_ms(std::uint64_t now_ms) const {
  if (!report_ || now_ms >= report_->undo_ms + kRestoreReportedMs) return std::nullopt;
  return report_->undo_ms;
}

std::string RestoreDetector::problem(std::uint64_t now_ms) const {
  if (!undo_ms(now_ms)) return {};
  const std::string folder = shell_word(context_.options.name), time = iso8601({report_->undo_ms});
  if (report_->missing_files > 0) {
    return fmt::format(
        "the folder was moved or removed here, which has deleted {2} on all servers; to undo that, "
        "run `syncline restore {3} --deleted-from {1} --deleted-until {4} --deleted-on {5}` once "
        "this server is ready; if it was intended, run "
        "`syncline folder resume {0}` then",
        folder, time, counted(report_->missing_files, "file"), shell_word(context_.options.path),
        iso8601({report_->deleted_until_ms}), shell_word(context_.options.server));
  }
  return fmt::format(
      "an older marker file has appeared, so a backup may have been restored here and replicated "
      "to all servers; to undo that, run `syncline rewind {0} --to {1} --remove-new`, which first "
      "lists what it would change; if it was intended, run `syncline folder resume {0}`",
      folder, time);
}

// Ends a report once the administrator has acted on it, which may happen on any server, and so
// shows only in the versions. For a restored backup, the first version that a rewind has written is
// enough. Deletions stay reported until as many files are back, because they can be restored one by
// one.
void RestoreDetector::on_entry(const PathEntry& was, const PathEntry& is) {
  if (!was.live || !is.live || was.live->dot == is.live->dot) return;
  const std::uint64_t was_ms = was.live->hlc.ms(), is_ms = is.live->hlc.ms();
  // Only local deletions belong to the series. They clear `disk` in the same change that brings the
  // tombstone, whereas a peer's deletion is applied to the disk later.
  if (core::is_leaf_on_disk(was) && core::exists(was) && core::has_tombstone(is) && !is.disk &&
      !was_found_by_scan(*is.live)) {
    deletions_.add(arrival_ms(*was.live, is_ms), is_ms);
    has_unsaved_deletions_ = true;
  }
  if (!report_ || was_ms < report_->undo_ms) return;
  const bool is_restored = is.live->cause == Cause::restore;
  if (report_->missing_files == 0) {
    if (is_restored) report_.reset();
    return;
  }
  const bool is_back = core::exists(is) && core::live_kind(is) != Kind::directory &&
                       was_ms <= report_->deleted_until_ms &&
                       (is_restored || core::has_tombstone(was));
  if (is_back && --report_->missing_files == 0) report_.reset();
}

// A series must outlast a pause or a restart, because `folder resume --restored` may still have to
// report it. So it expires only while the folder is open, and is saved in the index. A series that
// is too short to be reported is not saved, so that ordinary deletions cost no further write.
void RestoreDetector::save_deletions() {
  const auto folder = deletions_.empty() ? nullptr : context_.options.slot->get();
  if (folder && deletions_.has_taken_marker) report_if_emptied(disk_time_ms(*folder->fs));
  if (folder && disk_time_ms(*folder->fs) > deletions_.ends_ms()) {
    deletions_ = {};
    has_unsaved_deletions_ = true;
  }
  if (!std::exchange(has_unsaved_deletions_, false) || context_.options.is_disposable()) return;
  const std::string key = deletions_key(context_.options.id);
  if (const auto undo = deletions_.undo(deletions_.ends_ms());
      undo && undo->files >= many_files()) {
    Writer out;
    out.varint(undo->ms);
    out.varint(undo->files);
    out.varint(deletions_.ends_ms());
    context_.index.put_meta(key, out.data());
  } else if (context_.index.meta(key)) {
    context_.index.drop_meta(key);
  }
}

void RestoreDetector::save() {
  save_deletions();
  if (std::exchange(saved_, report_) == report_) return;
  const std::string key = restored_key(context_.options.id);
  if (!report_) return context_.index.drop_meta(key);
  Writer out;
  out.varint(report_->undo_ms);
  out.varint(report_->missing_files);
  out.varint(report_->deleted_until_ms);
  context_.index.put_meta(key, out.data());
}

}  // namespace syncline
