#include "storage/watch/change_translator_win32.h"

#include <algorithm>
#include <cctype>

namespace syncline::win32 {
namespace {

using EventKind = WatchEvent::Kind;
using Change = DirectoryChanges::Change;

constexpr std::size_t kUnclosedMax = 4096;  // the replica polls any further ones, more slowly
constexpr std::chrono::milliseconds kProbeIntervalMax{1000};
// Windows opens a directory for writing to move a file into it, so a probe that keeps writers out
// of a directory would make the application's move fail.
constexpr OpenMode kProbeOfFile{kExcludeWriters.access, FILE_NON_DIRECTORY_FILE,
                                kExcludeWriters.share};

// A move between directories is reported as a removal and an addition. A wrong guess does no harm:
// the read of the new name compares fingerprints.
bool is_move(const Change& first, const Change& second) {
  if (first.action == FILE_ACTION_RENAMED_OLD_NAME)
    return second.action == FILE_ACTION_RENAMED_NEW_NAME;
  return first.action == FILE_ACTION_REMOVED && second.action == FILE_ACTION_ADDED &&
         first.path != second.path && last_name(first.path) == last_name(second.path);
}

// Returns the directory above the first name like "LONGFI~1.JPG", if there is one.
std::optional<std::string> above_alias(const std::string& path) {
  for (auto at = path.find('~'); at != path.npos; at = path.find('~', at + 1)) {
    const std::string_view head(path.data(), at);
    if (last_name(head).size() <= 6 && std::isdigit(static_cast<unsigned char>(path[at + 1])))
      return std::string(parent_path(head));
  }
  return std::nullopt;
}

// A change may be reported as the application spelled its directory. The last name stays: after a
// rename to another case, the old spelling is the news.
std::string in_real_directory(Resolver& paths, const std::string& path) {
  std::string above(parent_path(path));
  if (above.empty() || !paths.find(above) || is_own_path(above)) return path;
  return above.append("/").append(last_name(path));
}

}  // namespace

void ChangeTranslator::emit(EventKind kind, std::string path, bool directory, std::string from) {
  // What an alias stood for cannot be asked once the name is gone.
  const bool resolved = kind == EventKind::closed_write || kind == EventKind::attributes;
  for (const std::string* name : {&path, &from}) {
    if (const auto above = resolved ? std::nullopt : above_alias(*name))
      sink_({EventKind::rescan, *above, {}, true, true, "a short name was used"});
  }
  // Windows does not tell a new directory from one that was moved in with its files.
  const bool subtree = directory && kind != EventKind::attributes;
  sink_({kind, std::move(path), std::move(from), directory, subtree, {}, !directory});
}

void ChangeTranslator::translate(std::span<const Change> changes, bool of_directories) {
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& [action, path] = changes[i];
    if (i + 1 < changes.size() && is_move(changes[i], changes[i + 1]))
      on_moved(path, changes[++i].path, of_directories);
    else if (action == FILE_ACTION_MODIFIED)
      await_close(path, true);
    else if (action == FILE_ACTION_ADDED || action == FILE_ACTION_RENAMED_NEW_NAME)
      on_added(path, of_directories);
    else
      on_removed(path, of_directories);
  }
}

void ChangeTranslator::on_added(const std::string& path, bool directory) {
  if (!directory) return await_close(path, false);
  if (!is_own_path(path)) emit(EventKind::arrived, in_real_directory(paths_, path), true);
}

void ChangeTranslator::on_removed(const std::string& path, bool directory) {
  if (!is_own_path(path)) emit(EventKind::vanished, in_real_directory(paths_, path), directory);
}

void ChangeTranslator::on_moved(const std::string& from, const std::string& to, bool directory) {
  if (is_own_path(to)) return on_removed(from, directory);
  if (is_own_path(from)) return emit(EventKind::arrived, to, directory);
  emit(EventKind::moved, in_real_directory(paths_, to), directory, in_real_directory(paths_, from));
  if (const auto open = unclosed_.extract(from)) await_close(to, open.mapped().written);
}

void ChangeTranslator::await_close(const std::string& path, bool written) {
  if (is_own_path(path)) return;
  if (unclosed_.size() >= kUnclosedMax) return emit(EventKind::modified, path, false);
  Unclosed& state = unclosed_[path];
  state = {.written = written || state.written, .added = !written || state.added};
}

// Any other error than a writer is left for the read to report.
bool ChangeTranslator::report_if_closed(std::string path, Unclosed& state) {
  auto stat = paths_.find(path, kProbeOfFile).and_then(&NtFile::stat);
  if (!stat && stat.error().code == Error::Code::exists)  // a directory
    stat = paths_.find(path).and_then(&NtFile::stat);
  if (!stat && stat.error().code == Error::Code::busy) {
    state.written = true;
    return false;
  }
  if (is_own_path(path)) return true;
  if (state.added) emit(EventKind::created, path, false);
  if (stat && stat->type == FileType::directory)
    emit(EventKind::attributes, std::move(path), true);
  else
    emit(state.written ? EventKind::closed_write : EventKind::arrived, std::move(path), false);
  return true;
}

void ChangeTranslator::end_backoff() {
  for (auto& [path, state] : unclosed_) state.due = {};
}

DWORD ChangeTranslator::probe() {
  const auto now = Clock::now();
  auto next = Clock::time_point::max();
  for (auto it = unclosed_.begin(); it != unclosed_.end();) {
    auto& [path, state] = *it;
    if (state.due <= now) {
      if (report_if_closed(path, state)) {
        it = unclosed_.erase(it);
        continue;
      }
      state.due = now + state.interval;
      state.interval = std::min(2 * state.interval, kProbeIntervalMax);
    }
    next = std::min(next, state.due);
    ++it;
  }
  if (unclosed_.empty()) return INFINITE;
  return static_cast<DWORD>(std::chrono::ceil<std::chrono::milliseconds>(next - now).count());
}

}  // namespace syncline::win32
