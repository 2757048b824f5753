#include "storage/folder/staging.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/limits.h"
#include "protocol/rule.h"
#include "storage/folder/holes.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"
#include "storage/folder/patch_file.h"

namespace syncline {

namespace names = folder_names;

// How often the progress file, which records how much of a part has arrived, is updated, in bytes.
// A restart loses at most this much, and the pieces beyond the first gap.
constexpr std::uint64_t kSaveProgressEvery = 1 << 20;
// At most this many files are hashed while they arrive. The others are read back when complete.
constexpr std::ptrdiff_t kHashersMax = 32;

Status Staging::open() {
  const auto make = [this](std::string_view directory) {
    auto made = fs_.make_directory(directory, 0700);
    return !made && made.error().code == Error::Code::exists ? Status{} : made;
  };
  for (const std::string_view directory : {names::kStaging, names::kVersions}) {
    if (auto made = make(directory); !made) return made;
  }
  fs_.spread(names::kStaging);
  const auto there = fs_.list(names::kStaging);
  if (!there) return std::unexpected(there.error());
  for (const DirectoryItem& item : *there) {
    if (const auto i = names::parse_building_directory(item.name)) older_.insert(*i);
  }
  for (unsigned i = 0; i < names::kBuildingDirectories; ++i) {
    if (older_.contains(i)) continue;
    if (auto made = make(names::building_directory(i)); !made) return made;
  }
  const auto items = list();
  if (!items) return std::unexpected(items.error());
  for (const std::string& item : *items) {
    const auto found = names::parse(item);
    if (!found) continue;
    first_ = std::max(first_, found->swap.n + 1);
    if (found->what == names::Found::What::staged)
      (void)fs_.replace(names::staged(found->hash), names::part(found->hash));
  }
  // If the folder was closed and opened again, jobs from before may still be creating entries.
  // Start numbering at the current time, so that our names cannot collide with theirs.
  first_ = std::max(first_, static_cast<std::uint64_t>(std::max<std::int64_t>(fs_.now_ns(), 0)));
  next_ = first_;
  return {};
}

Result<std::vector<std::string>> Staging::list() {
  std::vector<std::string> directories{std::string(names::kStaging)}, out;
  for (const unsigned i : older_) directories.push_back(names::building_directory(i));
  for (const std::string& directory : directories) {
    const auto items = fs_.list(directory);
    if (!items) return std::unexpected(items.error());
    for (const DirectoryItem& item : *items) {
      const bool is_one_of_them =
          directory == names::kStaging && names::parse_building_directory(item.name);
      if (!is_one_of_them) out.push_back(directory + '/' + item.name);
    }
  }
  return out;
}

Staging::Part Staging::load(const Hash128& hash) {
  Part part;
  const auto stat = fs_.stat(names::part(hash));
  if (!stat) return part;
  part.have = stat->fingerprint.size;
  if (auto note = fs_.open(names::progress(hash))) {
    std::array<char, 8> raw{};
    const auto got = (*note)->read_at(0, raw);
    std::uint64_t saved = 0;
    for (const char byte : raw) saved = saved << 8 | static_cast<std::uint8_t>(byte);
    part.have = got && *got == raw.size() ? std::min(part.have, saved) : 0;
  }
  // Keep only whole pieces, because a crash may have interrupted the last write.
  part.have -= part.have % limits::range_bytes;
  if (auto file = fs_.open_write(names::part(hash)); !file || !(*file)->truncate(part.have))
    part.have = 0;
  (void)fs_.remove_file(names::progress(hash));
  return part;
}

Result<Staging::Part*> Staging::part(const Hash128& hash) {
  {
    const std::lock_guard lock(mutex_);
    const auto found = parts_.find(hash);
    if (found != parts_.end()) return &found->second;
    if (parts_.size() >= limits::staged_parts) {
      return fail(Error::Code::full, "too many files are being received at once");
    }
  }
  Part loaded = load(hash);
  const std::lock_guard lock(mutex_);
  return &parts_.emplace(hash, std::move(loaded)).first->second;
}

bool Staging::forget(const Hash128& hash) {
  const std::lock_guard lock(mutex_);
  return parts_.erase(hash) > 0;
}

StageProgress Staging::progress(const Hash128& hash) {
  {
    const std::lock_guard lock(mutex_);
    const auto found = parts_.find(hash);
    if (found != parts_.end()) {
      const Part& known = found->second;
      return {known.have, {known.later.begin(), known.later.end()}};
    }
  }
  if (const auto whole = fs_.stat(names::staged(hash))) return {whole->fingerprint.size};
  if (!fs_.stat(names::part(hash))) return {};
  auto loaded = part(hash);
  return {loaded ? (*loaded)->have : 0};
}

// Writes the progress file. Once a piece arrives out of order, the part's size no longer shows the
// progress.
Status Staging::note(const Hash128& hash, Part& part) {
  std::array<char, 8> raw{};
  for (std::size_t i = 0; i < raw.size(); ++i)
    raw[i] = static_cast<char>(part.have >> (56 - 8 * i));
  auto file = fs_.open_write(names::progress(hash));
  if (!file) return std::unexpected(file.error());
  const Status written = (*file)->write_at(0, {raw.data(), raw.size()});
  if (written) part.saved = part.have;
  // The first write has failed, and an empty progress file would say that nothing has arrived.
  // Remove it: the part has no gap yet, so its size still shows the progress.
  else if (!part.saved)
    (void)fs_.remove_file(names::progress(hash));
  return written;
}

// Starts to hash the file as it arrives, unless too many are being hashed. The limit is needed
// because an abandoned download keeps its hasher and its open file.
void Staging::start_hasher(Part& part, File& file, std::uint64_t size, SignatureFor use) {
  const auto stat = file.stat();
  const std::lock_guard lock(mutex_);
  const auto hashers = std::count_if(parts_.begin(), parts_.end(),
                                     [](const auto& item) { return item.second.hashing; });
  if (!stat || hashers >= kHashersMax) return;
  part.hashing = true;
  part.inode = stat->fingerprint.inode;
  part.hasher = std::make_unique<StreamHasher>(key_, size, use);
}

// Hashes the piece, and reads back the out-of-order pieces that it has made contiguous.
void Staging::Part::hash(File& file, std::uint64_t offset, BytesView piece) {
  if (offset < hashed) hasher.reset();  // bytes that were already hashed have been overwritten
  if (!hasher) return;
  if (offset == hashed) {
    hasher->update(piece);
    hashed += piece.size();
  }
  const auto take = [&](BytesView read) {
    hasher->update(read);
    hashed += read.size();
    return Status{};
  };
  if (hashed < have && !read_pieces(file, hashed, have, take)) hasher.reset();
}

Status Staging::write(const Hash128& hash, std::uint64_t offset, BytesView piece,
                      std::uint64_t size, SignatureFor use) {
  if (offset > limits::file_bytes || piece.size() > limits::file_bytes - offset) {
    return fail(Error::Code::invalid, "a piece lies beyond the file size limit");
  }
  if (const Status space = fs_.check_free_space(piece.size()); !space) return space;
  auto found = part(hash);
  if (!found) return std::unexpected(found.error());
  Part& part = **found;
  if (offset > part.have) {
    if (part.later.size() >= limits::staged_gaps)
      return fail(Error::Code::full, "too many pieces arrived out of order");
    if (auto saved = part.saved ? Status{} : note(hash, part); !saved) return saved;
  }
  std::unique_ptr<File> opened;
  if (!part.file) {
    auto file = fs_.open_write(names::part(hash));
    if (!file) return std::unexpected(file.error());
    opened = *std::move(file);
    if (part.have == 0 && part.later.empty() && !part.hasher)
      start_hasher(part, *opened, size, use);
    if (part.hasher) part.file = std::exchange(opened, nullptr);
  }
  File& file = part.file ? *part.file : *opened;
  if (auto written = write_sparsely(file, offset, piece, holes_); !written) {
    part.hasher.reset();  // the file may now differ from what was hashed
    return written;
  }
  {
    const std::lock_guard lock(mutex_);  // progress() may run on another thread
    std::uint64_t& end = part.later[offset];
    end = std::max<std::uint64_t>(end, offset + piece.size());
    while (!part.later.empty() && part.later.begin()->first <= part.have) {
      part.have = std::max(part.have, part.later.begin()->second);
      part.later.erase(part.later.begin());
    }
  }
  part.hash(file, offset, piece);
  // A failure is harmless, because the older value in the progress file is still a lower bound.
  if (part.saved && part.have >= *part.saved + kSaveProgressEvery) (void)note(hash, part);
  return {};
}

// Tries the names in the order in which finish() gives them, so that a rename cannot hide the file.
Result<SharedBytes> Staging::read(const Hash128& hash, std::uint64_t offset, std::size_t size) {
  const auto read_from = [&](const std::string& name) -> Result<SharedBytes> {
    const auto file = fs_.open(name);
    if (!file) return std::unexpected(file.error());
    return read_part(**file, offset, size);
  };
  if (auto bytes = read_from(names::part(hash))) return bytes;
  return read_from(names::staged(hash));
}

static std::shared_ptr<const Signature> wanted_signature(SignatureBuilder& builder,
                                                         std::uint64_t size) {
  if (size < limits::signature_min_file_bytes) return nullptr;
  auto signature = builder.finish();
  return signature ? std::make_shared<const Signature>(*std::move(signature)) : nullptr;
}

Status Staging::finish(const Hash128& hash, std::uint64_t size) {
  const auto whole = fs_.stat(names::staged(hash));
  // The contents are already staged, for another path or by an earlier attempt.
  if (whole && whole->fingerprint.size == size) {
    drop_part(hash);
    return {};
  }
  auto found = part(hash);
  if (!found) return std::unexpected(found.error());
  const bool gaps = (*found)->have < size;
  const auto hasher = (*found)->hashed == size ? std::move((*found)->hasher) : nullptr;
  const std::uint64_t inode = (*found)->inode;
  forget(hash);
  (void)fs_.remove_file(names::progress(hash));
  if (gaps) {
    (void)fs_.remove_file(names::part(hash));
    return fail(Error::Code::invalid, "pieces of the file are missing");
  }
  if (size == 0) {
    auto empty = fs_.open_write(names::part(hash));
    if (!empty) return std::unexpected(empty.error());
  }
  // The hash that was computed on arrival is valid only if the file has not been replaced since.
  const auto written = fs_.stat(names::part(hash));
  const bool is_it =
      written && written->fingerprint.inode == inode && written->fingerprint.size == size;
  if (hasher && is_it) {
    SignatureBuilder& builder = hasher->end();
    if (builder.file_hash() == hash)
      return accept(names::part(hash), hash, wanted_signature(builder, size));
  }
  return verify(names::part(hash), hash, size);
}

Status Staging::verify(const std::string& at, const Hash128& hash,
                       std::optional<std::uint64_t> size) {
  auto file = fs_.open(at);
  if (!file) return std::unexpected(file.error());
  const auto stat = (*file)->stat();
  if (!stat) return std::unexpected(stat.error());
  const auto hashed = hash_file(**file, stat->fingerprint.size, key_, SignatureFor::overwrite);
  if (!hashed) return std::unexpected(hashed.error());
  const bool fits = hashed->hash == hash && (!size || stat->fingerprint.size == *size);
  // A peer has sent corrupt bytes, or the source of a local copy has changed.
  if (RULE(staged_bytes_must_fit, !fits)) {
    (void)fs_.remove_file(at);
    return fail(Error::Code::invalid,
                fmt::format("the content does not have the hash {}", to_hex(hash)));
  }
  return accept(at, hash, hashed->signature);
}

Status Staging::accept(const std::string& at, const Hash128& hash,
                       std::shared_ptr<const Signature> signature) {
  if (auto moved = fs_.replace(at, names::staged(hash)); !moved) return moved;
  remember(hash, std::move(signature));
  drop_part(hash);  // an unfinished download of the same contents is no longer needed
  return {};
}

void Staging::drop_part(const Hash128& hash) {
  if (!forget(hash)) return;
  (void)fs_.remove_file(names::part(hash));
  (void)fs_.remove_file(names::progress(hash));
}

Status Staging::copy(const Hash128& hash, std::uint64_t size, std::string_view from) {
  if (!Folder::Impl::is_tree_path(from))
    return fail(Error::Code::unsupported, "not a path of the folder");
  return copy_from(hash, size, from);
}

Status Staging::copy_from(const Hash128& hash, std::optional<std::uint64_t> size,
                          std::string_view from) {
  if (const auto whole = fs_.stat(names::staged(hash));
      whole && (!size || whole->fingerprint.size == *size))
    return {};
  const auto hold = fs_.hold_directories();
  const auto source = fs_.stat(from);
  if (!source) return std::unexpected(source.error());
  if (source->type != FileType::file || (size && source->fingerprint.size != *size)) {
    return fail(Error::Code::invalid,
                fmt::format("'{}' has changed and cannot be used as a source", from));
  }
  if (const Status space = fs_.check_free_space(source->fingerprint.size); !space) return space;
  const std::string at = names::building(next_number());
  auto copied = fs_.clone(from, at);
  if (!copied) return copied;
  auto verified = verify(at, hash, size);
  if (!verified) (void)fs_.remove_file(at);
  return verified;
}

Status Staging::patch(const Hash128& hash, std::uint64_t size, std::string_view base_path,
                      BytesView delta) {
  if (!Folder::Impl::is_tree_path(base_path))
    return fail(Error::Code::unsupported, "not a path of the folder");
  const auto header = peek_delta_header(delta.substr(0, kDeltaHeaderBytesMax));
  if (!header) return std::unexpected(header.error());
  if (header->target_hash != hash || header->target_bytes != size) {
    return fail(Error::Code::invalid, "the delta is for a different file");
  }
  if (const Status space = fs_.check_free_space(size); !space) return space;
  const std::string at = names::building(next_number());
  SignatureBuilder builder(key_);
  builder.expect(size);
  Status patched = patch_file(fs_, {base_path, at, *header, delta, holes_}, builder);
  if (patched && builder.file_hash() != hash)
    patched = fail(Error::Code::invalid,
                   fmt::format("the result of the delta does not have the hash {}", to_hex(hash)));
  if (patched) patched = accept(at, hash, wanted_signature(builder, size));
  if (!patched) (void)fs_.remove_file(at);
  return patched;
}

Status Staging::to_version(const Hash128& hash) {
  return fs_.replace(names::staged(hash), names::version(hash));
}

void Staging::drop(const Hash128& hash) {
  forget(hash);
  for (const std::string& name : {names::staged(hash), names::part(hash), names::progress(hash)})
    (void)fs_.remove_file(name);
}

void Staging::remember(const Hash128& hash, std::shared_ptr<const Signature> signature) {
  if (!signature) return;
  const std::lock_guard lock(mutex_);
  signatures_[hash] = std::move(signature);
}

std::shared_ptr<const Signature> Staging::take_signature(const Hash128& hash) {
  const std::lock_guard lock(mutex_);
  auto known = signatures_.extract(hash);
  return known ? std::move(known.mapped()) : nullptr;
}

}  // namespace syncline
