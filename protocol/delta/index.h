#pragma once
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/delta/roll.h"
#include "protocol/delta/signature.h"

namespace syncline {

// Finds a full-length block of the base by its sums, in about 16 bytes per block. Equal blocks
// count once. Of many blocks with colliding weak sums the later ones are left out, so crafted input
// costs bandwidth but no time. Immutable; the signature must outlive it.
class BlockIndex {
 public:
  explicit BlockIndex(const Signature& base);

  // Returns a filter that rules out most weak sums. Ask it before has(), which is slower.
  const WeakFilter& filter() const { return filter_; }
  bool has(std::uint32_t weak) const;
  std::optional<std::uint32_t> find(std::uint32_t weak, const Hash128& strong) const;
  bool empty() const { return full_blocks_ == 0; }

 private:
  void insert(std::uint32_t block);
  template <class Wanted>
  std::optional<std::uint32_t> lookup(std::uint32_t weak, const Wanted& wanted) const;
  std::size_t slot_of(std::uint32_t weak) const {
    return static_cast<std::size_t>(std::uint64_t{weak} * slots_.size() >> 32);
  }

  const Signature& base_;
  std::uint32_t full_blocks_;
  WeakFilter filter_;
  struct Slot {  // both in one cache line: most lookups are false alarms of the filter
    std::uint32_t weak = 0;
    std::uint32_t block_plus_1 = 0;  // 0 for none
  };
  std::vector<Slot> slots_;  // open addressing
};

}  // namespace syncline
