#include "node/replica/dispatcher.h"

#include "node/replica/base/priority_of.h"

namespace syncline {

using core::Peer;

Replica::Dispatcher::Dispatcher(Index& index, ReplicaOptions options)
    : env(index, std::move(options)), ledger(env, index) {
  std::vector<FolderId> ids;
  for (const auto& folder : env.options.folders) ids.push_back(folder.first);
  index.begin_recovery(ids);
  for (const auto& [folder, settings] : env.options.folders) add_folder(folder, settings);
}

void Replica::Dispatcher::step(const Event& event, Now now, bool more) {
  env.now = now;
  if (!std::exchange(started_, true)) env.started_ms = now.mono_ms;
  deliver_internal_events();  // those that calls of Replica have posted since the last step
  dispatch(event);
  deliver_internal_events();
  if (more) return;
  tick();
  gossip.flush();
  gossip.sender.slide_window();
  own_visitors.tick(drain.phase() >= DrainView::Phase::leaving);
  other_visitors.tick();
  positions.tick();
  barriers.tick();
  lookups.flush();
  for (auto& [id, each] : trees) each.start_reads();
  ask_for_contents();
  ledger.clock.save();
}

// Delivers each internal event to its folder's FolderHistory and Tree, and afterwards notifies
// whoever waits for the changed paths. Both can post further internal events, hence the outer loop.
void Replica::Dispatcher::deliver_internal_events() {
  while (env.has_internal_events()) {
    std::vector<PathKey> changed;
    while (env.has_internal_events()) {
      core::InternalEvent event = env.take_internal_event();
      histories.deliver(event);
      if (const auto* replaced = std::get_if<core::VersionReplaced>(&event.body))
        own_visitors.on_version(replaced->versions->second);
      if (auto* concerned = tree(event.folder)) concerned->deliver(event);
      if (std::holds_alternative<core::LagChanged>(event.body)) health.measure_soon();
      if (std::holds_alternative<core::PathChanged>(event.body) ||
          std::holds_alternative<core::VersionArrived>(event.body))
        changed.push_back({event.folder, std::move(event.path)});
    }
    for (auto& [id, each] : trees) each.schedule_arrived();
    for (const PathKey& key : changed) {
      probes.on_path_changed(key);
      finds.on_path_changed(key);
    }
  }
  probes.check_arrivals();
}

void Replica::Dispatcher::dispatch(const Event& event) {
  const auto to_its_tree = [&](const auto& e) {
    if (auto* concerned = tree(e.folder)) concerned->on(e);
  };
  const core::Overloaded handlers{
      [&](const LinkUp& e) {
        on_link_down({e.peer});  // the new connection may replace an old one to the same peer
        gossip.on(e);
      },
      [&](const LinkDown& e) { on_link_down(e); },
      [&](const LinkPath& e) { gossip.on(e); },
      [&](const SendRefused& e) { gossip.on(e); },
      [&](const LaneWritable& e) { gossip.on(e); },
      [&](const Received& e) {
        Peer* peer = gossip.peers.find(e.peer);
        if (auto message = peer ? gossip.decode(*peer, e.message) : std::nullopt)
          dispatch(*peer, *message);
      },
      [&](const KeptFound& e) {
        to_its_tree(e);
        if (auto* history = histories.find(e.folder)) history->purges.release_losers();
      },
      [&](const FileDone& e) {
        for (auto& [id, each] : trees) {
          if (each.on(e)) return;
        }
        abandoned_jobs_.erase(e.id);
      },
      [&](const Durable& e) {
        shared.durability.on_durable(e.batch);
        for (auto& [id, each] : trees) each.on_durable();
        probes.check_all();
      },
      [&](const ChangesFlushed& e) { positions.on(e); },
      [&](const UploadLimit& e) { env.has_upload_limit = e.is_set; },
      [](const Tick&) {},
      to_its_tree,
  };
  std::visit(handlers, event);
}

void Replica::Dispatcher::dispatch(Peer& peer, Message& message) {
  const core::Overloaded handlers{
      [&](Hello& m) {
        if (gossip.on(peer, m)) on_greeted(peer);
      },
      [&](Announce& m) {
        if ((m.ready && !peer.ready) || m.role.served != peer.role.served)
          waits.ask_again(peer.node);
        const NodeRole before = peer.role;
        gossip.on(peer, m);
        other_visitors.on_announce(peer, before);
        if (!before.is_source() && peer.role.is_source()) on_source(peer);
      },
      [&](VectorPage& m) { gossip.on(peer, m); },
      [&](Digest& m) { gossip.on(peer, m); },
      [&](AskVector&) { gossip.announcer.announce(peer, true); },
      [&](Need& m) {
        for (const Need::Item& need : m.items) gossip.sender.answer(peer, need);
      },
      [&](Entries& m) { gossip.receiver.on_entries(peer, m); },
      [&](ClockRefusal& m) { gossip.clock.on_refusal(peer, m); },
      [&](Want& m) {
        for (Want::Item& want : m.items) {
          want.urgent = core::is_served_urgently(want, peer.push.flight_bytes);
          on_want(peer.node, want);
        }
      },
      [&](Piece& m) { on_content(peer, m.id, &m); },
      [&](Unavailable& m) { on_content(peer, m.id, nullptr); },
      [&](Have& m) {
        if (auto* concerned = tree(m.folder)) concerned->contents().fetcher.on_have(peer.node, m);
      },
      [&](Probe& m) { probes.on_probe(peer.node, std::move(m)); },
      [&](Lookup& m) { lookups.on_lookup(peer.node, m); },
      [&](Settle& m) {
        if (!m.subtree) other_visitors.on_settle(peer);
        settlements.on(peer, std::move(m));
      },
      [&](HistoryQuery& m) { histories.on_query(peer.node, m); },
      [&](HistoryOffer& m) { histories.on_offer(peer.node, std::move(m)); },
      [&](PositionQuery& m) { positions.on_query(peer, m); },
      [&](ChangesQuery& m) { positions.on_query(peer, m); },
      [&](UploadNotice& m) { clients.note(m.client, Visit::Kind::upload, peer.node); },
      [&](Withdrawal& m) { other_visitors.on(peer, m); },
      [&](TreeQuery& m) { env.send(peer.node, Lane::control, comparisons.sum_up(m)); },
      [&](RollCall& m) { env.send(peer.node, Lane::control, gossip.roll_calls.answer(m)); },
      [&](Ping& m) { env.send(peer.node, Lane::control, Pong{m.id}); },
      [&](auto& answer) { gossip.requests.on_answer(peer.node, std::move(answer)); },
  };
  std::visit(handlers, message);
}

void Replica::Dispatcher::on_greeted(Peer& peer) {
  propagate_clock_state();
  for (auto& [id, each] : trees) each.on_new_source();
  waits.ask_again(peer.node);
  finds.on_link_up(peer.node);
  histories.on_link_up(peer.node);
  drain.on_link_up(peer);
  health.on_link_up(peer);
  other_visitors.on_greeted(peer);
  own_visitors.on_greeted(peer);
}

void Replica::Dispatcher::on_source(Peer& peer) {
  for (auto& [id, each] : trees) each.on_new_source();
  health.on_source(peer);
}

void Replica::Dispatcher::on_link_down(const LinkDown& event) {
  const NodeId& peer = event.peer;
  if (!gossip.peers.find(peer)) return;
  barriers.on_link_down(peer);
  own_visitors.on_link_down(peer);
  other_visitors.on_link_down(peer);
  positions.on_link_down(peer);
  gossip.on(event);
  shared.wants.on_link_down(peer);
  for (auto& [id, each] : trees) each.on_link_down(peer);
  histories.on_link_down(peer);
  probes.on_link_down(peer);
  lookups.on_link_down(peer);
  gossip.requests.on_link_down(peer);
  settlements.on_link_down(peer);
  drain.on_link_down(peer);
}

void Replica::Dispatcher::on_want(const NodeId& peer, const Want::Item& want) {
  if (auto* concerned = tree(want.folder)) return concerned->contents().server.serve(peer, want);
  env.send(peer, Lane::small, Unavailable{want.id});
}

void Replica::Dispatcher::on_content(const Peer& peer, std::uint64_t id, const Piece* piece) {
  if (gossip.requests.on_piece(peer.node, id, piece)) return;
  if (piece) shared.wants.note_answer(peer.node, id);
  const auto want = shared.wants.take(peer.node, id);
  if (!want) return;
  if (piece) shared.wants.note_delivery(peer, *want, piece->bytes.size());
  if (auto* concerned = tree(want->folder))
    concerned->contents().fetcher.on_answer(peer.node, *want, piece);
}

// Requests file contents from the peers. Only a limited number of bytes (the *credit*) may be
// outstanding at a peer. The folders take turns to go first, because otherwise one busy folder
// would use all the credit.
void Replica::Dispatcher::ask_for_contents() {
  auto next = trees.upper_bound(first_for_credit_);
  for (std::size_t n = 0; n < trees.size(); ++n, ++next) {
    if (next == trees.end()) next = trees.begin();
    if (n == 0) first_for_credit_ = next->first;
    next->second.contents().fetcher.ask();
  }
  shared.wants.flush();
}

void Replica::Dispatcher::propagate_clock_state() {
  for (auto& [id, each] : trees) each.set_clock_wrong(!gossip.clock.problem().empty());
}

core::Exit Replica::Dispatcher::exit() const {
  if (!gossip.announcer.role.leaving) return core::Exit::staying;
  return drain.phase() == DrainView::Phase::drained ? core::Exit::drained : core::Exit::leaving;
}

void Replica::Dispatcher::tick() {
  env.ticked_ms = env.now.mono_ms;
  gossip.tick();
  propagate_clock_state();
  shared.wants.expire();
  gossip.requests.tick();
  finds.tick();
  for (auto& [id, each] : trees) each.tick();
  deliver_internal_events();
  histories.tick(!gossip.clock.is_disputed());
  deliver_internal_events();
  waits.tick();
  comparisons.tick();
  if (settlements.tick())
    health.become_fully_synced("a server that is leaving has handed its files over");
  drain.tick();
  histories.tick_offers(exit());
  health.tick(drain.phase());
  backlogs.tick();
}

std::uint64_t Replica::Dispatcher::next_tick_ms() const {
  std::uint64_t due = env.ticked_ms + to_ms(core::kIdleTick);
  due = std::min({due, gossip.next_tick_ms(), health.next_tick_ms(), waits.next_tick_ms(),
                  finds.next_tick_ms(), drain.next_tick_ms(), histories.next_tick_ms(),
                  positions.next_tick_ms(), barriers.next_tick_ms(), gossip.requests.next_tick_ms(),
                  comparisons.next_tick_ms(), own_visitors.next_tick_ms(),
                  settlements.next_tick_ms()});
  for (const auto& [id, each] : trees) due = std::min(due, each.next_tick_ms());
  return std::max(due, env.ticked_ms + 1);
}

void Replica::Dispatcher::add_folder(FolderId folder, const FolderSettings& settings) {
  trees.try_emplace(folder, env, ledger, gossip, shared, folder, settings);
  histories.add_folder(trees.at(folder));
  propagate_clock_state();
  health.measure_soon();
}

void Replica::Dispatcher::remove_folder(FolderId folder) {
  if (!trees.contains(folder)) return;
  for (const JobId job : trees.at(folder).close()) abandoned_jobs_[job] = folder;
  histories.remove_folder(folder);
  trees.erase(folder);
  probes.check_all();
  lookups.on_folder_removed(folder);
}

bool Replica::Dispatcher::is_busy(FolderId folder) const {
  if (trees.contains(folder)) return trees.at(folder).is_busy();
  return std::ranges::any_of(abandoned_jobs_,
                             [&](const auto& job) { return job.second == folder; });
}

void Replica::Dispatcher::check_invariants(InvariantReport& report) const {
  ledger.log.check_invariants(report);
  ledger.gc_watermark.check_invariants(report);
  gossip.requests.check_invariants(report);
  gossip.problems.check_invariants(report);
  gossip.sender.window().check_invariants(report);
  gossip.receiver.check_invariants(report);
  core::HeldResources held;
  for (const auto& [id, each] : trees) {
    each.check_invariants(report);
    each.add_held_resources(held);
  }
  shared.budget.check_invariants(report, held.budget);
  shared.intents.check_invariants(report, held.intents);
  shared.wants.check_invariants(report);
  shared.deltas.check_invariants(report);
  histories.check_invariants(report);
  lookups.check_invariants(report);
  finds.check_invariants(report);
  clients.check_invariants(report);
  positions.check_invariants(report);
  barriers.check_invariants(report);
}

}  // namespace syncline
