#include "tests/sim/checkers.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "node/replica/api/conflict_limit.h"
#include "tests/sim/exemptions.h"
#include "tests/sim/later_wins.h"
#include "tests/sim/trace.h"

namespace syncline::sim {
namespace {

std::string path_difference(const World& world, const std::string& path, const Tree& a,
                            const Tree& b) {
  const auto x = a.find(path), y = b.find(path);
  const auto text = [&](const Tree& t, Tree::const_iterator it) {
    if (it == t.end()) return std::string("nothing");
    return fmt::format("{} of {}", world.history.describe(it->second.state), it->second.mtime_ns);
  };
  return fmt::format("{}: {} / {}", path, text(a, x), text(b, y));
}

// `a` is on Linux.
bool same(const Shown& a, const Shown& b, bool b_on_windows) {
  const std::int64_t mtime_ns = a.mtime_ns - (b_on_windows ? a.mtime_ns % 100 : 0);
  return a.state == b.state && (b_on_windows || a.mode == b.mode) &&
         (a.state.type != FileType::file || mtime_ns == b.mtime_ns);
}

// Checks that all trees are equal. Skips send-only folders and exempt paths (exemptions.h).
void check_trees(World& world, const std::vector<NodeView>& nodes, const Exemptions& exemptions) {
  for (const NodeView& other : nodes) {
    if (other.mode == FolderMode::send_only) continue;
    const Tree &a = nodes.front().tree, &b = other.tree;
    std::set<std::string> paths;
    for (const auto& [path, shown] : a) paths.insert(path);
    for (const auto& [path, shown] : b) paths.insert(path);
    for (const std::string& path : paths) {
      const auto x = a.find(path), y = b.find(path);
      if (x != a.end() && y != b.end() && same(x->second, y->second, other.windows)) continue;
      if (other.unsupported.contains(path) || exemptions.is_exempt(path, other)) continue;
      world.violation("convergence of trees",
                      fmt::format("{} / {}: {}", nodes.front().name, other.name,
                                  path_difference(world, path, a, b)));
    }
  }
}

// Drops the tombstones and resolved conflicts, because each node erases them in its own time.
void drop_collectable(NodeView& node) {
  std::erase_if(node.conflicts, [](const ConflictView& c) { return c.resolved; });
  std::erase_if(node.log, [](const LogItem& item) {
    const auto* record = std::get_if<Record>(&item);
    return record ? record->content.kind == Kind::deleted : std::get<Conflict>(item).resolved;
  });
}

// Checks that all nodes list the same conflicts, and agree on which are resolved.
void check_conflict_lists(World& world, const std::vector<NodeView>& nodes) {
  std::map<std::string, bool> first;
  for (const ConflictView& c : nodes.front().conflicts) first[c.key] = c.resolved;
  for (const NodeView& other : nodes) {
    std::map<std::string, bool> theirs;
    for (const ConflictView& c : other.conflicts) theirs[c.key] = c.resolved;
    if (theirs == first) continue;
    for (const auto& [key, resolved] : first) {
      if (!theirs.contains(key) || theirs[key] != resolved) {
        world.violation("convergence of conflicts",
                        fmt::format("{} / {}: {}", nodes.front().name, other.name, key));
      }
    }
    for (const auto& [key, resolved] : theirs) {
      if (!first.contains(key))
        world.violation("convergence of conflicts", fmt::format("only {}: {}", other.name, key));
    }
  }
}

// Returns the node's log as sorted lines. Omits who resolved a conflict: after a power loss, nodes
// may hold different resolutions of the same conflict.
std::vector<std::string> log_text(const NodeView& node) {
  std::vector<std::string> out;
  for (const LogItem& item : node.log) {
    const auto* conflict = std::get_if<Conflict>(&item);
    const bool over = conflict != nullptr && conflict->resolved;
    out.push_back(over ? "resolved: " + to_text(conflict->loser)
                       : std::visit([](const auto& entry) { return to_text(entry); }, item));
  }
  std::sort(out.begin(), out.end());
  return out;
}

// Checks that all nodes hold the same log entries.
void check_logs(World& world, const std::vector<NodeView>& nodes) {
  for (const NodeView& other : nodes) {
    if (other.log == nodes.front().log) continue;
    const std::vector<std::string> ours = log_text(nodes.front()), theirs = log_text(other);
    std::vector<std::string> difference;
    std::set_symmetric_difference(ours.begin(), ours.end(), theirs.begin(), theirs.end(),
                                  std::back_inserter(difference));
    if (!difference.empty()) {
      world.violation("convergence of logs", fmt::format("{} / {}: {}", nodes.front().name,
                                                         other.name, difference.front()));
    }
  }
}

// Returns whether `state` is the version that `w` made. Ignores the mode if `w` raced with an
// apply.
bool is_version(const Write& w, const State& state, bool any_mode = false) {
  State other = state;
  if (w.racing || any_mode) other.mode = w.after->mode;
  return other == *w.after;
}

// Returns whether some node has run a chmod at the path.
bool had_chmod(const History& history, const std::string& path) {
  return std::ranges::any_of(history.writes(), [&](const Write& m) {
    return m.only_attributes && m.path == path && m.before != m.after;
  });
}

// Returns whether `node` lists `w` as the loser of an open conflict.
bool listed(const History& history, const NodeView& node, const Write& w) {
  return std::any_of(node.conflicts.begin(), node.conflicts.end(), [&](const ConflictView& c) {
    return !c.resolved && c.path == w.path && c.loser && history.may_become(w, *c.loser);
  });
}

// Returns whether `w` is an edit that may have lost to an earlier removal on another node, and the
// path has then stayed absent until `until_us`. A removal can win although it came first, because
// it is dated when its node notices it, and by that node's clock.
bool lost_to_earlier_removal(const History& history, const Tree& tree, const Write& w,
                             std::uint64_t until_us) {
  const auto is_rival = [&](const Write& other) {
    return other.path == w.path && other.id < w.id && other.node != w.node && !other.after &&
           !other.by_crash && !other.unfinished && other.before == w.before;
  };
  const auto creates_it_later = [&](const Write& other) {
    return other.path == w.path && other.at_us >= until_us && other.after &&
           (!other.before || other.before == w.before);
  };
  return std::ranges::any_of(history.writes(), is_rival) &&
         (!tree.contains(w.path) || std::ranges::any_of(history.writes(), creates_it_later));
}

// Returns whether `w` lost a conflict at a path that an application removed, or that has had more
// conflicts than stay open, and some node still has its bytes in the history. A removal before `w`
// counts only if it took a version that the writer of `w` had not seen, because its node may hear
// of the conflict before it notices the removal. The bytes may be gone only if the history's days
// have passed since that removal, or since the write that has crowded `w` out.
bool went_into_history(const World& world, const std::vector<NodeView>& nodes, const Write& w) {
  const History& history = world.history;
  const bool is_kept = std::ranges::any_of(nodes, [&](const NodeView& node) {
    return std::ranges::any_of(node.conflicts, [&](const ConflictView& c) {
      return c.path == w.path && c.past && history.may_become(w, *c.past);
    });
  });
  const std::uint64_t kept_us = world.conditions.history_days * 86'400 * kSecondUs;
  // Such an edit is listed for the history's days, and then stays in the history for as many again.
  const std::uint64_t listed_until_us = w.at_us + kept_us;
  if (listed_until_us + (is_kept ? 0 : kept_us) <= world.passed_us &&
      lost_to_earlier_removal(history, nodes.front().tree, w, listed_until_us))
    return true;
  const std::size_t most = max_open_conflicts_of_a_path(1);
  const auto conflicts = std::ranges::count(nodes.front().conflicts, w.path, &ConflictView::path);
  std::size_t rivals = 0;
  for (const Write& other : history.writes()) {
    if (other.path != w.path) continue;
    if (!is_kept && std::max(w.at_us, other.at_us) + kept_us > world.passed_us) return false;
    if (!other.after && !other.by_crash && (other.id > w.id || other.before != w.before))
      return true;
    // A write from the minute before `w` can be the newer one by its clock.
    rivals += other.id != w.id && other.at_us + 60 * kSecondUs > w.at_us;
    if (std::cmp_greater(conflicts, most) && (is_kept || rivals >= most)) return true;
  }
  return false;
}

// Returns whether another write put `state` at the path as new content. If the bytes are those of
// `w`, overwriting `state` also overwrites `w`.
bool uploaded_again(const History& history, const Write& w, const State& state) {
  const auto& all = history.writes();
  return std::any_of(all.begin(), all.end(), [&](const Write& o) {
    return o.id != w.id && o.path == w.path && o.after == state &&
           !(o.before && o.before->content == state.content);
  });
}

// Returns whether a later writer saw the result of `w`, and replaced or removed it.
bool overwritten(const History& history, const Write& w) {
  const auto& all = history.writes();
  // A touch, or a write that restores the node's earlier content, may yield no version of its own.
  // Such a write counts from the first time that the path had this state.
  std::size_t since = w.id;
  const auto brought_back = [&w](const Write& e) {
    return e.id < w.id && e.node == w.node && e.path == w.path && e.before == w.after &&
           e.after != w.after;
  };
  if (w.before == w.after || std::any_of(all.begin(), all.end(), brought_back)) {
    since = std::find_if(all.begin(), all.end(), [&w](const Write& e) {
              return e.path == w.path && e.after == w.after;
            })->id;
  }
  return std::any_of(
      all.begin() + static_cast<std::ptrdiff_t>(since) + 1, all.end(), [&](const Write& later) {
        return later.path == w.path && !later.by_crash && !later.unpublished && later.before &&
               !later.only_attributes &&
               (history.may_become(w, *later.before) ||
                is_version(w, *later.before,
                           later.racing || uploaded_again(history, w, *later.before))) &&
               later.after != w.after && (later.node != w.node || later.id > w.id);
      });
}

// Returns whether a chain of overwrites leads from `other` to `write`.
bool comes_after(const History& history, const Write& write, const Write& other) {
  const auto& all = history.writes();
  std::set<std::optional<State>> seen{write.before};
  for (std::size_t id = write.id; id-- > other.id;) {
    if (all[id].path == write.path && seen.contains(all[id].after)) seen.insert(all[id].before);
  }
  return seen.contains(other.after);
}

// Returns whether `write` independently repeats a state that another node wrote earlier. The two
// count as one version, so overwriting either overwrites both.
bool passes_for_another(const History& history, const Write& write) {
  const auto& writes = history.writes();
  const bool had_others = std::none_of(writes.begin(), writes.end(), [&](const Write& w) {
    return w.id < write.id && w.node == write.node && w.path == write.path &&
           w.after == write.before;
  });
  // A truncation for a rewrite is not a removal. Below, a removal counts only if the writer's node
  // had heard of the path.
  const auto is_removed_since = [&](const Write& other) {
    return std::any_of(writes.begin(), writes.end(), [&](const Write& w) {
      return w.id > other.id && w.id < write.id && w.path == write.path && !w.after &&
             !w.unfinished;
    });
  };
  return std::any_of(writes.begin(), writes.end(), [&](const Write& w) {
    if (w.id >= write.id || w.node == write.node || w.path != write.path || w.after != write.after)
      return false;
    return !had_others || write.unwatched || (write.before && !comes_after(history, write, w)) ||
           (!write.before && (write.unheard || !is_removed_since(w)));
  });
}

// Returns whether `write` only moved an overwritten file that a power loss had brought back. If its
// directory is renamed before the node reads it, the last content wins (KNOWN.md).
bool moved_back_to_life(const History& history, const Write& write) {
  const auto& all = history.writes();
  return std::any_of(all.begin(), all.end(), [&](const Write& back) {
    if (!back.by_crash || back.id > write.id || back.node != write.node ||
        back.after != write.after)
      return false;
    const auto gave_way = [&](const Write& w) {
      return w.node == back.node && w.path == back.path && w.before == back.after;
    };
    const bool overwritten = std::any_of(all.begin(), all.end(), [&](const Write& w) {
      return w.id < back.id && gave_way(w) && w.after;
    });
    return overwritten && std::any_of(all.begin(), all.end(), [&](const Write& w) {
             return w.id > write.id && w.at_us == write.at_us && gave_way(w) && !w.after;
           });
  });
}

// Checks that every written file or link is live, was overwritten, is a conflict on every node, or
// went into the history with its removed path. A change of attributes writes nothing: see
// check_closed().
void check_lost_writes(World& world, const std::vector<NodeView>& nodes,
                       const Exemptions& exemptions) {
  for (const Write& w : world.history.writes()) {
    if (!w.after || w.forgiven || w.only_attributes || w.after->type == FileType::directory ||
        w.after->type == FileType::other)
      continue;
    if (w.unpublished || exemptions.was_ignored(w.path) || world.history.has_stand_in(w.path))
      continue;
    if (world.history.is_let_go(w) || overwritten(world.history, w)) continue;
    // A write of the same bytes that races with an apply adds no content that could be lost.
    const bool mode_only = w.racing && w.before && is_version(w, *w.before);
    if (mode_only || passes_for_another(world.history, w) || moved_back_to_life(world.history, w))
      continue;
    const auto is_live = [&](const NodeView& node) {
      const auto live = node.tree.find(w.path);
      return live != node.tree.end() && world.history.may_become(w, live->second.state);
    };
    if (is_live(nodes.front()) || went_into_history(world, nodes, w)) continue;
    if (exemptions.is_exempt(w.path, nodes.front()) &&
        std::any_of(nodes.begin(), nodes.end(), is_live))
      continue;
    for (const NodeView& node : nodes) {
      if (listed(world.history, node, w)) continue;
      world.judge(
          w, "no lost write",
          fmt::format(
              "{} wrote {} at n{}, {:.6f} s: neither live, nor overwritten, nor listed by {}",
              w.path, world.history.describe(w.after), w.node, static_cast<double>(w.at_us) / 1e6,
              node.name));
      break;
    }
  }
}

// Checks that a version does not return after an application has removed or overwritten it.
// A change of its attributes does not bring it back either.
void check_resurrection(World& world, const NodeView& node, const Exemptions& exemptions) {
  for (const auto& [path, shown] : node.tree) {
    if (exemptions.was_ignored(path) || world.history.has_stand_in(path)) continue;
    if (shown.state.type != FileType::file && shown.state.type != FileType::symlink) continue;
    if (node.unsupported.contains(path)) continue;  // a link has replaced it
    const Write* made = nullptr;
    std::size_t count = 0;
    const bool any_mode = had_chmod(world.history, path);  // old bytes must not return in any mode
    const auto is_shown = [&](std::optional<State> state) {
      if (state && any_mode) state->mode = shown.state.mode;
      return state == shown.state;
    };
    bool imaged_untold = false;
    for (const Write& w : world.history.writes()) {
      if (w.path != path || !w.after) continue;
      imaged_untold |= w.imaged_untold && w.after == shown.state;
      if (w.only_attributes) continue;
      if (is_shown(w.after)) made = &w;
      count += is_version(w, shown.state, any_mode);  // a racing write may have the apply's mode
    }
    // check_fabricated() handles a state without a write. With several writes, the origin is
    // unclear.
    if (count != 1 || !made || made->imaged_untold || imaged_untold) continue;
    // A power loss may have erased the record that this symlink was published (KNOWN.md).
    if (made->racing && made->exposed && made->after->type == FileType::symlink) continue;
    for (const Write& w : world.history.writes()) {
      if (w.forgiven || w.by_crash || w.of_untold || w.unpublished || w.id <= made->id ||
          w.path != path || !is_shown(w.before) || is_shown(w.after))
        continue;
      // Two kinds of write may lose to the older version, if they are listed as conflicts. One is a
      // symlink not synced before a power loss, because links carry no version mark. The other is
      // in a restored image but not in its index, and its writer's clock may have been behind.
      const bool is_unsure =
          w.imaged_untold || (w.exposed && w.after && w.after->type == FileType::symlink);
      if (is_unsure && w.after && listed(world.history, node, w)) continue;
      world.judge(w, "no resurrection",
                  fmt::format("{}: {} shows {}, which n{} replaced by {} at {:.6f} s", node.name,
                              path, world.history.describe(shown.state), w.node,
                              world.history.describe(w.after), static_cast<double>(w.at_us) / 1e6));
      break;
    }
  }
}

// Checks that a file which only a power loss has made does not win over its whole version.
void check_torn_files(World& world, const NodeView& node, const Exemptions& exemptions) {
  const History& history = world.history;
  for (const ConflictView& c : node.conflicts) {
    const auto live = node.tree.find(c.path);
    if (c.resolved || !c.loser || c.loser->type != FileType::file || live == node.tree.end() ||
        exemptions.was_ignored(c.path) || history.has_stand_in(c.path))
      continue;
    const State& state = live->second.state;
    const auto wrote = [&](const Write& w) {
      return w.path == c.path && !w.by_crash && w.after && w.after->content == state.content;
    };
    if (state.type != FileType::file || state.content == c.loser->content ||
        !is_torn(history.bytes(state.content), history.bytes(c.loser->content)) ||
        std::ranges::any_of(history.writes(), wrote))
      continue;
    // Windows cannot store the symlink that has replaced the file, so nothing repairs the file.
    if (node.unsupported.contains(c.path) && !world.schedule.strict) {
      ++world.stats.losses;
      continue;
    }
    world.violation("no torn file wins",
                    fmt::format("{}: {} shows {} and lists {}", node.name, c.path,
                                history.describe(state), history.describe(c.loser)));
  }
}

// Checks that a change of attributes does not bring back a removed directory. Anything that is put
// into the directory may, unless its remover had already seen it.
void check_removed_directories(World& world, const NodeView& node, const Exemptions& exemptions) {
  const auto& all = world.history.writes();
  for (const Write& removal : all) {
    if (!removal.before || removal.before->type != FileType::directory || removal.after ||
        removal.forgiven || removal.of_untold || removal.unpublished || removal.racing ||
        !node.tree.contains(removal.path) || exemptions.is_exempt(removal.path, node) ||
        exemptions.was_ignored(removal.path))
      continue;
    const auto is_within = [&](const Write& w) { return is_at_or_below(w.path, removal.path); };
    const auto is_attribute = [&](const Write& w) { return is_within(w) && w.only_attributes; };
    const auto may_revive = [&](const Write& w) {
      return is_within(w) && w.after && !w.only_attributes &&
             (w.node != removal.node || w.id > removal.id || w.exposed || w.lost);
    };
    if (std::ranges::any_of(all, is_attribute) && std::ranges::none_of(all, may_revive))
      world.judge(
          removal, "no resurrection",
          fmt::format("{} shows the directory {}, which n{} removed at {:.6f} s", node.name,
                      removal.path, removal.node, static_cast<double>(removal.at_us) / 1e6));
  }
}

// Checks that the rights which a chmod has taken stay away, whatever other nodes write meanwhile.
void check_closed(World& world, const NodeView& node, const Exemptions& exemptions) {
  const auto& all = world.history.writes();
  for (const Write& chmod : all) {
    if (!chmod.only_attributes || chmod.forgiven || chmod.racing || chmod.unpublished ||
        chmod.exposed || chmod.lost || chmod.of_untold || exemptions.was_ignored(chmod.path) ||
        world.history.has_stand_in(chmod.path))
      continue;
    const std::uint32_t taken = chmod.before->mode & ~chmod.after->mode;
    const auto shown = node.tree.find(chmod.path);
    if (shown == node.tree.end() || (shown->second.state.mode & taken) == 0) continue;
    const auto may_open = [&](const Write& w) {
      if (w.path != chmod.path || w.id == chmod.id) return false;
      if (!w.after || w.racing || w.by_crash || w.restored) return true;
      if (w.only_attributes) return (w.after->mode & ~w.before->mode & taken) != 0;
      // The chmod may have become part of a write, which can lose as a whole.
      return w.after->type != chmod.after->type ||
             (w.before && (w.before->mode & taken) != taken) ||
             (w.node == chmod.node && (w.id > chmod.id || w.before || w.unwatched));
    };
    const auto is_creation = [&](const Write& w) { return w.path == chmod.path && !w.before; };
    if (std::ranges::any_of(all, may_open) || std::ranges::count_if(all, is_creation) > 1) continue;
    world.violation("a chmod closes",
                    fmt::format("{}: {} is {}, though n{} gave it mode {:o} at {:.6f} s", node.name,
                                chmod.path, world.history.describe(shown->second.state), chmod.node,
                                chmod.after->mode, static_cast<double>(chmod.at_us) / 1e6));
  }
}

// Returns the only write that produced `state` at `path`. Returns null if there is not exactly one,
// if it changed nothing, or if a crash or a race hides what the writer saw.
const Write* sole_write(const History& history, const std::string& path,
                        const std::optional<State>& state) {
  const Write* made = nullptr;
  for (const Write& w : history.writes()) {
    if (w.path != path || w.after != state) continue;
    if (made != nullptr) return nullptr;
    made = &w;
  }
  const bool certain = made != nullptr && made->before != made->after && !made->racing &&
                       !made->unpublished && !made->forgiven && !made->by_crash &&
                       !made->of_untold && !made->imaged_untold;
  return certain ? made : nullptr;
}

// Checks that no conflict's loser is an ancestor of the live version. Follows only files, because
// other records do not name the content that they replaced. Skips runs with crashes: a restarted
// node lists a conflict when it is unsure what a writer saw.
void check_conflicts_are_concurrent(World& world, const NodeView& node,
                                    const Exemptions& exemptions) {
  if (world.stats.crashes > 0) return;
  for (const ConflictView& c : node.conflicts) {
    if (exemptions.was_ignored(c.path) || node.unsupported.contains(c.path)) continue;
    if (c.resolved || !c.loser || c.loser->type != FileType::file) continue;
    if (sole_write(world.history, c.path, c.loser) == nullptr) continue;
    const auto live = node.tree.find(c.path);
    auto state = live == node.tree.end() ? std::nullopt : std::optional(live->second.state);
    std::size_t since = SIZE_MAX;
    while (const Write* w = sole_write(world.history, c.path, state)) {
      if (w->id >= since || !w->after || w->after->type != FileType::file) break;
      since = w->id;
      if (w->before == c.loser) {
        world.violation(
            "conflict only between concurrent versions",
            fmt::format("{} lists {} of {}, which n{} had before him when he wrote {} at {:.6f} s",
                        node.name, world.history.describe(c.loser), c.path, w->node,
                        world.history.describe(w->after), static_cast<double>(w->at_us) / 1e6));
        break;
      }
      state = w->before;
    }
  }
}

// Checks that an application wrote every file, link and conflict loser. Also checks that open
// conflicts can be restored, and that .syncline has no orphaned files.
void check_fabricated(World& world, const std::vector<NodeView>& nodes) {
  for (const NodeView& node : nodes) {
    for (const auto& [path, shown] : node.tree) {
      if (shown.state.type == FileType::directory || world.history.was_written(path, shown.state))
        continue;
      // A link has replaced the file elsewhere, so nobody can repair its rot (KNOWN.md).
      if (node.unsupported.contains(path) &&
          world.rotten.contains(world.hash_key.hash(world.history.bytes(shown.state.content))))
        continue;
      world.violation("no fabricated content",
                      fmt::format("{}: {} is {}, which nobody wrote", node.name, path,
                                  world.history.describe(shown.state)));
    }
    for (const ConflictView& c : node.conflicts) {
      if (c.resolved || (!c.loser && c.forgiven)) continue;
      if (!c.loser) {
        world.violation("restorable conflicts",
                        fmt::format("{}: the bytes of {} cannot be had", node.name, c.key));
      } else if (!world.history.was_written(c.path, *c.loser)) {
        world.violation("no fabricated content",
                        fmt::format("{} lists {} of {}, which nobody wrote", node.name,
                                    world.history.describe(c.loser), c.path));
      }
    }
    for (const std::string& stray : node.strays) {
      world.violation("no stray file", fmt::format("{}: {}", node.name, stray));
    }
  }
}

}  // namespace

void check_all(World& world, std::vector<NodeView> nodes) {
  // The first node is the reference. It must be a Linux node that sends and receives.
  std::stable_partition(nodes.begin(), nodes.end(), [](const NodeView& n) {
    return n.mode == FolderMode::send_receive && !n.windows;
  });
  const Exemptions exemptions(world, nodes.front());
  check_trees(world, nodes, exemptions);
  exemptions.check(nodes);
  std::vector<NodeView> lasting = nodes;
  if (world.passed_us > 0) std::ranges::for_each(lasting, drop_collectable);
  check_conflict_lists(world, lasting);
  // A fork leaves entries that only some nodes hold, where that changes no file and no conflict.
  if (world.reverted_actors.empty()) check_logs(world, lasting);
  check_fabricated(world, nodes);
  const bool one_tree = world.violations.empty();
  for (const NodeView& node : nodes) {
    if (node.mode != FolderMode::send_receive) continue;
    check_resurrection(world, node, exemptions);
    check_torn_files(world, node, exemptions);
  }
  if (!one_tree) return;
  check_lost_writes(world, nodes, exemptions);
  check_removed_directories(world, nodes.front(), exemptions);
  check_closed(world, nodes.front(), exemptions);
  check_later_wins(world, nodes.front().tree, exemptions);
  for (const NodeView& node : nodes) {
    if (node.mode == FolderMode::send_receive)
      check_conflicts_are_concurrent(world, node, exemptions);
  }
}

}  // namespace syncline::sim
