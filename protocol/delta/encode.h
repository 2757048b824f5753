#pragma once
#include <memory>
#include <vector>

#include "protocol/codec.h"
#include "protocol/delta/delta.h"
#include "protocol/delta/scan.h"

namespace syncline {

inline constexpr BytesView kDeltaMagic{"SLD\x02", 4};
// The bounds of the zstd window for literals, as powers of two.
inline constexpr int kDeltaWindowLogMax = 24, kDeltaWindowLogMin = 21;
// By how many bytes a compressed literal may exceed its raw size. This happens because compression
// is chosen for a whole frame.
inline constexpr std::size_t kPackedExcess = 32;
// The low two bits of the number that begins every operation (PROTOCOL.md); the rest is its length
// in target bytes.
enum class DeltaCode : std::uint8_t { end = 0, copy = 1, literal = 2, literal_zstd = 3 };

// Turns operations into the bytes of a delta. Not thread-safe.
class DeltaEncoder {
 public:
  DeltaEncoder(const DeltaSource& target, const DeltaOptions& options, const DeltaSink& sink);
  ~DeltaEncoder();

  void begin(const DeltaHeader& header) { header_ = header; }
  Status add(const DeltaOp& op);
  Status finish();
  const DeltaStats& stats() const { return stats_; }

 private:
  struct Literals;
  struct Piece {  // a copy, or one chunk of a literal, and its encoding
    DeltaOp op;
    bool packs = false;
    Bytes encoded;
  };
  Piece& next_piece(const DeltaOp& op);
  void encode_copy(Piece& piece);
  Status write_header();
  Status encode_batch(bool last = false);
  Status write(BytesView encoded);
  Status flush();

  const DeltaOptions& options_;
  const DeltaSink& sink_;
  const bool small_;  // its literals are one frame
  std::unique_ptr<Literals> literals_;
  // The first batched_ pieces are in use. The others keep their buffers, to avoid page faults.
  std::vector<Piece> batch_;
  std::size_t batched_ = 0;
  std::size_t batch_literal_bytes_ = 0;
  DeltaHeader header_;
  bool begun_ = false;          // the header is written
  std::uint64_t expected_ = 0;  // base offset at which the next copy is expected
  Bytes out_;
  DeltaStats stats_;
};

}  // namespace syncline
