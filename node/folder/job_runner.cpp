#include "node/folder/job_runner.h"

namespace syncline {

namespace {

// The outcome of each kind of job while the folder is not open.
struct ClosedFolder {
  static constexpr const char* kWhy = "the folder is not available";
  FileOutcome operator()(const ApplyJob&) const {
    ApplyResult result;
    result.problem = kWhy;
    return result;
  }
  FileOutcome operator()(const ReadJob&) const {
    return Result<SharedBytes>(fail(Error::Code::io, kWhy));
  }
  FileOutcome operator()(const MakeDeltaJob&) const {
    return Result<SharedBytes>(fail(Error::Code::io, kWhy));
  }
  FileOutcome operator()(const StageProgressJob&) const { return StageProgress{}; }
  FileOutcome operator()(const HasVersionJob&) const { return true; }
  FileOutcome operator()(const SpaceProbeJob&) const {
    return Result<std::uint64_t>(fail(Error::Code::io, kWhy));
  }
  FileOutcome operator()(const TrimHistoryJob&) const {
    return Result<DiskUsage>(fail(Error::Code::io, kWhy));
  }
  FileOutcome operator()(const FindKeptJob& job) const {  // believes the index
    std::vector<Hash128> all;
    for (const auto& [content, size] : job.sizes) all.push_back(content);
    return all;
  }
  FileOutcome operator()(const ListHistoryJob&) const { return std::vector<Hash128>{}; }
  template <class Stage>
  FileOutcome operator()(const Stage&) const {
    return Result<Staged>(fail(Error::Code::io, kWhy));
  }
};

}  // namespace

JobRunner::JobRunner(WorkScheduler& scheduler, FindFolder find, std::function<void(Event)> tell,
                     std::shared_ptr<JobWorker> worker)
    : scheduler_(scheduler),
      find_(std::move(find)),
      tell_(std::move(tell)),
      worker_(std::move(worker)) {}

void JobRunner::start(FileJob job) {
  ChangeDetector* const detector = find_(job.folder);
  const auto folder = detector ? detector->open() : nullptr;
  if (!folder) return tell_(FileDone{job.id, std::visit(ClosedFolder{}, job.work)});
  std::optional<std::string> directory_strand;
  if (const auto* apply = std::get_if<ApplyJob>(&job.work)) {
    const ApplyRequest& request = apply->request;
    detector->applying(request.path);
    if (request.moved()) detector->applying(request.moved()->path);
    if (request.moves_directory()) detector->renaming(request.moved()->path, request.path);
    directory_strand = new_directories_.strand_above({job.folder, request.path});
    if (!request.expect.present() && request.content.kind == Kind::directory)
      new_directories_.begin({job.folder, request.path});
  }
  const auto shared = std::make_shared<const FileJob>(std::move(job));
  scheduler_.run(
      directory_strand.value_or(shared->strand), shared->priority,
      [worker = worker_, folder, shared] { return worker->run(*folder->folder, *shared); },
      [this, shared, unordered = directory_strand.has_value()](FileOutcome outcome) {
        if (auto* result = std::get_if<ApplyResult>(&outcome)) result->unordered = unordered;
        finish(*shared, std::move(outcome));
      });
}

void JobRunner::finish(const FileJob& job, FileOutcome outcome) {
  if (const auto* apply = std::get_if<ApplyJob>(&job.work)) {
    const ApplyRequest& request = apply->request;
    const bool done = std::get<ApplyResult>(outcome).outcome == ApplyResult::Outcome::applied;
    if (ChangeDetector* detector = request.moves_directory() ? find_(job.folder) : nullptr)
      detector->renamed(request.moved()->path, request.path, done);
    new_directories_.end({job.folder, request.path});
    applied_[job.folder].push_back(request.path);
    if (request.moved()) applied_[job.folder].push_back(request.moved()->path);
  }
  tell_(FileDone{job.id, std::move(outcome)});
}

void JobRunner::outcomes_taken() {
  for (const auto& [folder, paths] : std::exchange(applied_, {})) {
    if (ChangeDetector* detector = find_(folder)) detector->applied(paths);
  }
}

}  // namespace syncline
