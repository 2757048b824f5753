#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/path_observation.h"

namespace syncline::core {

// When a folder has been copied, for example to a new disk, the index keeps the version of each
// path, but without a fingerprint. This checks the first read of such a path against that version,
// and updates the index and `observation.entry`, so that a flaw of the copy is not replicated:
//
// - A file with the version's bytes is that version. Attributes that it has lost are applied again.
// - A file that was written later is an edit of that version.
// - Anything else is treated like a file of a new member, so that a conflict keeps the loser.
//
// It does nothing for other paths. Call it before the observation is compared with the index.
void verify_copied_path(FolderScope& folder, PathObservation& observation);

}  // namespace syncline::core
