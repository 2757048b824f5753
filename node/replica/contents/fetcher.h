#pragma once
#include <functional>
#include <map>
#include <set>

#include "node/replica/contents/delta_cache.h"
#include "node/replica/contents/staging_locks.h"
#include "node/replica/contents/wants.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

struct FetchResult {
  bool ok = false;
  // A delta, or a content that fits one piece. Larger contents are on the disk.
  std::optional<SharedBytes> bytes{};
  bool is_delta = false;
  std::shared_ptr<const Signature> signature{};
  std::optional<Error> disk_error{};
  bool denied_by_all = false;     // every member has said that it lacks the content
  bool denied_by_linked = false;  // every linked member has
};

// A large content stays in staging for an apply. For the others it goes to the kept versions.
enum class FetchPurpose : std::uint8_t { apply, conflict, history };

struct FetchRequest {
  std::string path;  // where peers will probably find the content
  Hash128 hash;
  std::uint64_t size = 0;
  Hash128 delta_base{};  // not zero: try a delta first
  Dot version{};         // peers that have this version's bytes are asked first; zero: any
  Priority priority = Priority::bulk;  // unless a reader waits
  FetchPurpose purpose = FetchPurpose::apply;
  NodeId first_source{};  // not zero: this peer has said that it has the content
  std::function<void(const FetchResult&)> done{};  // called in a later step, unless cancelled
};

// Pulls the contents of one folder from the peers, trying one peer after the other. The fetches
// from one peer queue for that peer's credit: first those that a reader waits for, then fresh
// uploads, then the backlog.
class Fetcher {
 public:
  Fetcher(FolderScope& folder, const Peers& peers, Wants& wants, const StagingLocks& locks)
      : folder_(folder), peers_(peers), wants_(wants), locks_(locks) {}

  // Returns false if the content is being fetched already.
  bool start(FetchRequest request);
  // Returns the request that fetches the content, or null.
  const FetchRequest* find(const Hash128& hash) const;
  void cancel(const Hash128& hash);
  void cancel_all();
  // Moves the content's fetch, if there is one, to the front: a reader waits for it.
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
  // Asks the peers for as much as their credit allows. Call at the end of each step.
  void ask();
  void on_link_up();
  void on_link_down(const NodeId& peer);
  void tick();

  bool idle() const { return fetches_.empty(); }
  bool is_fetching_for_conflicts() const;
  void append_to(std::vector<TransferView>& views) const;

 private:
  using Place = std::pair<Priority, std::uint64_t>;  // the number ascends with time
  using Queue = std::map<Place, Hash128>;

  struct Fetch {
    enum class Phase : std::uint8_t { resuming, receiving, verifying };

    FetchRequest request;
    std::uint64_t serial = 0;  // tells this fetch's jobs from those of an earlier one
    Phase phase = Phase::receiving;
    Priority priority = Priority::bulk;
    NodeId peer{};                 // being asked
    std::optional<Place> place{};  // in the queue for `peer`
    std::set<NodeId> tried{}, denied{};
    std::uint64_t total = 0;    // bytes of the content or of the delta
    std::uint64_t asked = 0;    // bytes from the start
    std::uint64_t written = 0;  // bytes from the start, without a gap
    std::size_t unanswered = 0;
    std::uint64_t last_want = 0;                     // the id of the latest request
    std::uint64_t unwritten = 0;                     // bytes in `arrived` and `writing`
    std::map<std::uint64_t, SharedBytes> arrived{};  // by offset; they wait for `writing`
    std::vector<std::uint64_t> writing{};            // offsets
    std::set<std::uint64_t> beyond_gap{};            // offsets of written pieces
    Bytes delta{};
    std::uint64_t progress_ms = 0;

    bool is_delta() const { return !request.delta_base.is_zero(); }
    bool is_bulk() const { return !is_delta() && request.size > limits::range_bytes; }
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
  bool take_turn(Fetch& fetch, const Peer& peer);
  bool has_timed_out(const Fetch& fetch) const;
  void take_piece(Fetch& fetch, const Wants::Outstanding& want, const Piece& piece);
  void write_arrived(Fetch& fetch);
  void on_resumed(Fetch& fetch, const StageProgress& progress);
  void on_written(Fetch& fetch, const Result<Staged>& result);
  void on_verified(Fetch& fetch, const Result<Staged>& result);
  void proceed(Fetch& fetch);
  void fail_over(Fetch& fetch);
  void cancel_wants(Fetch& fetch);
  void finish(Fetch& fetch, FetchResult result);

  FolderScope& folder_;
  const Peers& peers_;
  Wants& wants_;
  const StagingLocks& locks_;
  std::map<Hash128, Fetch> fetches_;
  std::map<NodeId, Queue> queues_;  // the fetches that have more to ask for
  std::uint64_t unwritten_ = 0;     // bytes, of all fetches
  std::map<Hash128, unsigned> denials_;
  std::uint64_t last_serial_ = 0, next_timeouts_ms_ = 0;
};

}  // namespace syncline::core
