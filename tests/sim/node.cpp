#include "tests/sim/node.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/folder/file_jobs.h"
#include "node/replica/base/path_table.h"
#include "protocol/access_rule.h"
#include "storage/disk/attributes.h"
#include "storage/folder/marker.h"
#include "storage/folder/version_files.h"
#include "tests/sim/next_release.h"
#include "tests/sim/trace.h"
#include "tests/sim/windows_checkers.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kEpochMs = 1'700'000'000'000;
constexpr std::int64_t kJumpBearableMs = 30'000;

std::int64_t either_way(Random& random, std::uint64_t max) {
  return static_cast<std::int64_t>(random.below(2 * max + 1)) - static_cast<std::int64_t>(max);
}

}  // namespace

NodeId node_id(std::size_t number) {
  NodeId out;
  out.bytes[0] = static_cast<std::uint8_t>(number / 256);
  out.bytes[1] = static_cast<std::uint8_t>(number % 256);
  out.bytes[31] = 1;
  return out;
}

Node::Node(World& world, std::size_t number, Network& network)
    : world_(world),
      number_(number),
      name_(fmt::format("n{}", number)),
      network_(network),
      random_(world.schedule.seed, 100 + number),
      kv_(make_memory_kv()) {
  spdlog::set_level(spdlog::level::off);  // the trace takes the place of the log
  skew_ms_ = either_way(random_, world.conditions.skew_ms_max);
  drift_ppm_ = either_way(random_, world.conditions.drift_ppm_max);
  if (world.conditions.send_only == number + 1) mode_ = FolderMode::send_only;
  if (world.conditions.receive_only == number + 1) mode_ = FolderMode::receive_only;
  if (mode_ == FolderMode::receive_only && world.conditions.modes_end == 0)
    world.history.set_receive_only(number);
  set_up_disk(std::make_unique<MemoryFileSystem>(disk_clock()));
  set_owners();
  if (world.conditions.disk_bytes > 0) set_disk_bytes(world.conditions.disk_bytes);
  if (is_windows())
    disk_->as_windows();
  else if (world.conditions.windows != 0)
    disk_->with_fine_timestamps();
  const Status marked = create_marker(*disk_, folder_identity());
  if (!marked) world.violation("setup", marked.error().message);
  (void)disk_->sync_all();
  if (world.conditions.sessions != 0) set_up_session_disk();
}

Node::~Node() = default;

std::uint64_t Node::wall_ms() const {
  const auto ms = static_cast<std::int64_t>(world_.queue.now_us() / 1000);
  return static_cast<std::uint64_t>(static_cast<std::int64_t>(kEpochMs) + skew_ms_ + jump_ms_ + ms +
                                    ms * drift_ppm_ / 1'000'000);
}

void Node::before_operation(const MemoryFileSystem::Access& access) {
  if (!in_call_ || in_hook_ || halted_) return;
  in_hook_ = true;
  if (!applying_.empty()) check_shown(applying_);
  exchanged_ |=
      !applying_.empty() && (access.operation == "exchange" ||
                             (access.operation == "rename_new" && access.path == applying_));
  if (glitch_in_ > 0 && --glitch_in_ == 0) {
    world_.trace(fmt::format("{}   {} {} fails", name_, access.operation, access.path));
    disk_->fail_at(access.index);
  }
  if (ambush_in_ > 0 && --ambush_in_ == 0 && !leaving_ && !touches_rot(ambushed_) &&
      !touches_rot("c")) {
    ++world_.stats.ambushes;
    world_.trace(fmt::format("{}   an application comes in before {} {}", name_, access.operation,
                             access.path));
    if (is_windows() && random_.chance(150))
      lock(ambushed_, draw(2000));
    else
      notice(application_->interfere(ambushed_, world_.queue.now_us()));
  }
  if (std::string_view(access.operation) == "rename_new")
    writes_before_ = world_.history.writes().size();
  if (crash_armed_ && crash_operations_-- <= 1) {
    halted_ = true;
    world_.trace(fmt::format("{}   dies before {} {}", name_, access.operation, access.path));
    disk_->halt_at(access.index);
  }
  in_hook_ = false;
}

void Node::check_shown(const std::string& path) {
  const auto bytes = disk_->app_bytes(path);
  if (!bytes || bytes == seen_applying_) return;
  const State state{FileType::file, world_.history.content(bytes), 0, {}};
  if (world_.history.may_show(number_, path, state)) {
    seen_applying_ = bytes;
    return;
  }
  world_.violation("no mixed content",
                   fmt::format("{} shows {} at {}", name_, world_.history.describe(state), path));
}

// ---- events in, effects out

void Node::feed(const Event& event) {
  Process& p = *process_;
  ++world_.stats.steps;
  world_.latest_wall_ms = std::max(world_.latest_wall_ms, wall_ms());
  world_.mix(number_ * 16 + event.index());
  if (world_.trace_on) world_.trace(fmt::format("{} <- {}", name_, to_text(event, world_)));
  const bool more = world_.stats.steps % 4 == 0;  // imitates a batch of events
  std::vector<Effect> effects = p.replica->step(event, now(), more);
  invariants_.after_step(*p.replica);
  if (more) {
    std::ranges::move(p.replica->step(Tick{}, now()), std::back_inserter(effects));
    invariants_.after_step(*p.replica);
  }
  if (p.detector) p.detector->before_commit();
  if (p.session_detector) p.session_detector->before_commit();
  const auto batch = p.index->commit();
  if (!batch) return world_.violation("index", batch.error().message);
  p.replica->committed(*batch);
  if (crash_armed_ && random_.chance(100)) return die();  // between the commit and the effects
  if (kv_->applied() > kv_->durable()) plan_group(world_.conditions.sync_ms * 1000);
  carry_out(std::move(effects));
  if (process_.get() != &p) return;  // an effect may have crashed the node
  if (p.detector && p.events.empty()) p.detector->on_events_taken();
  if (p.detector) invariants_.after_step(*p.detector);
  if (p.session_detector && p.events.empty()) p.session_detector->on_events_taken();
  plan_tick();
}

void Node::carry_out(std::vector<Effect> effects) {
  const Process* const p = process_.get();
  if (std::ranges::any_of(
          effects, [](const Effect& e) { return std::holds_alternative<MembersChanged>(e); }))
    step_members(MembersChanged{});
  for (Effect& effect : effects) {
    if (process_.get() != p) return;  // crashed in the previous effect
    if (world_.trace_on) world_.trace(fmt::format("{} -> {}", name_, to_text(effect, world_)));
    if (auto* s = std::get_if<Send>(&effect)) {
      send(*s);
    } else if (auto* job = std::get_if<StartJob>(&effect)) {
      start_job(std::move(job->job));
    } else if (auto* reads = std::get_if<ReadPaths>(&effect)) {
      process_->jobs->start(std::move(*reads));
    } else if (const auto* scan = std::get_if<ScanSubtree>(&effect)) {
      if (ChangeDetector* detector = detector_of(scan->folder)) detector->scan(*scan);
    } else if (const auto* flush = std::get_if<FlushChanges>(&effect)) {
      if (ChangeDetector* detector = detector_of(flush->folder)) detector->flush(*flush);
    } else if (const auto* over = std::get_if<BarrierOver>(&effect)) {
      barrier_over(*over);
    } else if (std::holds_alternative<StartAnew>(effect)) {
      later(0, [this] {
        stop();
        start();
      });
    } else if (std::holds_alternative<FlushIndex>(effect)) {
      plan_group(1000);
    } else if (const auto* line = std::get_if<LogLine>(&effect)) {
      world_.safeguards.on_log_line(number_, *line);
      for (const char* what : {": no server has its latest version any more",
                               ": what was at '"}) {  // and could not be put back
        const std::size_t path_bytes = line->text.find(what);
        if (path_bytes != std::string::npos)
          world_.history.stands_instead(line->text.substr(0, path_bytes));
      }
    } else if (std::holds_alternative<WaitOver>(effect) ||
               std::holds_alternative<FindOver>(effect)) {
      later(0, [this, effect] { answered(effect); });
    }
  }
}

// Only its writer adds the new field to an entry. Every other node must have stored it.
Bytes Node::as_its_release_sends(std::size_t peer, Bytes bytes) {
  if (world_.conditions.next_release == 0) return bytes;
  auto message = decode(bytes);
  if (!message) return bytes;  // the receiver's checker reports it
  auto* entries = std::get_if<Entries>(&*message);
  if (entries && world_.next_release_actors.contains(entries->actor)) {
    const Entries stored = *entries;
    next_release::add_fields(*entries, world_.next_release_actors.at(entries->actor));
    if (!own_actors_.contains(entries->actor)) {
      if (!runs_next_release()) world_.stats.relayed_extensions += stored.items.size();
      if (stored != *entries) world_.violation("new fields survive", name_ + " has dropped one");
    }
  }
  if (!runs_next_release()) return encode(*message);
  if (std::holds_alternative<Announce>(*message))
    network_.send(number_, peer, Lane::control, next_release::new_message());
  return next_release::encode_extended(*std::move(message));
}

void Node::send(Send& effect) {
  for (std::size_t peer = 0; peer < world_.schedule.nodes; ++peer) {
    if (node_id(peer) != effect.peer) continue;
    if (network_.send(number_, peer, effect.lane, as_its_release_sends(peer, join(effect.message))))
      return;
    later(0, [this, to = effect.peer, lane = effect.lane] { feed(SendRefused{to, lane}); });
  }
}

void Node::plan_tick() {
  Process& p = *process_;
  const std::uint64_t due =
      std::max(p.replica->next_tick_ms() * 1000, world_.queue.now_us() + 1000);
  if (due >= p.tick_at_us && p.tick_at_us > world_.queue.now_us()) return;
  p.tick_at_us = due;
  later(due - world_.queue.now_us(), [this, due] {
    if (process_->tick_at_us != due) return;
    process_->tick_at_us = UINT64_MAX;
    feed(Tick{});
  });
}

void Node::plan_group(std::uint64_t within_us) {
  const std::uint64_t due = world_.queue.now_us() + within_us;
  if (due >= process_->group_at_us) return;
  process_->group_at_us = due;
  later(within_us, [this, due] {
    if (process_->group_at_us == due) group_commit();
  });
}

void Node::group_commit() {
  Process& p = *process_;
  p.group_at_us = UINT64_MAX;
  const std::uint64_t applied = kv_->applied();
  in_call_ = true;
  const Status synced = p.folder->sync();
  in_call_ = false;
  if (died_in_call()) return;
  if (!synced) return plan_group(100'000);
  sync_session_folder();
  synced_ = disk_->changes();
  kv_->make_durable();
  note_replaced_synced();
  world_.history.synced(number_, [this](const Write& w) { return is_recorded(w); });
  feed(Durable{applied});
}

// ---- the world

void Node::run_application(const Step& step) {
  if (!powered_ || (leaving_ && !gone_) || touches_rot(step.path) || touches_rot(step.to)) return;
  world_.history.set_unwatched(!process_ || process_->paused || mode_ == FolderMode::receive_only);
  const auto before = disk_->app_stat(step.path);
  if (world_.conditions.careful == 0) {
    notice(application_->run(step, world_.queue.now_us()));
  } else {
    const Tree earlier = tree();
    const std::string parent(parent_path(step.verb == Verb::rename ? step.to : step.path));
    if (parent.empty() || earlier.contains(parent))
      notice(application_->run(step, world_.queue.now_us()));
    const auto interrupts = [this](const Step& other) {
      return other.node == number_ && (other.verb == Verb::crash || other.verb == Verb::stop);
    };
    const bool is_watched =
        process_ && process_->scanned && std::ranges::none_of(world_.schedule.steps, interrupts);
    world_.protection.on_application(number_, earlier, tree(), is_watched);
  }
  const auto after = disk_->app_stat(step.path);
  // inotify reports an overflow to whoever reads its queue to the end. The simulator is harsher,
  // and reports losses late, except for an edit that only its event can tell from a chmod.
  if (process_ && world_.queue.now_us() < events_lost_until_us_ &&
      (step.verb == Verb::sneak || step.verb == Verb::redate))
    process_->platform->overflow();
  if (jump_ms_ != 0 && before && after && before->fingerprint == after->fingerprint)
    world_.history.left_no_trace(number_, step.path);
  world_.history.set_unwatched(false);
  if (step.verb != Verb::hold && step.verb != Verb::linger) return;
  world_.queue.after(static_cast<std::uint64_t>(step.number) * 1000, [this, path = step.path] {
    if (powered_) notice(application_->finish_hold(path, world_.queue.now_us()));
  });
}

void Node::lock(const std::string& path, std::uint64_t ms) {
  world_.queue.after(ms * 1000, [handle = disk_->app_lock(path)] {});
}

void Node::finish_holds() { notice(application_->finish_all(world_.queue.now_us())); }

void Node::disk_full(std::uint64_t ms) {
  disk_->space_left(0);
  world_.queue.after(ms * 1000, [this] { heal_disk(); });
}

void Node::disk_broken(std::uint64_t ms, const std::string& path) {
  disk_->io_error_on(path);
  world_.queue.after(ms * 1000, [this] { heal_disk(); });
}

void Node::heal_disk() {
  disk_->heal();
  set_disk_abilities();
}

void Node::set_disk_abilities() {
  if (world_.conditions.no_leases != 0) disk_->without_leases();
  if (world_.conditions.no_exchange != 0) disk_->without_exchange();
}

void Node::heal() {
  heal_disk();
  // Peers refuse such a clock, so an administrator corrects it.
  if (std::abs(jump_ms_) > kJumpBearableMs) jump_ms_ = 0;
  ambush_until_us_ = 0;
  finish_holds();
  take_up();
  glitch_in_ = 0;
  // Only a restart puts back the entries that a disk error left in staging.
  if (std::exchange(glitched_, false) && process_) {
    crash_by_power_ = false;
    die();
  }
  start();
}

// Restores or drops the first open conflict of a path, as an administrator would on an idle node.
void Node::resolve(const std::string& path, bool restore) {
  // An imminent power loss would erase the command.
  if (!process_ || given_up_ || process_->paused || !idle() || (crash_armed_ && crash_by_power_))
    return;
  for (const Conflict& c : process_->index->conflicts_of(1, path)) {
    if (c.resolved || c.loser.content.kind != Kind::file) continue;
    const auto bytes =
        process_->folder->versions().read(c.loser.content.hash, 0, c.loser.content.size);
    if (c.loser.content.size > 0 &&
        (!bytes || world_.rotten.contains(world_.hash_key.hash(*bytes))))
      return;
    const State state{
        FileType::file,
        world_.history.content(Bytes(c.loser.content.size > 0 ? BytesView(*bytes) : "")),
        world_.history.state_mode(c.loser.content.mode),
        {}};
    world_.trace(fmt::format("{} {} conflict of {}: {}", name_, restore ? "restores" : "drops",
                             path, world_.history.describe(state)));
    if (!restore) {
      if (process_->replica->drop_conflict(1, path, c.loser.dot, now()))
        world_.history.let_go(path, state);
    } else {
      const auto shown = read_path(*disk_, world_.history, path);
      const auto known = process_->index->get(1, path);
      const bool same_mode = !shown || (known && known->disk &&
                                        has_attributes(*disk_->app_stat(path), known->disk->state));
      // The administrator cannot know of a change that the node has not seen.
      if (shown && (!is_told(path, shown->state) || !same_mode)) return;
      if (process_->replica->restore_conflict(1, path, c.loser.dot, "", now())) {
        world_.history.restored(world_.queue.now_us(), number_, path,
                                shown ? std::optional(shown->state) : std::nullopt, state);
      }
    }
    return feed(Tick{});
  }
}

void Node::revert(const std::string& asked) {
  const std::string path = asked == "." ? "" : asked;
  if (!process_ || mode_ != FolderMode::receive_only || !process_->scanned || process_->paused)
    return;
  for (const HeldView& held : process_->replica->held(1, SIZE_MAX)) {
    if (held.held == Held::unpublished && is_at_or_below(held.path, path))
      world_.history.reverted(number_, held.path);
  }
  if (process_->replica->revert(1, path, now())) feed(Tick{});
}

void Node::end_mode() {
  if (mode_ == FolderMode::send_receive) return;
  mode_ = FolderMode::send_receive;
  crash_by_power_ = false;
  if (process_) die();
}

bool Node::idle() const {
  return process_ && process_->scanned && process_->scheduler->running() == 0 &&
         process_->events.empty() &&
         (given_up_ || paused() || process_->detector->stopped().empty()) &&
         !has_replaced_files() && process_->replica->idle();
}
bool Node::has_waiting_reads() const {
  const core::PathTable* table = process_->replica->path_table(1);
  const core::PathTable* sessions = process_->replica->path_table(kSessionFolder);
  return (table && table->has_waiting_reads()) || (sessions && sessions->has_waiting_reads()) ||
         (process_->detector && process_->detector->awaits_ignore_file());
}

std::set<std::string> Node::unsupported() const {
  std::set<std::string> paths;
  if (!is_windows()) return paths;
  for (const std::string& path : index().pending(1, "", SIZE_MAX)) {
    const Kind kind = index().peek(1, path)->live->content.kind;
    if (kind == Kind::symlink || (kind != Kind::deleted && !windows_can_name(*disk_, path)))
      paths.insert(path);
  }
  return paths;
}

std::uint64_t Node::pending() const {
  const auto problems = process_->replica->problems();
  // check_quiet_status() demands that such a rule has ignored files below it.
  const auto is_needed_rule = [&](const ProblemView& problem) {
    const auto entry = index().get(1, problem.path);
    return entry && entry->pending() && went_with_directory(*entry->live);
  };
  // A search for a path's content is still work. It has to end before the cluster is at rest.
  const auto is_named = [&](const std::string& path) {
    return std::ranges::any_of(problems, [&](const ProblemView& problem) {
      return problem.path == path && !problem.text.starts_with("no reachable server ");
    });
  };
  return index().counts(1).pending + index().counts(kSessionFolder).pending -
         static_cast<std::uint64_t>(std::ranges::count_if(unsupported(), is_named) +
                                    std::ranges::count_if(problems, is_needed_rule));
}

const VersionVector& Node::vector() const { return process_->index->vector(); }

std::string Node::why_busy() const {
  if (!process_) return name_ + " is down";
  std::string paths;
  for (const std::string& path : process_->index->pending(1, "", 5)) paths += " " + path;
  std::string problems;
  for (const ProblemView& problem : process_->replica->problems())
    problems += "; " + problem.path + ": " + problem.text;
  for (const Conflict& c : process_->index->conflicts(1, false, SIZE_MAX)) {
    if (!has_bytes(c))
      problems += fmt::format("; no bytes for the conflict of {}: {}", c.loser.path,
                              to_hex(c.loser.content.hash).substr(0, 8));
  }
  return fmt::format("{}: scanned {}, {} under way, replica {}, pending{}{}", name_,
                     process_->scanned, process_->scheduler->running(),
                     process_->replica->idle() ? "idle" : "busy", paths, problems);
}

}  // namespace syncline::sim
