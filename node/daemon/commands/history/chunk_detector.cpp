#include "node/daemon/commands/history/chunk_detector.h"

#include <numeric>

namespace syncline {

// The barrier takes no smaller request for an upload.
constexpr std::uint64_t kSmallestChunkBytes = 64 << 10;
constexpr std::uint64_t kLongestChunkPauseMs = 600'000;

void ChunkDetector::add(const HistoryRow& row) {
  const Record& version = row.record;
  if (!needs_bytes(version.content)) return;
  if (version.folder != file_.folder || version.path != file_.path || row.replaced_by != Kind::file)
    begin_file(row);
  if (version.content.hash == file_.earliest.hash) return;  // the last version, or a chmod
  if (version.content.size >= file_.earliest.size ||
      row.until_ms > row.from_ms + kLongestChunkPauseMs)
    file_.is_steady = false;
  file_.earliest = version.content;
  file_.chunk_bytes = std::gcd(file_.chunk_bytes, version.content.size);
  ++file_.steps;
}

// The last version is in the history only if the file has been renamed or deleted.
void ChunkDetector::begin_file(const HistoryRow& row) {
  end_file();
  const Record& version = row.record;
  const PathEntry* entry =
      row.replaced_by == Kind::file ? index_.peek(version.folder, version.path) : nullptr;
  const Content& last = entry && entry->live ? entry->live->content : version.content;
  file_ = {version.folder, version.path, last, last};
}

// One step proves nothing, unless it has led to a multiple, too.
void ChunkDetector::end_file() {
  if (!file_.is_steady || file_.chunk_bytes < kSmallestChunkBytes) return;
  if (file_.steps < 2 && file_.last.size % file_.chunk_bytes != 0) return;
  ChunkedUploads& uploads = found_[file_.folder];
  ++uploads.files;
  uploads.example = file_.path;
  uploads.chunk_bytes = file_.chunk_bytes;
}

std::map<FolderId, ChunkedUploads> ChunkDetector::finish() {
  end_file();
  std::erase_if(found_, [](const auto& folder) { return folder.second.files < 2; });
  return found_;
}

}  // namespace syncline
