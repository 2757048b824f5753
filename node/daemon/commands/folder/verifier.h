#pragma once
#include <atomic>

#include "node/daemon/commands/runs/runs.h"
#include "node/daemon/folders/unset_owners.h"
#include "node/folder/verify_file.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// Carries out `syncline verify`: scans for changes that the watcher has missed, rereads every file
// at low priority and compares it with the index. Then finds out whether the other members have the
// same files. A repair first copies each damaged file aside, because the damage may be
// an edit that has left the file's times alone.
//
// A run stops reading when no client asks for it any more, and the next run replaces it. Until then
// its client can continue it, so that a client which was merely late does not lose hours of work.
class Verifier final : public CommandRun {
 public:
  static constexpr bool kIsExclusive = true;

  Verifier(const CommandContext& context, const VerifyRequest& request, const UnsetOwners& owners)
      : CommandRun(context), request_(request), owners_(owners) {}

  Status take(const VerifyRequest& request) const;

 private:
  struct Damage {
    PathKey key;
    DiskState known;
    std::optional<Hash128> found;  // nullopt for the losing version of a conflict
  };
  // The work on one file.
  struct Job {
    std::uint64_t bytes = 0;
    std::function<Async<Status>()> start;
  };
  AsyncReply carry_out() override;
  ControlReply progress() override;
  bool has_news() const override { return has_unseen_plan_; }

  Async<Status> await_while_watched(std::function<bool()> is_met);
  Async<Status> run_jobs();
  bool is_scanning(FolderId folder, bool is_late) const;
  Result<std::shared_ptr<OpenFolder>> open(FolderId folder) const;
  Async<Status> read_folder(FolderId folder);
  Async<Status> read_file(PathKey key);
  Async<Status> read_loser(Record loser);
  void take_file(const PathKey& key, const DiskState& known, const Observation& seen);
  void add_damage(Damage damage);
  Async<Status> repair(Damage damage);
  bool is_repaired();
  void list(std::vector<std::string>& paths, const PathKey& key) const;
  void list_unreplicated(const LocalFolder& folder);
  // In agreement.cpp.
  Async<bool> compare(const std::vector<FolderId>& folders);
  bool has_declined(const NodeId& member, FolderId folder) const;
  bool has_settled(const NodeId& member) const;
  void add_own_gaps();
  void add_members();

  const VerifyRequest request_;
  const UnsetOwners& owners_;
  const HashKey hash_key_{home_.cluster.hash_key};
  VerifyReply reply_;
  WaitGroup waits_ = new_waits();  // one for each folder
  std::deque<Job> jobs_;
  std::vector<Damage> damages_;  // to repair; at most kMaxRepairs
  std::set<PathKey> repairing_;
  std::multiset<std::pair<FolderId, Hash128>> repairing_kept_;
  std::atomic<bool> is_abandoned_ = false;  // no client has asked lately; the workers read this too
  // A run is interrupted within a file only once, or a client that pauses between its requests
  // would never get past a large file.
  bool was_interrupted_ = false;
  bool has_unseen_plan_ = false;  // no client has got VerifyReply::replacing yet
};

}  // namespace syncline
