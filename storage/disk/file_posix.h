#pragma once
#include <sys/types.h>
#include <time.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/disk/file_system.h"
#include "storage/disk/writer_check.h"
#include "storage/posix/fd.h"

struct dirent;
struct stat;

// Helpers shared by the POSIX implementation of FileSystem.
namespace syncline::posix {

// Turns an errno into "cannot VERB 'PATH': reason", with advice where there is any.
std::unexpected<Error> os_error(int error, std::string_view verb, std::string_view path);
// The same for a call whose space is charged to a user of the site, and not to the node. That
// user's exhausted quota is not Error::full, because the disk still takes everybody else's files.
std::unexpected<Error> owner_error(int error, std::string_view verb, std::string_view path);

// The end of a message about EROFS.
inline constexpr const char* kReadOnlyAdvice =
    ": mount it read-write; if only the service cannot write, add the folder to ReadWritePaths= "
    "with `systemctl edit synclined` and restart the service";

FileStat to_file_stat(const struct stat& raw);
FileType type_of(int directory, const dirent& item);
dev_t device_of(int fd);  // 0 if fstat() fails
timespec to_timespec(std::int64_t ns);
// True for a time that was clamped to the years 1677 to 2262. Do not write it over the real time.
bool is_out_of_range(std::int64_t ns);

using Interrupted = std::shared_ptr<const std::atomic<bool>>;  // set by FileSystem::interrupt()

// Wraps `fd` in a File, which closes it.
std::unique_ptr<File> make_file(Fd fd, std::string path, Interrupted interrupted,
                                Tracking tracking = {});

// Makes the empty file `to` a reflink of `from` (ioctl_ficlone(2)). Returns false after any error.
bool share_blocks(int from, int to);

// Fills the empty file `to` from `from`. Tries a reflink, a copy in the kernel, then read and
// write.
Status copy_content(int from, int to, std::string_view path, const std::atomic<bool>& interrupted);

// For tests: open_file_system() without openat2(), as on Linux before 5.6.
Result<std::unique_ptr<FileSystem>> open_file_system_stepwise(const std::string& root);

}  // namespace syncline::posix
