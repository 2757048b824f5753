#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <utility>

#include "storage/disk/file_win32.h"
#include "storage/disk/junction_check_win32.h"
#include "storage/disk/root_access.h"
#include "storage/disk/store_place.h"
#include "storage/disk/system_directories.h"
#include "storage/win32/security_win32.h"

namespace syncline::win32 {
namespace {

using Naming = NtFile::Naming;

constexpr std::string_view kStagingPrefix = ".syncline/staging/";
constexpr std::string_view kSwapPrefix = ".syncline/staging/swap-";
constexpr std::size_t kCopyBytes = 1 << 20;

class WindowsFileSystem final : public FileSystem {
 public:
  WindowsFileSystem(std::shared_ptr<Resolver> paths, std::string root, std::string volume)
      : paths_(std::move(paths)), root_(std::move(root)), volume_(std::move(volume)) {}

  Status open_store(const std::string&) override;
  Status fix_store() override;
  DiskTraits traits() const override { return kWindowsDisk; }
  Status check_spelling(std::string_view path) override { return paths_->check_spelling(path); }
  Result<FileStat> stat(std::string_view path) override {
    return paths_->open(path).and_then(&NtFile::stat);
  }
  Result<std::vector<DirectoryItem>> list(std::string_view directory) override;
  Result<std::string> read_link(std::string_view path) override { return no_links(path); }
  Status make_symlink(std::string_view path, std::string_view) override { return no_links(path); }
  Result<std::unique_ptr<File>> open(std::string_view path) override {
    return open_for_reading(paths_, files_, path);
  }
  Result<std::unique_ptr<File>> open_write(std::string_view path, std::uint32_t) override {
    return open_for_writing(*paths_, path, FILE_OPEN_IF);
  }
  Result<std::unique_ptr<File>> open_new(std::string_view path, std::uint32_t) override {
    return open_for_writing(*paths_, path, FILE_CREATE);
  }
  Status make_directory(std::string_view path, std::uint32_t mode) override;
  Status rename_new(std::string_view from, std::string_view to) override {
    return give_name(Naming::rename, from, to);
  }
  Status replace(std::string_view from, std::string_view to) override {
    return give_name(Naming::replace, from, to);
  }
  Status exchange(std::string_view, std::string_view) override {
    return fail(Error::Code::unsupported, "Windows cannot exchange two names");
  }
  Status remove_file(std::string_view path) override {
    return remove(path, FILE_NON_DIRECTORY_FILE);
  }
  Status remove_directory(std::string_view path) override {
    if (path == kOwnDirectory) paths_->close_own_directory();
    return remove(path, FILE_DIRECTORY_FILE);
  }
  Status set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                        std::optional<std::int64_t> mtime_ns) override;
  Status clone(std::string_view from, std::string_view to) override;
  Status sync_all() override;
  Result<std::uint64_t> free_bytes() override {
    return space().transform([](const Space& space) { return space.free.QuadPart; });
  }
  Result<DiskUsage> usage() override {
    return space().transform([](const Space& space) {
      return DiskUsage{{space.total.QuadPart, Footprint::kEndless},
                       {space.free.QuadPart, Footprint::kEndless}};
    });
  }
  Status check_root() override;
  // Twice the default tick of the system's clock.
  std::int64_t timestamp_tick_ns() const override { return 32'000'000; }
  void interrupt() override { files_->interrupted = true; }
  const std::string& root_path() const { return root_; }

 private:
  struct Space {
    ULARGE_INTEGER free, total;
  };
  static std::unexpected<Error> no_links(std::string_view path) {
    return fail(Error::Code::unsupported,
                fmt::format("'{}': links and junctions are not synced on Windows", path));
  }
  Result<Space> space() const;
  Status give_name(Naming how, std::string_view from, std::string_view to);
  Status try_name(Naming how, std::string_view from, std::string_view to);
  Status inherit_acl(const NtFile& file, const NtFile& directory, std::string_view from,
                     std::string_view to);
  Status remove(std::string_view path, ULONG kind);
  Status explain_busy(Status status, std::string_view path);

  const std::shared_ptr<Resolver> paths_;
  const std::shared_ptr<OpenFiles> files_ = std::make_shared<OpenFiles>();
  const std::string root_, volume_;
  // Two threads that rename or remove one file would wait for each other's oplock for ever.
  std::mutex naming_;
  bool junctions_checked_ = false;  // protected by naming_
  // What each thread has last moved out of the tree. Protected by naming_.
  struct MovedAside {
    std::string path, at;
  };
  std::map<DWORD, MovedAside> moved_aside_;
  std::optional<NtFile> pinned_store_;  // set by open_store()
};

Result<std::vector<DirectoryItem>> WindowsFileSystem::list(std::string_view directory) {
  auto items =
      paths_->open(directory, kListDirectory, NtFile::Oplock::none).and_then(&NtFile::list);
  if (items && (directory.empty() || directory == kRootPath)) {
    for (const std::string& name : system_directories())
      std::erase_if(*items, [&](const DirectoryItem& item) { return item.name == name; });
  }
  return items;
}

// The store is the folder's own .syncline. While it is held open, no program can rename or remove
// it. One that was renamed earlier must not be published.
Status WindowsFileSystem::open_store(const std::string&) {
  for (const DirectoryItem& item : list("").value_or(std::vector<DirectoryItem>{})) {
    if (item.type != FileType::directory || is_own_name(item.name)) continue;
    const auto directory = paths_->open(item.name, {READ_CONTROL, FILE_DIRECTORY_FILE});
    if (directory && Security(directory->get()).is_private() && stat(item.name + "/staging") &&
        stat(item.name + "/versions"))
      return fail(Error::Code::refused,
                  fmt::format("'{}' holds Syncline's working files: rename it to {}, or remove it",
                              item.name, kOwnDirectory));
  }
  (void)make_directory(kOwnDirectory, 0700);
  auto pinned = paths_->open(
      kOwnDirectory, {FILE_TRAVERSE, FILE_DIRECTORY_FILE, FILE_SHARE_READ | FILE_SHARE_WRITE},
      NtFile::Oplock::none);
  if (!pinned) return std::unexpected(pinned.error());
  pinned_store_.emplace(*std::move(pinned));
  paths_->remake_own_directories();
  return {};
}

Status WindowsFileSystem::fix_store() {
  if (pinned_store_ && !stat(kOwnDirectory)) return make_directory(kOwnDirectory, 0700);
  return {};
}

Status WindowsFileSystem::make_directory(std::string_view path, std::uint32_t) {
  const auto made = paths_->create(path, {.options = FILE_DIRECTORY_FILE,
                                          .disposition = FILE_CREATE,
                                          .hidden_and_private = path == kOwnDirectory});
  return made ? Status{} : std::unexpected(made.error());
}

Status WindowsFileSystem::explain_busy(Status status, std::string_view path) {
  if (status || status.error().code != Error::Code::busy) return status;
  auto users = paths_->open(path).transform(&NtFile::users).value_or(std::vector<std::string>{});
  if (users.empty()) users = {"another program"};
  return fail(Error::Code::busy, fmt::format("it is open in {}", fmt::join(users, ", ")));
}

// A renamed file keeps its ACL. With that of staging, IIS would answer 401. The second rename of a
// swap also passes on the own entries of the file that the first one has moved aside.
Status WindowsFileSystem::inherit_acl(const NtFile& file, const NtFile& directory,
                                      std::string_view from, std::string_view to) {
  const auto stat = file.stat();
  if (!stat) return std::unexpected(stat.error());
  if (stat->links > 1) return {};  // its other name may be outside the folder
  std::optional<Security> model;
  const MovedAside& old = moved_aside_[::GetCurrentThreadId()];
  if (old.path == to && from.starts_with(kSwapPrefix) && stat->type == FileType::file) {
    const auto replaced = paths_->open(old.at, {READ_CONTROL, FILE_NON_DIRECTORY_FILE});
    if (replaced) model.emplace(replaced->get());
  }
  if (!model) model.emplace(file.get());
  const Security inherited(directory.get());
  if (model->apply_below(inherited, file.get(), stat->type == FileType::directory)) return {};
  return os_error(::GetLastError(), "set the permissions of", to);
}

Status WindowsFileSystem::try_name(Naming how, std::string_view from, std::string_view to) {
  const std::lock_guard lock(naming_);
  if (!junctions_checked_ && !(is_in_own_directory(from) && is_in_own_directory(to))) {
    // `ignore add` renames a file in a directory that is not synced yet.
    if (!pinned_store_) (void)make_directory(kOwnDirectory, 0700);
    if (const Status safe = check_junctions(*paths_); !safe) return safe;
    junctions_checked_ = true;
  }
  const auto directory = paths_->open_parent(to);
  if (!directory) return std::unexpected(directory.error());
  const bool shows = is_in_own_directory(from) && !is_in_own_directory(to);
  const bool keeps = is_in_own_directory(to) && !to.starts_with(kStagingPrefix);
  ACCESS_MASK access = DELETE | FILE_WRITE_ATTRIBUTES;
  if (shows || keeps) access |= READ_CONTROL | WRITE_DAC;
  if (keeps) access |= WRITE_OWNER;
  const auto file = paths_->open(from, {access});
  if (!file) return std::unexpected(file.error());
  if (const Status set = shows ? inherit_acl(*file, *directory, from, to) : Status{}; !set)
    return set;
  files_->add_name(from, to);
  if (!is_in_own_directory(from) && to.starts_with(kSwapPrefix))
    moved_aside_[::GetCurrentThreadId()] = {std::string(from), std::string(to)};
  const Status named = file->give_name(how, directory->get(), last_name(to), to);
  // Windows checks no directory on the way to a file, so a kept version needs its own ACL.
  // Its owner could open that ACL again. After a failure the version is at least kept.
  if (named && keeps && file->stat().value_or(FileStat{}).links == 1)
    ::SetKernelObjectSecurity(file->get(), OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION,
                              private_security()->lpSecurityDescriptor);
  return named;
}

Status WindowsFileSystem::give_name(Naming how, std::string_view from, std::string_view to) {
  if (is_in_own_directory(to)) return explain_busy(try_name(how, from, to), from);
  // A new file collides with another spelling by itself. That spares every upload the check.
  const bool is_new = how == Naming::rename && is_in_own_directory(from);
  if (const Status free = is_new ? Status{} : check_spelling(to); !free) return free;
  const Status named = try_name(how, from, to);
  if (const Status free = named ? Status{} : check_spelling(to); !free) return free;
  return explain_busy(named, how == Naming::replace ? to : from);
}

Status WindowsFileSystem::remove(std::string_view path, ULONG kind) {
  std::unique_lock lock(naming_);
  Status removed =
      paths_->open(path, {DELETE | FILE_WRITE_ATTRIBUTES, FILE_OPEN_REPARSE_POINT | kind})
          .and_then(&NtFile::remove);
  lock.unlock();
  return explain_busy(std::move(removed), path);
}

Status WindowsFileSystem::set_attributes(std::string_view path, std::optional<std::uint32_t>,
                                         std::optional<std::int64_t> mtime_ns) {
  const auto directory = paths_->open(path, {FILE_WRITE_ATTRIBUTES, FILE_DIRECTORY_FILE});
  if (!directory) return std::unexpected(directory.error());
  return mtime_ns ? directory->set_mtime(*mtime_ns) : Status{};
}

Status WindowsFileSystem::clone(std::string_view from, std::string_view to) {
  const auto source = open(from);
  if (!source) return std::unexpected(source.error());
  auto target = open_new(to, 0);
  if (!target) return std::unexpected(target.error());
  std::vector<char> buffer(kCopyBytes);
  for (std::uint64_t offset = 0;; offset += buffer.size()) {
    const auto got = (*source)->read_at(offset, buffer);
    const Status put =
        got ? (*target)->write_at(offset, {buffer.data(), *got}) : std::unexpected(got.error());
    if (!put) {
      target->reset();
      (void)remove_file(to);
    }
    if (!put || *got < buffer.size()) return put;
  }
}

Status WindowsFileSystem::sync_all() {
  if (is_wine()) return {};  // it has no volumes to flush, and is only for tests
  const std::wstring name = widen_path(volume_);
  const Handle volume =
      own(::CreateFileW(name.c_str(), GENERIC_READ | GENERIC_WRITE,
                        FILE_SHARE_READ | FILE_SHARE_WRITE, nullptr, OPEN_EXISTING, 0, nullptr));
  if (volume && ::FlushFileBuffers(volume.get())) return {};
  return os_error(::GetLastError(), "flush the volume of", root_);
}

Result<WindowsFileSystem::Space> WindowsFileSystem::space() const {
  Space out;
  const std::wstring root = widen_path(root_);
  if (::GetDiskFreeSpaceExW(root.c_str(), &out.free, &out.total, nullptr)) return out;
  return os_error(::GetLastError(), "read the free space of", root_);
}

Status WindowsFileSystem::check_root() {
  paths_->close_own_directory();
  const auto named = open_path(root_, FILE_READ_ATTRIBUTES);
  BY_HANDLE_FILE_INFORMATION now, held;
  if (named && ::GetFileInformationByHandle(named->get(), &now) &&
      ::GetFileInformationByHandle(paths_->root().get(), &held) &&
      now.dwVolumeSerialNumber == held.dwVolumeSerialNumber &&
      now.nFileIndexHigh == held.nFileIndexHigh && now.nFileIndexLow == held.nFileIndexLow)
    return {};
  return fail(Error::Code::refused, fmt::format("the folder '{}' is gone or was replaced: put it "
                                                "back, or restart Syncline if that was intended",
                                                root_));
}

// Returns "//?/Volume{GUID}". A share has no such name, and FAT has neither links nor ACLs.
Result<std::string> volume_of(HANDLE directory, const std::string& root) {
  if (is_wine()) return "";
  constexpr DWORD needed = FILE_SUPPORTS_HARD_LINKS | FILE_PERSISTENT_ACLS;
  DWORD features = 0;
  ::GetVolumeInformationByHandleW(directory, nullptr, 0, nullptr, nullptr, &features, nullptr, 0);
  std::wstring path(kPathUnitsMax, L'\0');
  path.resize(::GetFinalPathNameByHandleW(directory, path.data(), kPathUnitsMax, VOLUME_NAME_GUID));
  if (path.empty() || (features & needed) != needed)
    return fail(Error::Code::unsupported,
                fmt::format("'{}' is on a share, or on a disk without hard links or permissions: "
                            "use a local NTFS disk",
                            root));
  return narrow_path(path.substr(0, path.find(L'}') + 1));
}

}  // namespace
}  // namespace syncline::win32

namespace syncline {

std::string path_to_open_root(const FileSystem& fs) {
  return dynamic_cast<const win32::WindowsFileSystem&>(fs).root_path();
}

std::string location_behind_unsafe_path(const FileSystem&) { return {}; }

void set_shared_with_site(FileSystem&, bool) {}

// The store is always inside its folder.
std::string shared_store(const std::string&, const std::string&, const std::string&) { return {}; }

Result<RootDirectory> describe_root(const FileSystem&) {
  return fail(Error::Code::unsupported, "Syncline does not read owners on Windows");
}

Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& root) {
  auto paths = win32::Resolver::open_root(root);
  if (!paths) return std::unexpected(paths.error());
  auto volume = win32::volume_of((*paths)->root().get(), root);
  if (!volume) return std::unexpected(volume.error());
  return std::make_unique<win32::WindowsFileSystem>(*std::move(paths), root, *std::move(volume));
}

}  // namespace syncline
