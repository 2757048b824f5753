// Runs the replica's file jobs, and lets applications race with them.
#include <fmt/format.h>

#include "node/folder/file_jobs.h"
#include "tests/sim/node.h"
#include "tests/sim/trace.h"

namespace syncline::sim {

// Returns whether the apply has either succeeded or found the path changed.
static bool has_met_path(const ApplyResult& result) {
  return result.outcome == ApplyResult::Outcome::applied ||
         result.outcome == ApplyResult::Outcome::changed ||
         result.outcome == ApplyResult::Outcome::vacated;
}

static std::string old_path(const ApplyRequest& request) {
  return request.moved() ? request.moved()->path : "";
}

void Node::begin_apply(const ApplyRequest& request) {
  // An apply that was ordered earlier still follows the old ignore rules.
  if (process_->apply_ordered_us.at(request.path) < rules_since_us_)
    rules_since_us_ = world_.queue.now_us();
  ++world_.stats.applies;
  applying_ = request.path;
  const bool armed = world_.queue.now_us() < ambush_until_us_;
  // Drawn for this apply alone, so that a schedule can be shrunk without moving every later ambush.
  Random here(world_.schedule.seed * 1000 + number_, text_number(applying_) + request.content.size);
  if (here.chance(armed ? 1000 : world_.conditions.ambush_per_mille)) {
    ambush_in_ = 1 + here.below(12);
    ambushed_ = applying_;
    const auto* directory = std::get_if<MovedDirectory>(&request.source);
    if (directory && !directory->inside->empty() && here.chance(700))
      ambushed_ = (*directory->inside)[here.below(directory->inside->size())].path;
    if (is_windows() && here.chance(400)) ambush_in_ += 6;  // reaches the second rename of a swap
  }
  if (armed) ambush_until_us_ = 0;
  follow_rot(old_path(request), applying_);
}

// Returns what the watcher reports of an apply.
static std::vector<WatchEvent> events_of(const ApplyRequest& request, const ApplyResult& result) {
  using Change = WatchEvent::Kind;
  std::vector<WatchEvent> events;
  for (const KnownFile& parent : result.made_parents)
    events.push_back(watch_event(Change::arrived, parent.path, true));
  for (std::size_t i = 0; i < result.rules.size(); ++i)
    events.append_range(events_of(request.rules[i], result.rules[i]));
  if (result.outcome != ApplyResult::Outcome::applied) return events;
  const bool directory = request.content.kind == Kind::directory;
  const bool was_directory = request.expect.content.kind == Kind::directory;
  if (request.moved())
    events.push_back(watch_event(Change::moved, request.path, directory, old_path(request)));
  else if (request.content.kind == Kind::deleted)
    events.push_back(watch_event(Change::vanished, request.path, was_directory));
  else if (directory && was_directory)
    events.push_back(
        watch_event(Change::attributes, request.path == kRootPath ? "" : request.path, true));
  else
    events.push_back(watch_event(Change::arrived, request.path, directory));
  return events;
}

void Node::end_apply(const ApplyRequest& request, const ApplyResult& result) {
  if (world_.trace_on)
    world_.trace(
        fmt::format("{}   applies {}: {}", name_, request.path, to_text(FileOutcome(result))));
  if (!halted_) check_shown(request.path);
  check_protection();
  note_replaced(request, result);
  if (has_met_path(result)) world_.history.revert_ended(number_, request.path);
  notice(events_of(request, result));
  const bool was_taken_back = exchanged_ && result.outcome != ApplyResult::Outcome::applied;
  if (was_taken_back) notice({watch_event(WatchEvent::Kind::arrived, request.path)});
}

void Node::end_applies() {
  applying_.clear();
  exchanged_ = false;
  seen_applying_.reset();
  ambush_in_ = 0;
}

// Does the real jobs, with the checkers and ambushes around each apply.
class Node::Worker final : public JobWorker {
 public:
  explicit Worker(Node& node) : node_(node) {}

  FileOutcome run(Folder& folder, const FileJob& job) override {
    const auto* apply = std::get_if<ApplyJob>(&job.work);
    if (!apply) return JobWorker::run(folder, job);
    const ApplyRequest& request = apply->request;
    if (job.folder == kSessionFolder) {
      FileOutcome outcome = JobWorker::run(folder, job);
      node_.notice_sessions(events_of(request, std::get<ApplyResult>(outcome)));
      return outcome;
    }
    node_.begin_apply(request);
    const std::size_t written = node_.world_.history.writes().size();
    FileOutcome outcome = JobWorker::run(folder, job);
    const auto& result = std::get<ApplyResult>(outcome);
    node_.follow_rot(old_path(request), request.path);
    if (request.moves_directory() && result.outcome == ApplyResult::Outcome::applied) {
      node_.application_->carried(old_path(request), request.path, written, node_.writes_before_);
      ++node_.world_.stats.renames;
    }
    node_.end_apply(request, result);
    node_.end_applies();
    return outcome;
  }

 private:
  Node& node_;
};

void Node::start_workers() {
  Process& p = *process_;
  p.scheduler.emplace(world_, random_, [this](WorkScheduler::Task& task) {
    in_call_ = true;
    task.work();
    in_call_ = false;
    died_in_call();
  });
  p.platform.emplace(*disk_, *p.scheduler);
  const auto count_and_tell = [this](Event event) {
    process_->open_jobs -= std::holds_alternative<FileDone>(event);
    tell(std::move(event));
  };
  p.jobs.emplace(*p.scheduler, std::bind_front(&Node::detector_of, this), count_and_tell,
                 std::make_shared<Worker>(*this));
}

void Node::start_job(FileJob job) {
  ++world_.stats.jobs;
  world_.last_activity_us = world_.queue.now_us();
  if (const auto* apply = std::get_if<ApplyJob>(&job.work))
    process_->apply_ordered_us[apply->request.path] = world_.queue.now_us();
  ++process_->open_jobs;
  process_->jobs->start(std::move(job));
}

}  // namespace syncline::sim
