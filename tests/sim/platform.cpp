#include "tests/sim/platform.h"

#include "tests/sim/application.h"

namespace syncline::sim {

using std::chrono::microseconds;

template <class What>
void SimScheduler::at(std::uint64_t us, What what) {
  world_.queue.at(us, [alive = std::weak_ptr(alive_), what] {
    if (!alive.expired()) what();
  });
}

Clock::time_point SimScheduler::now() const {
  return Clock::time_point(microseconds(world_.queue.now_us()));
}

WorkScheduler::Timer SimScheduler::add_timer(std::function<void()> expired) {
  alarms_.push_back({std::move(expired)});
  return alarms_.size() - 1;
}

void SimScheduler::set_timer(Timer timer, Clock::time_point when) {
  if (std::exchange(alarms_[timer].when, when) == when || when == kNever) return;
  const auto us = std::chrono::ceil<microseconds>(when.time_since_epoch()).count();
  at(static_cast<std::uint64_t>(us), [&alarm = alarms_[timer], when] {
    if (alarm.when != when) return;
    alarm.when = kNever;
    alarm.expired();
  });
}

void SimScheduler::next_turn(std::function<void()> then) {
  turns_[++last_id_] = std::move(then);
  at(world_.queue.now_us(), [this, id = last_id_] { turns_.extract(id).mapped()(); });
}

void SimScheduler::submit(std::string strand, Priority priority, std::shared_ptr<Task> task) {
  const auto draw = [this](std::uint64_t times) {
    return random_.below(times * world_.conditions.job_us_max + 1);
  };
  // The detector's periodic check-up goes on for ever, so an idle node has it too.
  const bool is_bulk = priority >= Priority::bulk;
  const bool counts = !is_bulk || !strand.empty();
  Strand unordered;
  Strand& order = strand.empty() ? unordered : strands_[strand];
  order.work_us = std::max(order.work_us, world_.queue.now_us() + draw(is_bulk ? 6 : 1));
  order.done_us = std::max(order.done_us, order.work_us + draw(1));
  running_ += counts;
  tasks_[++last_id_] = std::move(task);
  at(order.work_us, [this, id = last_id_] { RunWork{run_work_}(*tasks_.at(id)); });
  at(order.done_us, [this, id = last_id_, counts] {
    running_ -= counts;
    tasks_.extract(id).mapped()->done();
  });
}

bool SimScheduler::is_busy(const std::string& strand) const {
  const auto found = strands_.find(strand);
  return found != strands_.end() && found->second.done_us >= world_.queue.now_us();
}

SimPlatform::SimPlatform(FileSystem& disk, WorkScheduler& scheduler)
    : disk_(disk), scheduler_(scheduler), read_timer_(scheduler.add_timer([this] {
        if (drain_) drain_();
      })) {}

void SimPlatform::report(WatchEvent event, std::uint64_t delay_us) {
  if (!drain_) return;
  if (events_.empty()) scheduler_.set_timer(read_timer_, scheduler_.now() + microseconds(delay_us));
  events_.push_back(std::move(event));
}

Result<std::shared_ptr<FileSystem>> SimPlatform::open_disk() {
  return std::shared_ptr<FileSystem>(&disk_, [](FileSystem*) {});  // the machine owns it
}

Result<Watcher*> SimPlatform::start_watching(const FileSystem&,
                                             std::function<std::size_t()> drain) {
  drain_ = std::move(drain);
  report(watch_event(WatchEvent::Kind::rescan, "", true), 0);  // says that everything is watched
  return static_cast<Watcher*>(this);
}

void SimPlatform::stop_watching() {
  drain_ = nullptr;
  events_.clear();
}

bool SimPlatform::drain(const Sink& sink, std::size_t budget) {
  if (std::exchange(has_overflowed_, false))
    events_.push_back(watch_event(WatchEvent::Kind::rescan, "", true));
  for (; budget > 0 && !events_.empty(); --budget) {
    WatchEvent event = std::move(events_.front());
    events_.pop_front();
    sink(std::move(event));
  }
  return !events_.empty();
}

}  // namespace syncline::sim
