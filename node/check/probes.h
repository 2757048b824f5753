#pragma once
#include "node/check/disk_check.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Runs every experiment in the empty directory `root`, which `fs` has open. Afterwards removes
// the entries that it has made, by their names, and nothing else.
std::vector<CheckDiagnostic> run_probes(FileSystem& fs, const std::string& root);

}  // namespace syncline
