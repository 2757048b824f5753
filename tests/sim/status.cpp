#include "tests/sim/status.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/access_rule.h"
#include "protocol/ignore.h"

namespace syncline::sim {
namespace {

// Versions that `a` holds and `b` does not.
std::uint64_t missing(const VersionVector& a, const VersionVector& b) {
  std::uint64_t out = 0;
  for (const auto& e : a.entries()) out += e.seq - std::min(e.seq, b.get(e.actor));
  return out;
}

IgnoreRules rules_on(const World& world, Node& node) {
  const auto file = node.shown(std::string(kIgnoreFile));
  if (!file || file->state.type != FileType::file) return {};
  return IgnoreRules::parse(world.history.bytes(file->state.content));
}

// Follows `status --check`, except that a conflict explains no difference.
bool says_ok(Node& node) {
  constexpr std::chrono::seconds kLongWait{60};
  if (!node.running() || !node.detector()) return false;
  const Replica& replica = node.replica();
  const IndexCounts counts = node.index().counts(1);
  return replica.readiness().state == Readiness::State::ready && replica.problems().empty() &&
         std::ranges::all_of(replica.peers(), &PeerView::linked) && counts.unpublished == 0 &&
         (counts.unapplied == 0 || node.mode() != FolderMode::send_only) &&
         replica.long_waits(1, node.now().mono_ms, to_ms(kLongWait)).empty() &&
         node.detector()->scan_idle_time() < kLongWait;
}

// Returns the files and symlinks that the node's rules do not ignore.
std::map<std::string, State> synced_files(const World& world, Node& node) {
  const IgnoreRules rules = rules_on(world, node);
  std::map<std::string, State> files;
  const Tree tree = node.tree();
  // An access rule stays with a deleted directory that has ignored files.
  const auto is_kept_rule = [&](const std::string& path) {
    const auto directory = node.index().get(1, parent_path(path));
    return is_rule_name(path) && directory && directory->held == Held::kept;
  };
  for (const auto& [path, shown] : tree) {
    if (shown.state.type != FileType::directory && !rules.ignores(path, false) &&
        !is_kept_rule(path))
      files.emplace(path, shown.state);
  }
  return files;
}

// True if the node shows another kind of entry than the cluster's, and has a reason to keep it.
// That includes the access rule of a directory that was made anew, if ignored files are below it.
bool is_blocked(const World& world, Node& node, const std::string& path) {
  const auto entry = node.index().get(1, path);
  const auto shown = node.shown(path);
  const IgnoreRules rules = rules_on(world, node);
  if (entry && entry->live && went_with_directory(*entry->live)) {
    return std::ranges::any_of(node.tree(), [&](const auto& at) {
      return is_below(at.first, parent_path(path)) && rules.ignores(at.first, false);
    });
  }
  if (!shown || !entry || !entry->live || entry->live->content.kind == Kind::deleted) return false;
  const bool is_directory = shown->state.type == FileType::directory;
  if (is_directory == (entry->live->content.kind == Kind::directory)) return false;
  return node.mode() != FolderMode::send_receive ||
         std::ranges::any_of(node.tree(), [&](const auto& at) {
           return is_at_or_below(at.first, path) && rules.ignores_either(at.first);
         });
}

}  // namespace

void check_differences_are_reported(World& world, const std::vector<Node*>& members) {
  // Only `verify` can find bit rot.
  if (!std::ranges::all_of(members, [](Node* n) { return says_ok(*n) && !n->has_rot(); })) return;
  const auto first = synced_files(world, *members.front());
  for (Node* node : members) {
    std::vector<std::pair<std::string, State>> differing;
    const auto files = synced_files(world, *node);
    std::ranges::set_symmetric_difference(first, files, std::back_inserter(differing));
    if (differing.empty()) continue;
    world.violation("no silent difference",
                    fmt::format("{} and {} differ at {}, and every status is OK",
                                members.front()->name(), node->name(), differing.front().first));
  }
}

void check_status(World& world, const std::vector<std::unique_ptr<Node>>& nodes) {
  for (const auto& node : nodes) {
    if (!node->running()) continue;
    for (const PeerView& view : node->replica().peers()) {
      for (const auto& peer : nodes) {
        // After a power loss or a restored image, a peer may have less than it announced.
        if (node_id(peer->number()) != view.node || !peer->running() ||
            peer->power_losses() + peer->images() > 0)
          continue;
        const std::uint64_t lacks = missing(node->vector(), peer->vector());
        if (view.behind >= lacks) continue;
        world.violation("honest status",
                        fmt::format("{} says that {} lacks {} versions of its own, and it lacks {}",
                                    node->name(), peer->name(), view.behind, lacks));
      }
    }
    for (const TransferView& transfer : node->replica().transfers()) {
      if (transfer.done > transfer.size)
        world.violation("honest status", fmt::format("{} has {} of {} bytes of {}", node->name(),
                                                     transfer.done, transfer.size, transfer.path));
    }
  }
}

void check_quiet_status(World& world, const std::vector<std::unique_ptr<Node>>& nodes) {
  for (const auto& node : nodes) {
    if (!node->running() || node->gone()) continue;
    for (const PeerView& view : node->replica().peers()) {
      if (view.linked && view.behind == 0 && view.ahead == 0) continue;
      world.violation("honest status",
                      fmt::format("{} says {} of a peer: {} behind, {} ahead", node->name(),
                                  view.linked ? "linked" : "not linked", view.behind, view.ahead));
    }
    for (const TransferView& transfer : node->replica().transfers())
      world.violation("honest status", fmt::format("{} still speaks of a transfer of {}",
                                                   node->name(), transfer.path));
    const std::set<std::string> unsupported = node->unsupported();
    std::set<std::string> unnamed = unsupported;
    for (const ProblemView& problem : node->replica().problems()) {
      if (problem.path == kIgnoreFile) continue;  // a power loss may have torn it for good
      // No repair can replace a rotten file by a version that this disk cannot hold.
      if (problem.kind == ProblemKind::damaged_file && unsupported.contains(problem.path)) continue;
      if (unnamed.erase(problem.path) > 0) continue;
      if (problem.kind == ProblemKind::stuck_path && is_blocked(world, *node, problem.path))
        continue;
      world.violation("honest status", fmt::format("{} still has a problem: {}: {}", node->name(),
                                                   problem.path, problem.text));
    }
    for (const std::string& path : unnamed)
      world.violation("honest status",
                      fmt::format("{} does not say that it lacks {}", node->name(), path));
    if (const std::string why = node->replica().folder_stopped(1); !why.empty())
      world.violation("honest status",
                      fmt::format("{} says that its folder is stopped: {}", node->name(), why));
    if (const auto state = node->replica().readiness().state; state != Readiness::State::ready)
      world.violation("honest status", fmt::format("{} is not ready: {}", node->name(),
                                                   node->replica().readiness().reason));
  }
}

}  // namespace syncline::sim
