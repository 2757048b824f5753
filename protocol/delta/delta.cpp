#include "protocol/delta/delta.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/delta/encode.h"
#include "protocol/delta/scan.h"

namespace syncline {
namespace {

// Scans the target segment by segment, and passes the operations to `encoder`.
Status encode_target(const Signature& base, const HashKey& key, const DeltaSource& target,
                     const DeltaOptions& options, DeltaEncoder& encoder) {
  const std::uint64_t blocks =
      std::min(options.segment_bytes, limits::file_bytes) / base.block_bytes;
  const std::uint64_t segment = std::max<std::uint64_t>(blocks, 1) * base.block_bytes;
  const BlockIndex index(base);
  DeltaScanner scanner(base, key, index, target, options.target_signature);
  std::vector<DeltaOp> ops;
  for (std::uint64_t at = 0; at < target.bytes; at = scanner.position()) {
    const auto found = scanner.scan(at, std::min(at + segment, target.bytes), scanner.next());
    if (!found) return std::unexpected<Error>(found.error());
    for (const DeltaOp& op : *found) append(ops, op);
    // The last operation may grow in the next segment.
    const auto ready = scanner.position() < target.bytes ? std::prev(ops.end()) : ops.end();
    for (auto op = ops.begin(); op != ready; ++op) {
      if (const Status status = encoder.add(*op); !status) return status;
    }
    ops.erase(ops.begin(), ready);
  }
  return encoder.finish();
}

}  // namespace

Result<DeltaStats> make_delta(const Signature& base, const HashKey& key, const DeltaSource& target,
                              const Hash128& target_hash, const DeltaSink& sink,
                              const DeltaOptions& options) {
  CHECK(base.weak.size() == base.strong.size());
  if (target.bytes > limits::file_bytes)
    return fail(Error::Code::full, "the file exceeds the largest size that is synced");
  DeltaEncoder encoder(target, options, sink);
  encoder.begin({base.file_hash, base.file_bytes, target_hash, target.bytes});
  const Status status = encode_target(base, key, target, options, encoder);
  if (!status) return std::unexpected<Error>(status.error());
  return encoder.stats();
}

Result<DeltaHeader> peek_delta_header(BytesView front) {
  Reader r(front);
  DeltaHeader header;
  const bool ours = r.raw(kDeltaMagic.size()) == kDeltaMagic;
  header.base_hash = r.id<Hash128>();
  header.base_bytes = r.varint();
  header.target_hash = r.id<Hash128>();
  header.target_bytes = r.varint();
  if (!ours || !r.ok() || header.base_bytes > limits::file_bytes ||
      header.target_bytes > limits::file_bytes) {
    return fail(Error::Code::invalid, "malformed delta header");
  }
  return header;
}

}  // namespace syncline
