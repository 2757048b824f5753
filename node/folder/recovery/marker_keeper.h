#pragma once
#include "node/folder/recovery/generation_writer.h"
#include "node/folder/recovery/restore_detector.h"

namespace syncline {

// Repairs the *marker* of an open folder (the file .syncline/folder, which identifies it) when a
// cron job or an application changes or removes it. That is safe because the node holds the
// folder's directory open, and so knows that it is still the same one.
//
// A missing marker may, however, be the first victim of an `rm -rf`. So deletions are held back
// until they cease, and a full scan then checks that not too many files are missing. Only then is
// the marker written again. All other changes are synced meanwhile. Use it on the loop thread.
class MarkerKeeper {
 public:
  // The keeper maintains `condition.absences_unverified`, and calls `scan` to ask for a full scan.
  MarkerKeeper(const FolderContext& context, FolderCondition& condition,
               std::function<void()> scan);

  GenerationWriter generation_writer;
  RestoreDetector restores;

  // Opens the folder's store (the private directory for incoming files and past versions), and
  // repairs the marker. The caller must have checked that `fs` is the directory that the index
  // describes.
  Status open(FileSystem& fs);
  // Advances the marker's mtime, so that a restore of any earlier backup can be recognised. Does
  // nothing unless the folder is in service and has its marker.
  void renew();
  // Takes the result of a periodic check of the marker.
  void on_seen(const Marker& marker);
  // Call when the marker is found missing, and for each deletion that is held back because of that.
  void on_absence();
  // True while the deletions have not ceased. A scan would see only some of them.
  bool delays_scans() const { return state_ == State::waiting; }
  // Call when the scans have ended without stopping the folder. Writes a missing marker again, and
  // may ask for another scan.
  Status on_scans_ended();
  // To be called when the folder stops.
  void cancel();

 private:
  // `altered`: the marker was changed, and is repaired when the timer expires. `waiting`: it is
  // missing, and deletions may still be going on. `scanning`: the full scan after that is running.
  enum class State : std::uint8_t { intact, altered, waiting, scanning };
  void set_state(State state);
  void on_altered();
  void on_timer();
  Status overwrite(FileSystem& fs);

  const FolderContext& context_;
  FolderCondition& condition_;
  const std::function<void()> scan_;
  const WorkScheduler::Timer timer_;
  State state_ = State::intact;
  Clock::time_point lost_at_{};
  bool needs_second_scan_ = false;  // a deletion was held back while the full scan was running
  std::optional<std::string> logged_store_;
};

}  // namespace syncline
