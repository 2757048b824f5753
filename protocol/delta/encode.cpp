#include "protocol/delta/encode.h"

#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <bit>
#include <optional>

namespace syncline {
namespace {

// Up to this target size all literals share one zstd frame, so a repeated change is sent once. For
// two versions of a 22 MB tar, that takes 1.08 MB instead of 1.78 MB. Level 10 compresses about 45
// MB/s (EPYC 9005, zstd 1.5.4). For larger targets each batch is a frame of its own at level 1,
// whose 500 MB/s keep up with a fast link.
constexpr std::uint64_t kSmallTargetBytes = 32 << 20;
constexpr int kSmallLevel = 10, kLargeLevel = 1;
constexpr std::size_t kSampleBytes = 16 * 1024;
constexpr int kWindowLogMin = 10;  // zstd's own
constexpr std::size_t kCompressFromBytes = 64;
constexpr std::size_t kBatchPieces = 4096;
constexpr std::size_t kChunksPerBatch = 8;
constexpr std::size_t kFlushBytes = 64 * 1024;

std::uint64_t op_code(DeltaCode code, std::uint64_t bytes) {
  return bytes << 2 | static_cast<std::uint64_t>(code);
}

struct FreeZstd {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
};

}  // namespace

// The state for encoding literals. The literals of a batch, or all those of a small target,
// form one zstd frame. Each literal is flushed, and may refer to earlier ones.
struct DeltaEncoder::Literals {
  explicit Literals(const DeltaSource& target) : source(target) {}

  // `literal_bytes` is an upper bound for the whole delta.
  void encode(std::span<Piece> pieces, bool compress, bool small, std::uint64_t literal_bytes) {
    Piece* last = nullptr;
    for (Piece& piece : pieces) {
      piece.packs = piece.op.kind == DeltaOp::Kind::literal && compress && pays(piece.op);
      if (piece.packs) last = &piece;
    }
    if (last != nullptr && !goes_on && !begin_frame(small, literal_bytes)) {
      status = fail(Error::Code::full, "no memory to compress");
      return;
    }
    goes_on = small && (goes_on || last != nullptr);
    if (small) last = nullptr;  // a later batch may continue the frame
    for (Piece& piece : pieces) {
      if (piece.op.kind == DeltaOp::Kind::literal && status) encode(piece, &piece == last);
    }
  }

  bool begin_frame(bool small, std::uint64_t literal_bytes) {
    if (!zstd) zstd.reset(ZSTD_createCCtx());
    if (!zstd) return false;
    ZSTD_CCtx_reset(zstd.get(), ZSTD_reset_session_and_parameters);
    ZSTD_CCtx_setParameter(zstd.get(), ZSTD_c_compressionLevel, small ? kSmallLevel : kLargeLevel);
    set_window(zstd.get(), small ? literal_bytes : (std::uint64_t{1} << kDeltaWindowLogMin) - 1);
    ZSTD_CCtx_setParameter(zstd.get(), ZSTD_c_enableLongDistanceMatching, small);
    return true;
  }

  // Sizes zstd's tables for `bytes`. By default, each frame would clear tables sized for megabytes.
  static void set_window(ZSTD_CCtx* context, std::uint64_t bytes) {
    const int log =
        std::clamp(static_cast<int>(std::bit_width(bytes)), kWindowLogMin, kDeltaWindowLogMax);
    ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, log);
    const bool few = log < kDeltaWindowLogMin;  // 0 selects the level's default
    ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, few ? log + 1 : 0);
    ZSTD_CCtx_setParameter(context, ZSTD_c_chainLog, few ? log : 0);
  }

  // Returns whether a sample from the middle of the literal compresses by at least 1/16.
  bool pays(const DeltaOp& op) {
    if (op.bytes < kCompressFromBytes) return false;
    const std::size_t bytes = std::min(static_cast<std::size_t>(op.bytes), kSampleBytes);
    const BytesView sample = fetch(op.offset + (op.bytes - bytes) / 2, bytes);
    if (!status) return false;
    if (!sampler) sampler.reset(ZSTD_createCCtx());
    packed.resize(bytes - bytes / 16);
    return sampler && ZSTD_isError(ZSTD_compressCCtx(sampler.get(), packed.data(), packed.size(),
                                                     sample.data(), sample.size(), 1)) == 0;
  }

  void encode(Piece& piece, bool last) {
    const auto bytes = static_cast<std::size_t>(piece.op.bytes);
    const BytesView literal = fetch(piece.op.offset, bytes);
    if (!status) return;
    Writer head;
    if (!piece.packs) {
      head.varint(op_code(DeltaCode::literal, bytes));
      piece.encoded.assign(head.data()).append(literal);
      return;
    }
    packed.resize(ZSTD_compressBound(bytes));
    ZSTD_inBuffer in{literal.data(), literal.size(), 0};
    ZSTD_outBuffer out{packed.data(), packed.size(), 0};
    const std::size_t left =
        ZSTD_compressStream2(zstd.get(), &out, &in, last ? ZSTD_e_end : ZSTD_e_flush);
    if (left != 0 || out.pos > bytes + kPackedExcess) {
      status = fail(Error::Code::invalid, "zstd exceeded its output bound");
      return;
    }
    head.varint(op_code(DeltaCode::literal_zstd, bytes)), head.varint(out.pos);
    piece.encoded.assign(head.data()).append(packed.data(), out.pos);
  }

  // Avoids SourceWindow: literals may be far apart, so read-ahead would read most of the file.
  BytesView fetch(std::uint64_t offset, std::size_t bytes) {
    if (source.view.data() != nullptr)
      return source.view.substr(static_cast<std::size_t>(offset), bytes);
    raw.resize(bytes);
    if (status) status = read_exactly(source.read, offset, raw);
    return raw;
  }

  const DeltaSource& source;
  Status status;
  Bytes raw;
  bool goes_on = false;  // the previous batch's frame is still open
  std::unique_ptr<ZSTD_CCtx, FreeZstd> zstd, sampler;
  Bytes packed;
};

DeltaEncoder::DeltaEncoder(const DeltaSource& target, const DeltaOptions& options,
                           const DeltaSink& sink)
    : options_(options),
      sink_(sink),
      small_(target.bytes <= kSmallTargetBytes),
      literals_(std::make_unique<Literals>(target)) {}
DeltaEncoder::~DeltaEncoder() = default;

Status DeltaEncoder::write_header() {
  Writer w;
  w.raw(kDeltaMagic), w.id(header_.base_hash), w.varint(header_.base_bytes);
  w.id(header_.target_hash), w.varint(header_.target_bytes);
  return write(w.data());
}

Status DeltaEncoder::add(const DeltaOp& op) {
  if (op.kind == DeltaOp::Kind::copy) {
    encode_copy(next_piece(op));
    return batched_ < kBatchPieces ? Status{} : encode_batch();
  }
  stats_.literal_bytes += op.bytes;
  expected_ += op.bytes;
  for (std::uint64_t done = 0; done < op.bytes;) {
    const auto bytes = static_cast<std::size_t>(
        std::min<std::uint64_t>(op.bytes - done, limits::delta_chunk_bytes));
    next_piece({DeltaOp::Kind::literal, op.offset + done, bytes});
    batch_literal_bytes_ += bytes;
    done += bytes;
    const bool enough = batch_literal_bytes_ >= kChunksPerBatch * limits::delta_chunk_bytes;
    if (!enough && batched_ < kBatchPieces) continue;
    if (const Status status = encode_batch(); !status) return status;
  }
  return {};
}

DeltaEncoder::Piece& DeltaEncoder::next_piece(const DeltaOp& op) {
  if (batched_ == batch_.size()) batch_.emplace_back();
  batch_[batched_].op = op;
  return batch_[batched_++];
}

// Encodes the offset relative to the end of the last copy plus the literal bytes since then. That
// gives 0 for pages rewritten in place.
void DeltaEncoder::encode_copy(Piece& piece) {
  Writer w;
  w.varint(op_code(DeltaCode::copy, piece.op.bytes));
  w.signed_varint(static_cast<std::int64_t>(piece.op.offset) -
                  static_cast<std::int64_t>(expected_));
  piece.encoded = w.data();
  expected_ = piece.op.offset + piece.op.bytes;
  stats_.copied_bytes += piece.op.bytes;
  ++stats_.copies;
}

Status DeltaEncoder::encode_batch(bool last) {
  if (const Status status = std::exchange(begun_, true) ? Status{} : write_header(); !status)
    return status;
  const std::uint64_t literal_bytes = last ? batch_literal_bytes_ : header_.target_bytes;
  if (batch_literal_bytes_ > 0)
    literals_->encode(std::span(batch_).first(batched_), options_.compress, small_, literal_bytes);
  if (!literals_->status) return literals_->status;
  for (std::size_t i = 0; i < batched_; ++i) {
    if (const Status status = write(batch_[i].encoded); !status) return status;
  }
  batched_ = batch_literal_bytes_ = 0;
  // Bounds memory: otherwise every piece could end up holding a chunk's buffer.
  batch_.resize(std::min(batch_.size(), kChunksPerBatch));
  return {};
}

Status DeltaEncoder::write(BytesView encoded) {
  stats_.delta_bytes += encoded.size();
  if (stats_.delta_bytes > options_.max_delta_bytes) {
    return fail(Error::Code::full,
                fmt::format("the delta would exceed {} bytes", options_.max_delta_bytes));
  }
  if (out_.size() + encoded.size() > kFlushBytes) {
    if (const Status status = flush(); !status) return status;
    if (encoded.size() > kFlushBytes) return sink_(encoded);
  }
  out_.append(encoded);
  return {};
}

Status DeltaEncoder::flush() {
  if (out_.empty()) return {};
  const Status status = sink_(out_);
  out_.clear();
  return status;
}

Status DeltaEncoder::finish() {
  if (const Status status = encode_batch(true); !status) return status;
  if (const Status status = write({"\0", 1}); !status) return status;
  return flush();
}

}  // namespace syncline
