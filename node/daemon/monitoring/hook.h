#pragma once
#include "node/daemon/monitoring/event_log.h"
#include "node/loop/child_process.h"

namespace syncline {

// The names of the cursors in the index. "/NAME" follows for a section [hooks.NAME].
inline constexpr const char *kFileCursorKey = "hook", *kAlarmCursorKey = "alarm hook";

// Runs the program of a hook for each event of one lane: one at a time, in order, and again until
// it succeeds. The cursor is saved after the program has ended, so a crash repeats an event and
// skips none. But strangers choose the files: one that makes the program hang must not block it for
// ever.
class Hook {
 public:
  // Alarms have a lane of their own, so that no upload can hold them up.
  enum class Lane { files, alarms };

  // `config` has a command. `name` is the hook's, and `self` this server's.
  Hook(Lane lane, const HookConfig& config, Loop& loop, ReplicaDriver& driver,
       const Folders& folders, const EventLog& events, const std::string& name, std::string self);

  void open();  // call after EventLog::open(); a new hook begins with the present
  void poll();  // call every turn
  // Returns why the latest call has failed, or else which event was given up, or "".
  const std::string& problem() const { return problem_.empty() ? given_up_ : problem_; }
  const std::string& cursor_key() const { return cursor_key_; }

 private:
  bool wants(const NodeEvent& event) const;
  void call(const NodeEvent& event);
  void on_ended(const Status& outcome, const std::string& errors = {});
  void log_errors(const NodeEvent& event, const std::string& errors);
  void save(std::uint64_t cursor);

  const Lane lane_;
  const std::string cursor_key_;  // in the index
  const std::string label_;       // begins each message
  const std::string self_;
  const HookConfig& config_;
  Loop& loop_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  const EventLog& events_;
  Loop::Alarm& alarm_;  // the timeout of a call, or the end of the pause after a failure
  std::unique_ptr<ChildProcess> child_;
  std::deque<NodeEvent> queue_;  // the wanted events of one page
  std::uint64_t read_upto_ = 0, saved_ = 0;
  unsigned timeouts_ = 0;  // of the first event in the queue
  std::chrono::seconds pause_{0};
  bool pausing_ = false, timed_out_ = false;
  std::string problem_, given_up_;
  std::string logged_errors_;  // of the latest call for the first event in the queue
};

}  // namespace syncline
