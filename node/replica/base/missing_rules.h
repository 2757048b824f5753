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

// Returns IgnoreSources::own for an ignore file with this content.
inline Hash128 source_of_rules(const Content& file) {
  return file.kind == Kind::file && file.size > 0 ? file.hash : Hash128{};
}

}  // namespace syncline::core
