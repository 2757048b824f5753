#pragma once
#include "node/folder/generation_writer.h"
#include "node/folder/restore_detector.h"

namespace syncline {

// Keeps the marker of an open folder in order, whatever cron jobs and applications do to it. The
// node holds the folder's directory open, so it needs no marker to know which tree that is.
//
// A marker that goes may still be the first victim of `rm -rf`. So deletions are held back until
// they cease, and a full scan judges them with its guard against mass deletion. Only then the
// marker is written again. Everything else is synced meanwhile. Loop thread.
class MarkerKeeper {
 public:
  // Writes FolderCondition::absences_unverified. `scan` asks for a full scan.
  MarkerKeeper(const FolderContext& context, FolderCondition& condition,
               std::function<void()> scan);

  GenerationWriter generation_writer;
  RestoreDetector restores;

  // Opens the store of the index's own tree, and repairs its marker.
  Status open(FileSystem& fs);
  // Makes earlier backups of a folder in service recognisable.
  void renew();
  // Takes the result of a periodic check of the marker.
  void on_seen(const Marker& marker);
  // The marker is missing, or a deletion was held back because of that.
  void on_absence();
  // True while the deletions have not ceased. A scan would see only some of them.
  bool delays_scans() const { return state_ == State::waiting; }
  // To be called when the scans have ended without stopping the folder. May ask for another.
  Status on_scans_ended();
  // To be called when the folder stops.
  void cancel();

 private:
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
  bool needs_second_scan_ = false;  // a deletion was held back during the first
  std::optional<std::string> logged_store_;
};

}  // namespace syncline
