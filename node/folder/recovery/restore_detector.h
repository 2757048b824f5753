#pragma once
#include <cstdint>
#include <optional>

#include "node/folder/recovery/deletion_series.h"
#include "node/folder/recovery/generations.h"

namespace syncline {

// Notices that a backup was restored into a folder that is in service, because the backup has
// brought an older copy of the folder's *marker* along (the file .syncline/folder, whose mtime the
// node keeps advancing). The folder does not stop for that, since a deployment from a staging site
// looks the same. The index only remembers the time to which an administrator would have to
// *rewind* the folder (reset it from its past versions) to undo the restore.
//
// It does the same for deletions that end with the loss of the marker or of the directory. Whoever
// moves the folder to another disk does not mean to delete its files on the other servers.
//
// Times are milliseconds since 1970. Use it on the event loop's thread; the caller commits the
// index.
class RestoreDetector {
 public:
  // `context` must outlive the detector.
  explicit RestoreDetector(const FolderContext& context);

  // Reports a *step back*: an application has deleted a file at that time, or replaced it by an
  // older one.
  void on_step_back(std::uint64_t ms);
  // Checks whether the marker is older than expected, and records a restore if so. Call it before
  // the node overwrites a marker.
  void on_marker(const Marker& marker);
  // To be called when the marker is first missed. Keeps the series of deletions from expiring
  // during the scan that decides whether the folder stops.
  void on_marker_missed(FileSystem& fs);
  // To be called when the node has replaced a missing marker, and the folder stays in service.
  // Cleanup jobs cause that, so the deletions are reported only once they leave hardly any files.
  void on_marker_replaced() { deletions_.has_taken_marker = !deletions_.empty(); }
  // To be called when a folder in service stops for any reason. `fs` is its open directory.
  void on_stop(FileSystem& fs);
  // To be called when the folder is opened. Withdraws the report of on_stop() if the very directory
  // that had left is back, as after a deploy that moves the uploads into the new release.
  void on_open(FileSystem& fs);
  // To be called for `folder resume --restored`. Reports a series of deletions that a pause or the
  // end of the process has cut short, because nobody saw the marker go then.
  void on_restored(std::uint64_t now_ms);
  // Returns how many of the reported deletions are not undone; 0 if the report is about a backup.
  std::uint64_t missing_files() const { return report_ ? report_->missing_files : 0; }
  // Returns the report as a line for `status`, or "" if undo_ms() has no value.
  std::string problem(std::uint64_t now_ms) const;
  // Returns a time just before the restore began. Nullopt if there was none, if it was undone or
  // dismissed, or if it is older than a week.
  std::optional<std::uint64_t> undo_ms(std::uint64_t now_ms) const;
  // To be called with each change of an entry of the index. Does not call the index.
  void on_entry(const PathEntry& was, const PathEntry& is);
  // Forgets the restore, because an administrator has said that it was intended.
  void dismiss() { report_.reset(); }
  // To be called before each commit of the index.
  void save();

 private:
  struct Report {
    std::uint64_t undo_ms = 0;
    std::uint64_t missing_files = 0, deleted_until_ms = 0;  // both 0 for a backup
    bool operator==(const Report&) const = default;
  };
  // What the detector knew just before the folder's directory left its path.
  struct Departure {
    DeletionSeries deletions;
    std::optional<Report> report;
  };
  void report_if_emptied(std::uint64_t now_ms);
  std::uint64_t many_files() const;
  void save_deletions();
  void report_deletions(std::uint64_t now_ms, std::uint64_t min_files);

  const FolderContext& context_;
  // The period of the latest series of steps back.
  std::uint64_t first_step_ms_ = 0, last_step_ms_ = 0;
  DeletionSeries deletions_;
  bool has_unsaved_deletions_ = false;
  std::optional<Report> report_, saved_;
  std::optional<Departure> departure_;
};

}  // namespace syncline
