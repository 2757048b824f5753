#include "storage/folder/version_files.h"

#include "protocol/limits.h"
#include "storage/folder/hash.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

Status move_to_versions(FileSystem& fs, std::string_view from, const Hash128& hash) {
  const std::string to = folder_names::version(hash);
  const Status moved = fs.rename_new(from, to);
  if (moved || moved.error().code != Error::Code::exists) return moved;
  Status synced = fs.open(from).and_then([](const auto& file) { return file->sync(); });
  // Windows cannot flush a single read-only file, so fall back to syncing the whole disk.
  if (!synced) synced = fs.sync_all();
  return synced ? fs.replace(from, to) : synced;
}

static Result<SharedBytes> read_own(FileSystem& fs, const std::string& name, std::uint64_t offset,
                                    std::size_t size) {
  if (size > limits::message_bytes)
    return fail(Error::Code::invalid, "the requested range is larger than a message");
  auto file = fs.open(name);
  if (!file) return std::unexpected(file.error());
  return read_part(**file, offset, size);
}

Result<SharedBytes> VersionFiles::read(const Hash128& hash, std::uint64_t offset,
                                       std::size_t size) {
  Result<SharedBytes> bytes;
  for (const std::string& place : folder_.history.places(hash)) {
    bytes = read_own(folder_.fs, place, offset, size);
    if (bytes || bytes.error().code != Error::Code::not_found) return bytes;
  }
  const std::string unsaved = folder_.retired.unsaved(hash);
  return unsaved.empty() ? bytes : read_own(folder_.fs, unsaved, offset, size);
}

bool VersionFiles::has(const Hash128& hash, bool verify) {
  const std::string name = folder_names::version(hash);
  const auto stat = folder_.fs.stat(name);
  if (!stat || !verify) return stat.has_value();
  const auto file = folder_.fs.open(name);
  const auto hashed = file ? hash_file(**file, stat->fingerprint.size, folder_.key)
                           : Result<HashedFile>(std::unexpected(file.error()));
  if (hashed && hashed->hash == hash) return true;
  if (hashed) (void)folder_.fs.remove_file(name);
  return false;
}

Status VersionFiles::drop(const Hash128& hash) {
  auto removed = folder_.fs.remove_file(folder_names::version(hash));
  if (!removed && removed.error().code == Error::Code::not_found) return {};
  return removed;
}

Result<std::vector<Hash128>> VersionFiles::list() {
  const auto items = folder_.fs.list(folder_names::kVersions);
  if (!items) return std::unexpected(items.error());
  std::vector<Hash128> found;
  for (const DirectoryItem& item : *items) {
    if (const auto hash = folder_names::parse_hash(item.name)) found.push_back(*hash);
  }
  return found;
}

Status VersionFiles::stage(const Hash128& hash) {
  Status copied;
  for (const std::string& place : folder_.history.places(hash)) {
    copied = folder_.staging.copy_from(hash, std::nullopt, place);
    if (copied || copied.error().code != Error::Code::not_found) break;
  }
  if (!copied && copied.error().code == Error::Code::invalid) {
    // These checks delete a corrupt copy, which would otherwise keep a good one from being stored.
    (void)has(hash, true);
    (void)folder_.history.verify(hash);
  }
  return copied;
}

// If versions/ already has an intact copy, keeps that, because the file in staging/ has not been
// fsynced yet.
Status VersionFiles::take_staged(const Hash128& hash) {
  return has(hash, true) ? folder_.fs.remove_file(folder_names::staged(hash))
                         : folder_.staging.to_version(hash);
}

}  // namespace syncline
