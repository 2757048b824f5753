#pragma once
#include <list>

#include "node/daemon/commands/explain/explainer.h"
#include "node/replica/runs/wait_group.h"
#include "protocol/control/recovery.h"

namespace syncline {

// Finds out whether the result of a recovery command is on the disk of every server, by the wait
// behind `syncline wait --strict`. It waits for as long as a server advances, but not for one that
// needs an administrator. Servers that have declined the folder do not count. Loop thread.
class Arrivals {
 public:
  struct Missing {
    std::string path;  // "" for the whole folder
    ServerState server;
  };
  // Gets an empty list if all is well. A server may occur with several paths.
  using Done = std::function<void(std::vector<Missing>)>;

  Arrivals(ReplicaDriver& driver, const Members& members, const Folders& folders,
           const Links& links, Explainer& explainer, std::function<StatusReply()> status)
      : driver_(driver),
        members_(members),
        folders_(folders),
        links_(links),
        explainer_(explainer),
        status_(std::move(status)) {}

  // Calls `done` exactly once, from poll(). A directory, and "", stand for all below them.
  void await(FolderId folder, const std::vector<std::string>& paths, Done done);
  // Returns the servers that would not take a change of the folder now, for a plan.
  std::vector<ServerState> servers_in_trouble(FolderId folder) const;
  void poll();  // call every turn

 private:
  struct Check {
    FolderId folder = 0;
    std::vector<std::string> paths;
    Done done;
    std::optional<WaitGroup> waits{};
    // About the first unconfirmed path. Shared, because the answer may outlive the check.
    std::shared_ptr<ExplainReply> explanation = std::make_shared<ExplainReply>();
    std::map<std::string, std::uint64_t> least_left{};  // by what is counted
    Clock::time_point began = Clock::now(), advanced = began, next_inspection{};
    bool were_waits_over = false;

    void note_left(const std::string& what, std::uint64_t left);
  };
  std::optional<std::vector<Missing>> advance(Check& check);
  void note_progress(Check& check, const StatusReply& status);
  bool add_unconfirmed(Check& check, std::vector<Missing>& missing) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  Explainer& explainer_;
  const std::function<StatusReply()> status_;
  std::list<Check> checks_;
};

// Returns each server once, with its first reason.
std::vector<ServerState> servers_of(const std::vector<Arrivals::Missing>& missing);

}  // namespace syncline
