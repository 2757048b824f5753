#pragma once
#include "node/daemon/commands/explain/explainer.h"
#include "node/daemon/commands/runs/verdict.h"

namespace syncline {

// Finds out whether the result of a command has reached every server. Loop thread.
class Arrivals : CommandContext {
 public:
  struct Missing {
    std::string path;  // "" for the whole folder
    ServerState server;
  };

  Arrivals(const CommandContext& context, Explainer& explainer, std::function<StatusReply()> status)
      : CommandContext(context), explainer_(explainer), status_(std::move(status)) {}

  // Returns what is not on the disks, by the wait behind `syncline wait --strict`. A directory, and
  // "", stand for all below them. It waits for as long as a server advances, but not for one that
  // needs an administrator. Servers that have declined the folder do not count.
  Async<std::vector<Missing>> await_files(FolderId folder, std::vector<std::string> paths,
                                          std::optional<Clock::duration> timeout = {});
  // Returns the verdict of a decision in these folders that changes no file, such as an approval.
  Async<RecoveryVerdict> await_decision(std::vector<FolderId> folders);
  // For a plan: these add the servers that would not take such a change now.
  void add_servers_in_trouble(RecoveryVerdict& verdict, FolderId folder) const;
  void add_servers_down(RecoveryVerdict& verdict, FolderId folder) const;

 private:
  struct Check {
    FolderId folder = 0;
    std::vector<std::string> paths;
    WaitGroup& waits;
    // About the first unconfirmed path. Shared, because the answer may outlive the check.
    std::shared_ptr<ExplainReply> explanation = std::make_shared<ExplainReply>();
    std::map<std::string, std::uint64_t> least_left{};  // by what is counted
    Clock::time_point began = Clock::now(), advanced = began;

    void note_left(const std::string& what, std::uint64_t left);
  };
  std::optional<std::vector<Missing>> inspect(Check& check, bool is_over, bool is_due);
  void note_progress(Check& check, const StatusReply& status);
  bool add_unconfirmed(Check& check, std::vector<Missing>& missing) const;

  Explainer& explainer_;
  const std::function<StatusReply()> status_;
};

}  // namespace syncline
