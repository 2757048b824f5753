#include "storage/index/files_with.h"

#include "storage/index/view.h"

namespace syncline {

std::vector<std::pair<std::string, Fingerprint>> files_with(Kv& kv, FolderId folder,
                                                            const Hash128& content,
                                                            std::size_t limit) {
  const IndexView view(kv);
  std::vector<std::pair<std::string, Fingerprint>> files;
  for (std::string& path : view.paths_with(folder, content, limit)) {
    // The view is no snapshot, so the file may have been replaced since it was listed.
    const auto entry = view.entry(folder, path);
    if (entry && entry->disk && entry->disk->state.content.hash == content)
      files.emplace_back(std::move(path), entry->disk->state.fingerprint);
  }
  return files;
}

}  // namespace syncline
