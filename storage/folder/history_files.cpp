#include "storage/folder/history_files.h"

#include <algorithm>

#include "protocol/rule.h"
#include "storage/folder/hash.h"
#include "storage/folder/holes.h"
#include "storage/folder/names.h"

namespace syncline {

constexpr std::string_view kReserve = ".syncline/history/reserve";
// One block for each of the 256 subdirectories, plus a margin.
constexpr std::size_t kReserveBytes = 320 * 4096;
constexpr std::uint32_t kSealedMode = 0600;
constexpr std::int64_t kSealAheadNs = 366 * 86'400'000'000'000;

void HistoryFiles::make_reserve() {
  const auto is_there = [this] {
    return fs_.stat(kReserve).value_or(FileStat{}).fingerprint.size == kReserveBytes;
  };
  if (!is_there() && fs_.free_bytes().value_or(0) > 4 * kReserveBytes) {
    (void)fs_.make_directory(folder_names::kHistory, 0700);
    // Write non-zero bytes, so that the file system really allocates the space.
    if (const auto file = fs_.open_write(kReserve))
      (void)(*file)->write_at(0, Bytes(kReserveBytes, 'x'));
  }
  has_reserve_ = is_there();
}

// Deletes the reserve file on a full disk, and creates all subdirectories at once, before anything
// else can take the freed space.
void HistoryFiles::spend_reserve() {
  (void)fs_.remove_file(kReserve);
  for (unsigned first_byte = 0; first_byte <= UINT8_MAX; ++first_byte)
    (void)make_directory_for({{static_cast<std::uint8_t>(first_byte)}});
}

Status HistoryFiles::make_directory_for(const Hash128& hash) {
  const std::string file = folder_names::past(hash);
  for (const std::string_view directory : {folder_names::kHistory, parent_path(file)}) {
    const Status made = fs_.make_directory(directory, 0700);
    if (!made && made.error().code != Error::Code::exists) return made;
  }
  return {};
}

void HistoryFiles::expect(const Hash128& hash, const std::string& at) {
  const std::lock_guard lock(mutex_);
  expected_.emplace(hash, at);
}

bool HistoryFiles::forget(const Hash128& hash, const std::string& at) {
  const std::lock_guard lock(mutex_);
  for (auto [it, end] = expected_.equal_range(hash); it != end; ++it) {
    if (it->second != at) continue;
    expected_.erase(it);
    return true;
  }
  return false;
}

// Takes a file away from its owner before it enters the history. The application may still have it
// open for reading, and as the owner could reopen that descriptor for writing. The mtime is set a
// year ahead, so that a cleanup job that deletes old files leaves the history alone.
void HistoryFiles::seal(File& file) {
  if (fs_.can_set_owner()) (void)file.set_owner(0, 0);
  (void)file.set_attributes(kSealedMode, fs_.now_ns() + kSealAheadNs);
}

bool HistoryFiles::is_sealed(const FileStat& stat) {
  return stat.mode == kSealedMode &&
         stat.fingerprint.mtime_ns > stat.fingerprint.ctime_ns + kSealAheadNs / 2;
}

Status HistoryFiles::take(const Hash128& hash, const std::string& at, File& file,
                          std::uint32_t links) {
  const std::vector<std::string> wanted = places(hash);
  if (std::ranges::find(wanted, at) == wanted.end()) return fs_.remove_file(at);
  if (links <= 1) seal(file);
  // A file with other hard links could still change, so copy it. If that fails, keep the file
  // itself.
  const Status kept = links > 1 && copy_in(hash, at) ? fs_.remove_file(at) : move_in(hash, at);
  if (!kept) return kept;
  if (!forget(hash, at)) (void)fs_.remove_file(folder_names::past(hash));
  return {};
}

Status HistoryFiles::copy_in(const Hash128& hash, const std::string& from) {
  if (verify(hash)) return {};
  const std::string to = folder_names::past(hash);
  (void)fs_.make_directory(folder_names::kHistory, 0700);
  (void)fs_.make_directory(parent_path(to), 0700);
  return fs_.clone(from, to);
}

Result<bool> HistoryFiles::carry_over(FileSystem& former, const Hash128& hash, std::uint64_t size) {
  constexpr std::string_view kUnfinished = ".syncline/history/carried";
  if (has(hash, size)) return true;
  const std::string path = folder_names::past(hash).substr(kOwnDirectory.size() + 1);
  const auto source = former.open(path);
  const auto stat = source.and_then(&File::stat);
  if (!stat || stat->type != FileType::file || stat->fingerprint.size != size) return false;
  (void)fs_.remove_file(kUnfinished);
  const auto copy =
      fs_.check_free_space(size).and_then([&] { return make_directory_for(hash); }).and_then([&] {
        return fs_.open_new(kUnfinished, kSealedMode);
      });
  if (!copy) return std::unexpected(copy.error());
  Status written;
  std::uint64_t offset = 0;
  const Status read = read_pieces(**source, 0, size, [&](BytesView piece) {
    written = write_sparsely(**copy, std::exchange(offset, offset + piece.size()), piece, true);
    return written;
  });
  // The copy is hashed instead of the source, which the site could change in between.
  const auto hashed = read.and_then([&] { return hash_file(**copy, size, key_); });
  const bool is_genuine = hashed && hashed->hash == hash;
  if (is_genuine) {
    seal(**copy);
    written = fs_.replace(kUnfinished, folder_names::past(hash));
  }
  (void)fs_.remove_file(kUnfinished);
  return written.transform([&] { return is_genuine; });
}

// Moves the file `from` to its place in the history.
Status HistoryFiles::move_in(const Hash128& hash, const std::string& from) {
  const std::string to = folder_names::past(hash);
  const Status moved = fs_.rename_new(from, to);
  if (moved) return moved;
  // The history already has these contents. Keep that file if it is intact, because the new one may
  // not have been fsynced yet.
  if (RULE(history_has_bytes_already, moved.error().code == Error::Code::exists))
    return verify(hash) ? fs_.remove_file(from) : fs_.replace(from, to);
  Status made = make_directory_for(hash);
  if (!made && made.error().code == Error::Code::full && has_reserve_.exchange(false)) {
    spend_reserve();
    made = make_directory_for(hash);
  }
  return made ? fs_.rename_new(from, to) : made;
}

Status HistoryFiles::take_from_versions(const Hash128& hash) {
  const std::string from = folder_names::version(hash);
  const auto file = fs_.open(from);
  if (!file) return std::unexpected(file.error());
  if (const auto stat = (*file)->stat(); stat && stat->links <= 1) seal(**file);
  return move_in(hash, from);
}

bool HistoryFiles::give_to_versions(const Hash128& hash) {
  return verify(hash) && fs_.replace(folder_names::past(hash), folder_names::version(hash));
}

std::vector<std::string> HistoryFiles::places(const Hash128& hash) const {
  std::vector<std::string> paths{folder_names::version(hash)};
  const std::lock_guard lock(mutex_);
  for (auto [it, end] = expected_.equal_range(hash); it != end; ++it) paths.push_back(it->second);
  paths.push_back(folder_names::past(hash));
  return paths;
}

bool HistoryFiles::has(const Hash128& hash, std::uint64_t size) const {
  const auto is_at = [&](const std::string& path) {
    const auto stat = fs_.stat(path);
    return stat && stat->fingerprint.size == size;
  };
  return is_at(folder_names::past(hash)) || std::ranges::any_of(places(hash), is_at);
}

bool HistoryFiles::verify(const Hash128& hash) {
  const std::string path = folder_names::past(hash);
  const auto file = fs_.open(path);
  if (!file) return false;
  const auto hashed = (*file)->stat().and_then(
      [&](const FileStat& stat) { return hash_file(**file, stat.fingerprint.size, key_); });
  if (hashed && hashed->hash != hash) (void)fs_.remove_file(path);
  return hashed && hashed->hash == hash;
}

void HistoryFiles::drop(const Hash128& hash) {
  {
    const std::lock_guard lock(mutex_);
    expected_.erase(hash);
  }
  (void)fs_.remove_file(folder_names::past(hash));
}

std::vector<Hash128> HistoryFiles::list_from(unsigned first_byte) const {
  const std::vector<DirectoryItem> none;
  auto directories = fs_.list(folder_names::kHistory).value_or(none);
  std::ranges::sort(directories, {}, &DirectoryItem::name);
  std::vector<Hash128> found;
  for (const DirectoryItem& directory : directories) {
    const Bytes byte = from_hex(directory.name.substr(0, 2)).value_or("");
    if (byte.size() != 1 || static_cast<std::uint8_t>(byte[0]) < first_byte) continue;
    const std::string path = std::string(folder_names::kHistory) + '/' + directory.name;
    for (const DirectoryItem& item : fs_.list(path).value_or(none)) {
      const auto hash = folder_names::parse_hash(item.name);
      if (hash && hash->view().starts_with(byte)) found.push_back(*hash);
    }
    if (!found.empty()) break;
  }
  return found;
}

}  // namespace syncline
