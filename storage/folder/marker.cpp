// Creates and checks the marker, and opens a Folder.
#include "storage/folder/marker.h"

#include <fmt/format.h>

#include <charconv>

#include "protocol/record.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

namespace names = folder_names;

namespace {

constexpr std::size_t kMarkerBytesMax = 256;

std::string marker_text(const Folder::Identity& identity) {
  return fmt::format("cluster {}\nfolder {}\n", to_hex(identity.cluster), identity.folder);
}

std::optional<Folder::Identity> parse_marker(std::string_view text) {
  constexpr std::string_view cluster = "cluster ", folder = "\nfolder ";
  constexpr std::size_t hex_bytes = 2 * ClusterId::size;
  if (text.size() < cluster.size() + hex_bytes + folder.size() || !text.starts_with(cluster))
    return std::nullopt;
  const auto id = from_hex(text.substr(cluster.size(), hex_bytes));
  text.remove_prefix(cluster.size() + hex_bytes);
  if (!id || !text.starts_with(folder) || !text.ends_with('\n')) return std::nullopt;
  text.remove_prefix(folder.size());
  Folder::Identity identity{ClusterId::from(*id), 0};
  const char* const last = text.data() + text.size() - 1;
  const auto [end, error] = std::from_chars(text.data(), last, identity.folder);
  if (error != std::errc{} || end != last) return std::nullopt;
  return identity;
}

std::unexpected<Error> no_marker() {
  return fail(Error::Code::not_found,
              fmt::format("the marker file '{}' is missing, so nothing is synced; mount the "
                          "folder's file system, or run `syncline folder resume --restored` to "
                          "fill this directory from the other servers",
                          names::kMarker));
}

// Fails with Error::not_found if the marker is missing or damaged, and with Error::refused if it
// names another identity.
Result<std::unique_ptr<File>> open_marker(FileSystem& fs, const Folder::Identity& wanted) {
  const auto stat = fs.stat(names::kMarker);
  if (stat && stat->type != FileType::file) return no_marker();
  auto file = stat.and_then([&](const FileStat&) { return fs.open(names::kMarker); });
  if (!file) return file.error().code == Error::Code::not_found ? no_marker() : std::move(file);
  std::string text(kMarkerBytesMax, '\0');
  const auto got = (*file)->read_at(0, text);
  if (!got) return std::unexpected(got.error());
  const auto found = parse_marker(text.substr(0, *got));
  if (!found) return no_marker();
  if (*found == wanted)
    return text.substr(0, *got) == marker_text(wanted) ? std::move(file) : no_marker();
  return fail(Error::Code::refused,
              fmt::format("the folder belongs to cluster {} (folder {}), not to this one; remove "
                          "'{}' in it if that cluster is gone",
                          to_hex(found->cluster), found->folder, kOwnDirectory));
}

Status check_identity(FileSystem& fs, const Folder::Identity& wanted) {
  const auto file = open_marker(fs, wanted);
  if (file) return {};
  if (file.error().code != Error::Code::not_found) return std::unexpected(file.error());
  return fail(Error::Code::refused, file.error().message);
}

// Returns the stat of the folder's root if the marker should belong to the root's owner, and
// nullopt if it should belong to the node's user.
std::optional<FileStat> site_owner(FileSystem& fs) {
  const auto root = fs.stat("");
  if (!root || fs.store_path().empty() || !fs.can_set_owner() || fs.is_own(*root))
    return std::nullopt;
  return *root;
}

Result<std::unique_ptr<File>> write_marker_file(FileSystem& fs, const std::string& path,
                                                const Folder::Identity& identity) {
  (void)fs.remove_file(path);
  auto file = fs.open_new(path, 0600);
  if (!file) return file;
  // Sync the file before it replaces a good marker. Otherwise a power loss could leave an empty
  // marker, which would stop the folder from syncing.
  const Status written =
      (*file)->write_at(0, marker_text(identity)).and_then([&] { return (*file)->sync(); });
  return written ? std::move(file) : std::unexpected(written.error());
}

// Builds a new `.syncline` directory with its marker at `at` in the node's private directory
// staging/. The chown is safe there, because no application can swap the directory for another one.
Status build_marker(FileSystem& fs, const std::string& at, const Folder::Identity& identity,
                    std::int64_t mtime_ns) {
  if (const Status made = fs.make_directory(at, 0700); !made) return made;
  const auto file = write_marker_file(fs, at + "/folder", identity);
  if (!file) return std::unexpected(file.error());
  const Bytes label = fs.label_at(kOwnDirectory).value_or("");
  const std::uint64_t inode = (*file)->stat().value_or(FileStat{}).fingerprint.inode;
  for (const char* name : {"/folder", ""}) fs.relabel(at + name, inode, label);
  Status done = (*file)->set_attributes(0644, mtime_ns);
  if (const auto site = site_owner(fs)) {
    if (done) done = (*file)->set_owner(site->uid, site->gid);
    if (done) done = fs.set_owner(at, site->uid, site->gid);
  }
  return done ? fs.set_attributes(at, 0755, std::nullopt) : done;
}

// Removes a marker directory from staging. If an application has put other files into it, they
// stay, because removing them could take arbitrarily long.
void discard_marker(FileSystem& fs, const std::string& at) {
  for (const char* name : {"/folder", "/folder.seal", ""}) (void)fs.remove_file(at + name);
  (void)fs.remove_directory(at);
}

}  // namespace

Result<Marker> read_marker(FileSystem& fs, const Folder::Identity& identity) {
  const auto opened = open_marker(fs, identity);
  const auto file = opened.and_then(&File::stat);
  if (!file) return std::unexpected(file.error());
  Marker marker{file->fingerprint};
  const auto seal = fs.stat(names::kSeal);  // write_marker() removes it
  if (seal) marker.fingerprint.inode = seal->fingerprint.inode;
  const auto root = fs.stat("");
  marker.has_foreign_owner =
      !fs.is_own(*file) && !(fs.traits().modes && root && root->uid == file->uid);
  const auto site = site_owner(fs);
  const auto directory = fs.stat(kOwnDirectory);
  const auto has_owner = [&](const FileStat& stat) {
    return site ? stat.uid == site->uid : fs.is_own(stat);
  };
  // `syncline init` and `syncline folder resume` create `.syncline` with mode 0700, because it may
  // have to hold the node's working files. If those are elsewhere, it should be readable by others.
  const bool is_open = fs.store_path().empty() || (directory && (directory->mode & 077) != 0);
  marker.fits =
      !seal && has_owner(*file) && (site || is_open) && directory && has_owner(*directory);
  return marker;
}

Status write_marker(FileSystem& fs, const Folder::Identity& identity, std::int64_t mtime_ns) {
  if (const Status fixed = fs.fix_store(); !fixed) return fixed;
  if (fs.store_path().empty()) {
    const std::string unfinished = fmt::format("{}/marker.new", kOwnDirectory);
    (void)fs.remove_file(names::kSeal);
    return write_marker_file(fs, unfinished, identity)
        .and_then([&](const auto& file) { return file->set_attributes(0600, mtime_ns); })
        .and_then([&] { return fs.replace(unfinished, names::kMarker); });
  }
  const std::string built = fmt::format("{}/marker-{:x}", names::kStaging, fs.now_ns());
  const std::string old = built + "-old";
  Status done = build_marker(fs, built, identity, mtime_ns);
  if (done && !fs.exchange(built, kOwnDirectory)) {
    (void)fs.rename_new(kOwnDirectory, old);
    done = fs.rename_new(built, kOwnDirectory);
  }
  discard_marker(fs, built);
  discard_marker(fs, old);
  return done;
}

Status set_marker_mtime(FileSystem& fs, const Folder::Identity& identity, std::int64_t mtime_ns) {
  const auto file = open_marker(fs, identity);
  if (!file) return std::unexpected(file.error());
  return (*file)->set_attributes(std::nullopt, mtime_ns);
}

Status remove_marker(FileSystem& fs, const Folder::Identity& identity) {
  if (const Status ours = check_identity(fs, identity); !ours) return ours;
  const Status removed = fs.remove_file(names::kMarker);
  // This fails, as it should, if the directory also holds the node's working files.
  (void)fs.remove_directory(kOwnDirectory);
  return removed;
}

Status create_marker(FileSystem& fs, const Folder::Identity& identity) {
  const auto found = open_marker(fs, identity);
  if (found) return {};
  if (found.error().code == Error::Code::refused)
    return fail(Error::Code::exists, found.error().message);
  if (found.error().code != Error::Code::not_found) return std::unexpected(found.error());
  const Status made = fs.make_directory(kOwnDirectory, 0700);
  if (!made && made.error().code != Error::Code::exists) return made;
  if (auto usable = fs.probe(); !usable) return usable;
  const std::string unfinished = fmt::format("{}.new", names::kMarker);
  return write_marker_file(fs, unfinished, identity)
      .and_then([&](const auto&) { return fs.replace(unfinished, names::kMarker); })
      .and_then([&] { return fs.sync_all(); });
}

Result<std::unique_ptr<Folder>> Folder::open(FileSystem& fs, const HashKey& key,
                                             const Identity& identity) {
  if (auto root = fs.check_root(); !root) return std::unexpected(root.error());
  if (auto ours = check_identity(fs, identity); !ours) return std::unexpected(ours.error());
  if (auto usable = fs.probe(); !usable) return std::unexpected(usable.error());
  auto impl = std::make_unique<Impl>(fs, key, identity);
  if (auto opened = impl->staging.open(); !opened) return std::unexpected(opened.error());
  impl->marker_hash = key.hash(marker_text(identity));
  return std::unique_ptr<Folder>(new Folder(std::move(impl)));
}

Folder::Folder(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Folder::~Folder() = default;

Status Folder::check_marker() {
  if (auto root = impl_->fs.check_root(); !root) return root;
  return check_identity(impl_->fs, impl_->identity);
}

Status Folder::sync() { return impl_->retired.sync_disk(); }
FileSystem& Folder::file_system() { return impl_->fs; }

bool Folder::Impl::is_tree_path(std::string_view path) {
  return is_canonical_path(path) && !is_own_path(path);
}

std::string Folder::Impl::path_limits_text() {
  return fmt::format(
      "the path is longer than {} bytes or {} names, or has a name of over {} bytes: shorten it",
      limits::path_bytes, limits::path_depth, limits::name_bytes);
}

}  // namespace syncline
