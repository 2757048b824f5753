#include "node/daemon/daemon.h"

#include <fmt/format.h>
#include <sodium.h>
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/daemon/run.h"
#include "node/loop/allocator.h"
#include "node/loop/local_time.h"
#include "node/loop/log.h"
#include "node/loop/service_manager.h"
#include "node/replica/event_batch.h"
#include "protocol/log_head.h"

namespace syncline {

namespace {

constexpr std::chrono::seconds kRateCheck{10};
constexpr std::size_t kPushedBytes =
    20 << 20;  // a lane: above what is pushed to a peer before it answers
constexpr std::size_t kOverflowBytes =
    40 << 20;  // with what it has asked for: above the credit that it has with us
constexpr std::size_t kUnreadBytes = 64 << 20;
constexpr std::chrono::seconds kUnreadTime{1};
constexpr std::chrono::milliseconds kCommitSoon{20};  // where the index's disk is only slow
constexpr std::chrono::seconds kCommitAgain{1};
constexpr std::size_t kHeldUpBytes = 64 << 20;
constexpr std::size_t kReadAtOnce =
    8;  // messages; what they bring counts once the replica has seen it

std::uint64_t ms_since_epoch() {
  using namespace std::chrono;
  return static_cast<std::uint64_t>(
      duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count());
}

}  // namespace

Daemon::Daemon(Home home)
    : home_(std::move(home)),
      hash_key_(home_.cluster.hash_key),
      executor_(std::clamp<std::size_t>(std::thread::hardware_concurrency(), 2, 8) + 1) {}

Daemon::~Daemon() = default;

Result<std::unique_ptr<Daemon>> Daemon::create(Home home) {
  std::unique_ptr<Daemon> d(new Daemon(std::move(home)));
  if (Status s = d->open_index(); !s) return tl::unexpected(s.error());
  if (Status s = d->open_links(); !s) return tl::unexpected(s.error());
  return d;
}

Status Daemon::open_index() {
  KvOptions options;
  options.directory = home_.path + "/index";
  const auto cannot_sync = [this](FolderId id, const Error& why) {
    loop_.post([this, id, why] {
      if (FolderRunner* const r = runner(id)) r->cannot_sync(why.message);
    });
  };
  // Until the last group, when their runners have gone.
  options.sync_files = [folders = open_folders_, cannot_sync] {
    return folders->sync(cannot_sync);
  };
  options.release_memory = release_memory;
  options.on_unsynced = [this](const Error& error, std::vector<Bytes> keys) {
    loop_.post([this, error, keys = std::move(keys)] { unsynced(error, keys); });
  };
  options.on_durable = [this](std::uint64_t batch) {
    loop_.post([this, batch] { tell(Durable{batch}), read_unsynced(); });
  };
  for (int attempt = 0;; ++attempt) {
    auto kv = open_lmdb_kv(options);
    Error why;
    if (kv) {
      auto index = Index::open(**kv);
      if (index) {
        kv_ = std::move(*kv);
        index_ = std::move(*index);
        break;
      }
      why = index.error();
    } else {
      why = kv.error();
    }
    if (why.code == Error::Code::unsupported)
      why.message += fmt::format(
          "; install that one again, or move {} away: the node then rebuilds its index from the "
          "folder and the other members",
          options.directory);
    if (why.code != Error::Code::invalid || attempt > 0) return tl::unexpected(why);
    kv = tl::unexpected(why);  // closed before it is moved
    const auto name = set_aside(options.directory);
    if (!name) return tl::unexpected(name.error());
    spdlog::warn(
        "{}; the index was moved to {} and is made anew from the folder and the other members",
        why.message, *name);
  }
  open_replica();
  return {};
}

void Daemon::open_replica() {
  ReplicaOptions replica;
  replica.self = home_.identity.node;
  replica.name = home_.config.name;
  replica.cluster = home_.cluster.cluster;
  randombytes_buf(replica.actor_secret.emplace().bytes.data(), Key32::size);
  replica.actor = LogSigner(replica.self, *replica.actor_secret).actor();
  Actor actor{replica.actor, home_.identity.node, {}};
  sign(actor, home_.cluster.cluster, home_.identity.signing);
  replica.actor_certificate = encode_actor(actor);
  for (const Member& member : home_.members) {
    if (member.state == MemberState::joined) replica.members.push_back(member.node);
  }
  replica.folders.clear();
  for (const HomeFolder& folder : home_.folders) {
    if (folder.removing) continue;
    replica.folders.push_back(folder.id);
    replica.modes[folder.id] = folder.config.mode;
  }
  randombytes_buf(&replica.random_seed, sizeof replica.random_seed);
  constexpr std::uint64_t rough_ms =
      2'000;  // the wall clock begins with that of the hardware, which knows whole seconds
  const std::uint64_t up_ms = machine_up_ms();
  replica.up_ms = up_ms - std::min(up_ms, rough_ms);
  replica.limits = {home_.config.balancer.changes_behind,
                    home_.config.balancer.seconds_behind * 1000,
                    home_.config.ready_without_majority};
  replica_ = std::make_unique<Replica>(*index_, std::move(replica));

  for (const HomeFolder& folder : home_.folders) open_folder(folder);
}

Status Daemon::open_links() {
  auto invites = Invites::load(home_.path + "/invites");
  if (!invites) return tl::unexpected(invites.error());
  invites_ = std::move(*invites);
  auto transport = Transport::create(
      {home_.config.listen, home_.cluster.cluster, home_.cluster.psk, home_.identity.link}, *this);
  if (!transport) return tl::unexpected(transport.error());
  transport_ = std::move(*transport);
  auto control = ControlServer::start(loop_.uv(), home_.path + "/control.sock", *this);
  if (!control) return tl::unexpected(control.error());
  control_ = std::move(*control);
  const auto token = http_token(home_.path);
  if (!token) return tl::unexpected(token.error());
  auto http = HttpServer::start(
      {home_.config.http, *token}, *this,
      [this](std::function<void()> fn) { loop_.post(std::move(fn)); }, this);
  if (!http) return tl::unexpected(http.error());
  http_ = std::move(*http);
  if (home_.config.balancer.agent.empty()) return {};
  auto agent =
      AgentServer::start(loop_.uv(), home_.config.balancer.agent, [this] { return agent_line(); });
  if (!agent) return tl::unexpected(agent.error());
  agent_ = std::move(*agent);
  return {};
}

Now Daemon::now() const {
  return {static_cast<std::uint64_t>(
              std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now().time_since_epoch())
                  .count()),
          ms_since_epoch()};
}

Status Daemon::run() {
  tick_ = &loop_.alarm([this] { tell_paths(), tell(Tick{}); });
  retry_commit_ = &loop_.alarm([] {});
  wait_alarm_ = &loop_.alarm([this] { check_wait_deadlines(); });
  rate_alarm_ = &loop_.alarm([this] { apply_rate(); });
  apply_rate();
  drain_alarm_ = &loop_.alarm([this] { check_drains(); });
  resume_alarm_ = &loop_.alarm([] {});  // cycle() looks
  leave_alarm_ = &loop_.alarm([] {});
  verify_alarm_ = &loop_.alarm([] {});
  loop_.watch(transport_->fd(), [] {});
  loop_.on_stop_signal([this] {
    stopping_ = true;
    loop_.stop();
  });
  loop_.before_wait([this] { cycle(); });
  publish_self();
  for (const auto& f : folders_) {
    if (f->runner) f->runner->start();
  }
  spdlog::info("node {} serves {}; links on {}, HTTP on {}", home_.config.name,
               first_folder().path(), transport_->local_address(), http_->local_address());
  loop_.post(notify_ready);
  loop_.run();
  executor_.drop();
  for (const auto& f : folders_) {
    if (const auto open = f->slot->get()) open->fs->interrupt();
  }
  http_.reset();
  agent_.reset();
  control_.reset();
  for (const auto& f : folders_) {
    if (f->runner) f->runner->remember_tree();
  }
  (void)index_->commit();
  for (const auto& f : folders_) f->runner.reset();
  executor_.join();  // what it does to files is to be synced before the index counts as closed
  if (end_) kv_->flush_wait();
  return end_;
}

// By the clock on the wall, which may be set: it is looked at now and then.
void Daemon::apply_rate() {
  rate_alarm_->set(Clock::now() + kRateCheck);
  const std::uint64_t rate = home_.config.bandwidth.rate_at(local_minute_of_day());
  if (rate_ == rate) return;
  if (rate > 0 || rate_)
    spdlog::info("uploads: {}", rate == 0 ? "no limit" : fmt::format("at most {} bytes/s", rate));
  rate_ = rate;
  transport_->set_upload_rate(rate);
}

// Once each turn of the loop, before it waits: hear the links, let the replica work, carry out what
// it wants.
void Daemon::cycle() {
  if (held_up_ && !commit()) return serve_links();
  transport_->service(Clock::now());
  process();
  if (held_up_) return;
  jobs_.outcomes_taken();
  if (std::exchange(ahead_, replica_->is_ahead(now())) && !ahead_) {
    for (const auto& f : folders_)
      if (f->runner) f->runner->go_on();
    if (!events_.empty()) loop_.post([] {});  // new directories are told of at once
  }
  check_drains();
  check_resumes();
  check_leaves();
  check_verify();
  check_removals();
  const auto for_all = [](const auto& wait) { return wait.second.for_all; };
  transport_->set_urgent(!finds_.empty() || std::ranges::any_of(waits_, for_all));
  transport_->flush();
  const Now at = now();
  const std::uint64_t due = replica_->next_tick_ms();
  tick_->set(Clock::now() + std::chrono::milliseconds(due > at.mono_ms ? due - at.mono_ms : 0));
}

void Daemon::process() {
  for (read_more(); !events_.empty() || members_changed_; read_more()) {
    if (members_changed_) update_members();
    auto effects = step_batch(*replica_, *index_, events_, [this] { return now(); });
    std::move(effects.begin(), effects.end(), std::back_inserter(effects_));
    if (!commit()) return;
  }
  jobs_.leave_unread(!unread_.empty());
}

// New files come in no faster than they can be written: the replica would have to drop their bytes,
// and to ask for them again. That is still better than to leave for long unread what else there may
// be.
void Daemon::read_more() {
  for (std::size_t n = 0; n < kReadAtOnce && !unread_.empty(); ++n) {
    const bool overdue =
        unread_bytes_ > kUnreadBytes || Clock::now() - unread_.front().since > kUnreadTime;
    if (replica_->is_full() && !overdue) return;
    unread_bytes_ -= unread_.front().message.size();
    tell(Received{unread_.front().peer, std::move(unread_.front().message)});
    unread_.pop_front();
  }
}

void Daemon::read_all_of(const NodeId& peer) {
  std::erase_if(unread_, [&](Unread& u) {
    if (u.peer != peer) return false;
    unread_bytes_ -= u.message.size();
    tell(Received{peer, std::move(u.message)});
    return true;
  });
}

// Makes the index's changes safe from the death of the process, then lets the effects out.
bool Daemon::commit() {
  const auto batch = index_->commit();
  if (!batch) return hold_up(batch.error()), false;
  if (std::exchange(held_up_, false)) loop_.heed(transport_->fd(), true);
  if (std::exchange(commit_blocked_, false)) spdlog::info("the index can be written again");
  came_bytes_ = 0;
  replica_->committed(*batch);
  std::vector<Effect> effects;
  effects.swap(effects_);
  const Executor::Together together(executor_);
  for (Effect& effect : effects) execute(effect);
  jobs_.begin_due();
  return true;
}

void Daemon::hold_up(const Error& why) {
  if (!std::exchange(held_up_, true))
    loop_.heed(transport_->fd(), false);  // what comes is left there
  const bool is_slow = why.code == Error::Code::busy;
  retry_commit_->set(Clock::now() + (is_slow ? kCommitSoon : kCommitAgain));
  if (is_slow) return;
  if (why.code == Error::Code::invalid) {
    end_ = tl::unexpected(why);
    loop_.stop();
  } else if (!commit_blocked_) {
    spdlog::error("{}; the node pauses until it can write its index", why.message);
  }
  commit_blocked_ = true;
  commit_problem_ = why.code == Error::Code::full ? "no space left for the index" : why.message;
}

// While the index's disk is only slow: the others would give up a link that is silent. What they
// say waits among the events.
void Daemon::serve_links() {
  if (commit_blocked_ || came_bytes_ >= kHeldUpBytes) return;
  transport_->service(Clock::now());
  transport_->flush();
}

void Daemon::execute(Effect& effect) {
  struct Visitor {
    Daemon& d;
    void operator()(Send& e) { d.send(e); }
    void operator()(StartJob& e) { d.jobs_.start(std::move(e.job)); }
    void operator()(LookAt& e) {
      FolderRunner* r = d.runner(e.folder);
      if (r) e.asked ? r->look_asked(e.path) : r->look(e.path, e.subtree);
    }
    void operator()(FlushIndex&) {
      d.kv_->flush();
      if (d.kv_->durable() >= d.kv_->applied()) d.tell(Durable{d.kv_->durable()});
    }
    void operator()(MembersChanged&) { d.members_changed_ = true; }
    void operator()(WaitOver& e) { d.end_wait(e.wait); }
    void operator()(FindOver& e) { d.end_find(e.find); }
    void operator()(LogLine& e) { e.warning ? spdlog::warn(e.text) : spdlog::info(e.text); }
  };
  std::visit(Visitor{*this}, effect);
}

// What a full lane does not take waits here, in order, up to the bound: pieces that were asked for
// must not be lost.
void Daemon::send(Send& message) {
  Overflow& waiting = overflow_[{message.peer, message.lane}];
  if (waiting.messages.empty() && transport_->send(message.peer, message.lane, message.message))
    return;
  if (!link_up_.contains(message.peer)) return;
  const std::size_t most = message.asked_for ? kOverflowBytes : kPushedBytes;
  const std::size_t bytes = size_of(message.message);
  if (waiting.bytes + bytes > most) return tell(SendRefused{message.peer, message.lane});
  waiting.bytes += bytes;
  waiting.messages.push_back(std::move(message));
}

void Daemon::send_waiting(const NodeId& peer, Lane lane) {
  const auto it = overflow_.find({peer, lane});
  if (it == overflow_.end()) return;
  auto& [messages, bytes] = it->second;
  while (!messages.empty() && transport_->send(peer, lane, messages.front().message)) {
    bytes -= size_of(messages.front().message);
    messages.pop_front();
  }
  if (messages.empty()) tell(LaneWritable{peer, lane});
}

// ---- what the links say
// -----------------------------------------------------------------------------------------------------

void Daemon::link_up(const NodeId& peer) {
  link_since_[peer] = Clock::now();
  link_up_.insert(peer);
  spdlog::info("linked to {} ({})", name_of(peer), transport_->stats(peer).address);
  tell(LinkUp{peer});
}

// How far the members are, once a second where it has changed.
void Daemon::tell_paths() {
  constexpr std::chrono::seconds every{1};
  if (Clock::now() < paths_due_) return;
  paths_due_ = Clock::now() + every;
  const std::set<NodeId> linked = link_up_;
  for (const NodeId& peer : linked) {
    const std::uint32_t rtt_ms = transport_->stats(peer).rtt_us / 1000;
    const auto [told, fresh] = told_rtt_ms_.try_emplace(peer, rtt_ms);
    if (!fresh && std::exchange(told->second, rtt_ms) == rtt_ms) continue;
    tell(LinkPath{peer, rtt_ms});
  }
}

void Daemon::link_down(const NodeId& peer, const std::string& reason) {
  link_since_[peer] = Clock::now();
  link_up_.erase(peer);
  told_rtt_ms_.erase(peer);
  if (const Member* m = member(peer); m && m->state == MemberState::left)
    members_changed_ = true;  // it has hung up
  std::erase_if(overflow_, [&](const auto& o) { return o.first.first == peer; });
  spdlog::info("link to {} is down: {}", name_of(peer), reason);
  read_all_of(peer);
  tell(LinkDown{peer});
}

void Daemon::received(const NodeId& peer, Lane lane, SharedBytes message) {
  if (held_up_) came_bytes_ += message.size() + sizeof(Event);
  if (lane != Lane::small) return tell(Received{peer, std::move(message)});
  unread_bytes_ += message.size();
  unread_.push_back({peer, std::move(message), Clock::now()});
}
void Daemon::writable(const NodeId& peer, Lane lane) { send_waiting(peer, lane); }

// ---- the program
// ------------------------------------------------------------------------------------------------------------

int run_node(const RunOptions& options) {
  const auto refuse = [](const Error& e) {
    fmt::print(stderr, "synclined: {}\n", e.message);
    return 1;
  };
  auto home = load_home(options.home);
  if (!home) return refuse(home.error());
  auto lock = HomeLock::take(home->path);
  if (!lock) return refuse(lock.error());
  static constexpr spdlog::level::level_enum levels[] = {spdlog::level::debug, spdlog::level::info,
                                                         spdlog::level::warn, spdlog::level::err};
  spdlog::set_level(levels[static_cast<int>(home->config.log)]);
  set_log_format();
  auto daemon = Daemon::create(std::move(*home));
  if (!daemon) return refuse(daemon.error());
  const Status ended = (*daemon)->run();
  return ended ? 0 : refuse(ended.error());
}

}  // namespace syncline
