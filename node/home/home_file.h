#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/bytes.h"
#include "protocol/error.h"

// The small private files of a home, and the home's lock. Error messages name the path.
// Thread-safe.
namespace syncline {

// Creates or replaces a file with mode 0600. The change is atomic, even across a power loss.
Status write_private(const std::string& path, BytesView content);
// Reads a whole file. Fails with Error::not_found, with Error::refused if other users have access
// to it, or with Error::full if it has more than `limit` bytes.
Result<Bytes> read_private(const std::string& path, std::size_t limit);

// True if every user of this machine can read the file. False for a secret that is mounted into a
// container, whose mode says nothing about who sees it, and on Windows.
bool is_readable_by_all(const std::string& path);

// Creates `path` with mode 0700, and missing parents with 0755. Appends the new directories to
// `made`, outermost first. An existing directory must be private or empty (Error::refused). An
// empty one is made private.
Status make_private_directory(const std::string& path, std::vector<std::string>& made);

// Fails with Error::refused unless `path` is a directory in which this process can create files.
// Also refuses a path through a symlink of another user than root, who could point it anywhere.
// A read-only mount gives Error::unsupported. This check is for an early and clear message: what
// keeps the site from choosing the directory is open_file_system().
Status check_writable_directory(const std::string& path);

// Resolves the links in the part of `path` that exists. The result has '/', and on Windows the case
// of the disk. Returns `path` after an error. The site may choose the result, so never open it.
std::string real_path(const std::string& path);

// Like real_path() for an existing directory, but fails where open_file_system() would.
Result<std::string> trusted_real_path(const std::string& path);

// A line "key value" of a home file. home_lines() skips blank lines and '#' comments.
struct HomeLine {
  std::uint32_t number = 0;
  std::string_view key, value;  // borrowed from the text
};
std::vector<HomeLine> home_lines(std::string_view text);

// Holds HOME/lock until it is destroyed or the process dies, so that one process uses a home.
class HomeLock {
 public:
  // Fails with Error::busy if another process holds the lock. The message names its pid.
  static Result<HomeLock> take(const std::string& home);
  HomeLock(HomeLock&& other) noexcept;
  HomeLock& operator=(HomeLock&& other) noexcept;
  ~HomeLock();

 private:
  explicit HomeLock(std::intptr_t handle) : handle_(handle) {}
  void release();
  std::intptr_t handle_ = -1;
};

std::string host_name();  // empty if the machine has none
bool running_as_root();
// True for root, and with the capabilities to use other users' files.
bool running_privileged();

// Returns the numeric addresses of the interfaces that are up, except loopback and link-local ones.
std::vector<std::string> interface_addresses(bool ipv4, bool ipv6);

}  // namespace syncline
