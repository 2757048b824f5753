#pragma once
#include <functional>
#include <map>
#include <set>

#include "node/replica/base/priority_of.h"
#include "node/replica/contents/delta_cache.h"
#include "node/replica/contents/fair_queue.h"
#include "node/replica/contents/partners.h"
#include "node/replica/contents/staging_locks.h"
#include "node/replica/contents/wants.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// The outcome of a FetchRequest.
struct FetchResult {
  bool ok = false;
  // Set for a delta, and for contents that fit into one piece. Larger contents have been written to
  // the disk instead, see FetchPurpose.
  std::optional<SharedBytes> bytes{};
  bool is_delta = false;
  std::shared_ptr<const Signature> signature{};
  std::optional<Error> disk_error{};
  bool denied_by_all = false;     // every member has said that it lacks the content
  bool denied_by_linked = false;  // every connected member has said so
  // Every connected member has either denied having the content, or has answered "not now".
  bool answered_by_linked = false;
};

// Decides where large contents end up. Those that are to go into the synced folder stay in the
// *staging* directory, where downloads are assembled. The others are moved to the directory for the
// losing versions of conflicts (see KeptVersions).
enum class FetchPurpose : std::uint8_t { apply, conflict, history };

// Describes the contents that Fetcher::start() is to download.
struct FetchRequest {
  std::string path;  // where peers will probably find the content
  Hash128 hash;
  std::uint64_t size = 0;
  Hash128 delta_base{};  // if not zero, first try to get a delta against these contents
  // Peers that probably have this version are asked first. If it is zero, a peer is chosen at
  // random.
  Dot version{};
  Priority priority = Priority::bulk;  // raised if a user's request is waiting for the file
  TransferKind kind = TransferKind::rest;
  FetchPurpose purpose = FetchPurpose::apply;
  SignatureFor signature_for = SignatureFor::nothing;  // for FetchResult::signature
  NodeId first_source{};  // if not zero, this peer has the contents and is asked first
  // Called after start() has returned, unless the fetch is cancelled.
  std::function<void(const FetchResult&)> done{};
};

// Downloads file contents for one folder, trying one peer after the other. Contents are requested
// in *pieces* of up to limits::range_bytes. Only a limited number of bytes may be outstanding at
// each peer (its *credit*, see Wants), so the fetches queue for it: first those that a user's
// request is waiting for, then fresh changes, whose directories take turns, then the older changes
// that this node has missed.
//
// One attempt at a large file is *shared* with its other receivers: it also takes the pieces
// that they offer (see Partners and SharePlan). It never waits for those. It stays in the queue of
// its peer, the *source*, until it has every piece, and only the order of its requests changes.
class Fetcher {
 public:
  Fetcher(FolderScope& folder, const Peers& peers, Wants& wants, const StagingLocks& locks,
          Partners& partners)
      : folder_(folder), peers_(peers), wants_(wants), locks_(locks), partners_(partners) {}

  // Returns false if the content is being fetched already.
  bool start(FetchRequest request);
  // Returns the request that fetches the content, or null.
  const FetchRequest* find(const Hash128& hash) const;
  void cancel(const Hash128& hash);
  void cancel_all();
  // Moves the fetch of these contents, if there is one, to the front of its queue. Call this when a
  // user's request is waiting for the file.
  void expedite(const Hash128& hash);
  // Removes the content's staging file, unless something still needs it.
  void drop_staged(const Hash128& hash);
  // Returns how many bytes from the start of the content are in staging.
  std::uint64_t staged_bytes(const Hash128& hash) const;

  // Counts the fetches of the content that ended with denied_by_all.
  unsigned denials(const Hash128& hash) const;
  // Forgets who has denied having the content.
  void forget_denials(const Hash128& hash);

  // `piece` is null if the peer has answered Unavailable.
  void on_answer(const NodeId& peer, const Wants::Outstanding& want, const Piece* piece);
  void on_have(const NodeId& peer, const Have& have);
  // Asks the peers for as much as their credit allows. Call this after each event that the replica
  // has handled.
  void ask();
  void on_link_up();
  void on_link_down(const NodeId& peer);
  void tick();

  bool idle() const { return fetches_.empty(); }
  bool is_fetching_for_conflicts() const;
  void append_to(std::vector<TransferView>& views) const;

  void check_invariants(InvariantReport& report) const;

 private:
  // Where a fetch waits. The rank is a counter, so that fetches keep their order.
  struct Place {
    Priority priority = Priority::bulk;
    std::uint64_t rank = 0;
    PieceClaim claim = PieceClaim::own;  // of its next piece, when it was put there
  };
  using Queues = std::map<Priority, FairQueue>;  // none is empty

  // The state of one download.
  struct Fetch {
    enum class Phase : std::uint8_t { resuming, receiving, verifying };

    FetchRequest request;
    // A unique number, so that the disk jobs of an earlier fetch of the same hash are ignored.
    std::uint64_t serial = 0;
    Phase phase = Phase::receiving;
    Priority priority = Priority::bulk;
    NodeId peer{};                 // the peer that is being asked, or zero if there is none
    std::optional<Place> place{};  // set exactly while the fetch is in `queues_[peer]`
    std::set<NodeId> tried{}, denied{}, postponed{};
    std::uint64_t total = 0;      // bytes of the content or of the delta
    std::uint64_t asked = 0;      // everything before this offset has been requested
    std::uint64_t written = 0;    // everything before this offset is in the staging file
    std::size_t unanswered = 0;   // requests to `peer`
    std::uint64_t last_want = 0;  // the id of the latest request
    std::uint64_t unwritten = 0;  // bytes in `arrived` and `writing`
    // Received pieces, by offset, that wait for the running write job to end.
    std::map<std::uint64_t, SharedBytes> arrived{};
    std::vector<std::uint64_t> writing{};  // the offsets of the pieces in the running write job
    // the offsets of pieces that were written beyond `written`
    std::set<std::uint64_t> beyond_gap{};
    Bytes delta{};
    std::uint64_t progress_ms = 0;
    std::optional<SharePlan> plan{};  // set while the fetch is shared
    bool was_shared = false;          // only one attempt is
    bool has_partners_bytes = false;  // not all of the staging file has come from `peer`

    bool is_delta() const { return !request.delta_base.is_zero(); }
    bool is_bulk() const { return !is_delta() && request.size > limits::range_bytes; }
    bool can_ask() const;
    std::uint64_t window_end() const;
    std::uint32_t piece_bytes(std::uint64_t offset) const;
    bool has(std::uint64_t offset) const;
    void mark_asked(std::uint64_t offset);
    std::string path_for_turns(Priority queue) const;
  };

  template <class Outcome>
  void start_job(const Fetch& fetch, Priority priority, Jobs::Work work,
                 void (Fetcher::*done)(Fetch&, const Outcome&));
  template <class Predicate>
  void fail_over_where(Predicate holds);
  void choose_peer(Fetch& fetch);
  void resume(Fetch& fetch);
  void enqueue(Fetch& fetch);
  void dequeue(Fetch& fetch);
  std::size_t count_queued(const NodeId& peer) const;
  std::uint64_t step_bytes(const Peer& peer) const;
  PieceChoice choose_pieces(const Fetch& fetch, std::uint64_t bytes) const;
  bool has_capacity(const Peer& peer, std::uint64_t bytes, bool urgent) const;
  std::uint64_t request_piece(const Fetch& fetch, const NodeId& peer, std::uint64_t offset,
                              bool urgent);
  bool take_turn(Fetch& fetch, const Peer& peer);
  bool has_timed_out(const Fetch& fetch) const;
  void take_piece(Fetch& fetch, const Wants::Outstanding& want, const Piece& piece);
  bool store(Fetch& fetch, std::uint64_t offset, const SharedBytes& bytes);
  void write_arrived(Fetch& fetch);
  void on_resumed(Fetch& fetch, const StageProgress& progress);
  void on_disk_error(Fetch& fetch, const Error& error);
  void on_written(Fetch& fetch, const Result<Staged>& result);
  void on_verified(Fetch& fetch, const Result<Staged>& result);
  void proceed(Fetch& fetch);
  void fail_over(Fetch& fetch);
  void cancel_wants(Fetch& fetch);
  void finish(Fetch& fetch, FetchResult result);

  // In fetcher_sharing.cpp.
  void skip_serials(const FetchRequest& request);
  void start_sharing(Fetch& fetch);
  void stop_sharing(Fetch& fetch);
  void on_shares_changed();
  void forget_offers_of(const NodeId& peer);
  void forget_partner(const NodeId& peer);
  void ask_partners();
  bool take_offers(Fetch& fetch);
  void on_partner_answer(Fetch& fetch, const NodeId& partner, const Wants::Outstanding& want,
                         const Piece* piece);
  void offer_written(Fetch& fetch, const std::vector<std::uint64_t>& offsets);
  std::size_t check_sharing(const InvariantCheck& expect) const;

  FolderScope& folder_;
  const Peers& peers_;
  Wants& wants_;
  const StagingLocks& locks_;
  Partners& partners_;
  Offers offers_;
  std::map<Hash128, Fetch> fetches_;
  std::map<std::uint64_t, Fetch*> shared_;  // the fetches with a plan, by their serial
  std::map<NodeId, Queues> queues_;         // the fetches that have more to ask for
  std::uint64_t unwritten_ = 0;             // the sum of Fetch::unwritten over all fetches
  bool may_take_offers_ = false;            // spares most events the search in ask_partners()
  std::map<Hash128, unsigned> denials_;
  std::uint64_t last_serial_ = 0, next_timeouts_ms_ = 0;
  std::uint64_t last_written_ms_ = 0;  // the wall time of the newest fresh change that was fetched
};

}  // namespace syncline::core
