#pragma once
// An application may write to a file just as an apply replaces it. Folder saves such bytes among
// the kept versions. These functions make a version of them, which has not seen the applied one.
#include "node/replica/contents/kept_versions.h"

namespace syncline::core {

// Publishes a write that ended between an apply's check and its exchange. `before` is what the
// index had on disk until that apply.
void publish_displaced(FolderScope& folder, KeptVersions& kept, const std::string& path,
                       const Content& written, const PathEntry& before);

// Publishes a write that went on after the exchange, through a descriptor opened earlier.
void publish_displaced(FolderScope& folder, KeptVersions& kept, const OrphanedWrite& write);

}  // namespace syncline::core
