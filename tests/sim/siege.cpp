#include "tests/sim/siege.h"

#include "storage/folder/retired_files.h"
#include "storage/folder/version_files.h"

#include <fmt/format.h>

namespace syncline::sim {

constexpr const char* kRule = "protected content is kept";
constexpr const char* kWayBack = "the way back is exact";

bool Node::has_content(const Hash128& content, std::uint64_t size) {
  const auto kept = process_->folder->versions().read(content, 0, size);
  if (kept && world_.hash_key.hash(*kept) == content) return true;
  return std::ranges::any_of(process_->index->paths_with(1, content, SIZE_MAX), [&](auto& path) {
    const auto bytes = disk_->app_bytes(path);
    return bytes && world_.hash_key.hash(*bytes) == content;
  });
}

void Siege::mark() {
  run_for((kProtectAfterSeconds + 8) * kSecondUs);
  marked_ = nodes_.front()->tree();
  marked_ms_ = world_.latest_wall_ms + 1;
  run_for(2 * world_.conditions.skew_ms_max * 1000 + kSecondUs);  // until every clock is past it
}

void Siege::judge() {
  if (marked_ms_ == 0) return;
  check_rule();
  check_alarms();
  if (world_.violations.empty()) check_way_back();
}

// A node has lost a content if an apply took it out of the tree, and it is nowhere on that disk.
// What a node's own application destroys is the others' to keep.
void Siege::check_rule() {
  // A file that was replaced just now is still on its way to the history.
  for (std::size_t known = 0; known != world_.replaced.size(); run_for(3 * kSecondUs))
    known = world_.replaced.size();
  std::set<Hash128> old;
  for (const auto& [path, shown] : marked_) {
    if (shown.state.type == FileType::file)
      old.insert(world_.hash_key.hash(world_.history.bytes(shown.state.content)));
  }
  const std::uint64_t filed_by_us = world_.queue.now_us() + RetiredFiles::kSyncAwaitedNs / 1000;
  for (const ReplacedFile& file : std::vector(world_.replaced)) {
    const bool has_aged = file.shown_us > (kProtectAfterSeconds + 1) * kSecondUs;
    const bool was_attacked = is_hostile(file.node) && !file.path.starts_with("h/");
    if ((!old.contains(file.content.hash) && !has_aged) || was_attacked || file.is_overruled)
      continue;
    ++world_.stats.kept_versions;
    Node& node = *nodes_[file.node];
    const auto is_kept = [&] { return node.has_content(file.content.hash, file.content.size); };
    while (!is_kept() && world_.queue.now_us() < filed_by_us) run_for(kSecondUs);
    if (!is_kept())
      world_.violation(kRule, fmt::format("{} has dropped {:.8} of {}", node.name(),
                                          to_hex(file.content.hash), file.path));
  }
}

// Whoever keeps more than its quota, or holds changes back, must say so.
void Siege::check_alarms() {
  for (const auto& node : nodes_) {
    const HistorySummary summary = node->replica().history_summary(1);
    const IndexCounts counts = node->index().counts(1);
    const bool is_over = counts.open_conflicts == 0 && summary.bytes > node->disk_bytes() / 10;
    const auto holds = [&](const MassChange& alarm) {
      return std::ranges::count(alarm.held_on, node_id(node->number())) > 0;
    };
    world_.stats.holds += counts.unapplied > 0;
    if (is_over && summary.alarms.empty())
      world_.violation("honest alarms", node->name() + " is over its quota, and says nothing");
    if (counts.unapplied > 0 && std::ranges::none_of(summary.alarms, holds))
      world_.violation("honest alarms", node->name() + " holds changes, and says nothing");
  }
}

std::optional<HistoryView> Siege::carry_out(Node& node, const HistoryOrder& order) {
  constexpr int kTimeoutSeconds = 300;
  const auto run = node.replica().start_history(order, node.now());
  if (!run) {
    world_.violation(kWayBack, run.error().message);
    return std::nullopt;
  }
  node.feed(Tick{});
  for (int second = 0; second < kTimeoutSeconds; ++second) {
    if (const HistoryView* view = node.replica().history_state(*run); view->over) return *view;
    run_for(kSecondUs);
  }
  world_.violation(kWayBack, node.name() + " does not finish");
  return std::nullopt;
}

std::string Siege::find_difference() {
  for (const auto& node : nodes_) {
    const Tree now = node->tree();
    Tree both = now;
    both.insert(marked_.begin(), marked_.end());
    for (const auto& [path, shown] : both) {
      const auto describe = [&, &at = path](const Tree& tree) {
        return tree.contains(at) ? world_.history.describe(tree.at(at).state) : "nothing";
      };
      if (!now.contains(path) || !marked_.contains(path) ||
          now.at(path).state != marked_.at(path).state)
        return fmt::format("{}: {} was {}, and is {}", node->name(), path, describe(marked_),
                           describe(now));
    }
  }
  return {};
}

// The administrator frees space only where the dry run says that there is none, or where a node
// says so in the end. No node may say so if the dry run has promised space.
void Siege::check_way_back() {
  constexpr int kRounds = 45;
  Node& node = *nodes_[Random(world_.schedule.seed, 71).below(nodes_.size())];
  HistoryOrder order{
      .what = HistoryOrder::What::rewind, .at_ms = marked_ms_, .remove_new = true, .dry_run = true};
  const auto preview = carry_out(node, order);
  if (!preview) return;
  std::set<const Node*> promised;
  for (const auto& each : nodes_) {
    const auto space = std::ranges::find(preview->space, node_id(each->number()),
                                         &HistoryView::SpaceEstimate::member);
    if (space == preview->space.end()) continue;
    world_.trace(fmt::format("==== {} needs {}, has {}, may get {}", each->name(),
                             space->needed_bytes, space->free_bytes, space->replaced_bytes));
    if (space->needed_bytes <= space->free_bytes) promised.insert(each.get());
    if (space->needed_bytes <= space->free_bytes + space->replaced_bytes) continue;
    each->set_disk_bytes(10 * each->disk_bytes());
    ++world_.stats.enlarged_disks;
  }
  world_.trace(fmt::format("==== {} rewinds to {}", node.name(), marked_ms_));
  order.dry_run = false;
  if (!carry_out(node, order)) return;
  ++world_.stats.rewinds;
  run_for(5 * kSecondUs);
  check_rule();
  // MassChangeMode::hold lets the removal of the attacker's own names wait for a verdict, too.
  for (const MassChange& alarm : node.replica().history_summary(1).alarms) {
    if (static_cast<MassChangeMode>(world_.conditions.mass_change) != MassChangeMode::hold) break;
    if (const Status done = node.replica().approve(1, alarm.writer, node.now()); !done)
      world_.violation(kWayBack, done.error().message);
    node.feed(Tick{});
  }
  const auto await_trees = [&] {
    for (int round = 0; round < kRounds && !find_difference().empty(); ++round)
      run_for(2 * kSecondUs);
  };
  await_trees();
  for (const auto& each : nodes_) {
    if (!each->replica().readiness().reason.starts_with("no space left")) continue;
    if (promised.contains(each.get()))
      world_.violation(kWayBack, each->name() + " lacks the room that the dry run has promised");
    each->set_disk_bytes(10 * each->disk_bytes());
    ++world_.stats.unverified_disks;
  }
  await_trees();
  if (const std::string difference = find_difference(); !difference.empty())
    world_.violation(kWayBack, difference);
}

}  // namespace syncline::sim
