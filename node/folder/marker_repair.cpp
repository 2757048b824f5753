#include "node/folder/marker_repair.h"

#include <fmt/format.h>

#include "protocol/control/text.h"
#include "storage/folder/names.h"

namespace syncline {
namespace {

constexpr std::size_t kSampledFiles = 500, kSampledPagesMax = 200;

// True if at least half of a sample are the very files that the index knows. Names alone are not
// enough: the application may have pointed the folder's path at another directory.
bool index_recognises(FileSystem& fs, const Index& index, FolderId folder) {
  std::size_t files = 0, same = 0;
  std::string after;
  for (std::size_t pages = 0; pages < kSampledPagesMax && files < kSampledFiles; ++pages) {
    const auto page = index.below(folder, "", after, kSampledFiles);
    if (page.empty()) break;
    after = page.back().first;
    for (const auto& [path, entry] : page) {
      if (!entry.disk || entry.disk->state.content.kind != Kind::file) continue;
      const Fingerprint& known = entry.disk->state.print;
      const auto stat = fs.stat(path);
      ++files;
      same += stat && stat->print.inode == known.inode && stat->print.size == known.size;
    }
  }
  if (files > 0) return 2 * same >= files;
  return fs.stat(kOwnDirectory).has_value();  // an empty directory could be any directory
}

Result<bool> restore_marker_in(FileSystem& fs, const Folder::Identity& identity, const Index& index,
                               bool refill) {
  const auto marker = fs.stat(folder_names::kMarker);
  if (!marker && marker.error().code != Error::Code::not_found)
    return tl::unexpected(marker.error());
  if (marker && refill)
    return fail(Error::Code::refused,
                "--refill is for a folder without a marker; to refill this one, remove its "
                ".syncline/folder first");
  if (!marker && !refill && !index_recognises(fs, index, identity.folder))
    return fail(Error::Code::refused,
                "its marker is missing and the index does not recognise its files: mount its file "
                "system; or, if this is a new disk or a backup, add --refill");
  const Status ours = Folder::create_marker(fs, identity);
  if (!ours) return tl::unexpected(ours.error());
  // Setting the marker's time shows whether the folder can be written. A new marker may get the
  // inode of the lost one, so it is dated 1970: an older marker than the index knows means a
  // backup.
  const auto file = fs.open(folder_names::kMarker);
  if (!file) return tl::unexpected(file.error());
  const Status dated = (*file)->set_attributes(std::nullopt, marker ? marker->print.mtime_ns : 0);
  if (!dated) return tl::unexpected(dated.error());
  return !marker;
}

}  // namespace

Result<bool> restore_marker(const std::string& path, const Folder::Identity& identity,
                            const Index& index, bool refill) {
  const auto fs = open_file_system(path);
  if (!fs) return fail(Error::Code::refused, fs.error().message + ": mount it or put it back");
  const auto restored = restore_marker_in(**fs, identity, index, refill);
  if (restored) return restored;
  return fail(Error::Code::refused, fmt::format("folder {} stays stopped: {}", printable(path),
                                                restored.error().message));
}

}  // namespace syncline
