#include "storage/folder/set_aside.h"

#include "protocol/text/native_path.h"
#include "storage/folder/names.h"

namespace syncline {

SetAside::SetAside(const std::string& name)
    : directory_(std::string(kOwnDirectory) + '/' + name + "/files") {}

// Returns the place of `path` in the directory. The caller's next step reports a missing parent.
std::string SetAside::make_parents(FileSystem& fs, const std::string& path) const {
  const std::string target = directory_ + '/' + path;
  for (std::size_t slash = target.find('/', kOwnDirectory.size() + 1); slash != target.npos;
       slash = target.find('/', slash + 1))
    (void)fs.make_directory(target.substr(0, slash), 0700);
  return target;
}

Status SetAside::move(FileSystem& fs, const std::string& path) const {
  return fs.rename_new(path, make_parents(fs, path));
}

Status SetAside::copy(FileSystem& fs, const std::string& from, const std::string& as) const {
  const auto stat = fs.stat(from);
  if (!stat) return std::unexpected(stat.error());
  if (const Status fits = fs.check_free_space(stat->fingerprint.size); !fits) return fits;
  const std::string target = make_parents(fs, as);
  if (stat->type == FileType::symlink)
    return fs.read_link(from).and_then([&](const auto& to) { return fs.make_symlink(target, to); });
  if (const Status copied = fs.clone(from, target); !copied) return copied;
  // The contents are safe even on a disk that refuses these attributes.
  if (const auto file = fs.open_write(target)) {
    (void)(*file)->set_attributes(stat->mode & 0777, stat->fingerprint.mtime_ns);
    if (fs.can_set_owner()) (void)(*file)->set_owner(stat->uid, stat->gid);
  }
  return {};
}

static void remove_copies(FileSystem& fs, const std::string& directory) {
  for (const DirectoryItem& item : fs.list(directory).value_or(std::vector<DirectoryItem>{})) {
    const std::string path = directory + '/' + item.name;
    if (item.type == FileType::directory) {
      remove_copies(fs, path);
    } else {
      (void)fs.remove_file(path);
    }
  }
  (void)fs.remove_directory(directory);
}

Status SetAside::create(FileSystem& fs) const {
  return fs.make_directory(directory_.substr(0, directory_.rfind('/')), 0700);
}

void SetAside::discard(FileSystem& fs) const {
  remove_copies(fs, directory_.substr(0, directory_.rfind('/')));
}

bool SetAside::has(FileSystem& fs, const std::string& path) const {
  return fs.stat(path.empty() ? directory_ : directory_ + '/' + path).has_value();
}

std::string SetAside::location(const FileSystem& fs, const std::string& root) const {
  const std::string path = folder_names::located(fs.store_path(), directory_);
  return is_absolute_path(path) ? path : root + '/' + path;
}

}  // namespace syncline
