// The replica's file work, and what applications do in the midst of it.
#include <fmt/format.h>

#include "node/folder/file_jobs.h"
#include "tests/sim/node.h"
#include "tests/sim/trace.h"

namespace syncline::sim {

// Not put off: the version is there, or what was there is to be judged anew.
static bool has_met_path(const ApplyResult& result) {
  return result.outcome == ApplyResult::Outcome::applied ||
         result.outcome == ApplyResult::Outcome::changed;
}

void Node::begin_apply(const ApplyRequest& request, std::uint64_t begun_us) {
  if (begun_us < rules_since_us_)
    rules_since_us_ = world_.queue.now_us();  // it goes by the rules of before
  ++world_.stats.applies;
  applying_ = request.path;
  const bool armed = world_.queue.now_us() < ambush_until_us_;
  // Drawn for this apply alone, so that a schedule can be shrunk without moving every later ambush.
  Random here(world_.schedule.seed * 1000 + number_, text_number(applying_) + request.content.size);
  if (here.chance(armed ? 1000 : world_.conditions.ambush_per_mille)) {
    ambush_in_ = 1 + here.below(12);
    ambushed_ = applying_;
    if (request.inside && !request.inside->empty() && here.chance(700))
      ambushed_ = (*request.inside)[here.below(request.inside->size())].path;
  }
  if (armed) ambush_until_us_ = 0;
  follow_rot(request.from, applying_);
}

void Node::end_apply(const FileJob& job, const FileOutcome& outcome) {
  const std::string& path = std::get<ApplyJob>(job.work).request.path;
  if (!halted_) check_shown(path);
  if (has_met_path(std::get<ApplyResult>(outcome))) world_.history.revert_ended(number_, path);
}

void Node::end_applies() {
  applying_.clear();
  seen_applying_.reset();
  ambush_in_ = 0;
}

void Node::start_job(FileJob job) {
  ++world_.stats.jobs;
  world_.last_activity_us = world_.queue.now_us();
  const auto* apply = std::get_if<ApplyJob>(&job.work);
  const auto after =
      apply ? process_->new_directories.strand_of({job.folder, apply->request.path}) : std::nullopt;
  const std::string strand = after.value_or(job.strand);
  on_strand(
      strand, job.bulk ? draw(5 * world_.conditions.job_us_max) : 0,
      [this, unordered = after.has_value(), begun_us = world_.queue.now_us(),
       job = std::move(job)] {
        const auto* apply = std::get_if<ApplyJob>(&job.work);
        if (apply) begin_apply(apply->request, begun_us);
        const std::size_t written = world_.history.writes().size();
        FileOutcome outcome = run_job(*process_->folder, job);
        if (auto* result = std::get_if<ApplyResult>(&outcome)) result->unordered = unordered;
        if (apply) follow_rot(apply->request.from, applying_);
        if (apply && apply->request.inside &&
            std::get<ApplyResult>(outcome).outcome == ApplyResult::Outcome::applied) {
          application_->carried(apply->request.from, applying_, written, writes_before_);
          ++world_.stats.renames;
        }
        if (apply) end_apply(job, outcome);
        if (world_.trace_on)
          world_.trace(fmt::format("{} job {} done: {}", name_, job.id, to_text(outcome)));
        end_applies();
        const bool rules =
            apply && (apply->request.path == kIgnoreFile || apply->request.from == kIgnoreFile);
        return [this, rules, id = job.id, outcome = std::move(outcome)]() mutable {  // called once
          feed(FileDone{id, std::move(outcome)});
          if (rules && process_) read_rules(false);
        };
      });
}

// What is new in one directory is made in one go, as the real node's workers do with what has
// gathered for them.
void Node::start_group(const PathKey& directory, std::vector<FileJob> jobs) {
  world_.stats.jobs += jobs.size();
  world_.last_activity_us = world_.queue.now_us();
  const bool is_new = makes_directory(std::get<ApplyJob>(jobs.front().work));
  if (is_new) process_->new_directories.begin(directory);
  const std::string strand = process_->new_directories.strand_of(directory).value_or("");
  on_strand(
      strand, 0,
      [this, directory, is_new, begun_us = world_.queue.now_us(), jobs = std::move(jobs)] {
        std::vector<const ApplyRequest*> requests;
        for (const FileJob& job : jobs) requests.push_back(&std::get<ApplyJob>(job.work).request);
        for (const ApplyRequest* request : requests) begin_apply(*request, begun_us);
        std::vector<ApplyResult> results = process_->folder->apply_new(
            [&, all = requests]() mutable { return std::exchange(all, {}); });
        std::vector<Event> done;
        bool rules = false;
        for (std::size_t i = 0; i < jobs.size(); ++i) {
          FileOutcome outcome = std::move(results[i]);
          end_apply(jobs[i], outcome);
          if (world_.trace_on)
            world_.trace(fmt::format("{} job {} done: {}", name_, jobs[i].id, to_text(outcome)));
          rules = rules || requests[i]->path == kIgnoreFile;
          done.push_back(FileDone{jobs[i].id, std::move(outcome)});
        }
        end_applies();
        return [this, directory, is_new, rules, done = std::move(done)] {
          if (is_new) process_->new_directories.end(directory);
          for (const Event& event : done) {
            if (process_) feed(event);
          }
          if (rules && process_) read_rules(false);
        };
      });
}

}  // namespace syncline::sim
