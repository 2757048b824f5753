#include "cli/site_files.h"

#include <algorithm>

#include "cli/regular_file_posix.h"
#include "storage/posix/foreign_mount.h"
#include "storage/posix/trusted_path.h"

namespace syncline {
namespace {

using posix::Fd;

// The last name of a path, and the directory that holds it. After a failure, that is not valid.
struct SiteEntry {
  Fd directory;
  std::string name;
};

SiteEntry find_site_entry(const std::string& root, const std::string& path) {
  Fd directory = posix::open_trusted_directory(root).value_or(Fd());
  std::size_t name = 0;
  for (std::size_t end; (end = path.find('/', name)) != path.npos; name = end + 1)
    directory = Fd(::openat(directory.get(), path.substr(name, end - name).c_str(),
                            O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  return {std::move(directory), path.substr(name)};
}

// `place` was opened with O_PATH, which does not yet touch a FIFO or a device.
std::optional<std::string> read_if_regular(const Fd& place, std::size_t max_bytes,
                                           struct stat& about) {
  if (::fstat(place.get(), &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  std::string text(std::min(static_cast<std::size_t>(about.st_size), max_bytes), '\0');
  if (text.empty()) return text;
  const Fd file(
      ::open(posix::path_through(place.get()).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  const ssize_t size = ::read(file.get(), text.data(), text.size());
  if (size < 0) return std::nullopt;
  text.resize(static_cast<std::size_t>(size));
  return text;
}

// `number` is errno, or a refusal of the walk.
std::unexpected<Error> path_failure(const std::string& path, int number) {
  const Error::Code code = number == ENOENT ? Error::Code::not_found : Error::Code::io;
  return fail(posix::is_refusal(number) ? Error::Code::refused : code,
              posix::walk_error_text(path, number));
}

// Like open_trusted_directory(), but first creates what is missing.
std::expected<Fd, int> make_trusted_directory(const std::filesystem::path& path) {
  if (path.empty()) return posix::open_trusted_directory(".");
  auto directory = posix::open_trusted_directory(path);
  if (directory || directory.error() != ENOENT || !path.has_relative_path()) return directory;
  const auto parent = make_trusted_directory(path.parent_path());
  if (!parent) return std::unexpected(parent.error());
  if (::mkdirat(parent->get(), path.filename().c_str(), 0777) != 0 && errno != EEXIST)
    return std::unexpected(errno);
  return posix::open_trusted_directory(path);
}

}  // namespace

bool create_public_file(const std::string& root, const std::string& path,
                        std::string_view content) {
  const SiteEntry entry = find_site_entry(root, path);
  Fd file(::openat(entry.directory.get(), entry.name.c_str(),
                   O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  return ::fchmod(file.get(), 0644) == 0 &&
         ::write(file.get(), content.data(), content.size()) == std::ssize(content) &&
         ::close(file.release()) == 0;
}

std::optional<std::string> read_file_below(const std::string& root, const std::string& path,
                                           std::size_t max_bytes) {
  const SiteEntry entry = find_site_entry(root, path);
  const Fd place(
      ::openat(entry.directory.get(), entry.name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat about{};
  return read_if_regular(place, max_bytes, about);
}

bool remove_file_below(const std::string& root, const std::string& path) {
  const SiteEntry entry = find_site_entry(root, path);
  return ::unlinkat(entry.directory.get(), entry.name.c_str(), 0) == 0;
}

bool is_mount_below(const std::string& root, const std::string& entry) {
  struct stat top{};
  return ::stat(root.c_str(), &top) == 0 &&
         posix::is_foreign_directory(AT_FDCWD, entry.c_str(), top.st_dev);
}

Result<std::string> read_trusted_file(const std::string& path, std::size_t max_bytes) {
  const auto walk = posix::walk_trusted_path(path);
  if (!walk) return path_failure(path, walk.error());
  struct stat about{};
  if (auto text = read_if_regular(walk->end.place, max_bytes, about)) return *std::move(text);
  return fail(Error::Code::io, path + ": is not a regular file that this user can read");
}

Status create_trusted_file(const std::string& path, std::string_view content) {
  const std::filesystem::path name = path;
  const auto directory = make_trusted_directory(name.parent_path());
  if (!directory) return path_failure(path, directory.error());
  Fd file(::openat(directory->get(), name.filename().c_str(),
                   O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
  if (!file.valid()) return path_failure(path, errno);
  while (!content.empty()) {
    const ssize_t written = ::write(file.get(), content.data(), content.size());
    if (written < 0) return path_failure(path, errno);
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  return ::close(file.release()) == 0 ? Status{} : path_failure(path, errno);
}

std::string read_regular_file(const std::string& path, std::size_t max_bytes, struct stat& about) {
  return read_if_regular(Fd(::open(path.c_str(), O_PATH | O_CLOEXEC)), max_bytes, about)
      .value_or("");
}

}  // namespace syncline
