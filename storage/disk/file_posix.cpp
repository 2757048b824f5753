#include "storage/disk/file_posix.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <memory>

#include "storage/disk/xattr_posix.h"
#include "storage/posix/foreign_mount.h"

namespace syncline::posix {

namespace {

struct Meaning {
  int error;
  Error::Code code;
  const char* advice;
  Error::Cause cause = Error::Cause::other;
};

// ENOTDIR and ELOOP mean that a component is no directory (symlinks are never followed), so the
// path does not exist.
constexpr Meaning kMeanings[] = {
    {ENOENT, Error::Code::not_found, ""},
    {ENOTDIR, Error::Code::not_found, ""},
    {ELOOP, Error::Code::not_found, ""},
    {EEXIST, Error::Code::exists, ""},
    {ENOTEMPTY, Error::Code::exists, ""},
    {EISDIR, Error::Code::exists, ""},
    {EBUSY, Error::Code::busy, ": in use, or a file system is mounted there"},
    {EAGAIN, Error::Code::busy, ""},
    {ETXTBSY, Error::Code::busy, ": it is a running program"},
    {ENOSPC, Error::Code::full, ": free some space or some inodes"},
    {EDQUOT, Error::Code::full, ": raise the quota of this user"},
    {ENAMETOOLONG, Error::Code::unsupported, ": use a shorter name"},
    {EINVAL, Error::Code::unsupported, ""},
    {EILSEQ, Error::Code::unsupported, ": this file system refuses such names"},
    {EOPNOTSUPP, Error::Code::unsupported, ""},
    {ENOSYS, Error::Code::unsupported, ""},
    {EXDEV, Error::Code::unsupported, ": another file system is mounted inside the folder"},
    {EFBIG, Error::Code::unsupported, ": too large for this file system"},
    {EMLINK, Error::Code::unsupported, ": too many links to one file"},
    {EACCES, Error::Code::io, ": let Syncline's user read and write it", Error::Cause::permission},
    {EPERM, Error::Code::io, ": it belongs to another user, or is immutable (see lsattr)",
     Error::Cause::permission},
    {EROFS, Error::Code::io, kReadOnlyAdvice, Error::Cause::read_only},
    {EIO, Error::Code::io, ": the disk has an error (see dmesg)", Error::Cause::device},
    {EUCLEAN, Error::Code::io, ": the file system is damaged (see dmesg)", Error::Cause::device},
    {EMFILE, Error::Code::io, ": raise the limit of open files (LimitNOFILE)"},
    {ENFILE, Error::Code::io, ": raise fs.file-max"},
};

}  // namespace

std::unexpected<Error> os_error(int error, std::string_view verb, std::string_view path) {
  for (const Meaning& meaning : kMeanings) {
    if (meaning.error != error) continue;
    return fail(
        meaning.code,
        fmt::format("cannot {} '{}': {}{}", verb, path, std::strerror(error), meaning.advice),
        meaning.cause);
  }
  return fail(Error::Code::io, fmt::format("cannot {} '{}': {}", verb, path, std::strerror(error)));
}

std::unexpected<Error> owner_error(int error, std::string_view verb, std::string_view path) {
  if (error != EDQUOT) return os_error(error, verb, path);
  return fail(Error::Code::io,
              "the disk quota of its owner or group is exceeded on this server; raise that quota "
              "(see `repquota -aug`), or delete some of that user's files",
              Error::Cause::quota);
}

namespace {

constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr std::int64_t kLatestNs = std::numeric_limits<std::int64_t>::max(),
                       kEarliestNs = std::numeric_limits<std::int64_t>::min();

// Clamps times before 1677 or after 2262.
std::int64_t epoch_ns(const timespec& time) {
  if (time.tv_sec >= kLatestNs / kSecondNs) return kLatestNs;
  if (time.tv_sec <= kEarliestNs / kSecondNs) return kEarliestNs;
  return time.tv_sec * kSecondNs + time.tv_nsec;
}

}  // namespace

FileStat to_file_stat(const struct stat& raw) {
  FileStat out;
  if (S_ISREG(raw.st_mode)) out.type = FileType::file;
  if (S_ISDIR(raw.st_mode)) out.type = FileType::directory;
  if (S_ISLNK(raw.st_mode)) out.type = FileType::symlink;
  out.fingerprint.inode = raw.st_ino;
  out.fingerprint.size = static_cast<std::uint64_t>(raw.st_size);
  out.fingerprint.mtime_ns = epoch_ns(raw.st_mtim);
  out.fingerprint.ctime_ns = epoch_ns(raw.st_ctim);
  out.fingerprint.trust = Fingerprint::Trust::exact;
  out.mode = raw.st_mode & 07777;
  out.uid = raw.st_uid;
  out.gid = raw.st_gid;
  out.links = static_cast<std::uint32_t>(raw.st_nlink);
  return out;
}

FileType type_of(int directory, const dirent& item) {
  switch (item.d_type) {
    case DT_REG:
      return FileType::file;
    case DT_DIR:
      return FileType::directory;
    case DT_LNK:
      return FileType::symlink;
    case DT_UNKNOWN:
      break;  // XFS without ftype, some FUSE
    default:
      return FileType::other;
  }
  if (is_foreign_directory(directory, item.d_name, device_of(directory)))
    return FileType::directory;
  struct stat raw;
  if (::fstatat(directory, item.d_name, &raw, AT_SYMLINK_NOFOLLOW) != 0) return FileType::other;
  return to_file_stat(raw).type;
}

dev_t device_of(int fd) {
  struct stat raw;
  return ::fstat(fd, &raw) == 0 ? raw.st_dev : 0;
}

timespec to_timespec(std::int64_t ns) {
  std::int64_t seconds = ns / kSecondNs, rest = ns % kSecondNs;
  if (rest < 0) {
    // before 1970 it must still be positive
    --seconds;
    rest += kSecondNs;
  }
  return {static_cast<time_t>(seconds), static_cast<long>(rest)};
}

bool is_out_of_range(std::int64_t ns) { return ns == kLatestNs || ns == kEarliestNs; }

namespace {

constexpr std::uint64_t kShortBytes = 64 << 20;  // reads and copies up to here are not interrupted

std::unexpected<Error> interruption() { return fail(Error::Code::io, "Syncline is stopping"); }

class PosixFile : public File {
 public:
  PosixFile(Fd fd, std::string path, Interrupted interrupted, Tracking tracking)
      : fd_(std::move(fd)),
        writers_(fd_.get(), std::move(tracking)),
        path_(std::move(path)),
        interrupted_(std::move(interrupted)) {}

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    if (offset >= kShortBytes && *interrupted_) return interruption();
    std::size_t done = 0;
    while (done < into.size()) {
      const ssize_t got = ::pread(fd_.get(), into.data() + done, into.size() - done,
                                  static_cast<off_t>(offset + done));
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return os_error(errno, "read", path_);
      if (got == 0) break;
      done += static_cast<std::size_t>(got);
    }
    return done;
  }

  Status write_at(std::uint64_t offset, BytesView data) override {
    const std::uint64_t first = offset;
    while (!data.empty()) {
      const ssize_t put = ::pwrite(fd_.get(), data.data(), data.size(), static_cast<off_t>(offset));
      if (put < 0 && errno == EINTR) continue;
      if (put < 0) return os_error(errno, "write", path_);
      data.remove_prefix(static_cast<std::size_t>(put));
      offset += static_cast<std::uint64_t>(put);
    }
    start_writeback(first, offset);
    return {};
  }

  // Sends the stretches that a write has completed to the disk, without waiting for them. Left to
  // the next syncfs(), a video fills the disk's queue at once. Ext4's journal then holds up every
  // small write, the application's too, for up to 600 ms. The sync reports any error.
  void start_writeback(std::uint64_t first, std::uint64_t end) {
    constexpr std::uint64_t kStretchBytes = 4 << 20;
    const std::uint64_t from = first - first % kStretchBytes;
    const std::uint64_t to = end - end % kStretchBytes;
    if (to == from) return;
    (void)::sync_file_range(fd_.get(), static_cast<off_t>(from), static_cast<off_t>(to - from),
                            SYNC_FILE_RANGE_WRITE);
  }

  Status write_hole(std::uint64_t offset, std::size_t size) override {
    const auto before = stat();
    if (!before) return std::unexpected(before.error());
    if (offset < before->fingerprint.size &&
        ::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(offset), static_cast<off_t>(size)) != 0)
      return File::write_hole(offset, size);
    return offset + size > before->fingerprint.size ? truncate(offset + size) : Status{};
  }

  Status truncate(std::uint64_t size) override {
    if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0)
      return os_error(errno, "truncate", path_);
    return {};
  }

  Result<FileStat> stat() override {
    struct stat raw;
    if (::fstat(fd_.get(), &raw) != 0) return os_error(errno, "look at", path_);
    return to_file_stat(raw);
  }

  std::optional<bool> open_for_writing() override {
    const std::optional<bool> writer = writers_.guard(Purpose::read);
    return writer == false ? writers_.written_since_guard() : writer;
  }
  std::optional<bool> guard(Purpose purpose) override { return writers_.guard(purpose); }
  bool written_since_guard() override { return writers_.written_since_guard(); }
  bool guard_broken() override { return writers_.guard_broken(); }

  Status set_attributes(std::optional<std::uint32_t> mode,
                        std::optional<std::int64_t> mtime_ns) override {
    if (mode && ::fchmod(fd_.get(), static_cast<mode_t>(*mode)) != 0) {
      return os_error(errno, "set the mode of", path_);
    }
    if (mtime_ns && !(is_out_of_range(*mtime_ns) &&
                      stat().value_or(FileStat{}).fingerprint.mtime_ns == *mtime_ns)) {
      // Sets atime as well: inotify reports a change of mtime alone as a write.
      const timespec times[2] = {{0, UTIME_NOW}, to_timespec(*mtime_ns)};
      if (::futimens(fd_.get(), times) != 0) return os_error(errno, "set the time of", path_);
    }
    return {};
  }

  Status set_owner(std::uint32_t uid, std::uint32_t gid) override {
    if (::fchown(fd_.get(), uid, gid) != 0) return owner_error(errno, "set the owner of", path_);
    return {};
  }

  Result<Xattrs> extended_attributes() override { return read_xattrs(fd_.get(), path_); }
  Status set_extended_attribute(const std::string& name, std::optional<BytesView> value) override {
    return write_xattr(fd_.get(), path_, name, value);
  }

  Status sync() override {
    if (::fsync(fd_.get()) != 0) return os_error(errno, "sync", path_);
    return {};
  }

 private:
  Fd fd_;
  WriterCheck writers_;
  std::string path_;
  Interrupted interrupted_;
};

Status copy_by_hand(int from, int to, off_t offset, std::string_view path,
                    const std::atomic<bool>& interrupted) {
  // Not zeroed, because every copy ends here, mostly to read nothing.
  constexpr std::size_t kBufferBytes = 1 << 20;
  const auto buffer = std::make_unique_for_overwrite<std::array<char, kBufferBytes>>();
  while (true) {
    if (offset >= static_cast<off_t>(kShortBytes) && interrupted) return interruption();
    const ssize_t got = ::pread(from, buffer->data(), buffer->size(), offset);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return os_error(errno, "read", path);
    if (got == 0) return {};
    for (ssize_t done = 0; done < got;) {
      const ssize_t put =
          ::pwrite(to, buffer->data() + done, static_cast<std::size_t>(got - done), offset + done);
      if (put < 0 && errno == EINTR) continue;
      if (put < 0) return os_error(errno, "copy", path);
      done += put;
    }
    offset += got;
  }
}

// Copies the ranges with data of a file that has holes. Returns false for other files and after any
// failure; an ordinary copy then overwrites what was done.
bool copy_around_holes(int from, int to, const std::atomic<bool>& interrupted) {
  struct stat raw;
  if (::fstat(from, &raw) != 0 || raw.st_blocks * S_BLKSIZE >= raw.st_size) return false;
  for (off_t in = 0; (in = ::lseek(from, in, SEEK_DATA)) >= 0;) {
    off_t out = in;
    const off_t size = std::min<off_t>(::lseek(from, in, SEEK_HOLE) - in, kShortBytes);
    if (size <= 0 || interrupted ||
        ::copy_file_range(from, &in, to, &out, static_cast<std::size_t>(size), 0) <= 0)
      return false;
  }
  return errno == ENXIO && ::ftruncate(to, raw.st_size) == 0;
}

}  // namespace

std::unique_ptr<File> make_file(Fd fd, std::string path, Interrupted interrupted,
                                Tracking tracking) {
  return std::make_unique<PosixFile>(std::move(fd), std::move(path), std::move(interrupted),
                                     std::move(tracking));
}

bool share_blocks(int from, int to) { return ::ioctl(to, FICLONE, from) == 0; }

Status copy_content(int from, int to, std::string_view path, const std::atomic<bool>& interrupted) {
  if (share_blocks(from, to) || copy_around_holes(from, to, interrupted)) return {};
  off_t copied = 0;
  while (true) {
    if (copied > 0 && interrupted) return interruption();
    off_t in = copied;
    const ssize_t put = ::copy_file_range(from, &in, to, nullptr, kShortBytes, 0);
    if (put < 0 && errno == EINTR) continue;
    if (put < 0 && (errno == ENOSPC || errno == EDQUOT || errno == EIO))
      return os_error(errno, "copy", path);
    if (put < 0) return copy_by_hand(from, to, copied, path, interrupted);
    // Some kernels return 0 where they cannot copy (procfs, FUSE). A plain read tells that from the
    // end of the file.
    if (put == 0) return copy_by_hand(from, to, copied, path, interrupted);
    copied += put;
  }
}

}  // namespace syncline::posix
