#pragma once
#include "node/replica/archive/archive_clock.h"
#include "node/replica/archive/version_fetcher.h"
#include "node/replica/retention/purges.h"
#include "node/replica/retention/retention.h"

namespace syncline::core {

// Adds the past versions that peers offer (see OfferSender) to one folder's history. This is how an
// archive (a member that is dedicated to keeping past versions) gets the versions that it has
// missed, and how a member inherits those of a member that leaves. An offer is answered once its
// contents have been fetched. Because the peer may be hostile, an offer can only add: it never
// shortens the retention of a stored version, or removes contents.
class OfferReceiver {
 public:
  OfferReceiver(FolderScope& folder, Contents& contents, const ArchiveClock& dates,
                const Purges& purges, Retention& retention);

  // Starts to work on an offer. It replaces that peer's previous one, if that is still unanswered.
  void on_offer(const NodeId& peer, HistoryOffer offer);
  void on_link_down(const NodeId& peer);
  // If `is_leaving` says that this node is leaving the cluster, all offers are declined, because
  // the versions would be lost with this node.
  void tick(bool is_leaving);
  std::uint64_t next_tick_ms() const;

 private:
  // An offer that has not been answered yet.
  struct Open {
    HistoryOffer offer;  // items are removed from it as they are handled
    std::uint64_t due_ms = 0, deadline_ms = 0;
    bool is_checking = false;     // a disk job is running to determine `missing`
    std::set<Hash128> missing{};  // contents that the history lists, but that are not on the disk
    std::set<Hash128> awaited{};  // the contents that are being fetched for this offer
    bool has_failed = false;
  };
  // The result of trying to accept one offered version.
  enum class Step : std::uint8_t {
    done,
    too_early,  // this node has yet to catch up
    no_turn,    // the limit of concurrent fetches from this peer is reached
    no_space,
  };

  void check_files(const NodeId& peer, Open& open);
  void take_items(const NodeId& peer, Open& open);
  Step take(const NodeId& peer, Open& open, const HistoryOffer::Item& item);
  std::optional<HistoryRow> record(const HistoryOffer::Item& item);
  Step find_bytes(const NodeId& peer, Open& open, const HistoryRow& row);
  void on_fetched(const Hash128& content, const NodeId& source, VersionFetcher::Outcome outcome);
  void answer(const NodeId& peer, const Open& open, OfferAnswer::What what);
  void set_lacks_space(const NodeId& peer, bool lacks);

  FolderScope& folder_;
  HistoryStore& store_;
  const ArchiveClock& dates_;
  const Purges& purges_;
  Retention& retention_;
  VersionFetcher fetcher_;
  std::map<NodeId, Open> open_;     // at most one for each connected peer
  std::set<NodeId> lacking_space_;  // the connected peers whose versions did not fit on the disk
};

}  // namespace syncline::core
