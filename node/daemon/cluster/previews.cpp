#include "node/daemon/cluster/previews.h"

#include "node/home/folder_preview.h"

namespace syncline {

PreviewAnswer preview_versions(const Index& index, FolderId folder,
                               const std::vector<std::string>& paths) {
  const IndexCounts counts = index.counts(folder);
  PreviewAnswer answer{counts.files, counts.bytes, {}};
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
                          const Index& index, WorkScheduler& scheduler, ControlAnswer answer) {
  scheduler.run(
      "", Priority::bulk, [preview] { return preview->next_paths(); },
      [=, &index, &scheduler](const Result<std::vector<std::string>>& paths) {
        if (!paths) return answer(tl::unexpected(paths.error()));
        preview->compare(preview_versions(index, folder, *paths));
        if (preview->done()) return answer(preview->result());
        preview_batch(preview, folder, index, scheduler, answer);
      });
}

void preview_folder(const HomeFolder& folder, const Index& index, WorkScheduler& scheduler,
                    ControlAnswer answer) {
  auto preview = FolderPreview::open(folder.settings);
  if (!preview) return answer(tl::unexpected(preview.error()));
  preview_batch(std::make_shared<FolderPreview>(*std::move(preview)), folder.id, index, scheduler,
                std::move(answer));
}

}  // namespace syncline
