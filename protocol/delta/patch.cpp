#include "protocol/delta/patch.h"

#include <zstd.h>

#include <algorithm>

#include "protocol/codec.h"
#include "protocol/delta/encode.h"

namespace syncline {
namespace {

constexpr std::size_t kOperationBytesMax = 20;  // two varints

std::unexpected<Error> malformed_delta(const char* why) {
  return fail(Error::Code::invalid, std::string("malformed delta: ") + why);
}

std::size_t whole_varints(BytesView raw) {
  return static_cast<std::size_t>(
      std::count_if(raw.begin(), raw.end(), [](char c) { return (c & 0x80) == 0; }));
}

}  // namespace

struct DeltaPatcher::Unpacker {
  ZSTD_DCtx* context = ZSTD_createDCtx();
  Unpacker() { ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, kDeltaWindowLogMax); }
  Unpacker(const Unpacker&) = delete;
  Unpacker& operator=(const Unpacker&) = delete;
  ~Unpacker() { ZSTD_freeDCtx(context); }

  // Decompresses all of `packed`. Returns the size, or 0 if the data is invalid or does not fit.
  std::size_t unpack(BytesView packed, std::span<char> into) {
    ZSTD_inBuffer in{packed.data(), packed.size(), 0};
    ZSTD_outBuffer out{into.data(), into.size(), 0};
    while (in.pos < in.size) {
      const std::size_t read = in.pos, made = out.pos;
      if (ZSTD_isError(ZSTD_decompressStream(context, &out, &in)) != 0 ||
          (in.pos == read && out.pos == made))
        return 0;
    }
    return out.pos;
  }
};

DeltaPatcher::DeltaPatcher(const DeltaHeader& expected, ReadAt base, PatchOutput output,
                           const HashKey* key, NextBuffer next_buffer)
    : expected_(expected),
      base_(std::move(base)),
      output_(std::move(output)),
      next_buffer_(std::move(next_buffer)) {
  if (key != nullptr) hasher_.emplace(*key);
}
DeltaPatcher::~DeltaPatcher() = default;

Status DeltaPatcher::update(BytesView piece) {
  while (failed_ && !piece.empty()) failed_ = step(piece);
  return failed_;
}

Status DeltaPatcher::step(BytesView& piece) {
  switch (state_) {
    case State::header:
      return read_header(piece);
    case State::operation:
      return read_operation(piece);
    case State::literal:
      return read_literal(piece);
    case State::packed:
      return read_packed(piece);
    case State::ended:
      break;
  }
  return malformed_delta("bytes after its end");
}

// Collects byte by byte. Headers and operations are short, and their length is not known in
// advance.
Status DeltaPatcher::read_header(BytesView& piece) {
  held_.push_back(piece.front());
  piece.remove_prefix(1);
  if (held_.size() < kDeltaMagic.size() && kDeltaMagic.substr(0, held_.size()) != held_)
    return malformed_delta("not a delta");
  if (held_.size() > kDeltaHeaderBytesMax) return malformed_delta("header");
  const Result<DeltaHeader> header = peek_delta_header(held_);
  if (!header) return {};
  if (*header != expected_) return malformed_delta("not the one that was asked for");
  held_.clear();
  state_ = State::operation;
  return {};
}

Status DeltaPatcher::read_operation(BytesView& piece) {
  held_.push_back(piece.front());
  piece.remove_prefix(1);
  const std::size_t have = whole_varints(held_);
  if (have == 0)
    return held_.size() < kOperationBytesMax / 2 ? Status{} : malformed_delta("operation");
  Reader r(held_);
  const std::uint64_t code = r.varint();
  const auto kind = static_cast<DeltaCode>(code & 3);
  const std::size_t want = kind == DeltaCode::copy || kind == DeltaCode::literal_zstd ? 2 : 1;
  if (have < want)
    return r.ok() && held_.size() < kOperationBytesMax ? Status{} : malformed_delta("operation");
  const std::uint64_t argument = want == 2 ? r.varint() : 0;
  if (!r.done()) return malformed_delta("operation");
  held_.clear();
  return start_operation(code, argument);
}

Status DeltaPatcher::start_operation(std::uint64_t code, std::uint64_t argument) {
  bytes_ = code >> 2;
  const auto kind = static_cast<DeltaCode>(code & 3);
  if (kind == DeltaCode::end) {
    if (bytes_ != 0 || written_ != expected_.target_bytes)
      return malformed_delta("it ends before the target is complete");
    state_ = State::ended;
    return {};
  }
  if (bytes_ == 0 || bytes_ > expected_.target_bytes - written_)
    return malformed_delta("longer than the target");
  if (kind == DeltaCode::copy) {
    const auto moved =
        static_cast<std::int64_t>(argument >> 1) ^ -static_cast<std::int64_t>(argument & 1);
    // A bad offset wraps around and falls outside the base.
    return copy(base_at_ + static_cast<std::uint64_t>(moved), bytes_);
  }
  if (bytes_ > limits::delta_chunk_bytes) return malformed_delta("literal too long");
  base_at_ += bytes_;
  if (kind == DeltaCode::literal) {
    state_ = State::literal;
    return {};
  }
  if (argument == 0 || argument > bytes_ + kPackedExcess)
    return malformed_delta("literal packed to more than its length");
  packed_bytes_ = static_cast<std::size_t>(argument);
  state_ = State::packed;
  return {};
}

Status DeltaPatcher::read_literal(BytesView& piece) {
  const BytesView part =
      piece.substr(0, static_cast<std::size_t>(std::min<std::uint64_t>(bytes_, piece.size())));
  piece.remove_prefix(part.size());
  bytes_ -= part.size();
  if (bytes_ == 0) state_ = State::operation;
  return put(part);
}

Status DeltaPatcher::read_packed(BytesView& piece) {
  const BytesView part = piece.substr(0, packed_bytes_ - held_.size());
  piece.remove_prefix(part.size());
  held_.append(part);
  if (held_.size() < packed_bytes_) return {};
  if (!unpacker_) unpacker_ = std::make_unique<Unpacker>();
  buffer_.resize(limits::range_bytes);
  const std::size_t got =
      unpacker_->unpack(held_, {buffer_.data(), static_cast<std::size_t>(bytes_)});
  if (got != bytes_) return malformed_delta("packed literal");
  held_.clear();
  state_ = State::operation;
  return put({buffer_.data(), got});
}

Status DeltaPatcher::copy(std::uint64_t offset, std::uint64_t bytes) {
  if (offset > expected_.base_bytes || bytes > expected_.base_bytes - offset)
    return malformed_delta("copy from outside the base");
  base_at_ = offset + bytes;
  if (!next_buffer_) buffer_.resize(limits::range_bytes);
  while (bytes > 0) {
    const std::span<char> next_buffer = next_buffer_ ? next_buffer_() : std::span<char>(buffer_);
    const auto part = static_cast<std::size_t>(std::min<std::uint64_t>(bytes, next_buffer.size()));
    if (const Status status = read_exactly(base_, offset, next_buffer.first(part)); !status)
      return status;
    if (const Status status = put({next_buffer.data(), part}); !status) return status;
    offset += part;
    bytes -= part;
  }
  return {};
}

Status DeltaPatcher::put(BytesView bytes) {
  written_ += bytes.size();
  if (hasher_) hasher_->update(bytes);
  return output_(bytes);
}

Status DeltaPatcher::finish() {
  if (failed_ && state_ != State::ended) failed_ = malformed_delta("cut short");
  if (failed_ && hasher_ && hasher_->digest() != expected_.target_hash) {
    failed_ = fail(Error::Code::invalid,
                   "the patched content has another hash than announced: the base differs");
  }
  return failed_;
}

}  // namespace syncline
