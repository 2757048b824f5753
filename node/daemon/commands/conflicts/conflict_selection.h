#pragma once
#include <set>

#include "node/daemon/commands/conflicts/conflict_ids.h"
#include "protocol/ignore.h"

namespace syncline {

// Finds the open conflicts that a ConflictChoice names, a slice at a time. IDs and the paths of
// files are looked up. Only a directory, a pattern or `all` reads the other conflicts of its
// folder. Loop thread. Must not outlive the constructor's arguments.
class ConflictSelection : CommandContext {
 public:
  enum class Use : std::uint8_t {
    list,  // a name may match nothing, or something in several folders
    drop,  // each name must match, and a path in one folder only
    one,   // like `drop`, but without directories and patterns, and for exactly one conflict
  };
  // Begins after the conflict `after`, in the order of an earlier selection of the same choice.
  ConflictSelection(const CommandContext& context, ConflictIds& ids, ConflictChoice choice, Use use,
                    ConflictKey after = {})
      : CommandContext(context),
        ids_(ids),
        choice_(std::move(choice)),
        use_(use),
        last_(std::move(after)) {}

  // Calls `visit` with each conflict, until that returns false. A name that is unfit for the Use
  // may fail as late as the end, so change nothing before that. Call it once.
  Async<Status> for_each(std::function<bool(const Conflict&)> visit);
  // Returns the folders in which it has looked.
  const std::vector<FolderId>& folders() const { return searched_; }

 private:
  struct Pattern {
    FolderId folder = 0;
    std::optional<IgnoreRules> rules;  // nullopt matches every path
    std::size_t name = 0;
  };
  struct Matches {  // of one name
    std::set<FolderId> folders;
    bool is_path = false;  // a known path, or a pattern
    bool is_pattern = false;
  };

  Result<std::vector<Conflict>> next();
  Status choose_folders();
  Result<std::vector<Target>> targets_of(const std::string& path) const;
  Status resolve(std::size_t name);
  Result<bool> add_group(const Target& target, std::size_t name);
  void add_key(ConflictKey key, std::size_t name);
  bool matches(const Conflict& conflict);
  std::vector<Conflict> read_named();
  std::vector<Conflict> read_all();
  Status check_names() const;
  std::string label_of(std::size_t name) const;
  std::string folders_text(const std::vector<FolderId>& ids) const;

  ConflictIds& ids_;
  const ConflictChoice choice_;
  const Use use_;
  ConflictKey last_;  // the last conflict that was read
  std::vector<FolderId> searched_;
  std::vector<Matches> matches_;  // for the names that are resolved so far
  std::set<ConflictKey> named_;
  std::multimap<std::pair<FolderId, std::string>, std::size_t> directories_;  // to their names
  std::vector<Pattern> patterns_;
  bool is_done_ = false;
};

}  // namespace syncline
