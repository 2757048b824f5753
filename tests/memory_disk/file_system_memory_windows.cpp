// What MemoryFileSystem::as_windows() changes. Case is folded only for ASCII.
#include <algorithm>

#include "protocol/text/ascii.h"
#include "tests/memory_disk/file_system_memory_state.h"

namespace syncline {

MemoryFileSystem& MemoryFileSystem::as_windows() {
  const std::lock_guard lock(state_->mutex);
  state_->windows = true;
  return *this;
}

MemoryFileSystem& MemoryFileSystem::with_fine_timestamps() {
  const std::lock_guard lock(state_->mutex);
  state_->fine_timestamps = true;
  return *this;
}

DiskTraits MemoryFileSystem::traits() const {
  const std::lock_guard lock(state_->mutex);
  if (state_->windows) return kWindowsDisk;
  return {.owners = state_->owner != 0 ? Owners::number : Owners::off};
}

Status MemoryFileSystem::check_spelling(std::string_view path) {
  if (Status entered = state_->enter("check_spelling", path); !entered) return entered;
  const std::string twin = app_case_twin(path);
  return twin.empty() ? Status{} : case_twin_error(path, twin);
}

std::string MemoryFileSystem::app_case_twin(std::string_view path) {
  const std::lock_guard lock(state_->mutex);
  for (; !path.empty(); path = parent_path(path)) {
    if (const auto at = state_->spot(path)) return state_->case_twin(at->directory, at->name);
  }
  return {};
}

std::shared_ptr<void> MemoryFileSystem::app_lock(std::string_view path) {
  const std::lock_guard lock(state_->mutex);
  const auto id = state_->find(path);
  if (!id || state_->live.find(*id)->stat.type != FileType::file) return nullptr;
  const auto handle = std::make_shared<char>();
  state_->locks.emplace(*id, handle);
  return handle;
}

std::string MemoryFileSystem::State::case_twin(Id directory, std::string_view name) const {
  if (!windows) return {};
  for (const auto& [other, id] : live.find(directory)->children) {
    if (ascii_lower(std::string(other)) == ascii_lower(std::string(name)) && other != name)
      return other;
  }
  return {};
}

Status MemoryFileSystem::State::may_name(const Spot& at, std::string_view path) const {
  if (!windows) return {};
  if (std::string why = windows_name_problem(at.name); !why.empty())
    return fail(Error::Code::unsupported, std::move(why));
  const std::string twin = case_twin(at.directory, at.name);
  return twin.empty() ? Status{} : case_twin_error(path, twin);
}

Status MemoryFileSystem::State::may_unname(const Spot& at, std::string_view path) const {
  if (!windows || !is_open(*at.id, false)) return {};
  return fail(Error::Code::busy, fmt::format("another program has '{}' open", path));
}

// The node opens its files with share-delete. That helps the file, but not the directories above.
bool MemoryFileSystem::State::is_open(Id id, bool by_anybody) const {
  const auto [first, last] = locks.equal_range(id);
  if (std::any_of(first, last, [](const auto& lock) { return !lock.second.expired(); }))
    return true;
  unsigned own_writers = 0;
  for (const auto& [file, use] : files) {
    if (use.first == id && by_anybody) return true;
    own_writers += use.first == id && use.second;
  }
  if (writers.contains(id) && writers.at(id) > own_writers) return true;
  return std::ranges::any_of(live.find(id)->children,
                             [&](const auto& child) { return is_open(child.second, true); });
}

void MemoryFileSystem::State::set_attributes(Id id, std::optional<std::uint32_t> mode,
                                             std::optional<std::int64_t> mtime_ns) {
  if (windows) mode.reset();
  if (windows && mtime_ns) mtime_ns = kWindowsDisk.rounded(*mtime_ns);
  commit(0, [id, mode, mtime_ns, now = timestamp()](MemoryTree& tree) {
    tree.set_attributes(id, mode, mtime_ns, now);
  });
}

}  // namespace syncline
