#include "tests/sim/elastic_server.h"

#include <fmt/format.h>

#include "node/folder/file_jobs.h"
#include "protocol/log_head.h"
#include "storage/folder/marker.h"
#include "tests/sim/node.h"

namespace syncline::sim {

constexpr std::uint64_t kElasticEpochMs = 1'700'000'000'000;
constexpr std::uint64_t kGraceUs = 25 * kSecondUs;

Now ElasticWorld::now() const {
  const std::uint64_t ms = world.queue.now_us() / 1000;
  return {ms, kElasticEpochMs + skipped_ms + ms};
}

ClusterSecrets ElasticWorld::secrets() const {
  return {key.cluster, key.secrets->hash_key, key.secrets->psk, {{kFirstFolder, "uploads"}}};
}

ElasticServer::ElasticServer(ElasticWorld& shared, std::size_t its_number, std::size_t its_slot,
                             Role its_role)
    : number(its_number),
      slot(its_slot),
      role(its_role),
      name(fmt::format("s{}", number)),
      address(fmt::format("192.0.2.{}:7440", slot + 1)),
      id(node_id(number)),
      shared_(shared),
      world_(shared.world),
      random_(world_.schedule.seed, 100 + number),
      disk_([&shared] { return static_cast<std::int64_t>(shared.now().wall_ms) * 1'000'000; }),
      key_(role.key.value_or(shared.key)) {
  (void)create_marker(disk_, folder_identity());
  Member self;
  self.node = id;
  self.link_key = Key32::from(id.view());
  self.name = role.ephemeral ? "web" : "archive";
  self.addresses = {address};
  self.ephemeral = role.ephemeral;
  sign(self, shared.key.cluster, signing_key(number));
  home_.members = {with_admission(self, key_)};
}

ElasticServer::~ElasticServer() = default;

ReplicaOptions ElasticServer::replica_options() {
  ReplicaOptions options;
  options.self = id;
  options.name = name;
  for (const Member& member : home_.members) options.members.push_back(member.node);
  for (auto& byte : options.actor_secret.bytes) byte = static_cast<std::uint8_t>(random_.next());
  options.actor = LogSigner(id, options.actor_secret).actor();
  options.actor_certificate = encode_actor({options.actor, id, {}, options.name});
  options.random_seed = random_.next();
  options.folders[kFirstFolder] = {.history = kNoHistory};
  options.founder = false;
  options.bootstraps = role.bootstraps;
  options.ephemeral = role.ephemeral;
  return options;
}

void ElasticServer::start() {
  world_.trace(fmt::format("{} starts at {}", name, address));
  process_ = std::make_unique<Process>();
  Process& p = *process_;
  p.index = Index::open(*kv_).value();
  p.folder = Folder::open(disk_, world_.hash_key, folder_identity()).value();
  p.replica = std::make_unique<Replica>(*p.index, replica_options());
  p.members.emplace(MemberOptions{.cluster = shared_.key.cluster,
                                  .self = id,
                                  .key = signing_key(number),
                                  .name = home_.members.front().name,
                                  .trusted = home_.members,
                                  .keys = home_.keys,
                                  .ephemeral = role.ephemeral,
                                  .statements = home_.statements});
  p.members->open(*p.index, *p.replica);
  step_members(Listening{{address}, ""});
  step_members(HoldKey{key_});
  tell(MembersChanged{});
  for (const DirectoryItem& item : disk_.app_list(""))
    if (!is_own_path(item.name)) read_path(item.name);
  feed(ScanFinished{kFirstFolder});
  shared_.network.node_up(slot);
}

void ElasticServer::terminate() {
  world_.trace(name + " gets SIGTERM");
  process_->sigterm_us = world_.queue.now_us();
  later(kGraceUs, [this] { end(End::gave_up); });
  tell(HandOver{});
}

bool ElasticServer::has_stayed() const {
  return !is_leaving() || world_.queue.now_us() < *process_->sigterm_us + 3 * kSecondUs;
}

// As Handover::poll() of the daemon.
void ElasticServer::go_on_leaving() {
  Replica& replica = *process_->replica;
  const DrainView view = replica.drain_view();
  if (!view.for_good && replica.drain(shared_.now(), true)) plan_tick(0);
  if (view.phase == DrainView::Phase::drained) later(0, [this] { end(End::handed_over); });
}

void ElasticServer::end(End how) {
  static constexpr const char* words[] = {"is killed", "has handed over", "gives up"};
  world_.trace(fmt::format("{} {}", name, words[static_cast<int>(how)]));
  world_.stats.crashes += how == End::killed;
  if (how != End::killed)
    for (const auto& [peer, node] : process_->links) shared_.network.reset(slot, peer);
  process_.reset();
  disk_.restart();
  kv_->crash(false);
  shared_.network.node_down(slot);
  const auto ended = on_end;  // may destroy this server
  ended(how);
}

// ---- links

void ElasticServer::link_up(std::size_t peer, const NodeId& node) {
  process_->links[peer] = node;
  step_members(LinkUp{node});
  feed(LinkUp{node});
}

void ElasticServer::link_down(std::size_t peer) {
  const auto link = process_->links.extract(peer);
  if (!link) return;
  step_members(LinkDown{link.mapped()});
  process_->members_changed = true;
  feed(LinkDown{link.mapped()});
}

void ElasticServer::received(std::size_t peer, Bytes message) {
  ++world_.stats.messages;
  feed(Received{process_->links.at(peer), std::move(message)});
}

void ElasticServer::writable(std::size_t peer, Lane lane) {
  feed(LaneWritable{process_->links.at(peer), lane});
}

Bytes ElasticServer::proof() const { return encode_proof(members().trust().proof()); }

void ElasticServer::hold_key(const Token& key) {
  key_ = key;
  if (running()) tell(HoldKey{key});
}

// As Discovery and Admissions of the daemon, without the handshake.
Status ElasticServer::request_join_at(ElasticServer& inviter, bool heeds_refusal) {
  const ClusterSecrets secrets = shared_.secrets();
  const auto context = [&](const ElasticServer& of) {
    return of.members().admit_context(secrets, shared_.now());
  };
  const JoinAttempt attempt = make_join_attempt(key_, context(*this)).value();
  if (!inviter.members().keys().find(attempt.id)) return fail(Error::Code::refused, "unknown key");
  const Admission admission = admit(attempt.request, members().all().front().link_key, attempt.id,
                                    address, context(inviter));
  if (admission.admitted) inviter.tell(Introduced{*admission.admitted});
  if (admission.reads_proof && !inviter.members().trust().proof().empty() &&
      trusts_answerer(attempt, context(*this)) &&
      (heeds_refusal || admission.reply.refusal.empty()))
    tell(Heard{inviter.proof()});
  const auto met = accept_join_reply(admission.reply, attempt, context(*this));
  if (!met) return std::unexpected(met.error());
  if (!members().find(met->node)) tell(Introduced{*met});
  return {};
}

// ---- the application

void ElasticServer::write(const std::string& path, std::string bytes) {
  ++world_.stats.writes;
  disk_.app_write(path, std::move(bytes));
  read_path(path);
}

void ElasticServer::remove(const std::string& path) {
  disk_.app_remove(path);
  read_path(path);
}

void ElasticServer::wait(const std::string& path, std::function<void(bool)> over) {
  const auto wait = process_->replica->start_wait(kFirstFolder, path, {}, shared_.now());
  if (!wait) return over(false);
  process_->waits[*wait] = std::move(over);
  feed(Tick{});
}

void ElasticServer::find(const std::string& path, std::function<void(FindView::State)> over) {
  const auto find =
      process_->replica->start_find(kFirstFolder, path, members().peers(), shared_.now());
  process_->finds[find.value()] = std::move(over);
  feed(Tick{});
}

void ElasticServer::enter(const Visit& visit, std::function<void(BarrierResult)> over) {
  process_->barriers[process_->replica->start_barrier(visit, shared_.now())] = std::move(over);
  feed(Tick{});
}

std::optional<std::uint64_t> ElasticServer::ready_for_us() const {
  if (!process_ || !process_->ready_since_us) return std::nullopt;
  return world_.queue.now_us() - *process_->ready_since_us;
}

// ---- events in, effects out

void ElasticServer::later(std::uint64_t us, std::function<void()> what) {
  world_.queue.after(us, [alive = std::weak_ptr(process_->alive), what = std::move(what)] {
    if (!alive.expired()) what();
  });
}

void ElasticServer::step_members(const MemberEvent& event) {
  std::vector<MemberEffect> effects = process_->members->step(event, shared_.now());
  invariants_.after_step(*process_->members);
  for (MemberEffect& effect : effects) {
    if (std::holds_alternative<MembersChanged>(effect)) process_->members_changed = true;
    if (std::holds_alternative<Tick>(effect)) plan_tick(0);
    if (auto* keep = std::get_if<KeepMembers>(&effect)) home_ = std::move(*keep);
    if (const auto* line = std::get_if<LogLine>(&effect)) world_.trace(name + "   " + line->text);
  }
}

void ElasticServer::tell(const MemberEvent& event) {
  step_members(event);
  feed(Tick{});
}

void ElasticServer::feed(const Event& event) {
  Process& p = *process_;
  ++world_.stats.steps;
  const bool was_left_out = p.members->is_left_out();  // this step's readiness goes by that
  std::vector<Effect> effects = p.replica->step(event, shared_.now());
  invariants_.after_step(*p.replica);
  p.replica->committed(p.index->commit().value());
  for (Effect& effect : effects) carry_out(effect);
  if (std::exchange(p.members_changed, false)) step_members(MembersChanged{});
  step_members(Tick{});
  if (is_leaving()) go_on_leaving();
  plan_tick(p.replica->next_tick_ms() * 1000);
  if (const Readiness& readiness = p.replica->readiness(); !readiness.takes_readers()) {
    // A farm has one persistent server at most, so that one needs no majority either.
    if (p.ready_since_us && !is_leaving() && !p.members->is_gone() && !was_left_out)
      world_.violation("a ready server stays ready", name + ": " + readiness.reason);
    return p.ready_since_us.reset();
  }
  if (p.ready_since_us) return;
  p.ready_since_us = world_.queue.now_us();
  on_ready();
}

void ElasticServer::carry_out(Effect& effect) {
  Process& p = *process_;
  if (auto* send = std::get_if<Send>(&effect)) {
    for (const auto& [peer, node] : p.links) {
      if (node == send->peer && !shared_.network.send(slot, peer, send->lane, join(send->message)))
        later(0, [this, refused = SendRefused{node, send->lane}] { feed(refused); });
    }
  } else if (auto* start = std::get_if<StartJob>(&effect)) {
    // One delay for all keeps the order of each strand.
    later(world_.conditions.job_us_max, [this, job = std::move(start->job)] {
      feed(FileDone{job.id, run_job(*process_->folder, job)});
    });
  } else if (auto* reads = std::get_if<ReadPaths>(&effect)) {
    std::ranges::move(reads->orders, std::back_inserter(p.reads));
    later(world_.conditions.job_us_max, [this] { do_reads(); });
  } else if (std::holds_alternative<FlushIndex>(effect)) {
    later(1000, [this] {
      (void)process_->folder->sync();
      kv_->make_durable();
      feed(Durable{kv_->durable()});
    });
  } else if (std::holds_alternative<MembersChanged>(effect)) {
    p.members_changed = true;
  } else if (const auto* waited = std::get_if<WaitOver>(&effect)) {
    const bool done = p.replica->wait_state(waited->wait).done;
    p.replica->end_wait(waited->wait);
    p.waits.extract(waited->wait).mapped()(done);
  } else if (const auto* found = std::get_if<FindOver>(&effect)) {
    const FindView::State state = p.replica->find_state(found->find).state;
    p.replica->end_find(found->find);
    p.finds.extract(found->find).mapped()(state);
  } else if (const auto* passed = std::get_if<BarrierOver>(&effect)) {
    p.barriers.extract(passed->barrier).mapped()(passed->result);
  } else if (const auto* flush = std::get_if<FlushChanges>(&effect)) {
    later(0, [this, done = ChangesFlushed{flush->folder, flush->round, true}] { feed(done); });
  } else if (const auto* line = std::get_if<LogLine>(&effect)) {
    world_.trace(name + "   " + line->text);
  }
}

void ElasticServer::read_path(const std::string& path) {
  process_->replica->read_path(kFirstFolder, path, [](bool) {}, shared_.now());
  feed(Tick{});
  do_reads();
}

void ElasticServer::do_reads() {
  while (process_ && !process_->reads.empty()) {
    const ReadOrder order = std::move(process_->reads.front());
    process_->reads.pop_front();
    feed(Observed{kFirstFolder, process_->folder->observe(order.request.path, order.known)});
  }
}

void ElasticServer::plan_tick(std::uint64_t due_us) {
  due_us = std::max(due_us, world_.queue.now_us() + 1000);
  if (due_us >= process_->tick_at_us) return;
  process_->tick_at_us = due_us;
  later(due_us - world_.queue.now_us(), [this, due_us] {
    if (process_->tick_at_us != due_us) return;
    process_->tick_at_us = UINT64_MAX;
    feed(Tick{});
  });
}

}  // namespace syncline::sim
