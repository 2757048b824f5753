#pragma once
#include "protocol/record.h"

// Comparisons of Content. Its data are kind, hash, size and target. Every other field is an
// attribute, so nothing here changes when one is added.
namespace syncline {

inline bool same_data(const Content& a, const Content& b) {
  return a.kind == b.kind && a.hash == b.hash && a.size == b.size && a.target == b.target;
}

// Compares all attributes but mtime. The mtime changes as a side effect of other changes, so each
// caller has its own rule for it.
inline bool same_attributes(Content a, const Content& b) {
  a.kind = b.kind;
  a.hash = b.hash;
  a.size = b.size;
  a.target = b.target;
  a.mtime_ns = b.mtime_ns;
  return a == b;
}

inline bool same_but_for_mtime(const Content& a, const Content& b) {
  return same_data(a, b) && same_attributes(a, b);
}

// Returns the content of a directory that a node makes only because something must go into it.
inline Content implicit_directory() { return {.kind = Kind::directory, .mode = 0755}; }

}  // namespace syncline
