#pragma once
#include <map>
#include <set>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// A write-ahead log of the changes that the node is about to make in its folders. Each such
// *intent* is committed with the index before its job starts, so that whatever a kill -9 leaves
// behind can be told from an application's work. An intent occupies a numbered *slot* in the
// index's table of named values (Index::meta()), from begin_*() until end_*().
class IntentLog {
 public:
  struct Apply {
    Record target;
    unsigned slot = 0;
  };
  struct Rename {
    std::string from, to;
    unsigned slot = 0;
  };
  // What earlier runs have left unfinished in one folder.
  struct Interrupted {
    std::multimap<std::string, Apply> applies;
    std::vector<Rename> renames;
  };

  // A number of slots of each kind.
  struct Slots {
    std::size_t applies = 0, renames = 0;
  };

  explicit IntentLog(Env& env);

  // Hands over the folder's unfinished intents. The caller has to end each of them.
  Interrupted take_interrupted(FolderId folder) { return std::exchange(interrupted_[folder], {}); }

  // Returns the slot, or nullopt if all are in use. That can only happen after several crashes in a
  // row.
  std::optional<unsigned> begin_apply(const Record& target);
  void end_apply(unsigned slot);
  unsigned begin_rename(FolderId folder, const std::string& from, const std::string& to);
  void end_rename(unsigned slot);

  // `held` counts the slots that all other parts of the core have yet to end.
  void check_invariants(InvariantReport& report, Slots held) const;

 private:
  std::map<unsigned, Bytes> load(std::string_view prefix) const;

  Env& env_;
  std::vector<unsigned> free_apply_slots_;
  std::set<unsigned> used_rename_slots_;
  std::map<FolderId, Interrupted> interrupted_;
};

}  // namespace syncline::core
