#include "node/daemon/monitoring/hook.h"

#include <spdlog/spdlog.h>

#include <sstream>

#include "node/daemon/monitoring/hook_call.h"
#include "protocol/control/hook_log.h"

namespace syncline {

constexpr unsigned kMaxHookTimeouts = 3;
constexpr std::chrono::seconds kMinHookPause{1}, kMaxHookPause{60};

Hook::Hook(Lane lane, const HookConfig& config, Loop& loop, ReplicaDriver& driver,
           const Folders& folders, const EventLog& events, const std::string& name,
           std::string self)
    : lane_(lane),
      cursor_key_((lane == Lane::files ? kFileCursorKey : kAlarmCursorKey) +
                  (name == kUnnamedHook ? "" : '/' + name)),
      label_(name == kUnnamedHook ? "" : "[hooks." + name + "]: "),
      self_(std::move(self)),
      config_(config),
      loop_(loop),
      driver_(driver),
      folders_(folders),
      events_(events),
      alarm_(loop.alarm([this] {
        pausing_ = false;
        if (child_) {
          timed_out_ = true;
          child_->kill();
        }
      })) {}

void Hook::open() {
  const auto saved = driver_.index().meta(cursor_key_);
  read_upto_ = saved ? Reader(*saved).u64() : events_.cursor() - 1;  // before "started"
  save(read_upto_);
}

void Hook::save(std::uint64_t cursor) {
  Writer w;
  w.u64(saved_ = cursor);
  driver_.index().put_meta(cursor_key_, w.data());
  driver_.post(Tick{});
}

bool Hook::wants(const NodeEvent& event) const {
  if (event.type == "lost") return true;
  const bool is_alarm = event.path.empty() && event.type != "started";
  return is_alarm == (lane_ == Lane::alarms) &&
         (config_.events.empty() || std::ranges::count(config_.events, event.type) > 0);
}

void Hook::poll() {
  if (config_.command.empty() || child_ || pausing_) return;
  if (queue_.empty()) {
    EventsReply page = events_.read(read_upto_);
    if (page.events.empty()) return;
    if (page.events.front().type == "lost")
      spdlog::warn("{}the hook is so far behind that it has missed events", label_);
    read_upto_ = page.cursor;
    for (NodeEvent& event : page.events)
      if (wants(event)) queue_.push_back(std::move(event));
    // Unwanted events are cheaper to read again after a restart than to commit one by one.
    if (queue_.empty() && read_upto_ - saved_ >= limits::events_listed) save(read_upto_);
    if (queue_.empty()) return;
  }
  call(queue_.front());
}

void Hook::call(const NodeEvent& event) {
  timed_out_ = false;
  auto child = ChildProcess::start(loop_, hook_call(config_, event, self_, folders_),
                                   [this](Status s, std::string errors) { on_ended(s, errors); });
  if (!child) return on_ended(std::unexpected(child.error()));
  child_ = std::move(*child);
  alarm_.set(Clock::now() + std::chrono::seconds(config_.timeout_seconds));
}

// The program's `errors` may hold secrets. They go to the log only, because everybody can read the
// status. Each line is marked, so that `doctor --report` can remove it.
void Hook::log_errors(const NodeEvent& event, const std::string& errors) {
  if (std::exchange(logged_errors_, errors) == errors) return;  // a retry that fails the same way
  std::istringstream lines(errors);
  for (std::string line; std::getline(lines, line);)
    spdlog::warn("{}the hook wrote to standard error at event {}:{}{}", label_, event.cursor,
                 kHookOutputField, line);
}

void Hook::on_ended(const Status& outcome, const std::string& errors) {
  child_.reset();
  const NodeEvent& event = queue_.front();
  log_errors(event, errors);
  const bool gives_up =
      !outcome && timed_out_ && !event.path.empty() && ++timeouts_ == kMaxHookTimeouts;
  if (gives_up) {
    given_up_ =
        label_ + fmt::format("the hook kept timing out, so event {} was skipped", event.cursor);
    spdlog::warn("{}: {} {}", given_up_, event.type, event.path);
  }
  if (outcome || gives_up) {
    save(queue_.size() == 1 ? read_upto_ : event.cursor);
    queue_.pop_front();
    problem_.clear();
    logged_errors_.clear();
    pause_ = {};
    timeouts_ = 0;
    return;
  }
  const std::string problem =
      label_ +
      fmt::format("the hook fails at event {}, and later events wait: {}", event.cursor,
                  timed_out_ ? "it took longer than timeout_seconds" : outcome.error().message);
  if (std::exchange(problem_, problem) != problem) spdlog::warn("{}", problem);
  pause_ = std::clamp(2 * pause_, kMinHookPause, kMaxHookPause);
  pausing_ = true;
  alarm_.set(Clock::now() + pause_);
}

}  // namespace syncline
