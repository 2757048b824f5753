#pragma once
#include "node/replica/observer/crash_recovery.h"
#include "node/replica/observer/power_loss.h"

namespace syncline::core {

// What is known of when an application has removed a path. Without either, it has just happened.
struct RemovalTime {
  bool offline = false;                        // see PathObservation::offline
  std::optional<std::uint64_t> reported_ms{};  // see Observation::removed_ms
};

// Turns an application's changes into versions. In a receive-only folder, holds them instead.
class Publisher {
 public:
  Publisher(FolderScope& folder, CrashRecovery& crash, const PowerLoss& power_loss)
      : folder_(folder), crash_(crash), power_loss_(power_loss) {}

  // Publishes a file, link or directory.
  void publish(const PathObservation& observation,
               std::optional<Entries::Attachment> attachment = {});
  // Publishes the removal of one path that `entry` has on disk. See PathObservation::interrupted.
  void remove(const std::string& path, const PathEntry& entry, const RemovalTime& time,
              std::optional<Hlc> interrupted = {});
  // Publishes the removal of everything below a directory.
  void remove_below(const std::string& directory, const RemovalTime& time);
  // Publishes the removal of the observed path, with everything below it.
  void remove_tree(const PathObservation& observation);

  // Has a placeholder removed, by a tombstone that loses to every real version.
  void discard(const std::string& path, const PathEntry& entry);
  // Discards the directory if it is implicit and has nothing left to hold.
  void discard_if_unused(const std::string& directory);
  void keep_signature(const PathObservation& observation);

 private:
  Draft draft_of(const PathObservation& observation) const;
  std::optional<std::uint64_t> written_ms(const PathObservation& observation,
                                          bool brought_along) const;
  void publish_parents(const std::string& child);
  void hold_unpublished(const PathObservation& observation);

  FolderScope& folder_;
  CrashRecovery& crash_;
  const PowerLoss& power_loss_;
};

}  // namespace syncline::core
