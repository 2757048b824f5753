#pragma once
#include "node/daemon/folders.h"
#include "node/daemon/links.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// Builds the reply to `syncline status`. Only reads the other parts.
class StatusReporter {
 public:
  StatusReporter(const Home& home, const ReplicaDriver& driver, const Members& members,
                 const Folders& folders, const Links& links)
      : home_(home), driver_(driver), members_(members), folders_(folders), links_(links) {}

  // `http` is the HOST:PORT bound. Transfer rates are measured from one call to the next.
  StatusReply report(const ReadyReply& ready, std::string http, const std::string& sync_problem);

 private:
  struct Rate {
    std::uint64_t done = 0, bytes_s = 0;
    Clock::time_point at;
  };
  FolderStatus folder_status(const LocalFolder& local) const;
  std::vector<std::string> member_problems() const;
  void add_peers(StatusReply& s) const;
  void add_transfers(StatusReply& s);
  void add_problems(StatusReply& s, const std::string& sync_problem) const;

  const Home& home_;
  const ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  const Clock::time_point started_ = Clock::now();
  std::map<PathKey, Rate> rates_;
};

}  // namespace syncline
