#pragma once
#include "node/replica/observer/crash_recovery.h"
#include "node/replica/observer/power_loss.h"

namespace syncline::core {

// Turns an application's changes into versions: decides their dates, and which earlier versions
// their writer had seen. In a receive-only folder, it only records the changes in the index.
class Publisher {
 public:
  Publisher(FolderScope& folder, CrashRecovery& crash, PowerLoss& power_loss)
      : folder_(folder), crash_(crash), power_loss_(power_loss) {}

  // Publishes a file, link or directory.
  void publish(const PathObservation& observation,
               std::optional<Entries::Attachment> attachment = {});
  // Publishes the removal of one path that `entry` has on disk. `interrupted` is the timestamp of a
  // version that the node was applying there when it crashed; the removal is dated after it.
  void remove(const std::string& path, const PathEntry& entry, const RemovalTime& time,
              std::optional<Hlc> interrupted = {});
  // Publishes the removal of the observed path. If that was a directory, the removal of its entries
  // must have been published before (see DirectoryRemovals).
  void remove(const PathObservation& observation);

  // Returns when the application removed what the observation has found missing or replaced.
  RemovalTime removal_time(const PathObservation& observation) const;

  // Has something removed from the disk that belongs to no version, by writing a tombstone (the
  // record of a deletion) that loses to every real version.
  void discard(const std::string& path, const PathEntry& entry);
  // Has the directory removed if the node created it only as the parent of other paths, and none of
  // those exists any more.
  void discard_if_unused(const std::string& directory);
  void keep_signature(const PathObservation& observation);

 private:
  bool keeps_rules_local(const PathObservation& observation);
  Draft draft_of(const PathObservation& observation) const;
  std::optional<std::uint64_t> written_ms(const PathObservation& observation,
                                          bool is_preexisting) const;
  void fetch_again(const std::string& path, const PathEntry& entry);
  void publish_parents(const std::string& child);
  void hold_unpublished(const PathObservation& observation);

  FolderScope& folder_;
  CrashRecovery& crash_;
  PowerLoss& power_loss_;
};

}  // namespace syncline::core
