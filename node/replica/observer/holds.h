#pragma once
#include <functional>
#include <map>

#include "node/replica/observer/publisher.h"

namespace syncline::core {

// Updates which of a folder's paths are *held* (deliberately not synced, see Held) when the
// folder's ignore rules or its send-only or receive-only mode change.
class Holds {
 public:
  Holds(FolderScope& folder, Publisher& publisher) : folder_(folder), publisher_(publisher) {}

  void on_rules(std::shared_ptr<const IgnoreRules> rules);
  void on_scan_finished();
  // Releases the paths below `path` that could not be created while a file that is not synced was
  // at `path`.
  void release_below(const std::string& path);
  // Discards the local changes at and below `path` in a receive-only folder. Many held paths take
  // further ticks; see idle(). Error::not_found: it is certain at once that there are none.
  Status revert(const std::string& path);

  // Continues the running passes. Returns true when a Sweep has ended that may have released paths.
  bool tick();
  bool idle() const {
    return !sweep_ && held_passes_.empty() && !folder_.ledger.has_open_revivals(folder_.id);
  }

 private:
  // A pass over all entries of the folder, one page per tick. New rules cause two passes. The first
  // holds the paths that are ignored now. The second releases those that no longer are, and has to
  // wait until a scan has shown what is on the disk there.
  struct Sweep {
    std::string cursor;
    bool releases = false;  // true for the second pass
  };
  // A pass over the held paths at and below a directory, one page per tick.
  using Visit = std::function<void(const std::string& path, const PathEntry& entry)>;
  struct HeldPass {
    std::string directory, cursor;
    Visit visit;
  };
  enum class Purpose : std::uint8_t { change_of_mode, release, revert };
  using PassId = std::pair<Purpose, std::string>;

  void begin_pass(PassId id, const std::string& directory, Visit visit);
  bool visit_page(HeldPass& pass);
  std::string rules_key() const { return "ignore/" + std::to_string(folder_.id); }

  FolderScope& folder_;
  Publisher& publisher_;
  std::optional<Sweep> sweep_;
  std::map<PassId, HeldPass> held_passes_;
};

}  // namespace syncline::core
