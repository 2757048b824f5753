#pragma once
#include <atomic>

#include "node/daemon/cluster/links.h"
#include "node/daemon/commands/folder/agreement.h"
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/drivers/pending_replies.h"
#include "node/daemon/folders/folders.h"
#include "node/daemon/folders/unset_owners.h"
#include "node/folder/verify_file.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// Carries out `syncline verify`: scans for changes that the watcher has missed, rereads every file
// at low priority and compares it with the index. Then finds out whether the other members have the
// same files (Agreement). A repair first copies each damaged file aside, because the damage may be
// an edit that has left the file's times alone.
//
// A run stops reading when no client asks for it any more, and the next run replaces it. Until then
// its client can continue it, so that a client which was merely late does not lose hours of work.
class Verifier {
 public:
  Verifier(const Home& home, Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver,
           const Members& members, const Folders& folders, const Links& links,
           const UnsetOwners& owners)
      : hash_key_(home.cluster.hash_key),
        scheduler_(scheduler),
        driver_(driver),
        folders_(folders),
        owners_(owners),
        agreement_(driver, members, folders, links),
        clients_(loop, [this] { poll(); }),
        idle_timer_(scheduler.add_timer([this] { on_idle(); })) {}

  // Starts or joins the one run. Answers when it ends, or at the timeout with the progress so far.
  void verify(const VerifyRequest& request, ControlAnswer answer);
  void poll();  // call every turn

 private:
  enum class Phase : std::uint8_t { scanning, reading, copying, repairing, comparing };
  struct Damage {
    PathKey key;
    DiskState known;
    std::optional<Hash128> found;  // nullopt for the losing version of a conflict
  };
  struct Run {
    VerifyReply reply;
    std::string only_folder;          // its name; empty: all
    std::deque<FolderId> folders;     // still to read, the current one first
    std::string cursor;               // the last path taken from the current folder
    std::deque<std::string> unread;   // paths up to `cursor`; at most kVerifyBatch
    std::vector<Conflict> conflicts;  // losing versions still to read
    bool files_read = false;
    // A run is interrupted within a file only once, or a client that pauses between its requests
    // would never get past a large file.
    bool was_interrupted = false;
    std::size_t reading = 0;     // jobs on the workers
    std::deque<Damage> damages;  // still to copy; at most kMaxRepairs
    std::uint64_t began_ms = 0;  // since 1970; names the directory of the copies
    std::set<PathKey> repairing;
    std::multiset<std::pair<FolderId, Hash128>> repairing_kept;
    Phase phase = Phase::reading;
    Clock::time_point deadline = Clock::time_point::max();  // of the phase
    std::string error;
    // No client has asked lately. The workers read this, too.
    std::shared_ptr<std::atomic<bool>> is_abandoned = std::make_shared<std::atomic<bool>>(false);
  };
  void on_idle();
  bool covers(const LocalFolder& folder) const;
  bool is_scanning();
  void read_more();
  void copy_more();
  void repair(const Damage& damage);
  void list_unreplicated();
  void read_batch(FolderId id, const std::shared_ptr<OpenFolder>& folder);
  void read_files(FolderId id, const std::shared_ptr<OpenFolder>& folder);
  void read_conflicts(const std::shared_ptr<OpenFolder>& folder);
  template <class Read, class Take>
  void on_worker(std::string strand, Read read, Take take);
  void take_file(const PathKey& key, const DiskState& known, const Observation& seen);
  void take_kept(const Record& loser, bool intact);
  void list(std::vector<std::string>& paths, const PathKey& key) const;
  bool is_repaired();
  void begin(Phase phase);

  const HashKey hash_key_;
  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  const UnsetOwners& owners_;
  Agreement agreement_;
  PendingReplies clients_;
  const WorkScheduler::Timer idle_timer_;
  Run run_;  // the latest
  std::uint64_t runs_ = 0;
};

}  // namespace syncline
