#pragma once
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "protocol/content_hash.h"
#include "protocol/delta/delta.h"

namespace syncline {

// Takes the target's bytes in order, in pieces of at most limits::range_bytes; its error ends the
// patch.
using PatchOutput = std::function<Status(BytesView piece)>;
// Returns a buffer of at least one byte for the next read from the base. The buffer must stay valid
// until the output has received it.
using NextBuffer = std::function<std::span<char>()>;

// Applies a delta piece by piece. The delta is untrusted: every length and offset is checked, and
// the output never exceeds the announced size. The output is valid only after finish() has
// succeeded. Not thread-safe.
class DeltaPatcher {
 public:
  // `expected` is what the caller knows from the record; a delta with another header is Error
  // invalid. `key` makes finish() check the target's hash; without it the caller must (it may be
  // hashing anyway, in a SignatureBuilder). The key must outlive the patcher.
  DeltaPatcher(const DeltaHeader& expected, ReadAt base, PatchOutput output, const HashKey* key,
               NextBuffer next_buffer = nullptr);
  ~DeltaPatcher();

  // Consumes the next piece. Fails with Error::invalid for a malformed delta, Error::busy for a
  // base that is too short, or an error of the base or the output. Later calls repeat the error.
  Status update(BytesView piece);
  // Ends the delta. Fails with Error::invalid if it is incomplete or the result has the wrong hash.
  Status finish();

  std::uint64_t written() const { return written_; }

 private:
  enum class State { header, operation, literal, packed, ended };
  Status step(BytesView& piece);
  Status read_header(BytesView& piece);
  Status read_operation(BytesView& piece);
  Status start_operation(std::uint64_t code, std::uint64_t argument);
  Status read_literal(BytesView& piece);
  Status read_packed(BytesView& piece);
  Status copy(std::uint64_t offset, std::uint64_t bytes);
  Status put(BytesView bytes);

  const DeltaHeader expected_;
  const ReadAt base_;
  const PatchOutput output_;
  const NextBuffer next_buffer_;
  std::optional<ContentHasher> hasher_;
  State state_ = State::header;
  Bytes held_;               // an incomplete header, operation or compressed chunk
  std::uint64_t bytes_ = 0;  // target bytes that the current literal still yields
  std::size_t packed_bytes_ = 0;
  std::uint64_t base_at_ = 0;  // base offset at which the next copy is expected
  std::uint64_t written_ = 0;
  struct Unpacker;
  std::unique_ptr<Unpacker> unpacker_;
  Bytes buffer_;
  Status failed_;
};

}  // namespace syncline
