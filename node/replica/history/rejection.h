#pragma once
#include "node/replica/history/bursts.h"
#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Chooses the versions for a *reject*, which undoes the mass change of one server (the *writer*),
// and nothing else. It walks through the versions of each path from the newest to the oldest.
class Rejection {
 public:
  Rejection(const FolderScope& folder, const HistoryOrder& order, HistoryView& view)
      : folder_(folder), order_(order), view_(view) {}

  bool is_writer(const ActorId& actor) const {
    return folder_.ledger.members.node_of(actor) == order_.writer;
  }
  // Call this with every version.
  void note(const FoundVersion& version);
  // Returns whether the version is a better choice than `choice`, which is one of the path's newer
  // versions. Withdraws that choice if the path is to be left alone.
  bool prefers(const FoundVersion& version, std::optional<FoundVersion>& choice);
  // Call this after the last version of a path. It may change the choice.
  void end_path(std::optional<FoundVersion>& choice);
  // Reports, once for each path, that a version which the writer replaced will not be restored.
  void spare(const Record& version, const char* why);
  // Call this after the last path.
  void finish() {
    damage_.find_mass_change({order_.at_ms, std::max(order_.at_ms, order_.noticed_ms)}, view_);
  }

 private:
  // What the versions of the current path have shown so far.
  struct Trail {
    // `open`: all changes so far may be undone. `foreign`: another server has changed the path
    // later, so older changes stay. `deleted`: so they do after a deletion that is no part of the
    // mass change. `closed`: there is nothing more to undo or report.
    enum class State { open, foreign, deleted, closed };
    State state = State::open;
    bool has_past = false;
    bool has_damage = false;  // a change that is a part of the mass change is being undone
    std::optional<Record> successor{};  // the version that replaced the one to be visited next
    std::uint64_t last_change_ms = 0;   // by the writer
    // The path is an *addition* if the writer has created it after the start of the mass change,
    // and only restores have changed it besides.
    std::uint64_t created_ms = kNever;
    bool may_be_addition = true;
    std::optional<FoundVersion> restored{};  // the live version, if a restore has written it
  };
  bool undoes_successor(const FoundVersion& version, std::optional<FoundVersion>& choice);
  bool is_of_mass_change(std::uint64_t ms) const {
    return ms <= order_.until_ms && !order_.pauses.contains(ms);
  }
  bool leaves_single_change(const FoundVersion& version, std::optional<FoundVersion>& choice);
  void note_damage(const FoundVersion& version);

  const FolderScope& folder_;
  const HistoryOrder& order_;
  HistoryView& view_;
  Trail trail_;
  Bursts damage_;  // the writer's changes of the files that are older than the mass change
};

}  // namespace syncline::core
