#pragma once
#include "node/replica/applier/retries.h"
#include "node/replica/contents/contents.h"

namespace syncline::core {

// Handles a disk that is full or takes no writes. What does not fit stays pending and is not
// fetched. The disk is probed until it has space again.
class DiskSpace {
 public:
  DiskSpace(FolderScope& folder, const Tasks& tasks, Contents& contents, Backlog& backlog,
            Retries& retries)
      : folder_(folder),
        tasks_(tasks),
        fetcher_(contents.fetcher),
        history_(contents.history),
        backlog_(backlog),
        retries_(retries) {}

  // Reserves space for the content. Returns false if the path has to wait, or is held from now on.
  bool reserve(const std::string& path, const Content& content);
  // The disk had no space for `bytes` at the path.
  void on_full(const std::string& path, std::uint64_t bytes);
  // A write has failed for another reason. If that repeats, the disk may be at fault.
  void on_error(const std::string& path);
  // Returns why the disk takes no writes at all, or "".
  std::string refusal() const { return shortage_ ? shortage_->refusal : ""; }
  void tick();

 private:
  static constexpr std::uint64_t kMinProbeMs = 2'000, kMaxProbeMs = 60'000;
  struct Shortage {
    std::uint64_t free_bytes = UINT64_MAX;  // what may be begun until the next probe
    std::optional<std::uint64_t> smallest_waiting{};
    std::uint64_t probe_ms = 0, pause_ms = kMinProbeMs;  // probe_ms is kNever during a probe
    bool probed = false;
    bool misled = false;  // a write failed although the probe found space: perhaps a quota
    std::string refusal{};
    ProblemKind kind = ProblemKind::disk_full;  // of the paths that wait
  };
  bool find_space(const std::string& path, const Content& content);
  void wait_for_space(const std::string& path, std::uint64_t bytes);
  void on_probed(const Result<std::uint64_t>& free_bytes);

  FolderScope& folder_;
  const Tasks& tasks_;
  Fetcher& fetcher_;
  HistoryStore& history_;
  Backlog& backlog_;
  Retries& retries_;
  std::optional<Shortage> shortage_;
};

}  // namespace syncline::core
