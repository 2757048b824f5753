#pragma once
#include "node/replica/history/archive_clock.h"
#include "node/replica/history/purges.h"
#include "node/replica/history/retention.h"
#include "node/replica/history/version_fetcher.h"

namespace syncline::core {

// Takes the protected versions that peers offer into one folder's history, and answers an offer
// when their bytes are here. An offer only adds: it shortens no row, and takes no bytes away.
class OfferReceiver {
 public:
  OfferReceiver(FolderScope& folder, Contents& contents, const ArchiveClock& dates,
                const Purges& purges, Retention& retention);

  // Replaces the peer's open offer.
  void on_offer(const NodeId& peer, HistoryOffer offer);
  void on_link_down(const NodeId& peer);
  // `is_leaving`: what this node took now would go with it.
  void tick(bool is_leaving);
  std::uint64_t next_tick_ms() const;

 private:
  struct Open {
    HistoryOffer offer;  // without the items that are dealt with
    std::uint64_t due_ms = 0, deadline_ms = 0;
    bool is_checking = false;     // a job is finding out what is `missing`
    std::set<Hash128> missing{};  // claimed by rows, but not on the disk
    std::set<Hash128> awaited{};  // being fetched
    bool has_failed = false;
  };
  enum class Step : std::uint8_t {
    done,
    too_early,  // this node has yet to catch up
    no_turn,    // enough fetches from the peer are running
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
  std::map<NodeId, Open> open_;     // of linked peers
  std::set<NodeId> lacking_space_;  // linked peers whose versions have not fitted
};

}  // namespace syncline::core
