#include "tests/sim/exemptions.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/access_rule.h"

namespace syncline::sim {

Exemptions::Exemptions(World& world, const NodeView& reference)
    : world_(world), reference_(reference) {
  for (const Step& step : world.schedule.steps) {
    if (step.verb == Verb::ignore) rules_.push_back(IgnoreRules::parse(rules_of(step.to)));
  }
  last_ = rules_in(reference.tree);
}

IgnoreRules Exemptions::rules_in(const Tree& tree) const {
  const auto file = tree.find(std::string(kIgnoreFile));
  if (file == tree.end() || file->second.state.type != FileType::file) return {};
  return IgnoreRules::parse(world_.history.bytes(file->second.state.content));
}

bool Exemptions::was_ignored(const std::string& path) const {
  const auto restores = [&](const Step& step) {
    return step.verb == Verb::undelete &&
           (is_at_or_below(path, step.path) || is_at_or_below(step.path, path));
  };
  if (world_.conditions.careful != 0 &&
      (is_rule_name(path) || std::ranges::any_of(world_.schedule.steps, restores)))
    return true;
  return std::any_of(rules_.begin(), rules_.end(),
                     [&](const IgnoreRules& r) { return r.ignores_either(path); });
}

// Returns whether `path` or anything below it is ignored. Such a directory survives a deletion.
bool Exemptions::has_ignored(const IgnoreRules& rules, const Tree& tree,
                             const std::string& path) const {
  if (rules.empty()) return false;
  // A file is left alone if its live version is an ignored directory.
  const auto is_live_directory = [&](const std::string& at) {
    return std::ranges::any_of(reference_.log, [&](const LogItem& item) {
      const auto* record = std::get_if<Record>(&item);
      return record && record->path == at && record->content.kind == Kind::directory;
    });
  };
  return std::any_of(tree.begin(), tree.end(), [&](const auto& at) {
    return is_at_or_below(at.first, path) &&
           rules.ignores(at.first, at.second.state.type == FileType::directory ||
                                       is_live_directory(at.first));
  });
}

bool Exemptions::is_exempt(const std::string& path, const NodeView& node) const {
  // An access rule stays with a directory that stays for its ignored files.
  if (const std::string directory(parent_path(path));
      is_rule_name(path) && !directory.empty() && is_exempt(directory, node) &&
      std::ranges::none_of(reference_.log, [&](const LogItem& item) {
        const auto* record = std::get_if<Record>(&item);
        return record && record->path == directory && record->content.kind == Kind::directory;
      }))
    return true;
  // It also stays with them if the directory has been made anew.
  const auto is_marked = [&](const LogItem& item) {
    const auto* record = std::get_if<Record>(&item);
    return record && record->path == path && went_with_directory(*record);
  };
  if (is_rule_name(path) && is_exempt(std::string(parent_path(path)), node) &&
      std::ranges::any_of(reference_.log, is_marked))
    return true;
  if (last_.ignores_either(path) || has_ignored(last_, node.tree, path) ||
      has_ignored(last_, reference_.tree, path))
    return true;
  if (node.mode != FolderMode::receive_only) return false;
  // A receive-only node follows its own copy of the rules. It keeps a directory with ignored
  // entries, even if the others have removed it.
  const IgnoreRules own = rules_in(node.tree);
  const auto there = reference_.tree.find(path);
  const bool is_directory_there =
      there != reference_.tree.end() && there->second.state.type == FileType::directory;
  if (own.ignores_either(path) || (!is_directory_there && has_ignored(own, node.tree, path)))
    return true;
  const auto& writes = world_.history.writes();
  // Local changes above or below count too: a file can only replace a directory with all its
  // entries.
  return std::any_of(writes.begin(), writes.end(), [&](const Write& w) {
    return w.node == node.number && (is_at_or_below(w.path, path) || is_at_or_below(path, w.path));
  });
}

const Write* Exemptions::last_write(std::size_t node, const std::string& path) const {
  const Write* out = nullptr;
  for (const Write& w : world_.history.writes()) {
    if (w.node == node && w.path == path) out = &w;
  }
  return out;
}

// Returns whether the node's own applications may have left `state` at `path`. Writes lost in a
// power loss count, because peers may bring them back.
bool Exemptions::may_have_left(std::size_t node, const std::string& path,
                               const std::optional<State>& state) const {
  const auto& writes = world_.history.writes();
  for (auto w = writes.rbegin(); w != writes.rend(); ++w) {
    if (w->node != node || w->path != path) continue;
    if (w->after == state || w->racing) return true;
    if (!w->by_crash && !w->forgiven) return false;
  }
  return !state;
}

void Exemptions::check_sender(const NodeView& node) const {
  for (const auto& [path, shown] : node.tree) {
    if (shown.state.type == FileType::directory) continue;
    if (may_have_left(node.number, path, shown.state)) continue;
    const Write* w = last_write(node.number, path);
    world_.violation(
        "a sender keeps to itself",
        fmt::format("{}, which only sends, shows {} at {}, where its applications had left {}",
                    node.name, world_.history.describe(shown.state), path,
                    world_.history.describe(w == nullptr ? std::nullopt : w->after)));
  }
  for (const Write& w : world_.history.writes()) {
    if (w.node != node.number || !w.after || w.after->type == FileType::directory ||
        last_write(node.number, w.path) != &w)
      continue;
    if (node.tree.contains(w.path) || may_have_left(node.number, w.path, std::nullopt)) continue;
    world_.violation("a sender keeps to itself",
                     fmt::format("{}, which only sends, lacks {} at {}", node.name,
                                 world_.history.describe(w.after), w.path));
  }
}

// Checks that a receive-only folder differs from the others only by its own last writes. Skips
// paths below a file.
void Exemptions::check_receiver(const NodeView& node) const {
  for (const Write& w : world_.history.writes()) {
    if (w.node != node.number || last_write(node.number, w.path) != &w || w.racing || w.forgiven ||
        w.by_crash)
      continue;
    if (last_.ignores_either(w.path) || w.unfinished || node.unsupported.contains(w.path)) continue;
    if ((w.after && w.after->type == FileType::directory) ||
        (w.before && w.before->type == FileType::directory))
      continue;
    const auto here = node.tree.find(w.path), there = reference_.tree.find(w.path);
    const auto is = here == node.tree.end() ? std::nullopt : std::optional(here->second.state);
    const auto others =
        there == reference_.tree.end() ? std::nullopt : std::optional(there->second.state);
    // A directory may have been created as a parent.
    if (is == w.after || is == others || (is && is->type == FileType::directory)) continue;
    const bool below_file = std::any_of(node.tree.begin(), node.tree.end(), [&](const auto& at) {
      return at.second.state.type != FileType::directory && is_at_or_below(w.path, at.first);
    });
    if (below_file) continue;
    world_.violation(
        "a receiver keeps its changes",
        fmt::format("{}, which only receives, shows {} at {}, where its applications had left {}",
                    node.name, world_.history.describe(is), w.path,
                    world_.history.describe(w.after)));
  }
}

// Checks that states written only in a receive-only folder have not spread.
void Exemptions::check_leaks(const NodeView& node) const {
  const auto leaked = [&](const std::string& path, const State& state) {
    bool made = false;
    for (const Write& w : world_.history.writes()) {
      if (w.path != path || w.after != state) continue;
      if (!w.unpublished) return false;
      made = true;
    }
    return made;
  };
  for (const auto& [path, shown] : node.tree) {
    if (node.mode == FolderMode::receive_only || shown.state.type == FileType::directory ||
        !leaked(path, shown.state))
      continue;
    world_.violation(
        "a receiver publishes nothing",
        fmt::format("{} shows {} at {}", node.name, world_.history.describe(shown.state), path));
  }
  for (const ConflictView& c : node.conflicts) {
    if (c.resolved || !c.loser || !leaked(c.path, *c.loser)) continue;
    world_.violation(
        "a receiver publishes nothing",
        fmt::format("{} lists {} of {}", node.name, world_.history.describe(*c.loser), c.path));
  }
}

void Exemptions::check_ignored(const NodeView& node, const std::vector<NodeView>& nodes) const {
  // A receive-only node may have changed its own rules.
  const IgnoreRules own = node.mode == FolderMode::receive_only ? rules_in(node.tree) : last_;
  for (const Write& w : world_.history.writes()) {
    if (!own.ignores_both(w.path)) continue;
    if (w.node != node.number || w.at_us <= node.rules_since_us || !last_.ignores_both(w.path) ||
        last_write(w.node, w.path) != &w)
      continue;
    if (w.racing || w.forgiven || w.by_crash || w.unfinished ||
        (w.after && w.after->type == FileType::directory))
      continue;
    const auto here = node.tree.find(w.path);
    const auto is = here == node.tree.end() ? std::nullopt : std::optional(here->second.state);
    if (is != w.after)
      world_.violation(
          "ignored paths are left alone",
          fmt::format("{} shows {} at {}, where its applications had left {}", node.name,
                      world_.history.describe(is), w.path, world_.history.describe(w.after)));
    for (const NodeView& other : nodes) {
      const auto there = other.tree.find(w.path);
      if (!w.after || there == other.tree.end() || there->second.state != *w.after) continue;
      const auto& writes = world_.history.writes();
      if (std::count_if(writes.begin(), writes.end(),
                        [&](const Write& o) { return o.path == w.path && o.after == w.after; }) > 1)
        continue;
      if (&other == &node) continue;
      world_.violation("ignored paths are left alone",
                       fmt::format("{} shows {} at {}, which was written on {}", other.name,
                                   world_.history.describe(w.after), w.path, node.name));
    }
  }
}

void Exemptions::check(const std::vector<NodeView>& nodes) const {
  for (const NodeView& node : nodes) {
    if (node.mode == FolderMode::send_only) check_sender(node);
    if (node.mode == FolderMode::receive_only) check_receiver(node);
    check_leaks(node);
    // A send-only node follows its own rules.
    if (node.mode != FolderMode::send_only) check_ignored(node, nodes);
  }
}

}  // namespace syncline::sim
