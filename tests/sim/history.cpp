#include "tests/sim/history.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline::sim {

std::size_t History::content(const std::string& bytes) {
  const auto [it, fresh] = numbers_.try_emplace(bytes, contents_.size());
  if (fresh) contents_.push_back(&it->first);
  return it->second;
}

std::size_t History::content(const std::shared_ptr<const std::string>& bytes) {
  constexpr std::size_t known_max = 1024;
  const auto it = known_.find(bytes.get());
  if (it != known_.end()) return it->second.number;
  if (known_.size() >= known_max) known_.clear();
  const std::size_t number = content(*bytes);
  known_.emplace(bytes.get(), Numbered{bytes, number});
  return number;
}

void History::wrote(std::uint64_t at_us, std::size_t node, const std::string& path,
                    std::optional<State> before, std::optional<State> after, std::uint64_t change) {
  if (after) {
    after->mode = state_mode(after->mode);
    showable_.insert({path, after->type, after->content, after->target});
  }
  const bool away = away_.contains(node);
  const bool of_untold = away || (!after && untold_[node].contains(path));
  const std::size_t since = away ? away_[node] : killed_at_[node];
  // The node's earlier, unpublished writes at this path leave no trace either.
  for (auto w = writes_.rbegin(); of_untold && w != writes_.rend(); ++w) {
    if (w->id < since && (away || (w->node == node && w->path == path && !w->after))) break;
    w->of_untold |= w->node == node && w->path == path;
  }
  writes_.push_back({.id = writes_.size(),
                     .at_us = at_us,
                     .node = node,
                     .path = path,
                     .before = std::move(before),
                     .after = std::move(after),
                     .racing = racing_,
                     .of_untold = of_untold || is_forgotten(at_us, node, path),
                     .unpublished = receive_only_.contains(node),
                     .unwatched = unwatched_ || away,
                     .change = change,
                     .unheard = has_heard_of && !has_heard_of(node, path)});
  if (unverified_.contains(node)) mark_unverified(writes_.back());
  const auto reverting = reverting_.find({node, path});
  if (reverting != reverting_.end() && reverting->second == writes_.back().after)
    writes_.back().forgiven = true;
}

bool History::is_forgotten(std::uint64_t at_us, std::size_t node, const std::string& path) const {
  constexpr std::uint64_t hearing_us = 5'000'000;
  const auto it = forgotten_.find(node);
  return it != forgotten_.end() && at_us < it->second.since_us + hearing_us &&
         it->second.paths.contains(path);
}

void History::reverted(std::size_t node, const std::string& path) {
  std::optional<State> given_up;
  for (Write& w : writes_) {
    if (w.node != node || w.path != path) continue;
    w.forgiven = true;
    given_up = w.after;
  }
  if (given_up) reverting_[{node, path}] = *given_up;
}

void History::half_written(std::size_t node, const std::string& path, const std::string& bytes) {
  half_written_.insert({node, path, content(bytes)});
}

void History::begun(std::uint64_t at_us, std::size_t node, const std::string& path,
                    std::optional<State> before) {
  wrote(at_us, node, path, std::move(before), std::nullopt);
  writes_.back().unfinished = true;
}

void History::lose(std::size_t node, const std::function<bool(const Write& write)>& is_lost,
                   const Known& known) {
  for (Write& w : writes_) {
    w.lost = w.lost || (w.node == node && is_lost(w));
    if (w.lost && !w.forgiven && !known(w)) w.forgiven = true;
  }
}

void History::synced(std::size_t node, const Known& is_recorded) {
  for (Write& w : writes_)
    w.durable = w.durable || (w.node == node && !w.unfinished && is_recorded(w));
}

void History::power_failed(std::size_t node, const Known& others_know) {
  for (Write& w : writes_) {
    w.exposed |= w.node == node && !w.durable;
    w.unsynced |= w.exposed && !others_know(w);
  }
}

void History::lost_power(std::uint64_t at_us, std::size_t node, const std::string& path,
                         std::optional<State> before, std::optional<State> after,
                         std::uint64_t first_lost) {
  // An older file that lost its bytes looks like a later empty write. Do not confuse the two.
  const bool empty = after && after->type == FileType::file && bytes(after->content).empty();
  bool removed = false;  // creating a symlink first removes the old entry
  // Excuses this node's writes at the path since the state that has come back.
  for (auto w = writes_.rbegin(); w != writes_.rend(); ++w) {
    if (w->node != node || w->path != path || w->forgiven) continue;
    if (w->after == after && !w->unfinished && !(empty && w->change >= first_lost)) break;
    w->forgiven = true;
    removed |= !after && w->before && w->after && w->after->type == FileType::symlink;
  }
  wrote(at_us, node, path, std::move(before), std::move(after));
  writes_.back().forgiven = true;
  writes_.back().by_crash = !removed;
}

void History::set_back(std::size_t node, std::size_t since, const Known& known) {
  // An open file is not published, and now its writer will never close it.
  const auto never_closed = [this](const Write& w) {
    return w.unfinished && std::none_of(writes_.begin() + static_cast<std::ptrdiff_t>(w.id) + 1,
                                        writes_.end(), [&w](const Write& later) {
                                          return later.node == w.node && later.path == w.path;
                                        });
  };
  lose(
      node, [since](const Write& w) { return w.id >= since; },
      [&](const Write& w) { return !never_closed(w) && known(w); });
  for (Write& w : writes_) {
    if (w.node == node) w.change = 0;  // another disk
  }
}

void History::mark_unverified(std::size_t node, const Known& others_know) {
  unverified_.insert(node);
  for (Write& w : writes_) {
    if (w.node == node && w.lost && !others_know(w)) mark_unverified(w);
  }
}

void History::mark_unverified(Write& write) const {
  write.of_untold = true;
  write.forgiven |= write.after && std::ranges::any_of(writes_, [&](const Write& w) {
                      return w.id < write.id && w.path == write.path && w.after &&
                             w.after->type == write.after->type &&
                             w.after->content == write.after->content &&
                             w.after->target == write.after->target;
                    });
}

void History::imaged_untold(const std::string& path, const State& state) {
  for (Write& w : writes_) w.imaged_untold |= w.path == path && w.after == state;
}

bool History::may_become(const Write& write, const State& state) const {
  State other = state;
  other.mode = write.after->mode;
  if (other != write.after) return false;
  if (write.racing) return true;
  std::uint32_t given = 0, taken = 0;
  for (const Write& chmod : writes_) {
    if (!chmod.only_attributes || chmod.path != write.path || chmod.before == chmod.after) continue;
    taken |= chmod.before->mode & ~chmod.after->mode;
    if (chmod.after->type != state.type ||
        bytes(chmod.after->content).size() != bytes(state.content).size())
      continue;
    given |= chmod.after->mode;
    taken |= ~chmod.after->mode;
  }
  return (state.mode & ~other.mode & ~given) == 0 && (other.mode & ~state.mode & ~taken) == 0;
}

bool History::is_let_go(const Write& write) const {
  return std::any_of(let_go_.begin(), let_go_.end(), [&](const auto& dropped) {
    return dropped.first == write.path && may_become(write, dropped.second);
  });
}

bool History::was_removed_before(const Write& write) const {
  return std::any_of(writes_.begin(), writes_.end(), [&](const Write& w) {
    return w.id < write.id && w.path == write.path && !w.after;
  });
}

bool History::has_stand_in(const std::string& path) const {
  return std::any_of(stand_ins_.begin(), stand_ins_.end(),
                     [&path](const std::string& s) { return is_at_or_below(path, s); });
}

bool History::was_made_before(const Write& write) const {
  return std::any_of(writes_.begin(), writes_.end(), [&](const Write& w) {
    return w.id < write.id && w.node == write.node && w.path == write.path &&
           w.after == write.after;
  });
}

bool History::may_show(std::size_t node, const std::string& path, const State& state) const {
  return was_written(path, state) ||
         (state.type == FileType::file && half_written_.contains({node, path, state.content}));
}

bool History::was_written(const std::string& path, const State& state) const {
  return state.type == FileType::directory ||
         showable_.contains({path, state.type, state.content, state.target}) ||
         (state.type == FileType::file && !torn_.empty() &&
          torn_.contains({path.substr(path.rfind('/') + 1), state.content}));
}

bool History::may_be_gone(const std::string& path,
                          const std::function<bool(const std::string& bytes)>& is) const {
  for (const Write& w : writes_) {
    if (w.forgiven && w.path == path && w.after && w.after->type == FileType::file &&
        is(bytes(w.after->content)))
      return true;
  }
  return false;
}

std::string History::describe(const std::optional<State>& state) const {
  if (!state) return "nothing";
  switch (state->type) {
    case FileType::directory:
      return fmt::format("a directory {:o}", state->mode);
    case FileType::symlink:
      return "a symlink to " + state->target;
    case FileType::other:
      return "something else";
    case FileType::file:
      break;
  }
  const std::string& b = bytes(state->content);
  return fmt::format("file c{} \"{}\" ({} bytes, {:o})", state->content,
                     b.substr(0, std::min(b.find('\n'), std::size_t{24})), b.size(), state->mode);
}

std::optional<Shown> read_path(MemoryFileSystem& disk, History& history, const std::string& path) {
  const auto stat = disk.app_stat(path);
  if (!stat) return std::nullopt;
  Shown out{{stat->type, 0, 0, {}},
            stat->fingerprint.mtime_ns,
            stat->fingerprint.inode,
            stat->fingerprint.ctime_ns};
  if (stat->type == FileType::file) out.state.content = history.content(disk.app_bytes(path));
  if (stat->type == FileType::symlink)
    out.state.target = disk.app_read_link(path);
  else
    out.state.mode = history.state_mode(out.mode = stat->mode);
  out.uid = stat->uid;
  return out;
}

static void walk(MemoryFileSystem& disk, History& history, const std::string& directory,
                 Tree& out) {
  for (const DirectoryItem& item : disk.app_list(directory)) {
    if (directory.empty() && item.name == kOwnDirectory) continue;
    const std::string path = join(directory, item.name);
    if (const auto shown = read_path(disk, history, path)) out[path] = *shown;
    if (item.type == FileType::directory) walk(disk, history, path, out);
  }
}

Tree read_tree(MemoryFileSystem& disk, History& history) {
  Tree out;
  walk(disk, history, "", out);
  return out;
}

bool is_torn(const std::string& part, const std::string& whole) {
  return part.size() <= whole.size() &&
         std::equal(part.begin(), part.end(), whole.begin(),
                    [](char a, char b) { return a == b || a == '\0'; });
}

std::string join(const std::string& directory, const std::string& name) {
  return directory.empty() ? name : directory + "/" + name;
}

}  // namespace syncline::sim
