#include <spdlog/spdlog.h>

#include <csignal>

#include "node/daemon/cluster/addresses.h"
#include "node/daemon/cluster/discovery.h"
#include "node/daemon/cluster/previews.h"
#include "node/daemon/commands/conflicts/conflict_commands.h"
#include "node/daemon/commands/explain/backlog_pages.h"
#include "node/daemon/commands/folder/folder_commands.h"
#include "node/daemon/commands/folder/refiller.h"
#include "node/daemon/commands/folder/verifier.h"
#include "node/daemon/commands/history/history_commands.h"
#include "node/daemon/commands/purge/purge_command.h"
#include "node/daemon/commands/recovery/recovery.h"
#include "node/daemon/commands/settings/cache_commands.h"
#include "node/daemon/commands/settings/ignore_commands.h"
#include "node/daemon/first_start.h"
#include "node/daemon/folders/more_folders.h"
#include "node/daemon/monitoring/alarms.h"
#include "node/daemon/monitoring/disk_gauge.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/daemon/monitoring/history_space.h"
#include "node/daemon/monitoring/hooks.h"
#include "node/daemon/monitoring/server_watch.h"
#include "node/daemon/monitoring/status_reporter.h"
#include "node/daemon/run.h"
#include "node/daemon/traffic/availability.h"
#include "node/daemon/traffic/barrier_requests.h"
#include "node/daemon/traffic/client_requests.h"
#include "node/daemon/traffic/handover.h"
#include "node/daemon/traffic/health_port.h"
#include "node/daemon/traffic/site_handovers.h"
#include "node/folder/job_runner.h"
#include "node/folder/recovery/failed_sync.h"
#include "node/home/home_setup.h"
#include "node/loop/allocator.h"
#include "node/loop/log.h"
#include "node/loop/service_manager.h"
#include "node/server/http_server.h"
#include "storage/kv/reserve.h"

namespace syncline {

namespace {

constexpr std::chrono::milliseconds kRetrySlowCommit{20}, kRetryFailedCommit{1000};
// How long a turn of the loop goes on taking the peers' messages, so that a stream of changes does
// not keep the node from answering.
constexpr std::chrono::milliseconds kDeliveryTime{10};

// For std::visit. There is no catch-all: a request or effect without a handler does not compile.
template <class... Handler>
struct Handlers : Handler... {
  using Handler::operator()...;
};
template <class... Handler>
Handlers(Handler...) -> Handlers<Handler...>;

// A running node. Builds the parts, routes requests and effects to them, and orders each turn of
// the loop. A part knows only the parts declared above it; none knows the Daemon.
class Daemon final : private ControlHandler {
 public:
  explicit Daemon(Home home) : home_(std::move(home)) {}
  enum class End : std::uint8_t { stopped, other_key, reverted };
  // Runs until SIGTERM or SIGINT, until the key of a first try is replaced by that of another
  // cluster, or until StartAnew. An error is one line for the administrator.
  Result<End> run();

 private:
  KvOptions kv_options();
  Status start_servers();
  void shut_down();
  void turn();
  void turn_while_stalled();
  bool must_start_anew();
  void update_members();
  void process_events();
  bool commit();
  StatusReply status(bool thorough);
  void execute(Effect& effect);
  void handle(const ControlRequest& request, ControlAnswer answer) override;

  const Home home_;
  Loop loop_;
  Executor executor_{std::clamp<std::size_t>(std::thread::hardware_concurrency(), 2, 8) + 1};
  ReplicaDriver driver_;
  MemberDriver members_{home_, driver_};
  Folders folders_{home_, loop_, executor_, driver_};
  EventLog events_{home_, driver_, members_, folders_};
  Hooks hooks_{home_, loop_, driver_, folders_, events_};
  Activity activity_{driver_};
  Admissions admissions_{home_, driver_, members_, [this] { return folders_.all().front()->home; },
                         [this] { return folders_after_the_first(folders_, members_, links_); }};
  Links links_{home_, loop_, driver_, members_, admissions_};
  LoopScheduler scheduler_{loop_, executor_};
  Addresses addresses_{home_, scheduler_, members_, links_};
  Discovery discovery_{home_, loop_, driver_, members_, admissions_, links_};
  JobRunner jobs_{scheduler_, [this](FolderId id) { return folders_.runner(id); },
                  [this](Event e) { driver_.post(std::move(e)); }};
  Coroutines work_{loop_};
  const CommandContext context_{home_, scheduler_, work_, driver_, members_, folders_, links_};
  ClusterSettings settings_{context_};
  UnsetOwners owners_{scheduler_, driver_, folders_};
  PathInspector inspector_{context_, owners_};
  Explainer explainer_{context_, inspector_};
  ClientRequests clients_{home_, loop_, driver_, members_, folders_, links_, explainer_};
  BarrierRequests barriers_{driver_};
  Availability availability_{loop_, driver_, members_, folders_, links_};
  HealthPort health_port_{home_, loop_, folders_, links_, availability_, *this};
  Handover handover_{home_, loop_, driver_, members_, folders_, availability_};
  SiteHandovers site_handovers_{loop_, driver_, members_, folders_};
  Arrivals arrivals_{context_, explainer_, [this] { return status(false); }};
  Runs runs_{context_};
  ConflictCommands conflicts_{context_, arrivals_};
  PurgeInspector purges_{context_};
  HistoryCommands history_{context_};
  RecoveryPlanner planner_{context_};
  CacheCommands caches_{context_, settings_};
  IgnoreCommands ignore_{context_};
  FolderCommands folder_commands_{context_};
  BacklogPages backlog_{context_};
  Alarms alarms_{driver_, members_, folders_, events_};
  DiskGauge disks_{home_, scheduler_, folders_};
  StatusReporter status_{home_, driver_, members_, folders_, links_, activity_, owners_};
  ServerWatch watch_{driver_, folders_, links_, activity_, events_};
  std::unique_ptr<ControlServer> control_;
  std::unique_ptr<HttpServer> http_;
  Loop::Alarm& tick_ = loop_.alarm([this] {
    links_.report_round_trips();
    driver_.post(Tick{});
  });
  Loop::Alarm& retry_commit_ = loop_.alarm([] {});  // only causes a turn
  Status result_;
  End end_ = End::stopped;
};

// The callbacks run on the index's commit thread, even after folders_ is destroyed.
KvOptions Daemon::kv_options() {
  KvOptions options;
  options.directory = home_.path + "/index";
  options.keeps_reserve = true;
  // A disk that has been mounted again may have lost a part of the log, just as with a power loss.
  if (const auto disk = open_file_system(home_.path)) options.boot_id = page_cache_id(**disk);
  const auto cannot_sync = [this](FolderId id, const Error& why) {
    loop_.post([this, id, why] {
      if (FolderRunner* runner = folders_.runner(id)) runner->cannot_sync(why);
    });
  };
  options.sync_files = [slots = folders_.slots(), cannot_sync] { return slots->sync(cannot_sync); };
  options.release_memory = release_memory;
  options.on_durable = [this](std::uint64_t batch) {
    loop_.post([this, batch] { driver_.post(Durable{batch}); });
  };
  return options;
}

Status Daemon::start_servers() {
  auto control = Reserve(home_.path + "/index").spend_on_start([this] {
    return ControlServer::start(loop_.uv(), home_.path + "/control.sock", *this);
  });
  if (!control) return std::unexpected(control.error());
  control_ = std::move(*control);
  const auto token = http_token(home_.path);
  if (!token) return std::unexpected(token.error());
  HttpServer::Options options{home_.config.http, *token, node_tag(home_)};
  options.socket = process_variable("SYNCLINE_HTTP_SOCKET");
  options.hand_over = std::bind_front(&SiteHandovers::add, &site_handovers_);
  options.on_ready_check = [this] { availability_.note_balancer(); };
  auto http = HttpServer::start(
      options, *this, [this](std::function<void()> fn) { loop_.post_urgent(std::move(fn)); },
      &clients_, &barriers_);
  if (!http) return std::unexpected(http.error());
  http_ = std::move(*http);
  return {};
}

Result<Daemon::End> Daemon::run() {
  if (Status s = driver_.open(home_, kv_options()); !s) return std::unexpected(s.error());
  members_.open(driver_.index(), driver_.replica());
  events_.open();
  hooks_.open();
  activity_.open();
  owners_.open();
  folders_.load();
  if (Status s = links_.listen().and_then([this] { return start_servers(); }); !s)
    return std::unexpected(s.error());
  settings_.update();  // before the first Tick: config.toml may keep less of the history
  loop_.watch(links_.transport().fd(), [] {});
  loop_.on_stop_signal([this](Loop::StopSignal signal) { handover_.on_stop_signal(signal); });
  loop_.before_wait([this] { turn(); });
  const std::string address = links_.transport().local_address();
  addresses_.start(http_->local_address());
  for (const auto& f : folders_.all())
    if (f->runner) f->runner->start();
  spdlog::info("server {} syncs {}; UDP on {}, HTTP on {}", home_.config.name,
               folders_.all().front()->path(), address, http_->local_address());
  discovery_.start();
  process_events();  // loads members and keys, or the first handshakes would be refused
  loop_.post(notify_ready);
  if (result_) result_ = add_more_folders(folders_, [this] { settings_.update(); });
  if (result_) loop_.run();
  shut_down();
  return (result_ ? handover_.result() : result_).transform([this] { return end_; });
}

// Nobody founds a cluster, so a new node cannot tell that its key is the wrong one. Until it has
// met a member or has begun, nothing binds it to that cluster.
bool Daemon::must_start_anew() {
  return discovery_.has_foreign_key() && members_.all().size() == 1 &&
         !handover_.has_had_signal() && !driver_.replica().role().fully_synced &&
         is_first_try(home_);
}

void Daemon::shut_down() {
  executor_.drop();
  for (const auto& f : folders_.all())
    if (const auto open = folders_.slots()->get(f->id())) open->fs->interrupt();
  http_.reset();
  health_port_.apply({}, {});
  control_.reset();
  folders_.stop();
  executor_.join();  // the workers' last writes must be part of the final sync
  const Status synced = folders_.sync_for_last_time();
  if (result_) result_ = synced.and_then([this] { return driver_.kv().flush_wait(); });
}

// Runs each time before the loop waits: receives, steps the replica, answers clients, sends.
void Daemon::turn() {
  if (driver_.stalled() && !commit() && !driver_.has_deferred()) return turn_while_stalled();
  if (!driver_.stalled()) links_.receive();
  for (process_events(); driver_.has_deferred(); process_events()) driver_.run_next_deferred();
  if (driver_.stalled()) return turn_while_stalled();
  addresses_.poll();
  folders_.poll();
  settings_.poll();
  health_port_.apply(settings_.health_port(), settings_.health_pages());
  work_.poll();
  alarms_.poll();
  availability_.poll();
  handover_.poll();
  site_handovers_.poll();
  if (must_start_anew()) {
    end_ = End::other_key;
    loop_.stop();
  }
  watch_.poll([this] { return status(false); });
  links_.flush(clients_.need_every_member() || barriers_.is_waiting());
  // uploads have gone first
  activity_.poll();
  events_.poll();
  hooks_.poll();
  if (driver_.has_events() || driver_.has_deferred() || members_.dirty()) loop_.post([] {});
  const std::uint64_t now = current_time().mono_ms, due = driver_.replica().next_tick_ms();
  tick_.set(Clock::now() + std::chrono::milliseconds(due > now ? due - now : 0));
}

// The commands go on, because an administrator needs them most when the disk is full.
void Daemon::turn_while_stalled() {
  work_.poll();
  links_.keep_alive();
  if (driver_.has_deferred()) loop_.post([] {});
}

void Daemon::update_members() {
  members_.update();
  links_.update_peers();
  events_.note_members();
  for (const NodeId& node : members_.take_forgotten()) {
    links_.forget(node);
    events_.forget(node);
    watch_.forget(node);
  }
}

void Daemon::process_events() {
  const auto deliver = [this, until = Clock::now() + kDeliveryTime] {
    if (!links_.deliver(until)) loop_.post([] {});
  };
  for (deliver(); driver_.has_events() || members_.dirty(); deliver()) {
    if (members_.dirty()) update_members();
    driver_.step();
    if (!commit()) return;
  }
}

// Commits and carries out the effects. After a failure, datagrams no longer wake the loop.
bool Daemon::commit() {
  const bool was_stalled = driver_.stalled();
  for (const auto& folder : folders_.all())
    if (folder->runner && !was_stalled) folder->runner->before_commit();
  auto effects = driver_.commit();
  if (driver_.stalled() != was_stalled)
    loop_.set_watching(links_.transport().fd(), !driver_.stalled());
  if (!effects) {
    const bool slow = effects.error().code == Error::Code::busy;
    retry_commit_.set(Clock::now() + (slow ? kRetrySlowCommit : kRetryFailedCommit));
    if (effects.error().code == Error::Code::invalid) {
      result_ = std::unexpected(effects.error());
      loop_.stop();
    }
    return false;
  }
  const Executor::Batch batch(executor_);
  for (Effect& effect : *effects) execute(effect);
  return true;
}

void Daemon::execute(Effect& effect) {
  const Handlers handlers{
      [&](Send& e) { links_.send(e); },
      [&](StartJob& e) { jobs_.start(std::move(e.job)); },
      [&](ReadPaths& e) { jobs_.start(std::move(e)); },
      [&](ScanSubtree& e) {
        if (FolderRunner* runner = folders_.runner(e.folder)) runner->scan(e);
      },
      [&](FlushIndex&) {
        Kv& kv = driver_.kv();
        kv.flush();
        if (kv.durable() >= kv.applied()) driver_.post(Durable{kv.durable()});
      },
      [&](MembersChanged&) {
        members_.mark_dirty();
        settings_.mark_dirty();
      },
      [&](WaitOver& e) {
        clients_.end_wait(e.wait);
        activity_.end_wait(e.wait);
      },
      [&](FindOver& e) { clients_.end_find(e.find); },
      [&](FlushChanges& e) {
        if (FolderRunner* runner = folders_.runner(e.folder)) runner->flush(e);
      },
      [&](PathWaits& e) { spdlog::debug("{}: waits: {}", e.path, text_of(e.reason).name); },
      [&](BarrierOver& e) { barriers_.on(e); },
      [&](StartAnew&) {
        if (handover_.has_had_signal()) return;
        end_ = End::reverted;
        loop_.stop();
      },
      [&](LogLine& e) {
        if (e.warning) {
          spdlog::warn(e.text);
        } else {
          spdlog::info(e.text);
        }
      }};
  std::visit(handlers, effect);
}

StatusReply Daemon::status(bool thorough) {
  std::vector<NodeProblem> problems{
      {ProblemKind::disk_full, disks_.problem()},
      {ProblemKind::disk_full, history_space_advice(driver_, folders_, disks_)},
      {ProblemKind::index_space, disks_.index_problem()},
      {ProblemKind::discovery, discovery_.problem()},
      {ProblemKind::readable_key, discovery_.mode_problem()},
      {ProblemKind::refused_uploads, barriers_.refusal_problem()}};
  for (const auto& [folder, text] : health_port_.problems())
    problems.push_back({ProblemKind::health_port, text, folder});
  for (const std::string& text : hooks_.problems()) problems.push_back({ProblemKind::hook, text});
  StatusReply reply =
      status_.report(availability_.ready(), http_->local_address(), problems, thorough);
  reply.disk = disks_.read();
  reply.barriers = barriers_.status();
  reply.barriers.stale += http_->unanswered_barriers().stale;
  reply.barriers.refused += http_->unanswered_barriers().refused;
  return reply;
}

template <class Reply>
Async<bool> answer_when_done(Async<Reply> reply, ControlAnswer answer) {
  answer(co_await reply);
  co_return true;
}

void Daemon::handle(const ControlRequest& request, ControlAnswer answer) {
  const auto await = [&](auto reply) { work_.keep(answer_when_done(std::move(reply), answer)); };
  const auto generation = [this](const FolderAddRequest& add) {
    return [this, &add](const std::string& name) {
      return folder_commands_.choose_generation(name, add.path);
    };
  };
  const Handlers handlers{
      [&](const StatusRequest&) { answer(status(true)); },
      [&](const EventsRequest& r) { events_.follow(r, answer); },
      [&](const HookTestRequest& r) { hooks_.test(r, answer); },
      [&](const BacklogRequest& r) { answer(backlog_.page(r)); },
      [&](const UsageRequest& r) { await(history_.usage(r)); },
      [&](const ChunkedUploadsRequest&) { await(history_.chunked_uploads()); },
      [&](const UiRequest&) { answer(http_->open_page()); },
      [&](const ReadyRequest& r) { answer(availability_.ready(r)); },
      [&](const DrainRequest& r) { availability_.drain(r, answer); },
      [&](const ResumeRequest& r) { availability_.resume(r, answer); },
      [&](const HandOverRequest&) { handover_.before_shutdown(answer); },
      [&](const BootstrapRequest&) { availability_.bootstrap(answer); },
      [&](const LeaveRequest& r) { availability_.leave(r, answer); },
      [&](const MembersRequest&) { answer(members_.list()); },
      [&](const EvictRequest& r) { members_.evict(r, answer); },
      [&](const AddressRequest& r) { answer(addresses_.tell(r)); },
      [&](const InviteRequest& r) { admissions_.invite(r, answer); },
      [&](const KeysRequest&) { answer(admissions_.list()); },
      [&](const KeyIssueRequest&) { admissions_.issue(answer); },
      [&](const KeyRevokeRequest& r) { admissions_.revoke(r, answer); },
      [&](const ConflictsRequest& r) { await(conflicts_.list(r)); },
      [&](const ConflictShowRequest& r) { await(conflicts_.show(r)); },
      [&](const ConflictDiffRequest& r) { await(conflicts_.diff(r)); },
      [&](const ConflictRestoreRequest& r) { await(conflicts_.restore(r)); },
      [&](const ConflictDropRequest& r) { await(conflicts_.drop(r)); },
      [&](const HistoryRequest& r) { await(history_.versions(r)); },
      [&](const DeletedRequest& r) { await(history_.deleted(r)); },
      [&](const RewindRequest& r) { await(runs_.ask<Recovery>(r, arrivals_)); },
      [&](const LocateRequest& r) { answer(CommandPaths(driver_, folders_).describe(r)); },
      [&](const PurgeRequest& r) { await(runs_.ask<PurgeCommand>(r, purges_)); },
      [&](const ApproveRequest& r) { await(planner_.approve(r, arrivals_)); },
      [&](const WaitRequest& r) { clients_.wait(r, answer); },
      [&](const ExplainRequest& r) { explainer_.handle(r, answer); },
      [&](const VerifyRequest& r) { await(runs_.ask<Verifier>(r, owners_)); },
      [&](const ConfigRequest& r) { await(settings_.handle(r)); },
      [&](const FolderAddRequest& r) {
        answer(folders_.add(r, generation(r), [this] { settings_.update(); }));
      },
      [&](const FolderPreviewRequest& r) {
        const auto folder = folders_.validate(r.add, generation(r.add));
        if (!folder) return answer(std::unexpected(folder.error()));
        const std::string awaited = peer_with_unknown_files(folder->id, driver_.replica(), links_);
        preview_folder(*folder, r.adopts_times, awaited, driver_, home_.cluster.hash_key,
                       scheduler_, answer);
      },
      [&](const FolderRemoveRequest& r) { await(folder_commands_.remove(r)); },
      [&](const FolderPauseRequest& r) { answer(folders_.pause(r)); },
      [&](const FolderResumeRequest& r) { answer(folders_.resume(r)); },
      [&](const LossesRequest& r) { await(folder_commands_.losses(r)); },
      [&](const CacheRequest& r) { await(caches_.handle(r)); },
      [&](const IgnoreListRequest& r) { answer(ignore_.list(r)); },
      [&](const IgnoreEditRequest& r) { await(ignore_.edit(r)); },
      [&](const IgnoreCheckRequest& r) { await(ignore_.check(r)); },
      [&](const RefillRequest& r) { await(runs_.ask<Refiller>(r)); },
      [&](const RevertRequest& r) { await(folder_commands_.revert(r)); }};
  std::visit(handlers, request);
}

Result<Daemon::End> run_daemon(const std::string& path) {
  const auto goes_on = await_home(path);
  if (!goes_on) return std::unexpected(goes_on.error());
  if (!*goes_on) return Daemon::End::stopped;
  const auto home = load_home(path);
  if (!home) return std::unexpected(home.error());
  const auto lock = HomeLock::take(home->path);
  if (!lock) return std::unexpected(lock.error());
  set_log_level(home->config.log);
  const auto end = Daemon(*home).run();
  if (end != Daemon::End::other_key) return end;
  spdlog::info(
      "this server has never connected to another server of its cluster, so it starts over with "
      "the new key");
  return discard_keyed_home(*home).transform([&] { return *end; });
}

}  // namespace

int run_node(const RunOptions& options) {
  start_log();
  Result<Daemon::End> end = run_daemon(options.home);
  while (end && end != Daemon::End::stopped) end = run_daemon(options.home);
  std::signal(SIGTERM, SIG_IGN);  // a further one must not cut off the log or change the status
  if (!end) notify_failure(end.error().message);
  drain_log();
  return end ? 0 : 1;
}

}  // namespace syncline
