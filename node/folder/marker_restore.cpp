#include "node/folder/marker_restore.h"

#include <fmt/format.h>

#include "node/folder/tree_origin.h"
#include "protocol/control/text.h"
#include "storage/folder/marker.h"

namespace syncline {
namespace {

// True if at least half of a sample are the very files that the index knows. Names alone are not
// enough: the application may have pointed the folder's path at another directory.
bool index_recognises(FileSystem& fs, const Index& index, FolderId folder) {
  const FileSample files = sample_files(index, fs, folder);
  if (files.known > 0) return 2 * files.same_inode >= files.known;
  return fs.stat(kOwnDirectory).has_value();  // an empty directory could be any directory
}

Result<bool> restore_marker_in(FileSystem& fs, const FolderOptions& options, const Index& index,
                               bool refill) {
  const Folder::Identity& identity = options.identity;
  const auto marker = read_marker(fs, identity);
  if (!marker && marker.error().code != Error::Code::not_found)
    return tl::unexpected(marker.error());
  if (!refill && tree_origin(index, fs, options)) {
    // Setting the marker's time shows whether the folder can be written.
    const Status writable = marker ? date_marker(fs, identity, marker->print.mtime_ns) : Status{};
    return writable.map([] { return false; });
  }
  if (!refill && !index_recognises(fs, index, options.id))
    return fail(Error::Code::refused,
                "its marker is missing and the index does not recognise its files: mount its file "
                "system; or, if this is a new disk or a backup, add --refill");
  // A new marker may get the inode of the lost one. An older marker than the index knows means a
  // backup.
  if (marker) (void)remove_marker(fs, identity);
  return create_marker(fs, identity)
      .and_then([&] { return date_marker(fs, identity, oldest_marker_ns(index, options.id)); })
      .map([] { return true; });
}

}  // namespace

Result<bool> restore_marker(const FolderOptions& options, const Index& index, bool refill) {
  const std::string& path = options.path;
  const auto fs = open_file_system(path);
  if (!fs) return fail(Error::Code::refused, fs.error().message + ": mount it or put it back");
  const auto restored = restore_marker_in(**fs, options, index, refill);
  if (restored) return restored;
  return fail(Error::Code::refused, fmt::format("folder {} stays stopped: {}", printable(path),
                                                restored.error().message));
}

}  // namespace syncline
