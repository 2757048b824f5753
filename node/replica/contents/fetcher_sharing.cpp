// The part of Fetcher that exchanges pieces with the other receivers of a version.
#include "node/replica/contents/fetcher.h"

#include "node/replica/contents/sharing_thresholds.h"
#include "protocol/rule.h"

namespace syncline::core {

// The files of an album may pass each other, but a stream of new uploads must not starve an old
// one.
void Fetcher::skip_serials(const FetchRequest& request) {
  if (request.priority > Priority::ordinary || request.purpose != FetchPurpose::apply) return;
  const auto& live = folder_.peek(request.path).live;
  const std::uint64_t written_ms = live ? std::min(live->hlc.ms(), folder_.env.now.wall_ms) : 0;
  last_written_ms_ = std::min(last_written_ms_, folder_.env.now.wall_ms);  // it may have gone back
  if (!RULE(later_uploads_do_not_pass, written_ms > last_written_ms_)) return;
  const std::uint64_t gap_ms = written_ms - std::exchange(last_written_ms_, written_ms);
  last_serial_ += std::min(gap_ms, kMaxPassingMs) * kMaxPassing / kMaxPassingMs;
}

// Call this again when a peer has connected, and for a new source, because servers that join
// together meet their source and each other in any order.
void Fetcher::start_sharing(Fetch& fetch) {
  const FetchRequest& request = fetch.request;
  if (fetch.was_shared || !fetch.is_bulk() || request.purpose != FetchPurpose::apply ||
      !partners_.can_share(request.version, fetch.peer))
    return;
  fetch.was_shared = true;
  fetch.plan.emplace(request.hash, folder_.env.options.self);
  fetch.plan->taken.insert(fetch.beyond_gap.upper_bound(fetch.asked), fetch.beyond_gap.end());
  shared_[fetch.serial] = &fetch;
  if (fetch.place) enqueue(fetch);
}

// What this node has offered stays available, until the contents leave staging.
void Fetcher::stop_sharing(Fetch& fetch) {
  const auto plan = std::exchange(fetch.plan, std::nullopt);
  if (!plan) return;
  shared_.erase(fetch.serial);
  may_take_offers_ = true;  // for less urgent downloads
  for (const auto& [offset, partner] : plan->expected)
    wants_.cancel(partner, folder_.id, fetch.request.hash);
}

// Moves the shared fetches to the places that the present shares and offers give them.
void Fetcher::on_shares_changed() {
  for (const auto& [node, peer] : peers_) {
    if (partners_.pace().is_left_out(node)) forget_offers_of(node);
  }
  may_take_offers_ = true;
  for (const auto& [serial, fetch] : shared_) {
    if (fetch->place) enqueue(*fetch);
  }
}

void Fetcher::on_have(const NodeId& peer, const Have& have) {
  const bool have_shares_changed = partners_.pace().note_offer(peer, have.offsets.size());
  if (!partners_.pace().is_left_out(peer)) offers_.add(peer, have);
  may_take_offers_ = true;
  if (have_shares_changed) return on_shares_changed();
  const auto found = fetches_.find(have.hash);
  if (found != fetches_.end() && found->second.place) enqueue(found->second);
}

void Fetcher::forget_offers_of(const NodeId& peer) {
  offers_.erase_all_of(peer);
  const auto is_its = [&](const auto& piece) { return piece.second == peer; };
  for (const auto& [serial, fetch] : shared_) {
    if (std::erase_if(fetch->plan->expected, is_its) > 0)
      wants_.cancel(peer, folder_.id, fetch->request.hash);
  }
}

void Fetcher::forget_partner(const NodeId& peer) {
  forget_offers_of(peer);
  partners_.pace().forget(peer);
  on_shares_changed();
}

// Only the most urgent downloads take offers. If this node's own line is the narrow one, a partner
// gets as much of it as the source does, so a video would slow a photo down.
void Fetcher::ask_partners() {
  if (!std::exchange(may_take_offers_, false) || !partners_.pace().has_credit()) return;
  const auto urgency = [](const Fetch& fetch) {
    const bool takes_turns = fetch.priority == Priority::ordinary;
    return std::pair(fetch.priority, takes_turns ? fetch.request.kind : TransferKind::rest);
  };
  std::pair most(Priority::background, TransferKind::rest);
  for (const auto& [serial, fetch] : shared_) most = std::min(most, urgency(*fetch));
  for (const auto& [serial, fetch] : shared_) {
    if (fetch->phase == Fetch::Phase::receiving && urgency(*fetch) == most && !take_offers(*fetch))
      return;
  }
}

// A partner is asked for one piece at a time, for the same reason. Returns false if that has used
// up the partners' credit.
bool Fetcher::take_offers(Fetch& fetch) {
  const Hash128& hash = fetch.request.hash;
  std::vector<std::uint64_t> used;
  bool has_credit = true;
  for (const auto& [offset, partner] : offers_.of(hash)) {
    if (!has_credit || offset >= fetch.window_end()) break;
    const bool is_needed = offset >= fetch.asked && !fetch.plan->taken.contains(offset) &&
                           !fetch.plan->expected.contains(offset) && partner != fetch.peer;
    if (const Peer* peer = is_needed ? peers_.greeted(partner) : nullptr) {
      if (wants_.service(partner).outstanding_bytes > 0 ||
          !has_capacity(*peer, fetch.piece_bytes(offset), false))
        continue;
      partners_.pace().note_request(partner, request_piece(fetch, partner, offset, false),
                                    folder_.now_ms());
      fetch.plan->expected[offset] = partner;
      has_credit = partners_.pace().has_credit();
    }
    used.push_back(offset);
  }
  for (const std::uint64_t offset : used) offers_.erase(hash, offset);
  return has_credit;
}

// A partner's refusal only ends its offer. It is no denial, and no reason to leave the source.
void Fetcher::on_partner_answer(Fetch& fetch, const NodeId& partner, const Wants::Outstanding& want,
                                const Piece* piece) {
  if (!fetch.plan || fetch.plan->expected.erase(want.offset) == 0) return;
  if (piece && piece->total == fetch.total && piece->bytes.size() == want.length) {
    wants_.note_piece(partner, piece->id, false);
    if (const Peer* peer = peers_.greeted(partner))
      partners_.pace().note_delivery(*peer, limits::range_bytes, folder_.now_ms());
    folder_.progress_ms = folder_.now_ms();
    fetch.mark_asked(want.offset);
    fetch.has_partners_bytes |= store(fetch, want.offset, piece->bytes);
  }
  enqueue(fetch);
}

// Offers only what came from the source, so that a partner's wrong bytes are not passed on.
void Fetcher::offer_written(Fetch& fetch, const std::vector<std::uint64_t>& offsets) {
  const FetchRequest& request = fetch.request;
  Have have{folder_.id, request.hash};
  for (const std::uint64_t offset : offsets) {
    if (fetch.plan->to_offer.erase(offset) > 0) have.offsets.push_back(offset);
  }
  partners_.offer(request.path, request.version, fetch.peer, have);
}

// Returns the number of open requests to partners.
std::size_t Fetcher::check_sharing(const InvariantCheck& expect) const {
  std::size_t plans = 0, expected = 0;
  for (const auto& [hash, fetch] : fetches_) {
    if (!fetch.plan) continue;
    const std::string& path = fetch.request.path;
    ++plans;
    expected += fetch.plan->expected.size();
    expect(shared_.contains(fetch.serial), "a fetch with a plan is in shared_", path);
    if (fetch.phase != Fetch::Phase::receiving) continue;
    const auto is_missing = [&known = fetch](std::uint64_t offset) { return !known.has(offset); };
    auto missing = static_cast<std::size_t>(std::ranges::count_if(fetch.plan->taken, is_missing));
    for (auto offset = fetch.written; offset < fetch.asked; offset += limits::range_bytes)
      missing += is_missing(offset);
    expect(missing <= fetch.unanswered && (fetch.place || !fetch.can_ask()),
           "a fetch never waits for a partner instead of its source", path);
  }
  expect(plans == shared_.size(), "shared_ has only fetches with a plan");
  return expected;
}

}  // namespace syncline::core
