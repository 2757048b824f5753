#include "cli/site_files.h"

#include <algorithm>

#include "cli/regular_file_posix.h"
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
  struct stat about {};
  return read_if_regular(place, max_bytes, about);
}

bool remove_file_below(const std::string& root, const std::string& path) {
  const SiteEntry entry = find_site_entry(root, path);
  return ::unlinkat(entry.directory.get(), entry.name.c_str(), 0) == 0;
}

std::string read_regular_file(const std::string& path, std::size_t max_bytes, struct stat& about) {
  return read_if_regular(Fd(::open(path.c_str(), O_PATH | O_CLOEXEC)), max_bytes, about)
      .value_or("");
}

}  // namespace syncline
