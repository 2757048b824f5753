// The functions of Folder that mostly delegate.
#include "storage/folder/folder.h"

#include "protocol/limits.h"
#include "storage/folder/hash.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

namespace names = folder_names;

void Folder::sync_before_showing(bool strict) { impl_->strict = strict; }
bool Folder::syncs_before_showing() const { return impl_->strict; }

void Folder::sync_attributes(const AttributeOptions& options) {
  impl_->attributes.traits = impl_->fs.traits().with(options);
  impl_->staging.make_holes(traits().holes);
}
const DiskTraits& Folder::traits() const { return impl_->attributes.traits; }

std::vector<OrphanedWrite> Folder::settle_retired(bool at_once) {
  return impl_->retired.settle(at_once);
}
std::size_t Folder::retired_count() const { return impl_->retired.size(); }

static Result<SharedBytes> read_own(FileSystem& fs, const std::string& name, std::uint64_t offset,
                                    std::size_t size) {
  if (size > limits::message_bytes)
    return fail(Error::Code::invalid, "the requested range is larger than a message");
  auto file = fs.open(name);
  if (!file) return tl::unexpected(file.error());
  return read_part(**file, offset, size);
}

Result<SharedBytes> Folder::read_version(const Hash128& hash, std::uint64_t offset,
                                         std::size_t size) {
  Result<SharedBytes> bytes;
  for (const std::string& place : impl_->history.places(hash)) {
    bytes = read_own(impl_->fs, place, offset, size);
    if (bytes || bytes.error().code != Error::Code::not_found) return bytes;
  }
  const std::string unfiled = impl_->retired.unfiled(hash);
  return unfiled.empty() ? bytes : read_own(impl_->fs, unfiled, offset, size);
}

bool Folder::has_version(const Hash128& hash, bool verify) {
  const std::string name = names::version(hash);
  const auto stat = impl_->fs.stat(name);
  if (!stat || !verify) return stat.has_value();
  const auto file = impl_->fs.open(name);
  const auto hashed = file ? hash_file(**file, stat->print.size, impl_->key)
                           : Result<HashedFile>(tl::unexpected(file.error()));
  if (hashed && hashed->hash == hash) return true;
  if (hashed) impl_->fs.remove_file(name);
  return false;
}

Status Folder::drop_version(const Hash128& hash) {
  auto removed = impl_->fs.remove_file(names::version(hash));
  if (!removed && removed.error().code == Error::Code::not_found) return {};
  return removed;
}

Result<std::vector<Hash128>> Folder::versions() {
  const auto items = impl_->fs.list(names::kVersions);
  if (!items) return tl::unexpected(items.error());
  std::vector<Hash128> found;
  for (const DirectoryItem& item : *items) {
    if (const auto hash = names::parse_hash(item.name)) found.push_back(*hash);
  }
  return found;
}

HistoryFiles& Folder::history() { return impl_->history; }

StageProgress Folder::stage_progress(const Hash128& hash) { return impl_->staging.progress(hash); }

Status Folder::stage_write(const Hash128& hash, std::uint64_t offset, BytesView piece,
                           std::uint64_t size) {
  return impl_->staging.write(hash, offset, piece, size);
}

Status Folder::stage_finish(const Hash128& hash, std::uint64_t size) {
  return impl_->staging.finish(hash, size);
}

Status Folder::stage_copy(const Hash128& hash, std::uint64_t size, std::string_view from) {
  if (!Impl::is_tree_path(from)) return fail(Error::Code::unsupported, "not a path of the folder");
  return impl_->staging.copy(hash, size, from);
}

Status Folder::stage_copy_version(const Hash128& hash) {
  Status copied;
  for (const std::string& place : impl_->history.places(hash)) {
    copied = impl_->staging.copy(hash, std::nullopt, place);
    if (copied || copied.error().code != Error::Code::not_found) break;
  }
  if (!copied && copied.error().code == Error::Code::invalid) {
    (void)has_version(hash, true);  // removes a corrupt copy, which would block a good one
    (void)impl_->history.verify(hash);
  }
  return copied;
}

Status Folder::stage_delta(const Hash128& hash, std::uint64_t size, std::string_view base_path,
                           BytesView delta) {
  if (!Impl::is_tree_path(base_path))
    return fail(Error::Code::unsupported, "not a path of the folder");
  return impl_->staging.patch(hash, size, base_path, delta);
}

// Prefers the file that is kept already: the staged one has not been synced yet.
Status Folder::stage_to_version(const Hash128& hash) {
  return has_version(hash, true) ? impl_->fs.remove_file(names::staged(hash))
                                 : impl_->staging.to_version(hash);
}
void Folder::stage_drop(const Hash128& hash) { impl_->staging.drop(hash); }
std::shared_ptr<const Signature> Folder::take_staged_signature(const Hash128& hash) {
  return impl_->staging.take_signature(hash);
}

}  // namespace syncline
