// How a node starts, dies, and comes back.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/folder/store_cleanup.h"
#include "protocol/limits.h"
#include "protocol/log_head.h"
#include "protocol/member.h"
#include "storage/disk/attributes.h"
#include "tests/sim/faults/planted_fault.h"
#include "tests/sim/node.h"
#include "tests/sim/siege.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kCrashSoonUs = 50'000;
constexpr std::uint64_t kStartSettleUs = 1'000'000;

}  // namespace

Folder::Identity folder_identity() {
  Folder::Identity out;
  out.cluster.bytes[0] = 1;
  return out;
}

void Node::start() {
  constexpr std::uint64_t off_us = 50'000;
  if (!powered_ && power_lost_us_ > 0 && world_.queue.now_us() < power_lost_us_ + off_us)
    return world_.queue.after(power_lost_us_ + off_us - world_.queue.now_us(), [this] { start(); });
  powered_ = true;
  if (process_) return;
  auto p = std::make_unique<Process>();
  p->id = ++processes_;
  auto index = Index::open(*kv_);
  if (!index)
    return world_.violation("restart", fmt::format("{}: {}", name_, index.error().message));
  p->index = std::move(*index);
  world_.history.killed(number_, untold(*p->index));
  if (p->index->after_power_loss())
    world_.history.started_forgetful(number_, world_.queue.now_us());
  world_.history.lose(
      number_, [&](const Write& w) { return is_unknown_removal(*p->index, w); }, anyone_knows);
  auto folder = Folder::open(*disk_, world_.hash_key, folder_identity());
  if (!folder)
    return world_.queue.after(1'000'000, [this] { start(); });  // a fault of the disk: try again
  p->folder = std::move(*folder);
  ReplicaOptions options;
  options.self = node_id(number_);
  options.name = name_;
  for (const Member& member : trusted_)
    if (member.state == MemberState::joined) options.members.push_back(member.node);
  Random actor(world_.schedule.seed,
               1'000'000 + number_ * 1000 + (planted(Fault::counter_restored) ? 0 : processes_));
  for (auto& byte : std::span(options.actor_secret.bytes).first(ActorId::size))
    byte = static_cast<std::uint8_t>(actor.next());
  resume_reverted_actor(options, *p->index);
  p->actor_secret = options.actor_secret;
  const LogSigner signer(options.self, options.actor_secret);
  options.actor = signer.actor();
  if (runs_next_release()) world_.next_release_actors.insert_or_assign(options.actor, signer);
  own_actors_.insert(options.actor);
  if (is_windows()) world_.windows_actors.insert(options.actor);
  options.actor_certificate = encode_actor({options.actor, options.self, {}, name_});
  options.random_seed = actor.next();
  options.directory_rename_min_paths = 1;
  options.queues = world_.conditions.queues;
  if (!given_up_) options.folders[1] = folder_settings();
  if (session_disk_) options.folders[kSessionFolder] = {.history = kNoHistory};
  if (world_.conditions.one_near != 0) options.gossip = {.all_up_to = 0, .factor = limits::members};
  if (world_.conditions.many_logs != 0) options.gossip.few_logs = 1;
  if (world_.conditions.window_bytes != 0)
    options.gossip.push_window_bytes = world_.conditions.window_bytes;
  options.ephemeral = number_ < 64 && (world_.conditions.ephemeral >> number_ & 1) != 0;
  p->index->add_listener(p->disk_changes.emplace([this](FolderId folder) {
    if (process_ && detector_of(folder)) detector_of(folder)->on_disk_change();
  }));
  p->replica = std::make_unique<Replica>(*p->index, options);
  process_ = std::move(p);
  sleeping_.reset();
  start_workers();
  world_.trace(fmt::format("{} starts as {}", name_, to_hex(options.actor).substr(0, 8)));
  start_members();
  if (!given_up_) open_folder();
  if (session_disk_) open_session_folder();
  tell(Tick{});
  feed_queued();
  if (!linkable() && takes_links()) network_.node_up(number_);
  if (!process_ || !given_up_) return;
  process_->scanned = true;
  forgotten_ = false;
  network_.node_up(number_);
  if (process_) forget_folder();
}

// Returns whether the node cannot recognize `w` as a removal, so that the file may return. Either
// the index never recorded the file's apply, or a power loss could explain the missing name.
bool Node::is_unknown_removal(const Index& index, const Write& w) const {
  if (w.after || !w.before) return false;
  const auto entry = index.get(1, w.path);
  if (!entry || !entry->live) return true;  // a power loss erased the record too
  if (entry->disk && entry->disk->state.present()) {
    // The index has not recorded this removal, and the recovery takes it for damage.
    const bool recovers = index.after_power_loss() || index.is_recovering(1);
    return recovers && !disk_->app_stat(w.path);
  }
  const auto is_live = [&, &live = entry->live->content](const std::optional<State>& state) {
    if (!state) return false;
    if (state->type == FileType::symlink)
      return live.kind == Kind::symlink && live.target == state->target;
    return state->type == FileType::file && live.kind == Kind::file &&
           live.hash == world_.hash_key.hash(world_.history.bytes(state->content));
  };
  if (is_live(w.before)) return true;
  // The index may have lost the removed version, and know only an earlier one.
  const auto& writes = world_.history.writes();
  const auto made = std::find_if(writes.begin(), writes.end(), [&](const Write& o) {
    return o.path == w.path && o.after == w.before;
  });
  const auto made_live = [&](const Write& o) { return o.path == w.path && is_live(o.after); };
  return std::any_of(writes.begin(), made, made_live) &&
         std::none_of(made, writes.end(), made_live);
}

void Node::inherit(Node& other) {
  if (processes_ > 0 || !powered_ || &other == this || !world_.rotten.empty()) return;
  world_.history.set_unwatched(true);
  application_->copy(*other.application_, world_.queue.now_us());
  world_.history.set_unwatched(false);
}

void Node::crash(bool power, std::uint64_t operations) {
  if (!process_) {
    if (power && powered_) lose_power();
    return;
  }
  if (crash_armed_) return;
  // After a crash, bit rot in a just-replaced file would look like a late write (KNOWN.md).
  if (!world_.rotten.empty() && has_replaced_files()) return;
  crash_armed_ = true;
  crash_by_power_ = power;
  crash_operations_ = operations;
  if (operations == 0) return die();
  later(draw(kCrashSoonUs), [this] {
    if (crash_armed_) die();
  });
}

// Returns the files and links on the disk that the index lacks.
std::set<std::string> Node::untold(const Index& index) {
  std::set<std::string> out;
  for (const auto& [path, shown] : read_tree(*disk_, world_.history)) {
    const auto entry = index.get(1, path);
    const bool known = entry && entry->disk;
    if (shown.state.type != FileType::directory && !known) out.insert(path);
  }
  return out;
}

void Node::die() {
  if (on_death) on_death();
  ++world_.stats.crashes;
  world_.trace(fmt::format("{} {}", name_, crash_by_power_ ? "loses power" : "is killed"));
  world_.history.killed(number_, untold(*process_->index));
  disk_->halt_at(0);  // a killed process runs no destructors, so block their writes
  if (session_disk_) session_disk_->halt_at(0);
  process_.reset();
  disk_->restart();
  if (session_disk_) session_disk_->restart();
  crash_armed_ = halted_ = false;
  network_.node_down(number_);
  if (crash_by_power_) {
    lose_power();
  } else {
    kv_->crash(false);
    fall_asleep();
  }
}

// Opens a copy of the index, to show the checkers what the node will know at its next start.
void Node::fall_asleep() {
  sleeping_kv_ = kv_->copy();
  auto index = Index::open(*sleeping_kv_);
  sleeping_ = index ? std::move(*index) : nullptr;
}

// Returns the contents of all files, including the node's own.
std::set<std::size_t> Node::all_bytes() const {
  std::set<std::size_t> out;
  for (const std::string& path : disk_->app_paths()) {
    if (const auto bytes = disk_->app_bytes(path)) out.insert(world_.history.content(bytes));
  }
  return out;
}

void Node::lose_power() {
  powered_ = false;
  power_lost_us_ = world_.queue.now_us();
  ++power_losses_;
  const Tree before = read_tree(*disk_, world_.history);
  const std::vector<std::string> held = application_->held();
  const std::set<std::size_t> bytes = all_bytes();
  fall_asleep();
  world_.history.power_failed(number_, others_know);
  // Unsynced symlinks. If an apply has replaced one, only the index still has it.
  std::set<std::size_t> links;
  for (const Write& w : world_.history.writes())
    if (w.node == number_ && w.change > synced_ && w.after && w.after->type == FileType::symlink &&
        knows(w))
      links.insert(w.id);
  application_->lose_power();
  // Any part of the index's log may survive. A random number would change all saved schedules.
  kv_->crash(true, disk_->changes() % (kv_->applied() - kv_->durable() + 1));
  const std::uint64_t first_lost = disk_->crash([this] { return random_.next(); });
  if (session_disk_) session_disk_->crash([this] { return random_.next(); });
  synced_ = disk_->changes();
  for (const std::string& path : disk_->app_paths()) {
    const std::size_t swap = path.find("/swap-");
    if (!path.starts_with(".syncline/staging/") || swap == std::string::npos) continue;
    // Recovers the file's name, from the end of the swap name or from inside a swapped directory.
    const std::size_t slash = path.rfind('/'), part = path.rfind("%2f");
    const std::size_t name = slash > swap                ? slash + 1
                             : part != std::string::npos ? part + 3
                                                         : path.rfind('-') + 1;
    if (const auto torn = disk_->app_bytes(path))
      world_.history.torn(path.substr(name), world_.history.content(torn));
  }
  const Tree after = read_tree(*disk_, world_.history);
  std::set<std::string> paths(held.begin(), held.end());
  // Paths where an older file lost its bytes, and now looks like the empty file that replaced it.
  std::set<std::string> alike;
  for (const auto& [path, shown] : before) paths.insert(path);
  for (const auto& [path, shown] : after) paths.insert(path);
  for (const std::string& path : paths) {
    const auto x = before.find(path), y = after.find(path);
    const auto was = x == before.end() ? std::nullopt : std::optional(x->second.state);
    const auto is = y == after.end() ? std::nullopt : std::optional(y->second.state);
    const bool is_empty =
        was && was->type == FileType::file && world_.history.bytes(was->content).empty();
    if (was == is && is_empty && x->second.mtime_ns != y->second.mtime_ns) alike.insert(path);
    if (was == is && std::find(held.begin(), held.end(), path) == held.end()) continue;
    world_.trace(fmt::format("{}   the disk has {} at {} where {} was", name_,
                             world_.history.describe(is), path, world_.history.describe(was)));
    world_.history.lost_power(world_.queue.now_us(), number_, path, was, is, first_lost);
  }
  // Names revert to one earlier moment. Later changes are lost unless a peer knows them. The same
  // holds for bytes that were moved aside.
  std::set<std::size_t> gone = bytes;
  for (const std::size_t content : all_bytes()) gone.erase(content);
  fall_asleep();
  const auto is_lost = [&](const Write& w) {
    if (w.change >= first_lost || (links.contains(w.id) && !knows(w))) return true;
    if (!w.after || w.after->type != FileType::file) return false;
    return gone.contains(w.after->content);
  };
  const auto is_known = [&](const Write& w) {
    const bool only_alike = w.node == number_ && w.change >= first_lost && alike.contains(w.path);
    return only_alike ? others_know(w) : anyone_knows(w);
  };
  world_.history.lose(number_, is_lost, is_known);
  check_as_after_start();
}

// The next start takes back the applies that were not synced. Applications may come first, so the
// check gets a copy of the disk.
void Node::check_as_after_start() {
  auto real = std::exchange(disk_, disk_->copy(disk_clock()));
  auto folder = Folder::open(*disk_, world_.hash_key, folder_identity());
  if (folder && sleeping_) undo_forgotten_applies(*sleeping_, 1, **folder);
  on_power_loss();
  if (folder) folder->reset();
  disk_ = std::move(real);
}

MemoryFileSystem::ClockNs Node::disk_clock() {
  return [this] {
    return static_cast<std::int64_t>(wall_ms()) * 1'000'000 +
           static_cast<std::int64_t>(world_.queue.now_us() % 1000) * 1000;
  };
}

void Node::set_up_disk(std::unique_ptr<MemoryFileSystem> disk) {
  application_.reset();
  disk_ = std::move(disk);
  synced_ = disk_->changes();
  application_ =
      std::make_unique<Application>(number_, *disk_, world_.history,
                                    Random(world_.schedule.seed, 200 + number_ + 1000 * disks_++));
  set_disk_abilities();
  disk_->before_each([this](const MemoryFileSystem::Access& access) { before_operation(access); });
}

std::optional<Node::Image> Node::make_image() {
  if (!linkable() || !idle() || application_->holds_any()) return std::nullopt;
  Image image{disk_->copy(), kv_->copy(), world_.history.writes().size(), {}};
  image.kv->make_durable();
  for (const auto& [path, shown] : read_tree(*disk_, world_.history)) {
    if (!is_told(path, shown.state) || has_untold_mode(path, shown.state))
      image.untold.emplace_back(path, shown.state);
  }
  return image;
}

bool Node::is_told(const std::string& path, const State& state) const {
  const auto entry = (process_ ? process_->index : sleeping_)->get(1, path);
  if (state.type == FileType::symlink)
    return entry && entry->disk && entry->disk->state.content.target == state.target;
  if (state.type != FileType::file) return true;
  return entry && entry->disk &&
         entry->disk->state.content.hash ==
             world_.hash_key.hash(world_.history.bytes(state.content));
}

// Returns whether the index knows the file's bytes, but not its attributes.
bool Node::has_untold_mode(const std::string& path, const State& state) const {
  const auto entry = (process_ ? process_->index : sleeping_)->get(1, path);
  return state.type == FileType::file && is_told(path, state) &&
         !has_attributes(*disk_->app_stat(path), entry->disk->state);
}

void Node::take_image() {
  if (auto image = make_image()) image_ = std::move(image);
}

void Node::return_to_image() {
  if (image_) put_image(*image_, image_->writes);
}

void Node::become_copy_of(Node& other) {
  if (&other == this || other.is_windows() != is_windows()) return;
  const auto image = other.make_image();
  if (!image) return;
  // The copied index has these logs as they were written. See as_its_release_sends().
  own_actors_.insert(other.own_actors_.begin(), other.own_actors_.end());
  put_image(*image, 0);
}

void Node::put_image(const Image& image, std::size_t since) {
  crash_armed_ = true;
  crash_by_power_ = false;
  if (process_) die();
  crash_armed_ = false;
  for (const auto& [path, state] : image.untold) world_.history.imaged_untold(path, state);
  world_.history.killed(number_, {});
  set_up_disk(image.disk->copy(disk_clock()));
  kv_ = image.kv->copy();
  kv_->crash(true);
  fall_asleep();
  world_.history.set_back(number_, since, anyone_knows);
  world_.queue.after(kStartSettleUs / 10, [this] { start(); });
}

bool Node::died_in_call() {
  if (!halted_) return false;
  die();
  return true;
}

}  // namespace syncline::sim
