#include "storage/disk/file_win32.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "storage/win32/security_win32.h"

namespace syncline::win32 {
namespace {

constexpr std::uint64_t kUninterruptedBytes = 64 << 20;

// The operations that need nothing but a handle with the right access.
class HandleFile : public File {
 public:
  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return handle(FILE_READ_DATA).and_then([&](const Shared& file) {
      return win32::read_at(file->get(), offset, into, path_);
    });
  }
  Status write_at(std::uint64_t offset, BytesView data) override {
    return handle(FILE_WRITE_DATA).and_then([&](const Shared& file) {
      return win32::write_at(file->get(), offset, data, path_);
    });
  }
  Status truncate(std::uint64_t size) override {
    return handle(FILE_WRITE_DATA).and_then([&](const Shared& file) -> Status {
      if (::SetFileInformationByHandle(file->get(), FileEndOfFileInfo, &size, sizeof size))
        return {};
      return os_error(::GetLastError(), "truncate", path_);
    });
  }
  Status sync() override {
    return handle(FILE_WRITE_DATA).and_then([&](const Shared& file) {
      return ::FlushFileBuffers(file->get()) ? Status{} : os_error(::GetLastError(), "sync", path_);
    });
  }
  Result<FileStat> stat() override {
    return handle(0).and_then([](const Shared& file) { return file->stat(); });
  }
  Status set_attributes(std::optional<std::uint32_t>,
                        std::optional<std::int64_t> mtime_ns) override {
    if (!mtime_ns) return {};
    return handle(FILE_WRITE_ATTRIBUTES).and_then([&](const Shared& file) {
      return file->set_mtime(*mtime_ns);
    });
  }
  Status set_owner(std::uint32_t, std::uint32_t) override {
    return os_error(ERROR_NOT_SUPPORTED, "set the owner of", path_);
  }

 protected:
  using Shared = std::shared_ptr<NtFile>;
  explicit HandleFile(std::string_view path) : path_(path) {}
  virtual Result<Shared> handle(ACCESS_MASK access) = 0;

  const std::string path_;
};

class WrittenFile final : public HandleFile {
 public:
  WrittenFile(NtFile file, std::string_view path)
      : HandleFile(path), file_(std::make_shared<NtFile>(std::move(file))) {}
  std::optional<bool> open_for_writing() override { return true; }

 private:
  Result<Shared> handle(ACCESS_MASK) override { return file_; }
  const Shared file_;
};

class ReopenedFile final : public HandleFile {
 public:
  ReopenedFile(std::shared_ptr<Resolver> paths, std::shared_ptr<OpenFiles> files,
               std::string_view path, const FileStat& stat)
      : HandleFile(path),
        paths_(std::move(paths)),
        files_(std::move(files)),
        ticket_(files_->add(path)),
        latest_(stat) {}
  ~ReopenedFile() override { files_->remove(ticket_); }

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    if (offset >= kUninterruptedBytes && files_->interrupted)
      return fail(Error::Code::io, "Syncline is stopping");
    return HandleFile::read_at(offset, into);
  }

  // A reader asks for the stat right after each probe for writers. That needs no second open.
  Result<FileStat> stat() override {
    if (std::exchange(just_probed_, false)) return latest_;
    return HandleFile::stat();
  }

  std::optional<bool> open_for_writing() override { return has_writer(reopen(kExcludeWriters)); }

  // Timestamps miss a write in the same clock tick, so a reader keeps its handle if it has an
  // oplock. An application then waits for at most one read.
  std::optional<bool> guard(Purpose purpose) override {
    lease_.reset();
    lease_broken_ = false;
    const auto file = reopen(kExcludeWriters);
    guarded_ = latest_.fingerprint;
    just_probed_ = file && purpose == Purpose::read;
    if (file && purpose == Purpose::read && (*file)->has_oplock()) lease_ = *file;
    return has_writer(file);
  }
  bool written_since_guard() override {
    give_way();
    if (lease_) return false;
    just_probed_ = !guard_broken();
    return !just_probed_;
  }
  bool guard_broken() override {
    return lease_broken_ || open_for_writing() != false ||
           latest_.fingerprint.size != guarded_.size ||
           latest_.fingerprint.mtime_ns != guarded_.mtime_ns;
  }

 private:
  static std::optional<bool> has_writer(const Result<Shared>& exclusive) {
    if (exclusive) return false;
    return exclusive.error().code == Error::Code::busy ? std::optional(true) : std::nullopt;
  }

  void give_way() {
    if (lease_ && lease_->is_wanted()) {
      lease_.reset();
      lease_broken_ = true;
    }
  }

  Result<Shared> handle(ACCESS_MASK access) override {
    just_probed_ = false;
    give_way();
    if (lease_ && (access & ~kExcludeWriters.access) == 0) return lease_;
    return reopen({.access = access, .options = 0});
  }

  Result<Shared> reopen(const OpenMode& mode) {
    // An application has waited for our handle to close, and Windows now checks the sharing modes
    // once more (MS-FSA 2.1.5.1.2). A new handle of ours could make the application's open fail.
    if (lease_broken_)
      return fail(Error::Code::busy, fmt::format("an application is opening '{}'", path_));
    for (const std::string& name : files_->names(ticket_)) {
      auto file = paths_->reopen(name, mode);
      const auto stat = file ? file->stat() : std::unexpected(file.error());
      if (!stat && stat.error().code != Error::Code::not_found)
        return std::unexpected(stat.error());
      if (!stat || stat->fingerprint.inode != latest_.fingerprint.inode) continue;
      latest_ = *stat;
      return std::make_shared<NtFile>(*std::move(file));
    }
    return fail(Error::Code::busy, fmt::format("'{}' has changed", path_));
  }

  const std::shared_ptr<Resolver> paths_;
  const std::shared_ptr<OpenFiles> files_;
  const OpenFiles::Ticket ticket_;
  FileStat latest_;      // at the last open
  Fingerprint guarded_;  // at guard()
  Shared lease_;
  bool lease_broken_ = false, just_probed_ = false;
};

}  // namespace

OpenFiles::Ticket OpenFiles::add(std::string_view path) {
  const std::lock_guard lock(mutex_);
  return files_.insert(files_.end(), Names{std::string(path)});
}

void OpenFiles::remove(Ticket ticket) {
  const std::lock_guard lock(mutex_);
  files_.erase(ticket);
}

OpenFiles::Names OpenFiles::names(Ticket ticket) {
  const std::lock_guard lock(mutex_);
  return *ticket;
}

void OpenFiles::add_name(std::string_view from, std::string_view to) {
  constexpr std::size_t names_max = 16;
  const std::lock_guard lock(mutex_);
  for (Names& names : files_) {
    if (names.size() < names_max && std::ranges::count(names, from) > 0)
      names.emplace(names.begin(), to);
  }
}

Result<std::unique_ptr<File>> open_for_reading(std::shared_ptr<Resolver> paths,
                                               std::shared_ptr<OpenFiles> files,
                                               std::string_view path) {
  const auto stat = paths->open(path, {.options = 0}).and_then(&NtFile::stat);
  if (!stat) return std::unexpected(stat.error());
  return std::make_unique<ReopenedFile>(std::move(paths), std::move(files), path, *stat);
}

Result<std::unique_ptr<File>> open_for_writing(Resolver& paths, std::string_view path,
                                               ULONG disposition) {
  auto file = paths.create(path, {.access = FILE_GENERIC_READ | FILE_GENERIC_WRITE,
                                  .options = FILE_NON_DIRECTORY_FILE,
                                  .disposition = disposition});
  if (!file) return std::unexpected(file.error());
  return std::make_unique<WrittenFile>(*std::move(file), path);
}

}  // namespace syncline::win32
