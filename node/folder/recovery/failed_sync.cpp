#include "node/folder/recovery/failed_sync.h"

#include <fmt/format.h>

#include "node/folder/recovery/generations.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/kv/file.h"

namespace syncline {

static std::string failed_sync_key(FolderId id) { return "failed sync/" + std::to_string(id); }

std::string page_cache_id(FileSystem& fs) {
  const std::string boot = system_boot_id(), mount = fs.mount_id();
  return boot.empty() || mount.empty() ? boot : boot + ' ' + mount;
}

void record_failed_sync(Index& index, FolderId id, FileSystem& fs, const Error& why) {
  set_tree_mark(index, id, TreeMark::unsynced);
  Writer out;
  out.bytes(page_cache_id(fs));
  out.bytes(why.message);
  index.put_meta(failed_sync_key(id), out.data());
}

Status check_mounted_again(const Index& index, FolderId id, FileSystem& fs) {
  const auto saved = index.meta(failed_sync_key(id));
  if (!saved || tree_mark(index, id) != TreeMark::unsynced) return {};
  Reader in(*saved);
  if (in.bytes(limits::message_bytes) != page_cache_id(fs)) return {};
  const bool notices_remount = !fs.mount_id().empty() && !system_boot_id().empty();
  return fail(Error::Code::refused,
              fmt::format("the disk has failed to store data ({}); repair the disk, then reboot, "
                          "or unmount the disk and mount it again{}",
                          in.bytes(limits::message_bytes),
                          notices_remount ? "; Syncline then fetches the damaged files"
                                          : " and run `syncline folder resume --restored`"));
}

}  // namespace syncline
