#include "node/replica/observer/copied_paths.h"

#include "protocol/rule.h"

namespace syncline::core {

// A directory whose attributes were guessed (Publisher::publish_parents()) has no fingerprint
// either.
static bool is_unverified_copy(const FolderScope& folder, const PathEntry& entry) {
  return shows_version(entry) && !entry.disk->state.fingerprint.is_known() &&
         entry.disk->state != DiskState{implicit_directory(), {}} && folder.was_never_scanned();
}

void verify_copied_path(FolderScope& folder, PathObservation& observation) {
  PathEntry& entry = observation.entry;
  if (!observation.is_present() || !is_unverified_copy(folder, entry)) return;
  const Content version = entry.disk->state.content;
  const DiskState& found = observation.seen.disk;
  // The kind was the same when the folder was opened, so an application has changed it since.
  if (found.content == version || found.content.kind != version.kind) return;
  if (RULE(copy_gets_its_attributes_back,
           !observation.is_directory() && same_data(version, found.content))) {
    entry = folder.paths.show_placeholder(observation.path(), found);
  } else if (RULE(flawed_copy_is_no_edit, found.content.mtime_ns <= version.mtime_ns)) {
    // For example, bit rot on the old disk changes the bytes, but not the mtime.
    entry = folder.paths.vacate(observation.path());
  }
}

}  // namespace syncline::core
