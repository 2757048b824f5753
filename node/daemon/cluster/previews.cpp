#include "node/daemon/cluster/previews.h"

#include "node/home/folder_preview.h"

namespace syncline {

PreviewAnswer preview_versions(ReplicaDriver& driver, FolderId folder,
                               const std::vector<std::string>& paths) {
  const Index& index = driver.index();
  const IndexCounts counts = index.counts(folder);
  PreviewAnswer answer{counts.files, counts.bytes, {}};
  answer.forgotten_before_ms = driver.replica().deletions_forgotten_before_ms(current_time());
  for (const std::string& path : paths) {
    PreviewVersion& version = answer.versions.emplace_back();
    if (const PathEntry* entry = index.peek(folder, path); entry && entry->live) {
      const Content& content = entry->live->content;
      version = {content.kind, content.size, content.mtime_ns, entry->live->hlc.ms()};
    }
  }
  return answer;
}

static void preview_batch(std::shared_ptr<FolderPreview> preview, FolderId folder,
                          ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer) {
  scheduler.run(
      "", Priority::bulk, [preview] { return preview->next_paths(); },
      [=, &driver, &scheduler](const Result<std::vector<std::string>>& paths) {
        if (!paths) return answer(tl::unexpected(paths.error()));
        preview->compare(preview_versions(driver, folder, *paths));
        if (preview->done()) return answer(preview->result());
        preview_batch(preview, folder, driver, scheduler, answer);
      });
}

void preview_folder(const HomeFolder& folder, ReplicaDriver& driver, WorkScheduler& scheduler,
                    ControlAnswer answer) {
  auto preview = FolderPreview::open(folder.settings);
  if (!preview) return answer(tl::unexpected(preview.error()));
  preview_batch(std::make_shared<FolderPreview>(*std::move(preview)), folder.id, driver, scheduler,
                std::move(answer));
}

}  // namespace syncline
