#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/folders/folders.h"
#include "node/daemon/folders/unset_owners.h"
#include "node/daemon/monitoring/activity.h"
#include "node/daemon/monitoring/conflict_survey.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// A problem that concerns no path. An empty text says that there is none.
struct NodeProblem {
  ProblemKind kind;
  std::string text;
  std::string folder{};  // empty for the whole node
};

// Builds the reply to `syncline status`. Only reads the other parts.
class StatusReporter {
 public:
  StatusReporter(const Home& home, const ReplicaDriver& driver, const Members& members,
                 const Folders& folders, const Links& links, const Activity& activity,
                 const UnsetOwners& owners)
      : home_(home),
        driver_(driver),
        members_(members),
        folders_(folders),
        links_(links),
        activity_(activity),
        owners_(owners) {}

  // `http` is the HOST:PORT bound. Transfer rates are measured from one call to the next.
  // `problems` are those of other parts; empty ones do not count. Without `thorough` the report is
  // cheap: it lacks the held paths, and takes what needs the disk from the last thorough one.
  StatusReply report(const ReadyReply& ready, std::string http,
                     const std::vector<NodeProblem>& problems, bool thorough);

 private:
  struct Rate {
    std::uint64_t done = 0, bytes_s = 0;
    double seconds = 0;  // that `bytes_s` is the average of
    Clock::time_point at = Clock::now();
    void update(std::uint64_t now_done);
  };
  FolderStatus folder_status(const LocalFolder& local, bool thorough) const;
  std::vector<NodeProblem> member_problems() const;
  std::string down_reason(const PeerStatus& peer) const;
  void describe(PeerStatus& peer) const;
  void hide_names(std::vector<ProblemStatus>& problems) const;
  bool is_offered(FolderId folder) const;
  void add_peers(StatusReply& s) const;
  void add_conflict_findings(StatusReply& s);
  void add_transfers(StatusReply& s);
  void add_folder_problems(StatusReply& s, LocalFolder& folder, bool thorough);
  void add_problems(StatusReply& s, const std::vector<NodeProblem>& others, bool thorough);

  const Home& home_;
  const ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  const Activity& activity_;
  const UnsetOwners& owners_;
  const Clock::time_point started_ = Clock::now();
  std::map<PathKey, Rate> rates_;
  std::map<FolderId, std::string> owner_warnings_;
  std::map<FolderId, ConflictSurvey> conflict_surveys_;
};

}  // namespace syncline
