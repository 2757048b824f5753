#pragma once
// A disk may not show all attributes of a version: Windows has no modes, an owner may be unknown
// here, ACLs may be turned off. These functions keep such a difference from passing for a change.
#include "node/replica/observer/crash_recovery.h"
#include "node/replica/observer/first_scan.h"

namespace syncline::core {

// Returns the content of a read that found something, completed from the version that it stems
// from. See inherit_attributes().
Content completed_content(const FolderScope& folder, const CrashRecovery& crash,
                          FirstScan& first_scan, const Observation& seen);

// True if the observation is the live version with other metadata, and the index cannot tell
// whether an application has changed that: after a crash, or in a copied folder. The live version's
// metadata is then applied.
bool lacks_live_metadata(const CrashRecovery& crash, const PathObservation& observation);

}  // namespace syncline::core
