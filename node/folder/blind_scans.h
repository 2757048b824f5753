#pragma once
#include "node/folder/context/folder_context.h"

namespace syncline {

// Schedules repeated scans of the directories that cannot be watched, for example because the limit
// of inotify watches is reached. The pauses ensure that these scans take at most a fifth of the
// time. Use it on the loop thread.
class BlindScans {
 public:
  // `scan` starts a round, and returns false if everything is watched or the folder has stopped.
  BlindScans(WorkScheduler& scheduler, std::function<bool()> scan);

  // Plans the next round, unless one is planned or running.
  void plan();
  // To be called when the folder's scans have ended or were cancelled.
  void on_scans_ended();

 private:
  enum class State : std::uint8_t { idle, planned, running };
  void begin();

  WorkScheduler& scheduler_;
  const std::function<bool()> scan_;
  const WorkScheduler::Timer timer_;
  State state_ = State::idle;
  Clock::time_point began_{};
  Clock::duration took_{};
};

}  // namespace syncline
