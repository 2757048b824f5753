#pragma once
#include "node/replica/base/entries.h"

namespace syncline::core {

// For the entry of the ignore file: returns the hash of its live version, or zero if that version
// has nothing that this disk lacks.
inline Hash128 hash_of_missing_rules(const PathEntry& entry) {
  if (live_kind(entry) != Kind::file) return {};
  const Content& file = entry.live->content;
  return file.size == 0 || same_bytes(disk_state(entry).content, file) ? Hash128{} : file.hash;
}

// The name for Env::load() of the hash_of_missing_rules() whose rules a send-only folder has
// stored.
inline std::string stored_rules_hash_key(FolderId folder) {
  return "cluster rules hash/" + std::to_string(folder);
}

}  // namespace syncline::core
