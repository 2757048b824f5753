#pragma once
#include "node/daemon/commands/conflicts/conflict_selection.h"
#include "node/daemon/commands/runs/arrivals.h"
#include "node/daemon/drivers/sliced_work.h"

namespace syncline {

// Carries out `syncline conflicts`. Each method calls `answer` once, later. Loop thread.
class ConflictCommands {
 public:
  ConflictCommands(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver,
                   const Members& members, const Folders& folders, const Links& links,
                   Arrivals& arrivals);

  void list(const ConflictsRequest& request, ControlAnswer answer);
  void show(const ConflictShowRequest& request, ControlAnswer answer);
  void diff(const ConflictDiffRequest& request, ControlAnswer answer);
  void restore(const ConflictRestoreRequest& request, ControlAnswer answer);
  void drop(const ConflictDropRequest& request, ControlAnswer answer);

 private:
  class Restore;  // in conflict_restore.cpp
  class Drop;     // in conflict_drop.cpp
  class Search;   // in conflict_search.cpp

  void search(const ConflictsRequest& request, std::size_t limit, ControlAnswer answer);
  void add_totals(const ConflictSelection& selection, ConflictsReply& reply) const;
  static ConflictChoice choice_of(const std::string& id, ConflictChoice choice);
  // Calls `then` with the one conflict of `choice`, or `answer` with an error.
  void find_one(ConflictChoice choice, ControlAnswer answer, std::function<void(Conflict)> then);
  ConflictEntry entry_of(const Conflict& conflict) const;
  std::string origin_of_conflict(const Conflict& conflict, const ConflictEntry& entry) const;
  ConflictSide side_of(const Record& record) const;
  ConflictShowReply details_of(const Conflict& conflict) const;
  // Returns the dot of the path's live version, or an empty one.
  Dot winner_of(const ConflictKey& key) const;
  bool has_history(FolderId folder) const;
  // Fails with the reason if the folder is paused or stopped on this server.
  Status check_in_service(FolderId folder) const;

  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  Arrivals& arrivals_;
  ConflictIds ids_{driver_, folders_};
  SlicedWork work_;
};

}  // namespace syncline
