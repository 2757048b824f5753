// File work that the replica wants: handed to the workers, and its outcome to the replica.
#include <algorithm>
#include <iterator>

#include "node/daemon/daemon.h"
#include "node/folder/file_jobs.h"

namespace syncline {

namespace {

// What a job comes to while the folder is not there.
struct Unavailable {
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
  FileOutcome operator()(const RestoreTimeJob&) const {
    return Result<Fingerprint>(fail(Error::Code::io, kWhy));
  }
  FileOutcome operator()(const RoomJob&) const {
    return Result<std::uint64_t>(fail(Error::Code::io, kWhy));
  }
  template <class Stage>
  FileOutcome operator()(const Stage&) const {
    return Result<Staged>(fail(Error::Code::io, kWhy));
  }
};

}  // namespace

void Daemon::start_job(FileJob job) {
  FolderRunner* const r = runner(job.folder);
  const auto folder = r ? r->open() : nullptr;
  if (!folder) {
    tell(FileDone{job.id, std::visit(Unavailable{}, job.work)});
    return;
  }
  // Made and destroyed on this thread, whose memory a worker would have to lock.
  struct Running {
    std::shared_ptr<OpenFolder> folder;
    FileJob job;
    std::vector<std::string> applied{};
    bool unordered = false;
    FileOutcome outcome{};
  };
  std::vector<std::string> applied;
  std::optional<std::string> strand;
  if (const auto* apply = std::get_if<ApplyJob>(&job.work)) {
    const ApplyRequest& request = apply->request;
    for (const std::string* path : {&request.path, &request.from}) {
      if (path->empty()) continue;
      r->applying(*path);
      applied.push_back(*path);
    }
    if (request.inside) r->renaming(request.from, request.path);
    const bool takes_long = folder->folder->syncs_before_showing();  // then more workers do more
    if (auto directory = takes_long ? std::nullopt : new_in(job))
      return groups_.add(folder, *std::move(directory), std::move(job));
    strand = groups_.strand_for({job.folder, request.path});
  }
  const bool unordered = strand.has_value();
  if (!strand) strand = std::move(job.strand);
  const bool bulk = job.bulk;
  auto running =
      std::make_shared<Running>(Running{folder, std::move(job), std::move(applied), unordered});
  executor_.run(*std::move(strand), bulk, [this, running = std::move(running)]() mutable {
    running->outcome = run_job(*running->folder->folder, running->job);
    if (auto* result = std::get_if<ApplyResult>(&running->outcome))
      result->unordered = running->unordered;
    loop_.post([this, running = std::move(running)] {
      const auto* apply = std::get_if<ApplyJob>(&running->job.work);
      if (FolderRunner* const r =
              apply && apply->request.inside ? runner(running->job.folder) : nullptr) {
        const bool done =
            std::get<ApplyResult>(running->outcome).outcome == ApplyResult::Outcome::applied;
        r->renamed(apply->request.from, apply->request.path, done);
      }
      tell(FileDone{running->job.id, std::move(running->outcome)});
      if (!running->applied.empty())
        std::ranges::move(running->applied, std::back_inserter(applied_[running->job.folder]));
    });
  });
}

void Daemon::group_applied(ApplyGroups::Group& group) {
  std::vector<std::string>& applied = applied_[group.directory.folder];
  for (std::size_t i = 0; i < group.jobs.size(); ++i) {
    tell(FileDone{group.jobs[i].id, std::move(group.results[i])});
    applied.push_back(std::get<ApplyJob>(group.jobs[i].work).request.path);
  }
}

}  // namespace syncline
