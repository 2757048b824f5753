#include "storage/folder/version_files.h"

#include "storage/folder/names.h"

namespace syncline {

Status move_to_versions(FileSystem& fs, std::string_view from, const Hash128& hash) {
  const std::string to = folder_names::version(hash);
  const Status moved = fs.rename_new(from, to);
  if (moved || moved.error().code != Error::Code::exists) return moved;
  Status synced = fs.open(from).and_then([](const auto& file) { return file->sync(); });
  if (!synced) synced = fs.sync_all();  // Windows cannot flush a read-only file by itself
  return synced ? fs.replace(from, to) : synced;
}

}  // namespace syncline
