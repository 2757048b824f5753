#pragma once
#include <cstdint>
#include <vector>

#include "protocol/ids.h"

namespace syncline {

// Maps each actor to its highest seq; an absent actor counts as 0. Equal vectors have equal
// encodings. A record's context says what its writer had seen of the path. A node's vector says how
// much of each log the node holds without gaps. It may have hundreds of thousands of entries: an
// operation on two vectors takes at most linear time, and so does raise() with a new actor.
class VersionVector {
 public:
  struct Entry {
    ActorId actor;
    std::uint64_t seq = 0;
    bool operator==(const Entry&) const = default;
  };

  std::uint64_t get(const ActorId& actor) const;
  // Sets the actor's entry to `seq`, unless it is that high already.
  void raise(const ActorId& actor, std::uint64_t seq);
  void raise(const Dot& dot) { raise(dot.actor, dot.seq); }
  void merge(const VersionVector& other);  // the least upper bound
  bool covers(const Dot& dot) const { return get(dot.actor) >= dot.seq; }
  bool covers(const VersionVector& other) const;
  // Returns the first `limit` of the entries that `other` does not cover.
  VersionVector beyond(const VersionVector& other, std::size_t limit = SIZE_MAX) const;
  VersionVector within(const VersionVector& other) const;  // the greatest lower bound

  const std::vector<Entry>& entries() const { return entries_; }
  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  bool operator==(const VersionVector&) const = default;

 private:
  std::vector<Entry> entries_;  // strictly ascending by actor, every seq > 0
};

}  // namespace syncline
