#include "tests/sim/application.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "protocol/ignore.h"
#include "tests/sim/windows_checkers.h"

namespace syncline::sim {
namespace {

constexpr std::uint32_t kFileMode = 0644, kDirectoryMode = 0755, kSymlinkMode = 0;

State file_state(std::size_t content, std::uint32_t mode) {
  return {FileType::file, content, mode, {}};
}

}  // namespace

std::optional<State> Application::at(const std::string& path) {
  const auto s = shown(path);
  return s ? std::optional(s->state) : std::nullopt;
}

// Returns bytes that are unique in the history and readable in a trace.
std::string Application::fresh_bytes(std::size_t size) {
  if (size == 0) return {};
  std::string out = fmt::format("n{} {} {}\n", node_, at_us_ / 1000, ++made_);
  Random filler(node_ * 1'000'003 + at_us_ * 31 + made_);
  if (size == kTextBytes) {
    const std::string indent = fmt::format("\n{:04x} ", filler.next() & 0xffff);
    for (Random common(1); out.size() < size;)
      out += indent + fmt::format("{:016x}{:016x}", common.next(), common.next());
  }
  std::vector<std::uint64_t> words((size - std::min(size, out.size()) + 7) / 8);
  for (std::uint64_t& word : words) word = filler.next();
  out.append(reinterpret_cast<const char*>(words.data()), 8 * words.size());
  return out;
}

bool Application::holds(const std::string& path) const {
  return std::any_of(holds_.begin(), holds_.end(),
                     [&](const auto& h) { return !h->unlinked && h->path == path; });
}

// Returns whether the open file still has its name. Without leases, an apply may have replaced it.
bool Application::is_in_place(const Hold& hold) {
  const auto stat = disk_.app_stat(hold.path);
  return !hold.unlinked && stat && stat->fingerprint.inode == hold.inode;
}

bool Application::holds_half(const std::string& path) const {
  return std::any_of(holds_.begin(), holds_.end(),
                     [&](const auto& h) { return !h->unlinked && !h->before && h->path == path; });
}

void Application::unlink_holds(const std::string& path) {
  for (auto& h : holds_) {
    if (is_at_or_below(h->path, path) && is_in_place(*h)) h->unlinked = true;
  }
}

bool Application::make_parents(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return true;
  const std::string parent = path.substr(0, slash);
  if (!make_parents(parent)) return false;
  const auto there = at(parent);
  if (there) return there->type == FileType::directory;
  disk_.app_make_directory(parent, kDirectoryMode);
  wrote(parent, std::nullopt, at(parent));
  note(Change::created, parent, true);
  note(Change::arrived, parent, true);
  return true;
}

bool Application::ready_for_file(const std::string& path) {
  if (holds(path) || !make_parents(path)) return false;
  const auto there = at(path);
  return !there || there->type == FileType::file;
}

void Application::write(const std::string& path, const std::string& bytes, bool keep_mtime) {
  if (!ready_for_file(path)) return;
  const auto old = shown(path);
  // The truncation can be seen for a moment; a crash, or a reader between two operations, finds it.
  history_.half_written(node_, path, "");
  disk_.app_write(path, bytes);
  if (keep_mtime && old) disk_.app_set_mtime(path, old->mtime_ns);
  wrote(path, old ? std::optional(old->state) : std::nullopt,
        file_state(history_.content(bytes), old ? old->state.mode : kFileMode));
  if (!old) note(Change::created, path);
  note(Change::closed_write, path);
  if (old) wrote_through_links(path, old->state);
}

void Application::save(const std::string& path, const std::string& bytes) {
  if (!ready_for_file(path)) return;
  const auto old = at(path);
  // A temporary file left by a power loss may have been synced, and become a directory or a link.
  const auto aside = at(path + ".app-tmp");
  if (aside && aside->type != FileType::file) return;
  unlink_holds(path);
  disk_.app_replace(path, bytes);
  if (aside) {  // overwritten, and then gone
    wrote(path + ".app-tmp", aside, std::nullopt);
  }
  wrote(path, old, file_state(history_.content(bytes), kFileMode));
  note(Change::closed_write, path + ".app-tmp");
  note(Change::moved, path, false, path + ".app-tmp");
}

// Changes the content but not the size. Most bytes of a large file stay, so it travels as a delta.
void Application::edit(const std::string& path, bool sneak) {
  const auto old = at(path);
  if (!old || old->type != FileType::file) return;
  // Within the tick of the last change, with the mtime set back, no fingerprint could tell.
  const Shown before = *shown(path);
  const bool can_tell = disk_.now_ns() - before.ctime_ns >= disk_.timestamp_tick_ns();
  if (sneak && !can_tell) return;
  std::string bytes = history_.bytes(old->content);
  const std::string patch = fresh_bytes(std::min<std::size_t>(bytes.size(), 100));
  if (bytes.empty() || patch.size() > bytes.size()) return;
  const std::size_t place =
      bytes.size() == patch.size() ? 0 : random_.below(bytes.size() - patch.size());
  bytes.replace(place, patch.size(), patch);
  write(path, bytes, sneak);
  if (can_tell) patched_[path] = {*at(path), before.mtime_ns};
}

// The watcher reports this as a change of attributes, while the node still works on the write.
void Application::redate(const std::string& path) {
  const auto patched = patched_.extract(path);
  if (!patched || at(path) != patched.mapped().state || holds(path)) return;
  disk_.app_set_mtime(path, patched.mapped().mtime_ns);
  wrote(path, at(path), at(path));
  history_.last_changed_only_attributes();
  note(Change::attributes, path);
}

void Application::append(const std::string& path, std::size_t size) {
  const auto old = at(path);
  if (!old || old->type != FileType::file || holds(path)) return;
  const std::string more = fresh_bytes(size);
  const auto writer = disk_.app_open(path, false);
  writer->append(more);
  writer->close();
  wrote(path, old, file_state(history_.content(history_.bytes(old->content) + more), old->mode));
  note(Change::closed_write, path);
}

void Application::hold(const std::string& path) {
  if (!ready_for_file(path)) return;
  auto h = std::make_unique<Hold>();
  const auto old = at(path);
  h->path = path;
  if (old) history_.begun(at_us_, node_, path, old);
  h->bytes = fresh_bytes(1000 + random_.below(1000));
  h->written = h->bytes.size() / 2;
  history_.half_written(node_, path, "");
  history_.half_written(node_, path, h->bytes.substr(0, h->written));
  h->writer = disk_.app_open(path, true);
  h->writer->append(h->bytes.substr(0, h->written));
  h->inode = disk_.app_stat(path)->fingerprint.inode;
  holds_.push_back(std::move(h));
  if (!old) note(Change::created, path);
  note(Change::modified, path);
}

void Application::linger(const std::string& path) {
  const auto old = at(path);
  if (!old || old->type != FileType::file || holds(path)) return;
  auto h = std::make_unique<Hold>();
  h->path = path;
  h->before = old;
  h->bytes = history_.bytes(old->content);
  h->written = h->bytes.size();
  h->bytes += fresh_bytes(200);
  h->writer = disk_.app_open(path, false);
  h->inode = disk_.app_stat(path)->fingerprint.inode;
  holds_.push_back(std::move(h));
}

void Application::copy(Application& other, std::uint64_t at_us) {
  at_us_ = at_us;
  for (const auto& [path, theirs] : read_tree(other.disk_, history_)) {
    if (at(path) || other.holds(path) || !can_name(path)) continue;
    if (theirs.state.type == FileType::symlink && disk_.traits().windows_names) continue;
    if (const std::size_t slash = path.rfind('/');
        slash != std::string::npos && at(path.substr(0, slash)) != other.at(path.substr(0, slash)))
      continue;
    if (theirs.state.type == FileType::directory) disk_.app_make_directory(path, theirs.mode);
    if (theirs.state.type == FileType::symlink) disk_.app_symlink(path, theirs.state.target);
    if (theirs.state.type == FileType::file) {
      disk_.app_write(path, history_.bytes(theirs.state.content));
      disk_.app_chmod(path, theirs.mode);
      disk_.app_set_mtime(path, theirs.mtime_ns);
    }
    wrote(path, std::nullopt, theirs.state);
  }
  notices_.clear();
}

std::vector<WatchEvent> Application::finish_hold(const std::string& path, std::uint64_t at_us) {
  at_us_ = at_us;
  notices_.clear();
  const auto it =
      std::find_if(holds_.begin(), holds_.end(), [&](const auto& h) { return h->path == path; });
  if (it == holds_.end()) return {};
  const auto h = std::move(*it);
  holds_.erase(it);
  h->writer->append(h->bytes.substr(h->written));
  // Without leases, an apply may have changed the mode since the file was opened.
  const std::uint32_t mode = h->writer->mode();
  h->writer->close();
  if (h->unlinked) return {};
  wrote(h->path, h->before, file_state(history_.content(h->bytes), mode));
  note(Change::closed_write, h->path);
  return std::move(notices_);
}

std::vector<std::string> Application::held() const {
  std::vector<std::string> out;
  for (const auto& h : holds_) {
    if (!h->unlinked) out.push_back(h->path);
  }
  return out;
}

void Application::carried(const std::string& from, const std::string& to, std::size_t since,
                          std::size_t until) {
  for (const auto& h : holds_) {
    if (!h->unlinked && is_at_or_below(h->path, from)) h->path = to + h->path.substr(from.size());
  }
  struct Carried {
    std::optional<State> before, after;
  };
  std::map<std::string, Carried> changes;
  for (std::size_t i = since; i < until; ++i) {
    const Write& w = history_.writes()[i];
    if (w.node == node_ && is_at_or_below(w.path, from))
      changes.try_emplace(w.path, Carried{w.before, {}}).first->second.after = w.after;
  }
  history_.set_racing(true);
  for (const auto& [path, change] : changes)
    wrote(to + path.substr(from.size()), change.before, change.after);
  for (const auto& [path, change] : changes) {
    if (change.after) wrote(path, change.after, std::nullopt);
  }
  history_.set_racing(false);
}

std::vector<WatchEvent> Application::finish_all(std::uint64_t at_us) {
  std::vector<WatchEvent> out;
  while (!holds_.empty()) {
    for (WatchEvent& n : finish_hold(std::string(holds_.front()->path), at_us))
      out.push_back(std::move(n));
  }
  return out;
}

void Application::change_mode(const std::string& path, std::uint32_t mode) {
  const auto old = at(path);
  if (!old || old->type == FileType::symlink || shown(path)->mode == mode || holds(path)) return;
  disk_.app_chmod(path, mode);
  State now = *old;
  now.mode = mode;
  wrote(path, old, now);
  history_.last_changed_only_attributes();
  note(Change::attributes, path, old->type == FileType::directory);
}

void Application::change_owner(const std::string& path, std::uint32_t uid) {
  const auto old = shown(path);
  if (!old || old->uid == uid || holds(path)) return;
  disk_.app_chown(path, uid);
  wrote(path, old->state, old->state);
  history_.last_changed_only_attributes();
  note(Change::attributes, path, old->state.type == FileType::directory);
}

bool Application::can_name(const std::string& path) {
  return !disk_.traits().windows_names || windows_can_name(disk_, path);
}

bool Application::can_do(const Step& step) {
  // Windows would keep the old file, and go by other rules than the rest (KNOWN.md).
  if (!history_.with_modes && step.verb == Verb::symlink && step.path == kIgnoreFile) return false;
  if (!disk_.traits().windows_names) return true;
  if (step.verb == Verb::symlink || step.verb == Verb::chmod || step.verb == Verb::chown)
    return false;
  if (step.verb == Verb::save && !can_name(step.path + ".app-tmp")) return false;
  if (step.verb != Verb::rename || can_name(step.to)) return can_name(step.path);
  return step.path == join(std::string(parent_path(step.to)), disk_.app_case_twin(step.to)) &&
         parent_path(step.path) == parent_path(step.to);
}

void Application::touch(const std::string& path) {
  const auto old = shown(path);
  if (!old || holds(path)) return;
  disk_.app_set_mtime(path, old->mtime_ns + 1'000'000'000 +
                                static_cast<std::int64_t>(random_.below(1'000'000'000)));
  wrote(path, old->state, old->state);
  history_.last_changed_only_attributes();
  note(Change::attributes, path, old->state.type == FileType::directory);
}

void Application::remove(const std::string& path) {
  const Tree tree = read_tree(disk_, history_);
  for (auto it = tree.rbegin(); it != tree.rend(); ++it) {
    if (!is_at_or_below(it->first, path)) continue;
    unlink_holds(it->first);
    disk_.app_remove(it->first);
    wrote(it->first, it->second.state, std::nullopt);
    note(Change::vanished, it->first, it->second.state.type == FileType::directory);
  }
}

void Application::make_link(const std::string& path, const std::string& target) {
  const auto old = at(path);
  if ((old && old->type == FileType::directory) || holds(path) || !make_parents(path)) return;
  if (old) disk_.app_remove(path);
  disk_.app_symlink(path, target);
  wrote(path, old, State{FileType::symlink, 0, kSymlinkMode, target});
  if (old) note(Change::vanished, path);
  note(Change::created, path);
}

void Application::rename(const std::string& from, const std::string& to) {
  const auto what = at(from);
  if (!what || is_at_or_below(to, from) || is_at_or_below(from, to) || !make_parents(to)) return;
  const auto old = at(to);
  if (old && (old->type == FileType::directory || what->type == FileType::directory)) return;
  move(from, to);
}

// By way of a third name.
void Application::swap(const std::string& a, const std::string& b) {
  if (!at(a) || !at(b) || is_at_or_below(a, b) || is_at_or_below(b, a)) return;
  const std::string aside = a + ".swap";
  move(a, aside);
  move(b, a);
  move(aside, b);
}

void Application::move(const std::string& from, const std::string& to) {
  const auto old = at(to);
  const Tree tree = read_tree(disk_, history_);
  unlink_holds(to);
  std::vector<Hold*> moved;
  for (auto& h : holds_) {
    if (is_at_or_below(h->path, from) && is_in_place(*h)) moved.push_back(h.get());
  }
  disk_.app_rename(from, to);
  if (const auto now = at(to)) note(Change::moved, to, now->type == FileType::directory, from);
  for (Hold* h : moved) {
    h->path = to + h->path.substr(from.size());
    if (h->before) continue;
    history_.half_written(node_, h->path, h->bytes.substr(0, h->written));
    history_.half_written(node_, h->path, "");
  }
  for (const auto& [path, shown] : tree) {
    if (!is_at_or_below(path, from)) continue;
    const std::string now = to + path.substr(from.size());
    // A file still being written is no version yet; its old name's content is gone all the same.
    if (!holds_half(now))
      wrote(now, now == to ? old : std::nullopt, shown.state);
    else if (now == to && old)
      history_.begun(at_us_, node_, now, old);
  }
  for (const auto& [path, shown] : tree) {
    if (is_at_or_below(path, from)) wrote(path, shown.state, std::nullopt);
  }
}

std::vector<WatchEvent> Application::run(const Step& step, std::uint64_t at_us) {
  at_us_ = at_us;
  notices_.clear();
  made_ = 0;  // makes this step's bytes independent of other steps
  if (!can_do(step)) return {};
  const auto size = static_cast<std::size_t>(step.number);
  switch (step.verb) {
    case Verb::write:
      write(step.path, fresh_bytes(size));
      break;
    case Verb::put:
      write(step.path, step.to + "\n");
      break;
    case Verb::ignore:
      save(std::string(kIgnoreFile), rules_of(step.to));
      break;
    case Verb::save:
      save(step.path, fresh_bytes(size));
      break;
    case Verb::append:
      append(step.path, size);
      break;
    case Verb::patch:
      edit(step.path, false);
      break;
    case Verb::sneak:
      edit(step.path, true);
      break;
    case Verb::redate:
      redate(step.path);
      break;
    case Verb::hold:
      hold(step.path);
      break;
    case Verb::linger:
      linger(step.path);
      break;
    case Verb::chmod:
      change_mode(step.path, static_cast<std::uint32_t>(step.number));
      break;
    case Verb::chown:
      change_owner(step.path, static_cast<std::uint32_t>(step.number));
      break;
    case Verb::touch:
      touch(step.path);
      break;
    case Verb::remove:
      remove(step.path);
      break;
    case Verb::mkdir:
      if (!at(step.path)) make_parents(step.path + "/x");
      break;
    case Verb::symlink:
      make_link(step.path, step.to);
      break;
    case Verb::rename:
      rename(step.path, step.to);
      break;
    case Verb::sparse:
    case Verb::link:
    case Verb::backdate:
      run_hostile(step);
      break;
    case Verb::protect:
    case Verb::enclose:
    case Verb::erode:
    case Verb::move_out:
      run_on_directory(step);
      break;
    case Verb::swap:
      swap(step.path, step.to);
      break;
    case Verb::unpack:
      for (std::int64_t i = 0; i < step.number; ++i)
        write(step.path + fmt::format("/f{}", i), fresh_bytes(60));
      break;
    case Verb::to_dir:
      if (const auto old = at(step.path); !old || old->type == FileType::directory) break;
      remove(step.path);
      write(step.path + "/a", fresh_bytes(100));
      break;
    case Verb::to_file:
      if (const auto old = at(step.path); !old || old->type != FileType::directory) break;
      remove(step.path);
      write(step.path, fresh_bytes(100));
      break;
    default:
      break;
  }
  return std::exchange(notices_, {});
}

// Races with an apply. Never uses `sneak`: in the apply's clock tick, only the close event would
// reveal that edit, and the event may be lost.
std::vector<WatchEvent> Application::interfere(const std::string& path, std::uint64_t at_us) {
  history_.set_racing(true);
  Step step{at_us / 1000, node_, Verb::write,
            path,         "",    static_cast<std::int64_t>(random_.below(300))};
  const std::uint64_t k = random_.below(100);
  if (k < 30) {
    step.verb = Verb::write;
  } else if (k < 50) {
    step.verb = Verb::save;
  } else if (k < 60) {
    step.verb = Verb::append;
  } else if (k < 65) {
    step.verb = Verb::symlink;
    step.to = "a";
  } else if (k < 75) {
    step.verb = Verb::remove;
  } else if (k < 80) {
    step.verb = Verb::chmod;
    step.number = 0600;
  } else if (k < 85) {
    step.verb = Verb::mkdir;
  } else if (k < 90) {
    step.verb = Verb::to_dir;
  } else if (k < 95) {
    step.verb = Verb::rename;
    step.to = "c";
  } else {
    step.verb = Verb::touch;
  }
  auto notices = run(step, at_us);
  history_.set_racing(false);
  return notices;
}

}  // namespace syncline::sim
