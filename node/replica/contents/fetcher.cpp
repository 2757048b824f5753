#include "node/replica/contents/fetcher.h"

#include "node/replica/contents/sharing_thresholds.h"
#include "protocol/rule.h"

namespace syncline::core {

// The most that a fetch requests at once. Several pieces are requested together, because waking the
// peer up costs as much as reading a piece.
constexpr std::uint64_t kAskBytes = 1 << 20;
// Photos get this many steps for each step of another kind, so that a video leaves a busy site
// nearly all of the line.
constexpr std::uint64_t kPhotoStepsPerTurn = 8;
// A directory keeps its turn to the end of a photo, because a part of one is of no use. This bounds
// the wait behind a very large one.
constexpr std::uint64_t kMaxPhotoTurnBytes = 4 << 20;
constexpr std::size_t kWriteJobBytes = 2 << 20;
// Bounds the received bytes in memory, because the network may be faster than the disk.
constexpr std::size_t kMaxUnwrittenBytes = 16 << 20;
// How far the requests may run ahead of the first piece that has not been written yet.
constexpr std::size_t kMaxAheadBytes = 32 << 20;
constexpr std::uint64_t kStarvationMs = 60'000, kTimeoutCheckMs = 500;

template <class Outcome>
void Fetcher::start_job(const Fetch& fetch, Priority priority, Jobs::Work work,
                        void (Fetcher::*done)(Fetch&, const Outcome&)) {
  const Hash128 hash = fetch.request.hash;
  const auto handler = [this, done, hash, serial = fetch.serial](const Outcome& outcome) {
    const auto it = fetches_.find(hash);
    if (it != fetches_.end() && it->second.serial == serial) (this->*done)(it->second, outcome);
  };
  if (fetch.priority == Priority::awaited) priority = Priority::awaited;
  folder_.jobs.start<Outcome>(content_strand(hash), priority, std::move(work), handler);
}

bool Fetcher::start(FetchRequest request) {
  const auto [it, fresh] = fetches_.try_emplace(request.hash);
  if (!fresh) return false;
  skip_serials(request);
  Fetch& fetch = it->second = {
      .request = std::move(request), .serial = ++last_serial_, .progress_ms = folder_.now_ms()};
  fetch.total = fetch.is_delta() ? limits::range_bytes : fetch.request.size;
  fetch.priority = folder_.urgent.contains(fetch.request.path)
                       ? priority_of_awaited_transfer(fetch.request.size)
                       : fetch.request.priority;
  choose_peer(fetch);
  partners_.withdraw(fetch.request.hash);  // the file of an earlier attempt may be gone
  start_sharing(fetch);
  resume(fetch);
  return true;
}

void Fetcher::expedite(const Hash128& hash) {
  const auto found = fetches_.find(hash);
  if (found == fetches_.end()) return;
  Fetch& fetch = found->second;
  const Priority priority = priority_of_awaited_transfer(fetch.request.size);
  if (std::exchange(fetch.priority, priority) == priority || !fetch.place) return;
  dequeue(fetch);
  enqueue(fetch);
}

// Picks the best peer that has not been tried. A peer that knows a version may not have its
// contents yet. The version's writer has them. So does a peer that already knew the version when it
// connected, and is `ready` (up to date enough to serve users). Only the writer has a delta. An
// archive (a member that only keeps past versions) is asked late, because it is often far away,
// behind a connection that is slow and paid for by the byte.
void Fetcher::choose_peer(Fetch& fetch) {
  if (const NodeId& source = fetch.request.first_source;
      peers_.greeted(source) && !fetch.tried.contains(source)) {
    fetch.peer = source;
    return;
  }
  const Dot& version = fetch.request.version;
  const NodeId writer = folder_.ledger.members.node_of(version.actor);
  const auto rank = [&](const Peer& peer) {
    const bool has_bytes =
        peer.node == writer || (!fetch.is_delta() && has_long_had(peer, version));
    const Wants::Service service = wants_.service(peer.node);
    const bool is_last_resort = peer.role.archive && peer.node != writer;
    return std::tuple(service.silent, is_last_resort, !has_bytes, !peer.vector.covers(version),
                      count_queued(peer.node), service.outstanding_bytes);
  };
  std::vector<const Peer*> best;
  for (const auto& [node, peer] : peers_) {
    if (!peer.greeted || fetch.tried.contains(node)) continue;
    if (version.seq > 0 && !best.empty() && rank(peer) != rank(*best.front())) {
      if (rank(peer) > rank(*best.front())) continue;
      best.clear();
    }
    best.push_back(&peer);
  }
  fetch.peer = best.empty() ? NodeId{} : best[folder_.env.random() % best.size()]->node;
}

// An earlier attempt may have left a part of a large content in staging.
void Fetcher::resume(Fetch& fetch) {
  if (!fetch.is_bulk()) return enqueue(fetch);
  fetch.phase = Fetch::Phase::resuming;
  start_job(fetch, priority_of_short_job(fetch.priority), StageProgressJob{fetch.request.hash},
            &Fetcher::on_resumed);
}

// True if the fetch has more to request, and is not too far ahead of the disk. A fetch without a
// peer is left for tick() to time out.
bool Fetcher::Fetch::can_ask() const {
  return !peer.is_zero() && asked < total &&
         (!is_bulk() || asked + kAskBytes <= written + kMaxAheadBytes);
}

// Returns the offset before which pieces may be requested.
std::uint64_t Fetcher::Fetch::window_end() const {
  return std::min(total, written + kMaxAheadBytes);
}

std::uint32_t Fetcher::Fetch::piece_bytes(std::uint64_t offset) const {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(total - offset, limits::range_bytes));
}

// True if the piece is in staging, or on its way there from memory.
bool Fetcher::Fetch::has(std::uint64_t offset) const {
  return offset < written || beyond_gap.contains(offset) || arrived.contains(offset) ||
         std::ranges::count(writing, offset) > 0;
}

// Notes that `peer` need not be asked for the piece any more.
void Fetcher::Fetch::mark_asked(std::uint64_t offset) {
  if (offset > asked) plan->taken.insert(offset);
  if (offset != asked) return;
  do asked += piece_bytes(asked);
  while (plan ? plan->taken.erase(asked) > 0 : beyond_gap.contains(asked));
}

// Only fresh changes take turns, first by kind and then by directory. In the backlog, nobody waits
// for a particular file, and a file that is finished soon makes room for the next.
std::string Fetcher::Fetch::path_for_turns(Priority queue) const {
  if (queue != Priority::ordinary) return "";
  return std::to_string(static_cast<int>(request.kind)) + '/' + request.path;
}

// A very large file gets a new rank for each step, so that it lets the others of its directory
// pass. So does a file with nothing left of this node's share. Call this again whenever the next
// piece of a queued fetch may have changed.
void Fetcher::enqueue(Fetch& fetch) {
  if (!fetch.can_ask()) return dequeue(fetch);
  const PieceClaim claim = fetch.plan ? choose_pieces(fetch, 1).claim : PieceClaim::own;
  if (fetch.place && fetch.place->claim == claim) return;
  const std::uint64_t turn = fetch.total > kMaxUninterruptedBytes ? ++last_serial_ : fetch.serial;
  const std::uint64_t passing = fetch.plan ? fetch.plan->passing(claim) : 0;
  const std::uint64_t rank = (turn + passing) * kMaxPassing + passing;  // is unique
  // Leaving the queue first would end the turn of a directory that has no other file.
  queues_[fetch.peer][fetch.priority].insert(fetch.path_for_turns(fetch.priority), rank,
                                             fetch.request.hash);
  dequeue(fetch);
  fetch.place = Place{fetch.priority, rank, claim};
}

void Fetcher::dequeue(Fetch& fetch) {
  const auto place = std::exchange(fetch.place, std::nullopt);
  if (!place) return;
  Queues& queues = queues_.at(fetch.peer);
  FairQueue& queue = queues.at(place->priority);
  queue.erase(fetch.path_for_turns(place->priority), place->rank);
  if (queue.size() == 0) queues.erase(place->priority);
}

std::size_t Fetcher::count_queued(const NodeId& peer) const {
  std::size_t count = 0;
  if (const auto queues = queues_.find(peer); queues != queues_.end()) {
    for (const auto& [priority, queue] : queues->second) count += queue.size();
  }
  return count;
}

void Fetcher::ask() {
  for (auto& [node, queues] : queues_) {
    const Peer* peer = peers_.greeted(node);
    // Urgent fetches, for which a user's request is waiting, have their own limit of outstanding
    // bytes. When that is reached, a second pass skips them and serves the other fetches.
    for (const Priority first : {Priority::awaited, Priority::ordinary}) {
      auto next = queues.lower_bound(first);
      while (peer && next != queues.end() && take_turn(fetches_.at(next->second.front()), *peer))
        next = queues.lower_bound(first);
    }
  }
  std::erase_if(queues_, [](const auto& queues) { return queues.second.empty(); });
  ask_partners();
}

// Returns how much a fetch requests at once. The credit must hold several such steps, or the
// connection would fall idle before the next one fits.
std::uint64_t Fetcher::step_bytes(const Peer& peer) const {
  const std::uint64_t pieces = wants_.credit_bytes(peer) / 4 / limits::range_bytes;
  return std::clamp<std::uint64_t>(pieces * limits::range_bytes, limits::range_bytes, kAskBytes);
}

// Returns what to ask the fetch's peer for next: pieces for about `bytes`. can_ask() must be true.
PieceChoice Fetcher::choose_pieces(const Fetch& fetch, std::uint64_t bytes) const {
  const FetchRequest& request = fetch.request;
  if (fetch.plan) {
    return fetch.plan->choose(
        fetch.asked, fetch.window_end(), (bytes + limits::range_bytes - 1) / limits::range_bytes,
        partners_.share_of(request.version, fetch.peer), offers_.of(request.hash));
  }
  PieceChoice choice;
  const std::uint64_t end = std::min(fetch.total, fetch.asked + bytes);
  for (auto offset = fetch.asked; offset < end; offset += limits::range_bytes) {
    if (!fetch.beyond_gap.contains(offset)) choice.offsets.push_back(offset);
  }
  return choice;
}

// False if the peer has too many requests outstanding, which could overflow its send queue, or if
// our disk is not keeping up.
bool Fetcher::has_capacity(const Peer& peer, std::uint64_t bytes, bool urgent) const {
  return !RULE(fetch_needs_credit, !wants_.has_credit(peer, bytes, urgent) ||
                                       (!urgent && unwritten_ >= kMaxUnwrittenBytes));
}

// Returns the id of the request.
std::uint64_t Fetcher::request_piece(const Fetch& fetch, const NodeId& peer, std::uint64_t offset,
                                     bool urgent) {
  const FetchRequest& request = fetch.request;
  return wants_.add(peer, {0, folder_.id, request.path, request.hash, request.size,
                           request.delta_base, fetch.is_delta() ? Encoding::delta : Encoding::raw,
                           offset, fetch.piece_bytes(offset), urgent});
}

// Requests the next step of a queued fetch, or lets another one go first. Returns false if flow
// control does not allow a step yet.
bool Fetcher::take_turn(Fetch& fetch, const Peer& peer) {
  const bool urgent = fetch.priority == Priority::awaited;
  const std::uint64_t step = urgent ? kAskBytes : step_bytes(peer);
  if (!has_capacity(peer, 1, urgent)) return false;  // most events end here, before the choice
  const PieceChoice choice = choose_pieces(fetch, step);
  std::uint64_t bytes = 0;
  for (const std::uint64_t offset : choice.offsets) bytes += fetch.piece_bytes(offset);
  if (!has_capacity(peer, bytes, urgent)) return false;
  FairQueue& queue = queues_.at(peer.node).at(fetch.place->priority);
  // While the other directories have their turns, the partners' shares of this file can arrive.
  if (RULE(shared_file_yields_a_turn,
           choice.claim != PieceClaim::own && !std::exchange(fetch.plan->has_yielded, true))) {
    queue.charge(0, UINT64_MAX, 0);
    enqueue(fetch);
    return true;
  }
  if (fetch.unanswered == 0) fetch.progress_ms = folder_.now_ms();
  for (const std::uint64_t offset : choice.offsets) {
    fetch.last_want = request_piece(fetch, peer.node, offset, urgent);
    fetch.mark_asked(offset);
    ++fetch.unanswered;
    if (fetch.plan && choice.claim != PieceClaim::offered) fetch.plan->to_offer.insert(offset);
  }
  const bool is_photo = fetch.request.kind == TransferKind::photo;
  queue.charge(bytes, is_photo ? kPhotoStepsPerTurn * step : step,
               is_photo && fetch.asked < fetch.total ? kMaxPhotoTurnBytes : step);
  if (fetch.total > kMaxUninterruptedBytes) dequeue(fetch);
  enqueue(fetch);
  return true;
}

void Fetcher::on_answer(const NodeId& peer, const Wants::Outstanding& want, const Piece* piece) {
  const auto it = fetches_.find(want.hash);
  // An answer to a cancelled request frees credit too.
  may_take_offers_ |= it == fetches_.end() || it->second.peer != peer;
  if (it == fetches_.end()) return;
  Fetch& fetch = it->second;
  if (fetch.peer != peer) return on_partner_answer(fetch, peer, want, piece);
  --fetch.unanswered;
  if (fetch.phase != Fetch::Phase::receiving) return;
  if (piece) return take_piece(fetch, want, *piece);
  if (!fetch.is_delta()) fetch.denied.insert(peer);
  fail_over(fetch);
}

void Fetcher::take_piece(Fetch& fetch, const Wants::Outstanding& want, const Piece& piece) {
  fetch.progress_ms = folder_.now_ms();
  if (!piece.bytes.empty()) {
    wants_.note_piece(fetch.peer, piece.id, want.urgent || fetch.is_delta());
    folder_.progress_ms = folder_.now_ms();
  }
  if (fetch.is_delta()) {
    if (want.offset != fetch.delta.size() || piece.total > DeltaCache::kMaxBytes ||
        piece.bytes.empty())
      return fail_over(fetch);
    fetch.total = piece.total;
    fetch.delta += piece.bytes;
    if (fetch.delta.size() >= fetch.total)
      return finish(fetch,
                    {.ok = true, .bytes = SharedBytes(std::move(fetch.delta)), .is_delta = true});
    fetch.asked = std::max<std::uint64_t>(fetch.asked, fetch.delta.size());
    return enqueue(fetch);
  }
  // A total of zero means "not now": the peer may have the contents, but cannot send them yet.
  if (piece.total == 0) fetch.postponed.insert(fetch.peer);
  if (piece.total != fetch.total || piece.bytes.size() != want.length) return fail_over(fetch);
  if (!fetch.is_bulk()) return finish(fetch, {.ok = true, .bytes = piece.bytes});
  if (store(fetch, want.offset, piece.bytes) && fetch.plan &&
      partners_.note_source_piece(fetch.request.version, fetch.peer))
    on_shares_changed();
}

// Returns false for a piece that has come twice, from the source and from a partner. Writing it
// again would make Staging hash the whole file once more.
bool Fetcher::store(Fetch& fetch, std::uint64_t offset, const SharedBytes& bytes) {
  if (fetch.has(offset)) return false;
  fetch.arrived.emplace(offset, bytes);
  fetch.unwritten += bytes.size();
  unwritten_ += bytes.size();
  if (fetch.writing.empty()) write_arrived(fetch);
  return true;
}

void Fetcher::write_arrived(Fetch& fetch) {
  StageWriteJob job{fetch.request.hash, {}, fetch.total, fetch.request.signature_for};
  for (std::size_t bytes = 0; !fetch.arrived.empty() && bytes < kWriteJobBytes;) {
    auto piece = fetch.arrived.extract(fetch.arrived.begin());
    bytes += piece.mapped().size();
    fetch.writing.push_back(piece.key());
    job.pieces.emplace_back(piece.key(), std::move(piece.mapped()));
  }
  start_job(fetch, Priority::bulk, std::move(job), &Fetcher::on_written);
}

void Fetcher::on_resumed(Fetch& fetch, const StageProgress& progress) {
  fetch.phase = Fetch::Phase::receiving;
  fetch.progress_ms = folder_.now_ms();
  fetch.written = fetch.asked = std::min(progress.have_bytes, fetch.total);
  fetch.beyond_gap.clear();
  // A shared attempt leaves most of its pieces beyond a gap.
  for (const auto& [begin, end] : progress.later) {
    if (begin < fetch.total && end == begin + fetch.piece_bytes(begin))
      fetch.beyond_gap.insert(begin);
  }
  if (fetch.plan) fetch.plan->taken = fetch.beyond_gap;
  may_take_offers_ = true;
  proceed(fetch);
}

void Fetcher::on_disk_error(Fetch& fetch, const Error& error) {
  const bool full = error.code == Error::Code::full;
  folder_.problems.report_stuck(fetch.request.path, full ? kNoSpace : error.message,
                                problem_kind_of(error), full);
  finish(fetch, {.disk_error = error});
}

void Fetcher::on_written(Fetch& fetch, const Result<Staged>& result) {
  const std::vector<std::uint64_t> offsets = std::exchange(fetch.writing, {});
  if (!result) return on_disk_error(fetch, result.error());
  fetch.progress_ms = folder_.now_ms();
  for (const std::uint64_t offset : offsets) {
    const std::uint64_t bytes = fetch.piece_bytes(offset);
    fetch.unwritten -= bytes;
    unwritten_ -= bytes;
    fetch.beyond_gap.insert(offset);
  }
  while (fetch.beyond_gap.erase(fetch.written) > 0)
    fetch.written = std::min(fetch.total, fetch.written + limits::range_bytes);
  if (fetch.plan) offer_written(fetch, offsets);
  may_take_offers_ |= fetch.total > kMaxAheadBytes;  // its window may have moved
  if (fetch.arrived.empty()) return proceed(fetch);
  write_arrived(fetch);
  enqueue(fetch);
}

// Takes the next step of a fetch that goes to a staging file. No disk job of it may be running.
void Fetcher::proceed(Fetch& fetch) {
  if (fetch.written < fetch.total) return fetch.peer.is_zero() ? fail_over(fetch) : enqueue(fetch);
  // Partners may have delivered pieces that the source has been asked for too.
  if (RULE(redundant_piece_is_progress, fetch.unanswered > 0))
    wants_.note_redundant(fetch.peer, fetch.last_want);
  cancel_wants(fetch);
  fetch.phase = Fetch::Phase::verifying;
  start_job(
      fetch, Priority::bulk,
      StageFinishJob{fetch.request.hash, fetch.total, fetch.request.purpose != FetchPurpose::apply},
      &Fetcher::on_verified);
}

void Fetcher::on_verified(Fetch& fetch, const Result<Staged>& result) {
  if (result) return finish(fetch, {.ok = true, .signature = result->signature});
  // Only wrong bytes are the peer's fault. Another peer's copy would meet the same disk.
  const Error& error = result.error();
  if (error.code == Error::Code::not_found) return finish(fetch, {.disk_error = error});
  if (error.code != Error::Code::invalid) return on_disk_error(fetch, error);
  fetch.phase = Fetch::Phase::receiving;
  fetch.written = 0;
  partners_.withdraw(fetch.request.hash);
  // Any partner may have sent the wrong bytes, so ask the source again, and nobody else.
  if (RULE(partner_may_be_wrong,
           std::exchange(fetch.has_partners_bytes, false) && peers_.greeted(fetch.peer)))
    return resume(fetch);
  fail_over(fetch);
}

// Tries the whole content instead of a delta, then the next peer, then gives up.
void Fetcher::fail_over(Fetch& fetch) {
  cancel_wants(fetch);
  // A peer that cannot send a delta may still have the whole contents, so start again with all
  // peers.
  if (RULE(failed_delta_falls_back, fetch.is_delta())) {
    FetchRequest whole = std::move(fetch.request);
    whole.delta_base = {};
    fetches_.erase(whole.hash);
    return void(start(std::move(whole)));
  }
  fetch.tried.insert(fetch.peer);
  fetch.peer = {};
  fetch.asked = fetch.written;
  fetch.progress_ms = folder_.now_ms();
  // If a disk job is running, proceed() continues the failover when that job has ended.
  if (!fetch.writing.empty() || fetch.phase == Fetch::Phase::resuming) return;
  choose_peer(fetch);
  if (RULE(later_source_is_shared, !fetch.peer.is_zero())) start_sharing(fetch);
  if (!fetch.peer.is_zero()) return resume(fetch);
  const auto may_have_it = [&](const Peer& peer) {
    return peer.greeted && !fetch.denied.contains(peer.node);
  };
  // A peer that has stopped, or is recovering from a power loss, says "not now" about any file.
  const auto owes_answer = [&](const Peer& peer) {
    return may_have_it(peer) && (peer.role.halted || !fetch.postponed.contains(peer.node));
  };
  finish(fetch, {.denied_by_all = folder_.ledger.members.all_others_in(fetch.denied),
                 .denied_by_linked = !peers_.any(may_have_it),
                 .answered_by_linked = !peers_.any(owes_answer)});
}

template <class Predicate>
void Fetcher::fail_over_where(Predicate holds) {
  std::vector<Hash128> failed;
  for (const auto& [hash, fetch] : fetches_) {
    if (holds(fetch)) failed.push_back(hash);
  }
  for (const Hash128& hash : failed) {
    if (const auto it = fetches_.find(hash); it != fetches_.end()) fail_over(it->second);
  }
}

void Fetcher::cancel_wants(Fetch& fetch) {
  dequeue(fetch);
  if (std::exchange(fetch.unanswered, 0) > 0)
    wants_.cancel(fetch.peer, folder_.id, fetch.request.hash);
  stop_sharing(fetch);
}

void Fetcher::finish(Fetch& fetch, FetchResult result) {
  const Hash128 hash = fetch.request.hash;
  const auto done = std::move(fetch.request.done);
  cancel(hash);
  if (result.ok) denials_.erase(hash);
  if (result.denied_by_all) ++denials_[hash];
  done(result);
}

void Fetcher::cancel(const Hash128& hash) {
  auto fetch = fetches_.extract(hash);
  if (!fetch) return;
  cancel_wants(fetch.mapped());
  offers_.erase(fetch.key());
  unwritten_ -= fetch.mapped().unwritten;
}

void Fetcher::cancel_all() {
  while (!fetches_.empty()) cancel(fetches_.begin()->first);
}

void Fetcher::drop_staged(const Hash128& hash) {
  if (hash.is_zero() || locks_.is_locked(hash) || find(hash) || folder_.index.conflict_needs(hash))
    return;
  folder_.jobs.start_detached(content_strand(hash), Priority::bulk, StageDropJob{hash});
}

void Fetcher::on_link_up() {
  for (auto& [hash, fetch] : fetches_) {
    if (fetch.peer.is_zero()) fetch.tried.clear();
    start_sharing(fetch);
    // An archive may have been chosen only because no better peer was connected yet. Choose again
    // if nothing has been requested from it.
    const Peer* chosen = peers_.greeted(fetch.peer);
    if (!chosen || !chosen->role.archive || !fetch.place || fetch.asked > 0) continue;
    dequeue(fetch);
    choose_peer(fetch);
    enqueue(fetch);
  }
}

void Fetcher::on_link_down(const NodeId& peer) {
  forget_partner(peer);
  fail_over_where([&](const Fetch& fetch) {
    return fetch.peer == peer && fetch.phase != Fetch::Phase::verifying;
  });
}

void Fetcher::tick() {
  const std::uint64_t now_ms = folder_.now_ms();
  if (now_ms < next_timeouts_ms_) return;
  next_timeouts_ms_ = now_ms + kTimeoutCheckMs;
  partners_.prune();
  fail_over_where([&](const Fetch& fetch) {
    const bool timed_out = has_timed_out(fetch);
    if (timed_out && !fetch.peer.is_zero()) wants_.note_timeout(fetch.peer);
    return timed_out;
  });
}

// A peer sends its pieces through one queue. So a fetch does not time out while pieces of other
// contents arrive, because ours may be queued behind them. But if later requests have been
// answered, and ours still has not after kStarvationMs, it is considered lost.
bool Fetcher::has_timed_out(const Fetch& fetch) const {
  if (fetch.phase != Fetch::Phase::receiving || !fetch.writing.empty()) return false;
  if (fetch.peer.is_zero()) return true;
  // The fetch is waiting for our own disk, and not for the peer.
  if (fetch.unanswered == 0 && unwritten_ >= kMaxUnwrittenBytes) return false;
  const Wants::Service service = wants_.service(fetch.peer);
  const std::uint64_t now_ms = folder_.now_ms();
  const bool overtaken = fetch.unanswered > 0 && service.served_id > fetch.last_want;
  return now_ms > std::max(fetch.progress_ms, service.piece_ms) + kRequestTimeoutMs ||
         (overtaken && now_ms > fetch.progress_ms + kStarvationMs);
}

const FetchRequest* Fetcher::find(const Hash128& hash) const {
  const auto it = fetches_.find(hash);
  return it == fetches_.end() ? nullptr : &it->second.request;
}

std::uint64_t Fetcher::staged_bytes(const Hash128& hash) const {
  const auto it = fetches_.find(hash);
  return it == fetches_.end() ? 0 : it->second.written;
}

unsigned Fetcher::denials(const Hash128& hash) const {
  const auto it = denials_.find(hash);
  return it == denials_.end() ? 0 : it->second;
}

void Fetcher::forget_denials(const Hash128& hash) {
  denials_.erase(hash);
  if (const auto it = fetches_.find(hash); it != fetches_.end()) it->second.denied.clear();
}

bool Fetcher::is_fetching_for_conflicts() const {
  return std::ranges::any_of(
      fetches_, [](const auto& f) { return f.second.request.purpose == FetchPurpose::conflict; });
}

void Fetcher::append_to(std::vector<TransferView>& views) const {
  for (const auto& [hash, fetch] : fetches_) {
    if (fetch.request.size <= limits::range_bytes) continue;
    std::uint64_t done = fetch.is_delta() ? fetch.delta.size() : fetch.written;
    // A shared fetch has gaps for most of its time.
    if (fetch.plan) done += fetch.beyond_gap.size() * limits::range_bytes;
    views.push_back(
        {folder_.id, fetch.request.path, fetch.total, std::min(done, fetch.total), fetch.peer});
  }
}

void Fetcher::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Fetcher");
  std::uint64_t unwritten = 0;
  std::size_t placed = 0, queued = 0, unanswered = check_sharing(expect);
  for (const auto& [hash, fetch] : fetches_) {
    const std::string& path = fetch.request.path;
    std::uint64_t bytes = 0;
    for (const auto& [offset, piece] : fetch.arrived) bytes += piece.size();
    for (const std::uint64_t offset : fetch.writing) bytes += fetch.piece_bytes(offset);
    expect(fetch.unwritten == bytes, "a fetch counts the bytes that it has yet to write", path);
    expect(fetch.arrived.empty() || !fetch.writing.empty(),
           "pieces wait only while a write job runs", path);
    unwritten += fetch.unwritten;
    unanswered += fetch.unanswered;
    if (!fetch.place) continue;
    ++placed;
    const auto [priority, rank, claim] = *fetch.place;
    const auto queues = queues_.find(fetch.peer);
    expect(queues != queues_.end() && queues->second.contains(priority) &&
               queues->second.at(priority).contains(fetch.path_for_turns(priority), rank, hash),
           "a fetch with a place is in its peer's queue", path);
  }
  for (const auto& [peer, queues] : queues_) queued += count_queued(peer);
  expect(queued == placed, "the queues have only fetches with a place");
  expect(unwritten_ == unwritten, "unwritten_ is the sum over the fetches");
  expect(unanswered == wants_.count_open(folder_.id),
         "the fetches count the folder's open requests in Wants");
  offers_.check_invariants(report);
}

}  // namespace syncline::core
