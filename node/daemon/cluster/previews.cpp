#include "node/daemon/cluster/previews.h"

#include "node/daemon/cluster/cluster_ignore_file.h"
#include "node/home/folder_preview.h"

namespace syncline {

PreviewAnswer preview_versions(ReplicaDriver& driver, FolderId folder,
                               const std::vector<std::string>& paths, const IgnoreRules& rules,
                               const std::optional<Key32>& hash_key) {
  const Index& index = driver.index();
  const IndexCounts counts = index.counts(folder);
  PreviewAnswer answer{counts.files, counts.bytes, {}};
  // A folder that the cluster has never had cannot have had deletions.
  if (counts != IndexCounts{} || index.peek(folder, kRootPath))
    answer.forgotten_before_ms = driver.replica().deletions_forgotten_before_ms(current_time());
  answer.hash_key = hash_key;
  for (const std::string& path : paths) {
    PreviewVersion& version = answer.versions.emplace_back();
    if (const PathEntry* entry = index.peek(folder, path); entry && entry->live) {
      const Content& content = entry->live->content;
      version = {content.kind, content.size, content.mtime_ns, entry->live->hlc.ms()};
      const bool is_link = content.kind == Kind::symlink;
      if (hash_key) version.hash = is_link ? HashKey(*hash_key).hash(content.target) : content.hash;
    }
    version.is_excluded = rules.ignores(path, false);
  }
  return answer;
}

namespace {

// One `folder add` in preview. Its jobs keep it alive.
struct PreviewRun {
  FolderPreview preview;
  FolderId folder;
  bool adopts_times;
  std::string awaited_peer;
  ReplicaDriver& driver;
  Key32 hash_key;
  WorkScheduler& scheduler;
  ControlAnswer answer;
  IgnoreRules rules{};      // the cluster's
  PreviewAnswer cluster{};  // about the present batch
};

void preview_batch(const std::shared_ptr<PreviewRun>& run);

void compare_preview_batch(const std::shared_ptr<PreviewRun>& run) {
  run->scheduler.run(
      "", Priority::bulk,
      [run] {
        const bool is_compared = run->preview.compare(run->cluster);
        if (is_compared && run->preview.done() && run->adopts_times) run->preview.adopt_times();
        return is_compared;
      },
      [run](bool is_compared) {
        if (!is_compared) return compare_preview_batch(run);
        if (!run->preview.done()) return preview_batch(run);
        run->answer(run->preview.result());
      });
}

void preview_batch(const std::shared_ptr<PreviewRun>& run) {
  run->scheduler.run(
      "", Priority::bulk, [run] { return run->preview.next_paths(); },
      [run](const Result<std::vector<std::string>>& paths) {
        if (!paths) return run->answer(std::unexpected(paths.error()));
        const bool needs_index = !run->adopts_times || !run->preview.has_only_directories();
        if (needs_index && !run->awaited_peer.empty())
          return run->answer(fail(Error::Code::busy, unfinished_index_refusal(run->awaited_peer)));
        run->cluster =
            preview_versions(run->driver, run->folder, *paths, run->rules, run->hash_key);
        compare_preview_batch(run);
      });
}

}  // namespace

void preview_folder(const HomeFolder& folder, bool adopts_times, const std::string& awaited_peer,
                    ReplicaDriver& driver, const Key32& hash_key, WorkScheduler& scheduler,
                    ControlAnswer answer) {
  auto preview = FolderPreview::open(folder.settings);
  if (!preview) return answer(std::unexpected(preview.error()));
  const auto run = std::make_shared<PreviewRun>(PreviewRun{*std::move(preview), folder.id,
                                                           adopts_times, awaited_peer, driver,
                                                           hash_key, scheduler, std::move(answer)});
  fetch_ignore_file(driver, folder.id, [run](const Bytes& text) {
    run->rules = IgnoreRules::parse(text);
    preview_batch(run);
  });
}

}  // namespace syncline
