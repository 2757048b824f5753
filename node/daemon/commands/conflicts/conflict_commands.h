#pragma once
#include "node/daemon/commands/conflicts/conflict_selection.h"
#include "node/daemon/commands/runs/arrivals.h"

namespace syncline {

// Carries out `syncline conflicts`. Loop thread.
class ConflictCommands : CommandContext {
 public:
  ConflictCommands(const CommandContext& context, Arrivals& arrivals);

  AsyncReply list(ConflictsRequest request);
  AsyncReply show(ConflictShowRequest request);
  AsyncReply diff(ConflictDiffRequest request);        // in conflict_diff.cpp
  AsyncReply restore(ConflictRestoreRequest request);  // in conflict_restore.cpp
  AsyncReply drop(ConflictDropRequest request);        // in conflict_drop.cpp

 private:
  Async<bool> load_ids();
  // These two list the selection. The second is in conflict_search.cpp.
  Async<Status> list_by_path(ConflictSelection& selection, std::size_t limit,
                             ConflictsReply& reply);
  Async<Status> search(ConflictSelection& selection, const ConflictsRequest& request,
                       std::size_t limit, ConflictsReply& reply);
  static ConflictChoice choice_of(const std::string& id, ConflictChoice choice);
  Async<Result<Conflict>> find_one(ConflictChoice choice);
  ConflictEntry entry_of(const Conflict& conflict) const;
  std::string origin_of_conflict(const Conflict& conflict, const ConflictEntry& entry) const;
  ConflictSide side_of(const Record& record) const;
  ConflictShowReply details_of(const Conflict& conflict) const;
  // Returns the dot of the path's live version, or an empty one.
  Dot winner_of(const ConflictKey& key) const;
  // Fails with the reason if the folder is paused or stopped on this server.
  Status check_in_service(FolderId folder) const;

  Async<std::uint64_t> close(const std::vector<ConflictKey>& conflicts);
  // The steps of restore().
  Status write_loser(const Record& loser, const std::string& path, bool dry_run);
  Async<Result<HistoryView>> protect(const Record& loser, const std::string& path, bool dry_run);
  Async<Result<HistoryView>> plan_restore(const ConflictRestoreRequest& request,
                                          const Conflict& conflict, RestoreReply& reply);
  AsyncReply await_restored(FolderId folder, std::uint64_t timeout_ms, RestoreReply reply);

  Arrivals& arrivals_;
  ConflictIds ids_{*this};
};

}  // namespace syncline
