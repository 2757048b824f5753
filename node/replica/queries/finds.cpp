#include "node/replica/queries/finds.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxMisses = 4096;

Result<std::uint64_t> Finds::start(const PathKey& key, std::vector<NodeId> members) {
  const Find* active = active_.contains(key) ? active_.at(key) : nullptr;
  if (active && !active->asked_disk && !active->asked_members) return active->id;
  if (queued_.contains(key)) return queued_.at(key)->id;
  if (finds_.size() >= kMaxFinds)
    return fail(Error::Code::full, "too many missing files are looked for at once");
  // Users do not upload to an archive (a member that only keeps past versions), so it is asked only
  // if this node has not caught up with it.
  if (gossip_.announcer.role.fully_synced)
    std::erase_if(members, [this](const NodeId& member) {
      const Peer* peer = gossip_.peers.greeted(member);
      return members_.is_archive(member) && (!peer || gossip_.peers.has_caught_up_with(*peer));
    });
  const std::uint64_t id = ++last_id_;
  Find& find =
      finds_[id] = {id, key, std::move(members), env_.now.mono_ms + limits::find_timeout_ms};
  const Misses misses = misses_.contains(key) ? misses_.at(key) : Misses{};
  if (env_.now.mono_ms < misses.until_ms && misses.count >= kMissesUntilCached)
    finish(find, State::nowhere);
  else if (active)
    queued_[key] = &find;
  else
    activate(find);
  return id;
}

void Finds::activate(Find& find) {
  find.queued = false;
  find.waiting.insert(env_.options.self);
  active_[find.key] = &find;
  if (Tree* tree = find_tree(trees_, find.key.folder)) tree->set_urgent(find.key.path, true);
  advance(find);
}

void Finds::advance(Find& find, bool index_is_current) {
  if (find.queued || find.state != State::under_way) return;
  const std::string& path = find.key.path;
  Tree* tree = find_tree(trees_, find.key.folder);
  if (!tree || tree->folder().stopped()) {
    find.silent.insert(env_.options.self);
    return finish(find, State::unavailable);
  }
  const Location location = tree->folder().locate(path);
  switch (location) {
    case Location::withheld:
      return finish(find, State::nowhere);
    case Location::elsewhere:
      return finish(find, State::unavailable);
    case Location::coming:
      if (!tree->has_task(path)) tree->expedite(path, !std::exchange(find.expedited, true));
      return;
    case Location::here:
      if (index_is_current || !find.waiting.contains(env_.options.self))
        return finish(find, State::here);
      [[fallthrough]];
    case Location::nowhere:
      if (!std::exchange(find.asked_disk, true)) ask_disk(find);
  }
  if (location == Location::here) return;
  // The index knows no such file, but a member may have just received it. Ask each member once.
  if (RULE(find_asks_members, !std::exchange(find.asked_members, true))) {
    for (const NodeId& member : find.members) ask(find, member);
  }
  // Wait for all answers, and for the versions that they name. If those have arrived and the path
  // still does not exist, it has been deleted since.
  const auto is_held = [&](const Dot& dot) { return env_.index.vector().covers(dot); };
  if (!find.waiting.empty() || !std::ranges::all_of(find.reported, is_held)) return;
  if (find.awaits_close_until_ms) return;
  // Only a node that has had a complete copy of the files can tell that a path does not exist. New
  // nodes may simply not have it yet.
  const bool has_asked_fully_synced =
      gossip_.announcer.role.fully_synced || gossip_.peers.has_source();
  finish(find, find.silent.empty() && has_asked_fully_synced ? State::nowhere : State::unavailable);
}

void Finds::ask(Find& find, const NodeId& member) {
  if (!gossip_.peers.greeted(member)) {
    find.silent.insert(member);
    return;
  }
  find.waiting.insert(member);
  find.requests[member] = gossip_.requests.ask(
      member, Lookup{.folder = find.key.folder, .path = find.key.path}, limits::lookup_timeout_ms,
      [this, &find, member](const auto& answer) { on_answer(find, member, answer); });
}

void Finds::ask_disk(Find& find) {
  const NodeId& self = env_.options.self;
  find.requests[self] = gossip_.requests.expect<LookupAnswer>(
      self, limits::lookup_timeout_ms,
      [this, &find](const auto& answer) { on_answer(find, env_.options.self, answer); });
  lookups_.ask_disk(find.key, find.requests[self].id());
}

void Finds::finish(Find& find, State state) {
  find.state = state;
  env_.emit(FindOver{find.id});
  const auto next = queued_.extract(find.key);
  if (find.queued) return;
  if (state == State::nowhere) count_miss(find.key);
  active_.erase(find.key);
  if (Tree* tree = find_tree(trees_, find.key.folder)) tree->set_urgent(find.key.path, false);
  if (next) {
    if (state == State::here) {
      finish(*next.mapped(), state);
    } else {
      activate(*next.mapped());
    }
  }
}

void Finds::count_miss(const PathKey& key) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (misses_.size() >= kMaxMisses)
    std::erase_if(misses_, [&](const auto& m) { return m.second.until_ms <= now_ms; });
  if (misses_.size() >= kMaxMisses) misses_.clear();
  Misses& misses = misses_[key];
  if (misses.until_ms <= now_ms) misses = {now_ms + kMissWindowMs, 0};
  ++misses.count;
}

void Finds::on_answer(Find& find, const NodeId& node, const Result<LookupAnswer>& result) {
  find.waiting.erase(node);
  const LookupAnswer answer = result.value_or(LookupAnswer{.what = LookupAnswer::What::unsure});
  const ActorId& writer = answer.dot.actor;
  const bool peer_has_it = answer.what == LookupAnswer::What::live && node != env_.options.self;
  const Peer* peer = gossip_.peers.greeted(node);
  const bool may_be_open =
      result && answer.what == LookupAnswer::What::unsure && peer && !peer->role.halted;
  // If a working peer is unsure, an application there is probably still writing the file. Wait a
  // moment for the file to be closed and replicated, instead of failing the request.
  if (RULE(find_awaits_close, may_be_open))
    find.awaits_close_until_ms = env_.now.mono_ms + to_ms(kOpenFileWait);
  if (answer.what == LookupAnswer::What::unsure || (peer_has_it && gossip_.clock.refuses(writer))) {
    find.silent.insert(node);
  } else if (peer_has_it) {
    find.reported.push_back(answer.dot);
    if (!env_.index.vector().covers(answer.dot) && writer != env_.options.actor)
      gossip_.receiver.request(node, writer);
  }
  advance(find);
}

void Finds::on_path_changed(const PathKey& key) {
  misses_.erase(key);
  if (const auto it = active_.find(key); it != active_.end()) advance(*it->second, true);
}

void Finds::on_link_up(const NodeId& peer) {
  for (const auto& [key, find] : active_) {
    if (find->silent.erase(peer) > 0) ask(*find, peer);
  }
}

void Finds::tick() {
  for (auto& [id, find] : finds_) {
    if (find.state != State::under_way) continue;
    const bool expired = env_.now.mono_ms >= find.deadline_ms;
    if (expired) find.silent.merge(std::exchange(find.waiting, {}));
    const bool stays_open = env_.now.mono_ms >= find.awaits_close_until_ms.value_or(kNever);
    if (stays_open) find.awaits_close_until_ms.reset();
    const Tree* tree = find_tree(trees_, find.key.folder);
    if (expired)
      finish(find, State::unavailable);
    else if (stays_open || !tree || tree->folder().stopped() ||
             (find.expedited && !tree->has_task(find.key.path)))
      advance(find);
  }
}

std::uint64_t Finds::next_tick_ms() const {
  std::uint64_t due = kNever;
  for (const auto& [id, find] : finds_) {
    if (find.state == State::under_way)
      due = std::min({due, find.deadline_ms, find.awaits_close_until_ms.value_or(kNever)});
  }
  return due;
}

FindView Finds::view(std::uint64_t id) const {
  const auto it = finds_.find(id);
  if (it == finds_.end()) return {State::unavailable, {}};
  return {it->second.state, {it->second.silent.begin(), it->second.silent.end()}};
}

void Finds::end(std::uint64_t id) {
  const auto it = finds_.find(id);
  if (it == finds_.end()) return;
  if (it->second.state == State::under_way) finish(it->second, State::unavailable);
  finds_.erase(it);
}

void Finds::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Finds");
  std::size_t unfinished = 0;
  for (const auto& [id, find] : finds_) {
    if (find.state != State::under_way) continue;
    ++unfinished;
    const auto& list = find.queued ? queued_ : active_;
    const auto listed = list.find(find.key);
    expect(listed != list.end() && listed->second == &find,
           "an unfinished find is its path's active or queued one", find.key.path);
    expect(active_.contains(find.key), "a find is queued only behind an active one", find.key.path);
  }
  expect(active_.size() + queued_.size() == unfinished,
         "only unfinished finds are active or queued");
}

}  // namespace syncline::core
