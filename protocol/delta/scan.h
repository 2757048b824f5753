#pragma once
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/delta/index.h"
#include "protocol/delta/signature_weak.h"
#include "protocol/delta/source.h"

namespace syncline {

// One range of the target. `offset` refers to the base for a copy, and to the target for a literal.
struct DeltaOp {
  enum class Kind : std::uint8_t { copy, literal };
  Kind kind = Kind::literal;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  bool operator==(const DeltaOp&) const = default;
};

// Appends `op`, or extends the last operation if the two are contiguous.
void append(std::vector<DeltaOp>& ops, const DeltaOp& op);

// Finds blocks of the base in one segment of the target. While the target follows the base, a block
// costs one strong hash. In a gap, the weak sum rolls byte by byte until a block matches. Not
// thread-safe.
class DeltaScanner {
 public:
  // `own` is the target's signature, or null. All arguments must outlive the scanner.
  DeltaScanner(const Signature& base, const HashKey& key, const BlockIndex& index,
               const DeltaSource& target, const Signature* own = nullptr);

  // Returns operations that cover [begin, end) of the target, and less than two blocks beyond it.
  // `next` is the block expected at `begin`, or base.blocks() for none. Fails if a read fails.
  Result<std::vector<DeltaOp>> scan(std::uint64_t begin, std::uint64_t end, std::uint64_t next);

  // Return `begin` and `next` for a scan that continues the last one.
  std::uint64_t position() const { return at_; }
  std::uint64_t next() const { return next_; }
  // Returns how often a weak sum matched but the strong hash did not.
  std::uint64_t false_alarms() const { return false_alarms_; }

 private:
  bool matches(std::uint64_t at, std::uint64_t block);
  void take(std::uint64_t block);
  void skip(std::uint64_t bytes);
  void gap();
  bool gap_round(WeakSum& sum, bool& rolling);
  void tail();
  std::optional<std::uint32_t> roll(const char* window, std::uint64_t count, WeakSum& sum,
                                    std::uint64_t& rolled);
  std::optional<std::uint32_t> confirm(const char* window, std::uint32_t weak);

  const Signature& base_;
  const HashKey& key_;
  const BlockIndex& index_;
  const DeltaSource& target_;
  const Signature* const own_;
  SourceWindow window_;
  const std::uint64_t block_bytes_;
  std::uint64_t at_ = 0, end_ = 0, next_ = 0;
  std::uint64_t false_alarms_ = 0, rolled_bytes_ = 0;
  std::vector<DeltaOp> ops_;
};

}  // namespace syncline
