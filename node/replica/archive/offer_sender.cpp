#include "node/replica/archive/offer_sender.h"

namespace syncline::core {

constexpr std::size_t kOfferRows = 256, kOfferBytes = 64 << 10;
static_assert(kOfferRows <= limits::history_page);
// The delay before a new past version is offered. A connected archive usually has the old file on
// its own disk, and keeps it when it applies the change, so that nothing has to be transferred.
constexpr std::uint64_t kOfferDelayMs = 1'000;
constexpr std::uint64_t kMinOfferPauseMs = 1'000, kMaxOfferPauseMs = 60'000;

OfferSender::OfferSender(FolderScope& folder, HistoryStore& store, const Purges& purges,
                         const Retention& retention, const Peers& peers, Requests& requests)
    : folder_(folder),
      store_(store),
      purges_(purges),
      retention_(retention),
      peers_(peers),
      requests_(requests) {
  for (const auto& [node, peer] : peers) on_link_up(peer);
}

void OfferSender::on_link_up(const Peer& peer) {
  if (peer.greeted && peer.role.archive) streams_[peer.node];
}

void OfferSender::follow(Exit exit) {
  if (std::exchange(exit_, exit) == exit) return;
  if (exit == Exit::staying) {
    handover_ = Handover::not_due;
    std::erase_if(streams_, [this](const auto& stream) {
      return !peers_.greeted(stream.first)->role.archive;
    });
  }
  if (exit != Exit::drained || handover_ != Handover::not_due) return;
  handover_ = Handover::awaited;
  for (auto& [peer, stream] : streams_) {
    stream.due_ms = 0;
    if (stream.retry_from) stream.retry_ms = 0;
  }
}

// Chooses who gets this node's history when it leaves. Members that are likely to last come first:
// archives, then servers with a permanent disk. If one fails or declines, the next is asked as
// well.
void OfferSender::choose_heirs() {
  std::vector<const Peer*> staying;
  for (const auto& [node, peer] : peers_) {
    if (peer.greeted && !peer.role.leaving) staying.push_back(&peer);
  }
  std::ranges::stable_sort(staying, {}, [](const Peer* peer) {
    const NodeRole& role = peer->role;
    return std::tuple(!role.archive, role.ephemeral, !role.is_source());
  });
  bool has_heir = false;
  for (const Peer* peer : staying) {
    const Stream::State state = streams_[peer->node].state;
    if (state == Stream::State::working) return;
    has_heir |= state == Stream::State::failing;
  }
  if (has_heir || staying.empty() || handover_ != Handover::awaited) return;
  handover_ = Handover::done;
  if (store_.table.totals().kept.bytes > 0)
    folder_.env.warn(
        "no other server accepts this server's old versions, so they will be lost with its disk");
}

void OfferSender::tick(Exit exit) {
  follow(exit);
  const std::uint64_t changed_ms = store_.take_unoffered_ms();
  if (store_.policy.days == 0) return;
  if (exit != Exit::staying && handover_ != Handover::done) choose_heirs();
  for (auto& [peer, stream] : streams_) {
    if (changed_ms != kNever) {
      stream.cursor = std::min(stream.cursor, age_position(changed_ms));
      stream.due_ms = std::min(stream.due_ms, folder_.now_ms() + kOfferDelayMs);
    }
    if (!stream.request.is_open()) advance(peer, stream);
  }
}

std::uint64_t OfferSender::next_tick_ms() const {
  std::uint64_t due_ms = kNever;
  for (const auto& [peer, stream] : streams_) {
    if (store_.policy.days == 0 || stream.request.is_open()) continue;
    due_ms = std::min(due_ms, stream.retry_ms);
    if (stream.state != Stream::State::declined) due_ms = std::min(due_ms, stream.due_ms);
  }
  return due_ms;
}

// Offers the next page, if one is due. A page that has failed does not block the later ones. It is
// offered again when there is nothing new to offer.
void OfferSender::advance(const NodeId& peer, Stream& stream) {
  const std::uint64_t now_ms = folder_.now_ms();
  if (now_ms < stream.due_ms || stream.state == Stream::State::declined) {
    if (now_ms < stream.retry_ms) return;
    stream.cursor = std::min(stream.cursor, *std::exchange(stream.retry_from, std::nullopt));
    stream.retry_ms = kNever;
  }
  Page page{stream.cursor};
  HistoryOffer offer = read_page(stream);
  page.is_final = stream.due_ms == kNever && !stream.retry_from;
  page.ends_handover = page.is_final && handover_ == Handover::awaited;
  const bool must_ask =
      (page.is_final && !stream.has_told_reach) || stream.state == Stream::State::declined;
  if (offer.items.empty() && !must_ask) return on_taken(stream, page);
  if (page.is_final) offer.since_ms = retention_.restorable_since_ms().value_or(0);
  stream.request = requests_.ask(
      peer, std::move(offer), kRequestTimeoutMs,
      [this, peer, page](const Result<OfferAnswer>& answer) { on_answer(peer, page, answer); });
}

HistoryOffer OfferSender::read_page(Stream& stream) const {
  HistoryOffer offer{.folder = folder_.id};
  const auto rows = store_.table.oldest(stream.cursor, kOfferRows);
  stream.due_ms = rows.size() < kOfferRows ? kNever : 0;
  Writer encoded;
  for (const HistoryRow& row : rows) {
    if (encoded.data().size() >= kOfferBytes) {
      stream.due_ms = 0;
      break;
    }
    stream.cursor = age_position(row);
    if (!row.is_protected || purges_.covers(row)) continue;
    offer.items.push_back({row, row.stored_ms, row.is_overruled});
    write(encoded, offer.items.back().version);
  }
  return offer;
}

void OfferSender::on_answer(const NodeId& peer, const Page& page,
                            const Result<OfferAnswer>& answer) {
  Stream& stream = streams_.at(peer);
  if (answer && answer->what == OfferAnswer::What::taken) {
    if (stream.state == Stream::State::declined) stream.state = Stream::State::working;
    return on_taken(stream, page);
  }
  const bool is_declined = answer && answer->what == OfferAnswer::What::declined;
  stream.state = is_declined ? Stream::State::declined : Stream::State::failing;
  stream.has_told_reach = false;
  if (!answer) {
    // The offer has timed out, because a message was lost or the peer is still fetching. Repeat it.
    stream.cursor = std::min(stream.cursor, page.start);
    stream.due_ms = 0;
    return;
  }
  if (!stream.retry_from) {
    stream.pause_ms = std::clamp(stream.pause_ms * 2, kMinOfferPauseMs, kMaxOfferPauseMs);
    stream.retry_ms = folder_.now_ms() + stream.pause_ms;
  }
  stream.retry_from = std::min(stream.retry_from.value_or(page.start), page.start);
}

void OfferSender::on_taken(Stream& stream, const Page& page) {
  if (!page.is_final) return;
  stream.state = Stream::State::working;
  stream.pause_ms = 0;
  stream.has_told_reach = true;
  if (page.ends_handover && handover_ == Handover::awaited) handover_ = Handover::done;
}

void OfferSender::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "OfferSender");
  for (const auto& [peer, stream] : streams_) {
    expect(peers_.greeted(peer) != nullptr, "only connected peers have a stream");
    expect(stream.retry_from.has_value() == (stream.retry_ms != kNever),
           "a page awaits its retry exactly while the retry has a time");
  }
}

}  // namespace syncline::core
