#pragma once
#include "node/replica/observer/publisher.h"

namespace syncline::core {

// Keeps the holds of one folder's paths up to date when its ignore rules or its mode change.
class Holds {
 public:
  Holds(FolderScope& folder, Publisher& publisher) : folder_(folder), publisher_(publisher) {}

  void on_rules(std::shared_ptr<const IgnoreRules> rules);
  void on_scan_finished();
  // Releases the paths that a held file at `path` has blocked.
  void release_below(const std::string& path);
  // See Replica::revert().
  Result<std::size_t> revert(const std::string& path);

  // Returns true when a sweep has ended that may have released paths.
  bool tick();
  bool idle() const { return !sweep_; }

 private:
  // A pass over all entries of the folder, a page per tick.
  struct Sweep {
    std::string cursor;
    bool releases = false;  // false until a scan has used the new rules
  };
  template <class Visit>
  void for_each_held_below(const std::string& directory, Visit visit);
  std::string rules_key() const { return "ignore/" + std::to_string(folder_.id); }

  FolderScope& folder_;
  Publisher& publisher_;
  std::optional<Sweep> sweep_;
};

}  // namespace syncline::core
