#pragma once
#include "node/replica/peers/requests.h"
#include "node/replica/retention/purges.h"
#include "node/replica/retention/retention.h"

namespace syncline::core {

// How far this node is on its way out of the cluster.
enum class Exit : std::uint8_t {
  staying,
  leaving,
  drained,  // another member has its files
};

// Offers one folder's protected past versions (those that were current for long enough to be kept
// for the whole retention period) to other members. Every connected archive (a member that is
// dedicated to keeping past versions) gets them. If this node is leaving the cluster, so does an
// *heir*, a member that stays. On each new connection all versions are offered, the oldest first
// and a page at a time, and then new ones as they enter the history. OfferReceiver is the other
// side. See PROTOCOL.md, "Offers".
class OfferSender {
 public:
  OfferSender(FolderScope& folder, HistoryStore& store, const Purges& purges,
              const Retention& retention, const Peers& peers, Requests& requests);

  void on_link_up(const Peer& peer);
  void on_link_down(const NodeId& peer) { streams_.erase(peer); }
  // True once another member has this node's files (Exit::drained), and a member that stays has
  // accepted all versions. Also true if there is no history to pass on, or all such members have
  // declined it.
  bool has_handed_over() const { return handover_ == Handover::done || store_.policy.days == 0; }

  void tick(Exit exit);
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  enum class Handover : std::uint8_t { not_due, awaited, done };
  // The offers to one peer.
  struct Stream {
    enum class State : std::uint8_t { working, failing, declined };
    State state = State::working;
    Bytes cursor;              // the age_position() of the last past version that was read
    std::uint64_t due_ms = 0;  // when to read the next page; kNever at the end of the history
    // The cursor of the first page that the peer did not accept. It is set exactly while `retry_ms`
    // is not kNever.
    std::optional<Bytes> retry_from;
    std::uint64_t retry_ms = kNever, pause_ms = 0;
    // True once the peer knows how far back our history is complete (HistoryOffer::since_ms).
    bool has_told_reach = false;
    Request request;
  };
  // Describes a page that has been offered, for the handler of its answer.
  struct Page {
    Bytes start;
    bool is_final = false;  // it is the last page, and the peer has accepted all others
    bool ends_handover = false;
  };

  void follow(Exit exit);
  void choose_heirs();
  void advance(const NodeId& peer, Stream& stream);
  HistoryOffer read_page(Stream& stream) const;
  void on_answer(const NodeId& peer, const Page& page, const Result<OfferAnswer>& answer);
  void on_taken(Stream& stream, const Page& page);

  FolderScope& folder_;
  HistoryStore& store_;
  const Purges& purges_;
  const Retention& retention_;
  const Peers& peers_;
  Requests& requests_;
  std::map<NodeId, Stream> streams_;  // only connected peers have one
  Exit exit_ = Exit::staying;
  Handover handover_ = Handover::not_due;
};

}  // namespace syncline::core
