#pragma once
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Makes the conflict's losing version the current version of `target`, and resolves the conflict.
// `tree` is null if this node does not have the folder. Errors: see Replica::restore_conflict().
Status restore_conflict(const Index& index, Ledger& ledger, Tree* tree, const Conflict& conflict,
                        const std::string& target, bool dry_run);

}  // namespace syncline::core
