#include "tests/memory_disk/file_system_memory.h"

#include "protocol/limits.h"
#include "tests/memory_disk/file_system_memory_file.h"

namespace syncline {

constexpr std::uint64_t kEndlessBytes = std::uint64_t{1} << 40;

MemoryFileSystem::MemoryFileSystem(ClockNs clock_ns)
    : state_(std::make_shared<State>(std::move(clock_ns))) {}
MemoryFileSystem::MemoryFileSystem(std::shared_ptr<State> state) : state_(std::move(state)) {}
MemoryFileSystem::~MemoryFileSystem() = default;

Result<FileStat> MemoryFileSystem::stat(std::string_view path) {
  auto entered = state_->enter("stat", path);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  return state_->occupied(path).transform(
      [this](const State::Spot& at) { return state_->live.find(*at.id)->stat; });
}

Result<std::vector<DirectoryItem>> MemoryFileSystem::list(std::string_view directory) {
  auto entered = state_->enter("list", directory);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(directory);
  if (!at) return std::unexpected(at.error());
  const auto* inode = state_->live.find(*at->id);
  if (inode->stat.type != FileType::directory) {
    return fail(Error::Code::not_found,
                fmt::format("cannot list '{}': Not a directory", directory));
  }
  std::vector<DirectoryItem> items;
  for (const auto& [name, id] : inode->children)
    items.push_back({name, state_->live.find(id)->stat.type});
  return items;
}

Result<std::string> MemoryFileSystem::read_link(std::string_view path) {
  auto entered = state_->enter("read_link", path);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  const auto* inode = state_->live.find(*at->id);
  if (inode->stat.type == FileType::symlink) return inode->target;
  return fail(Error::Code::unsupported,
              fmt::format("cannot read the symlink '{}': Invalid argument", path));
}

Result<std::unique_ptr<File>> MemoryFileSystem::open(std::string_view path) {
  auto entered = state_->enter("open", path);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  if (state_->live.find(*at->id)->stat.type == FileType::symlink) {
    return fail(Error::Code::not_found,
                fmt::format("cannot open '{}': Too many levels of symbolic links", path));
  }
  return std::make_unique<MemoryFile>(state_, *at->id, std::string(path), false);
}

Result<std::unique_ptr<File>> MemoryFileSystem::open_write(std::string_view path,
                                                           std::uint32_t mode) {
  auto entered = state_->enter("open_write", path);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  auto at = state_->spot(path);
  if (!at) return std::unexpected(at.error());
  if (!at->id) at->id = state_->make(*at, FileType::file, mode & ~022u, "");  // the usual umask
  const FileType type = state_->live.find(*at->id)->stat.type;
  if (type != FileType::file) {
    return fail(type == FileType::symlink ? Error::Code::not_found : Error::Code::exists,
                fmt::format("cannot write '{}': not a file", path));
  }
  return std::make_unique<MemoryFile>(state_, *at->id, std::string(path), true);
}

Result<std::unique_ptr<File>> MemoryFileSystem::open_new(std::string_view path,
                                                         std::uint32_t mode) {
  auto entered = state_->enter("open_new", path);
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  auto at = state_->vacant(path);
  if (!at) return std::unexpected(at.error());
  const auto id = state_->make(*at, FileType::file, mode & ~022u, "");  // the usual umask
  return std::make_unique<MemoryFile>(state_, id, std::string(path), true);
}

Status MemoryFileSystem::make_directory(std::string_view path, std::uint32_t mode) {
  auto entered = state_->enter("make_directory", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->vacant(path);
  if (!at) return std::unexpected(at.error());
  state_->make(*at, FileType::directory, mode & ~022u, "");  // the usual umask
  return {};
}

Status MemoryFileSystem::make_symlink(std::string_view path, std::string_view target) {
  auto entered = state_->enter("make_symlink", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->vacant(path);
  if (!at) return std::unexpected(at.error());
  if (state_->windows) return fail(Error::Code::unsupported, "this file system has no symlinks");
  state_->make(*at, FileType::symlink, 0777, std::string(target));
  return {};
}

Status MemoryFileSystem::rename_new(std::string_view from, std::string_view to) {
  auto entered = state_->enter("rename_new", from, to);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto source = state_->occupied(from);
  if (!source) return std::unexpected(source.error());
  auto target = state_->vacant(to);
  if (!target) return std::unexpected(target.error());
  if (Status allowed = state_->may_unname(*source, from); !allowed) return allowed;
  state_->move(*source, *target);
  return {};
}

Status MemoryFileSystem::replace(std::string_view from, std::string_view to) {
  auto entered = state_->enter("replace", from, to);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto source = state_->occupied(from);
  if (!source) return std::unexpected(source.error());
  auto target = state_->spot(to);
  if (!target) return std::unexpected(target.error());
  if (target->id == source->id)
    return {};  // two names of one file: POSIX says that nothing happens
  if (Status allowed = state_->may_unname(*source, from); !allowed) return allowed;
  const Status allowed =
      target->id ? state_->may_unname(*target, to) : state_->may_name(*target, to);
  if (!allowed) return allowed;
  if (target->id) {
    const bool from_directory = state_->live.find(*source->id)->stat.type == FileType::directory;
    const auto* old = state_->live.find(*target->id);
    const bool to_directory = old->stat.type == FileType::directory;
    if (from_directory && !to_directory)
      return fail(Error::Code::not_found, fmt::format("'{}': Not a directory", to));
    if (to_directory && (!from_directory || !old->children.empty())) {
      return fail(Error::Code::exists, fmt::format("'{}': Is a directory, or not empty", to));
    }
  }
  state_->move(*source, *target);
  return {};
}

Status MemoryFileSystem::exchange(std::string_view a, std::string_view b) {
  auto entered = state_->enter("exchange", a, b);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  if (!state_->can_exchange || state_->windows)
    return fail(Error::Code::unsupported, "this file system cannot exchange two names");
  auto first = state_->occupied(a);
  if (!first) return std::unexpected(first.error());
  auto second = state_->occupied(b);
  if (!second) return std::unexpected(second.error());
  state_->commit(0,
                 [first = *first, second = *second, now = state_->timestamp()](MemoryTree& tree) {
                   tree.exchange(first.directory, first.name, second.directory, second.name, now);
                 });
  return {};
}

Status MemoryFileSystem::remove_file(std::string_view path) {
  auto entered = state_->enter("remove_file", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  if (state_->live.find(*at->id)->stat.type == FileType::directory) {
    return fail(Error::Code::exists, fmt::format("cannot remove '{}': Is a directory", path));
  }
  if (Status allowed = state_->may_unname(*at, path); !allowed) return allowed;
  state_->commit(0, [at = *at, now = state_->timestamp()](MemoryTree& tree) {
    tree.unname(at.directory, at.name, now);
  });
  return {};
}

Status MemoryFileSystem::remove_directory(std::string_view path) {
  auto entered = state_->enter("remove_directory", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  const auto* inode = state_->live.find(*at->id);
  if (inode->stat.type != FileType::directory) {
    return fail(Error::Code::not_found,
                fmt::format("cannot remove the directory '{}': Not a directory", path));
  }
  if (!inode->children.empty()) {
    return fail(Error::Code::exists,
                fmt::format("cannot remove the directory '{}': Directory not empty", path));
  }
  state_->commit(0, [at = *at, now = state_->timestamp()](MemoryTree& tree) {
    tree.unname(at.directory, at.name, now);
  });
  return {};
}

Status MemoryFileSystem::set_attributes(std::string_view path, std::optional<std::uint32_t> mode,
                                        std::optional<std::int64_t> mtime_ns) {
  auto entered = state_->enter("set_attributes", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  state_->set_attributes(*at->id, mode, mtime_ns);
  return {};
}

Status MemoryFileSystem::set_owner(std::string_view path, std::uint32_t uid, std::uint32_t gid) {
  auto entered = state_->enter("set_owner", path);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto at = state_->occupied(path);
  if (!at) return std::unexpected(at.error());
  state_->commit(0, [id = *at->id, uid, gid, now = state_->timestamp()](MemoryTree& tree) {
    tree.set_owner(id, uid, gid, now);
  });
  return {};
}

Status MemoryFileSystem::clone(std::string_view from, std::string_view to) {
  auto entered = state_->enter("clone", from, to);
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  auto source = state_->occupied(from);
  if (!source) return std::unexpected(source.error());
  auto target = state_->vacant(to);
  if (!target) return std::unexpected(target.error());
  if (state_->live.find(*source->id)->stat.type != FileType::file) {
    return fail(Error::Code::unsupported, fmt::format("cannot copy '{}': not a file", from));
  }
  const std::shared_ptr<std::string> bytes = state_->live.find(*source->id)->bytes;
  const State::Id id = state_->make(*target, FileType::file, 0600, "");
  if (auto grown = state_->grow(id, bytes->size(), to); !grown) {
    state_->commit(0, [at = *target, now = state_->timestamp()](MemoryTree& tree) {
      tree.unname(at.directory, at.name, now);
    });
    return grown;
  }
  state_->commit(id, [id, bytes, now = state_->timestamp()](MemoryTree& tree) {
    tree.write(id, 0, bytes, now);
  });
  return {};
}

Status MemoryFileSystem::sync_all() {
  auto entered = state_->enter("sync_all", "");
  if (!entered) return entered;
  const std::lock_guard lock(state_->mutex);
  state_->settle(0);
  return {};
}

Result<std::uint64_t> MemoryFileSystem::free_bytes() {
  auto entered = state_->enter("free_bytes", "");
  if (!entered) return std::unexpected(entered.error());
  const std::lock_guard lock(state_->mutex);
  if (!state_->capacity) return kEndlessBytes;
  return *state_->capacity > state_->live.bytes() ? *state_->capacity - state_->live.bytes() : 0;
}

// With space_left(), the files of others have taken the rest of the disk.
Result<DiskUsage> MemoryFileSystem::usage() {
  return free_bytes().transform([&](std::uint64_t free) {
    const std::lock_guard lock(state_->mutex);
    const Footprint size = state_->size.value_or(Footprint{kEndlessBytes, Footprint::kEndless});
    return DiskUsage{size, {free, (size - Footprint{0, state_->live.inodes()}).inodes}};
  });
}

std::int64_t MemoryFileSystem::now_ns() { return state_->clock(); }

}  // namespace syncline
