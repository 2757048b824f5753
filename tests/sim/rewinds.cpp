#include "tests/sim/rewinds.h"

#include <fmt/format.h>

#include "node/replica/runs/arrival_goal.h"
#include "node/replica/runs/wait_group.h"
#include "storage/folder/version_files.h"
#include "storage/index/history_table.h"
#include "tests/sim/schedule_parts.h"

namespace syncline::sim {

Schedule with_history(Schedule schedule) {
  Random random(schedule.seed, 60);
  schedule.conditions.history = random.chance(900);
  schedule.conditions.rewinds = schedule.conditions.history != 0 && random.chance(250);
  return schedule;
}

void Node::note_replaced(const ApplyRequest& request, const ApplyResult& result) {
  const Content& old = request.expect.content;
  auto& [shown, since_us] = applied_[request.path];
  const std::uint64_t shown_us = shown == old.hash ? world_.queue.now_us() - since_us : 0;
  if (result.outcome == ApplyResult::Outcome::applied) {
    shown = request.content.hash;
    since_us = world_.queue.now_us();
  }
  if (world_.conditions.history == 0 || result.outcome != ApplyResult::Outcome::applied ||
      !needs_bytes(old) || old.hash == request.content.hash)
    return;
  // An application had overwritten the expected bytes before the apply.
  if (result.displaced && result.displaced->content.hash != old.hash) return;
  const auto entry = process_->index->get(1, request.path);
  if (!entry || !entry->disk || entry->disk->dot.seq == 0) return;  // the file was no version
  // After a power loss a node may know a version only by its file's mark: see KNOWN.md.
  const Bytes position = history_position(request.path, entry->disk->hlc, entry->disk->dot);
  if (power_losses_ + images() > 0 && !HistoryTable(*process_->index, 1).get(position)) return;
  world_.replaced.push_back({number_, request.path, old, power_losses_ + disks_, shown_us,
                             entry->live->cause == Cause::restore});
}

void Node::note_replaced_synced() {
  for (ReplacedFile& file : world_.replaced)
    file.synced |= file.node == number_ && file.setbacks == power_losses_ + disks_;
}

std::string Node::why_not_kept(const ReplacedFile& file) {
  if (file.setbacks != power_losses_ + disks_ && (!file.synced || images() > 0)) return {};
  const auto rows = HistoryTable(*process_->index, 1).list(file.path, false, "", SIZE_MAX);
  if (std::ranges::none_of(rows, [&](const HistoryRow& row) {
        return row.has_bytes && row.record.content.hash == file.content.hash;
      }))
    return "is not listed";
  // The history drops its copy of bytes that a restore has put back, under whichever name.
  if (std::ranges::contains(world_.schedule.steps, Verb::undelete, &Step::verb)) return {};
  Bytes bytes;
  while (bytes.size() < file.content.size) {
    const auto piece = process_->folder->versions().read(
        file.content.hash, bytes.size(), std::min<std::size_t>(file.content.size, 1 << 20));
    if (!piece || piece->empty()) return "has lost its bytes";
    bytes += *piece;
  }
  return world_.hash_key.hash(bytes) == file.content.hash ? "" : "has other bytes";
}

namespace {

bool has_step(const World& world, Verb verb, std::optional<std::size_t> node = std::nullopt) {
  return std::ranges::any_of(world.schedule.steps, [&](const Step& step) {
    return step.verb == verb && node.value_or(step.node) == step.node;
  });
}

// An application has destroyed the bytes on this very node, unknown to the apply.
bool was_overwritten_in_place(World& world, const ReplacedFile& file) {
  if (world.conditions.no_leases != 0 &&
      (has_step(world, Verb::hold, file.node) || has_step(world, Verb::linger, file.node)))
    return true;
  // An apply finds a `sneak` only after the exchange. A fault then keeps that out of its result.
  const bool sneaked = std::ranges::any_of(world.schedule.steps, [&](const Step& step) {
    return (step.verb == Verb::sneak || step.verb == Verb::redate) && step.node == file.node &&
           step.path == file.path;
  });
  return std::ranges::any_of(world.history.writes(), [&](const Write& w) {
    if (w.node != file.node || w.path != file.path) return false;
    return w.racing ||
           (sneaked && w.before && w.before->type == FileType::file &&
            world.hash_key.hash(world.history.bytes(w.before->content)) == file.content.hash);
  });
}

// The trees need not be equal otherwise.
bool can_rewind(const World& world, const std::vector<Node*>& members) {
  const auto is_one_way = [](const Node* node) { return node->mode() != FolderMode::send_receive; };
  return members.size() >= 2 && !has_step(world, Verb::ignore) &&
         std::ranges::none_of(members, is_one_way);
}

class RewindDrill {
 public:
  RewindDrill(World& world, const std::vector<Node*>& members)
      : world_(world), members_(members), random_(world.schedule.seed, 61) {}

  // Returns a time after all changes so far, and waits until every clock has passed it.
  std::optional<std::uint64_t> mark_time() {
    constexpr std::uint64_t kMaxWaitMs = 60'000;
    const std::uint64_t mark_ms = world_.latest_wall_ms + 1;
    std::uint64_t slowest_ms = mark_ms;
    for (const Node* node : members_) slowest_ms = std::min(slowest_ms, node->wall_ms());
    if (mark_ms - slowest_ms > kMaxWaitMs) return std::nullopt;
    run_for((mark_ms - slowest_ms) * 1010 + 10'000);  // clocks drift by less than 1 %
    return mark_ms;
  }

  void remember_trees() {
    damaged_ = nullptr;
    for (Node* node : members_) before_[node] = {node->tree(), node->unsupported()};
  }

  // The damage is an application's, or a rewind into the midst of the schedule.
  void damage(bool is_rewound_at_once = false) {
    static const std::vector<Verb> verbs{Verb::write,  Verb::save,   Verb::patch,   Verb::remove,
                                         Verb::remove, Verb::rename, Verb::to_file, Verb::to_dir,
                                         Verb::chmod,  Verb::symlink};
    Node& node = *random_.pick(members_);
    if (!is_rewound_at_once && random_.chance(400) && !world_.schedule.steps.empty()) {
      const std::uint64_t start_ms = node.wall_ms() - world_.queue.now_us() / 1000;
      return void(rewind(node, start_ms + random_.pick(world_.schedule.steps).at_ms));
    }
    for (std::uint64_t n = random_.between(1, 8); n > 0; --n) {
      Step step{0,   node.number(), random_.pick(verbs), random_.pick(kPaths), random_.pick(kPaths),
                0750};
      world_.trace("==== " + to_text(step));
      node.run_application(step);
      run_for(random_.below(kSecondUs / 10));
    }
    damaged_ = &node;
  }

  void rewind_with_kills(std::uint64_t to_ms) {
    rewind(*random_.pick(members_), to_ms);
    const Conditions& conditions = world_.conditions;
    for (std::uint64_t kills = random_.below(3); kills > 0; --kills) {
      run_for(random_.below(3 * (conditions.latency_us_max + conditions.job_us_max)));
      random_.pick(members_)->crash(false, random_.below(12));
    }
    run_for(kSecondUs / 10);
    for (Node* node : members_) node->start();
  }

  bool rewind_until_verdict(std::uint64_t to_ms) {
    return recover_until_verdict(*random_.pick(members_), rewind_order(to_ms));
  }

  // One server destroys a directory's files in a burst, and adds one.
  bool reject_until_verdict(const std::function<bool()>& converge) {
    constexpr int kFiles = 12;
    Node& writer = *random_.pick(members_);
    const auto change_all = [&](const std::vector<Verb>& verbs, int files) {
      for (int n = 0; n < files; ++n)
        perform(writer, n < kFiles ? random_.pick(verbs) : Verb::write, fmt::format("album{}", n));
    };
    change_all({Verb::write}, kFiles);
    if (!converge()) return false;
    run_for(5 * kSecondUs);  // or the reject takes the files for the first of the burst
    const auto mark_ms = mark_time();
    if (!mark_ms) return false;
    remember_trees();
    change_all({Verb::write, Verb::save, Verb::remove}, kFiles + 1);
    return recover_until_verdict(*random_.pick(members_), {.what = HistoryOrder::What::reject,
                                                           .at_ms = *mark_ms,
                                                           .writer = node_id(writer.number()),
                                                           .remove_new = true,
                                                           .noticed_ms = writer.wall_ms()});
  }

  // Rewinds on the damaged server while all others, which alone have the old contents, are paused.
  // Then takes the steps of a client that checks again.
  bool rewind_during_pause(std::uint64_t to_ms) {
    constexpr std::uint64_t kPauseUs = 90 * kSecondUs;  // long enough to give contents up as lost
    Node& node = **std::ranges::find(members_, damaged_);
    for (Node* other : members_)
      if (other != &node) other->pause();
    rewind(node, to_ms);
    run_for(kPauseUs);
    for (Node* other : members_) other->unpause();
    HistoryOrder check = rewind_order(to_ms);
    check.dry_run = check.is_check = true;
    return recover_until_verdict(node, check);
  }

  void compare(const char* promise) {
    for (Node* node : members_) {
      auto [before, excused] = before_.at(node);
      excused.merge(node->unsupported());
      const Tree after = node->tree();
      Tree both = after;
      both.insert(before.begin(), before.end());
      for (const auto& [path, shown] : both) {
        if (describe(before, path) == describe(after, path) || excused.contains(path) ||
            had_one_copy(path))
          continue;
        world_.violation(promise, fmt::format("{}: {} was {}, and is {}", node->name(), path,
                                              describe(before, path), describe(after, path)));
      }
    }
  }

 private:
  struct Snapshot {
    Tree tree;
    std::set<std::string> unsupported;
  };

  // True at or below a file that no disk but the damaged one could hold.
  bool had_one_copy(const std::string& path) const {
    return damaged_ && std::ranges::any_of(before_.at(damaged_).tree, [&](const auto& file) {
             const auto lacks = [&](const Node* node) {
               return node == damaged_ || before_.at(node).unsupported.contains(file.first);
             };
             return file.second.state.type == FileType::file && is_at_or_below(path, file.first) &&
                    std::ranges::all_of(members_, lacks);
           });
  }

  void run_for(std::uint64_t us) { world_.queue.run_until(world_.queue.now_us() + us); }

  bool run_until(const std::function<bool()>& is_reached) {
    constexpr std::uint64_t kStepUs = 2'000, kTimeoutUs = 30 * kSecondUs;
    for (std::uint64_t us = 0; us < kTimeoutUs; us += kStepUs) {
      if (is_reached()) return true;
      run_for(kStepUs);
    }
    return false;
  }

  void perform(Node& node, Verb verb, const std::string& path) {
    const Step step{0, node.number(), verb, path, "", 500};
    world_.trace("==== " + to_text(step));
    node.run_application(step);
  }

  // Takes the steps of the daemon's Recovery, while the damage may still be on its way. Returns as
  // soon as that would answer, and whether it would say "done".
  bool recover_until_verdict(Node& node, HistoryOrder order) {
    const auto wake = [&] { node.feed(Tick{}); };
    WaitGroup versions(node.replica(), wake), disks(node.replica(), wake);
    versions.add_versions(kFirstFolder, "", {});
    if (!run_until([&] { return versions.poll(node.now()) || versions.is_checked_here(); }))
      return false;
    if (order.what == HistoryOrder::What::reject) {
      order.dry_run = true;
      const HistoryView* measured = result_of(node, order);
      if (!measured) return false;
      order.dry_run = false;
      order.until_ms = measured->mass_change_end_ms;
      order.pauses = measured->mass_change_pauses;
    }
    const HistoryView* view = result_of(node, order);
    if (!view || view->failed + view->unverified + view->spared + view->later > 0) return false;
    if (order.is_check && view->restored + view->reverted + view->removed + view->directories > 0)
      return false;
    disks.add(kFirstFolder, "", arrival_goal("", {}));
    return run_until([&] { return disks.poll(node.now()); }) && disks.refusal().empty() &&
           disks.unconfirmed().empty();
  }

  // Returns null if the run fails, or does not end.
  const HistoryView* result_of(Node& node, const HistoryOrder& order) {
    const std::uint64_t run = start(node, order);
    const auto view = [&] { return node.replica().history_state(run); };
    return view() && run_until([&] { return view()->over; }) && !view()->error ? view() : nullptr;
  }

  static HistoryOrder rewind_order(std::uint64_t to_ms) {
    return {.what = HistoryOrder::What::rewind, .at_ms = to_ms, .remove_new = true};
  }

  std::uint64_t rewind(Node& node, std::uint64_t to_ms) { return start(node, rewind_order(to_ms)); }

  std::uint64_t start(Node& node, const HistoryOrder& order) {
    world_.trace(fmt::format("==== {} goes back to {}", node.name(), order.at_ms));
    const auto started = node.replica().start_history(order, node.now());
    if (!started) world_.violation("rewind restores the tree", started.error().message);
    node.feed(Tick{});
    return started.value_or(0);
  }

  std::string describe(const Tree& tree, const std::string& path) const {
    if (!tree.contains(path)) return "nothing";
    const Shown& shown = tree.at(path);
    return fmt::format("{} (mode {:o}) of {}", world_.history.describe(shown.state), shown.mode,
                       shown.state.type == FileType::file ? shown.mtime_ns : 0);
  }

  World& world_;
  const std::vector<Node*>& members_;
  Random random_;
  std::map<const Node*, Snapshot> before_;
  const Node* damaged_ = nullptr;  // by its application
};

}  // namespace

void check_kept_versions(World& world, const std::vector<Node*>& members) {
  for (Node* node : members) {
    // A full disk is below the minimum free space, and a rotten file is kept as it is.
    if (has_step(world, Verb::full, node->number()) || has_step(world, Verb::rot, node->number()))
      continue;
    for (const ReplacedFile& file : world.replaced) {
      if (file.node != node->number() || was_overwritten_in_place(world, file)) continue;
      ++world.stats.kept_versions;
      if (const std::string why = node->why_not_kept(file); !why.empty())
        world.violation("replaced files are kept",
                        fmt::format("{}: {:.8} of {} {}", node->name(), to_hex(file.content.hash),
                                    file.path, why));
    }
  }
}

void check_rewind(World& world, const std::vector<Node*>& members,
                  const std::function<bool()>& converge) {
  if (!can_rewind(world, members)) return;
  world.conditions.ambush_per_mille = 0;
  RewindDrill drill(world, members);
  while (world.stats.rewinds < world.conditions.rewinds && world.violations.empty()) {
    const auto mark_ms = drill.mark_time();
    if (!mark_ms) return;
    drill.remember_trees();
    drill.damage();
    if (!converge()) return;
    drill.rewind_with_kills(*mark_ms);
    if (converge()) drill.compare("rewind restores the tree");
    ++world.stats.rewinds;
  }
  const auto mark_ms = world.violations.empty() ? drill.mark_time() : std::nullopt;
  if (!mark_ms) return;
  drill.remember_trees();
  drill.damage(true);
  if (!drill.rewind_until_verdict(*mark_ms)) return;
  drill.compare("a rewind that is done is on every disk");
  if (converge()) drill.compare("a rewind that is done stays done");
}

void check_verdicts(World& world, const std::vector<Node*>& members,
                    const std::function<bool()>& converge) {
  if (!can_rewind(world, members) || !std::ranges::all_of(members, &Node::running)) return;
  RewindDrill drill(world, members);
  if (drill.reject_until_verdict(converge)) drill.compare("a reject that is done is on every disk");
  const auto mark_ms = converge() ? drill.mark_time() : std::nullopt;
  if (!mark_ms) return;
  drill.remember_trees();
  drill.damage(true);
  if (!converge()) return;
  if (drill.rewind_during_pause(*mark_ms)) drill.compare("a check that finds nothing left is true");
  if (converge()) drill.compare("a rewind outlasts a pause");
}

}  // namespace syncline::sim
