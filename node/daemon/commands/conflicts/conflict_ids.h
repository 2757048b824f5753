#pragma once
#include <map>

#include "node/daemon/commands/runs/command_context.h"

namespace syncline {

// Identifies a conflict in the index.
struct ConflictKey {
  FolderId folder = 0;
  std::string path;
  Dot loser;
  auto operator<=>(const ConflictKey&) const = default;
};
inline ConflictKey key_of_conflict(const Conflict& conflict) {
  return {conflict.loser.folder, conflict.loser.path, conflict.loser.dot};
}

// How many conflicts one step of the event loop reads or closes for a command.
inline constexpr std::size_t kConflictSlice = 256;

// Finds open conflicts by their IDs. An ID is a hash, by which the index cannot look anything up,
// so this table is kept in memory, at about 200 bytes a conflict. Loop thread.
class ConflictIds final : IndexListener, CommandContext {
 public:
  explicit ConflictIds(const CommandContext& context) : CommandContext(context) {}

  // Reads a slice of the conflicts that the index had before. Returns true once all are known,
  // which the other methods require. Call it again before each use, because folders can be added.
  bool load();
  // Returns up to two conflicts of these folders whose IDs begin with `prefix`.
  std::vector<ConflictKey> find(const std::string& prefix,
                                const std::vector<FolderId>& folders) const;
  // Returns when this node learned of the conflict, in ms since the epoch, or 0 if it was earlier
  // than the first load(). Unlike Conflict::detected, this depends on no other server's clock.
  std::uint64_t arrived_ms(const Conflict& conflict) const;

 private:
  struct Loading {
    ConflictKey last{};
    bool is_done = false;
  };
  using IdAndKey = std::pair<std::string, ConflictKey>;

  void on_entry(FolderId, std::string_view, const PathEntry&, const PathEntry&) override {}
  void on_conflict_stored(const Conflict& conflict) override;

  bool is_listening_ = false;
  std::map<FolderId, Loading> loading_;
  std::map<IdAndKey, std::uint64_t> arrived_ms_;
};

}  // namespace syncline
