#include "protocol/packing.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <span>

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr char kPacked = 0;  // where other messages have their type
constexpr int kLevel = 3, kSampleLevel = 1;
constexpr std::size_t kMin = 512;  // shorter messages are one datagram either way
constexpr std::size_t kSample = 8 * 1024;

// Saving less than an eighth is not worth the receiver's time.
bool pays(std::size_t packed, std::size_t raw) { return packed < raw - raw / 8; }

// Keeps one zstd context per thread. Creating one costs more than compressing a small message.
std::size_t compress(std::span<char> into, BytesView from, int level) {
  struct Free {
    void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  };
  thread_local const std::unique_ptr<ZSTD_CCtx, Free> context(ZSTD_createCCtx());
  if (!context) return 0;
  const std::size_t size =
      ZSTD_compressCCtx(context.get(), into.data(), into.size(), from.data(), from.size(), level);
  return ZSTD_isError(size) ? 0 : size;
}

// Samples the middle of the message, which holds contents rather than records.
Bytes sample_of(const SharedParts& message, std::size_t message_bytes) {
  Bytes sample;
  std::size_t skip = (message_bytes - kSample) / 2;
  for (const SharedBytes& part : message) {
    const std::size_t from = std::min(skip, part.size());
    sample += BytesView(part).substr(from, kSample - sample.size());
    skip -= from;
  }
  return sample;
}

bool sample_pays(const SharedParts& message, std::size_t message_bytes) {
  if (message_bytes <= kSample) return true;
  char out[ZSTD_COMPRESSBOUND(kSample)];
  const std::size_t size = compress(out, sample_of(message, message_bytes), kSampleLevel);
  return size > 0 && pays(size, kSample);
}

}  // namespace

SharedParts pack(SharedParts message) {
  const std::size_t whole = size_of(message);
  if (whole < kMin || whole > limits::message_bytes || !sample_pays(message, whole)) return message;
  Writer w;
  w.u8(kPacked), w.varint(whole);
  Bytes out = w.take();
  const std::size_t head = out.size();
  out.resize(head + whole - whole / 8);  // a larger result is not worth sending
  const std::size_t size = compress({out.data() + head, out.size() - head}, join(message), kLevel);
  if (size == 0) return message;
  out.resize(head + size);
  out.shrink_to_fit();  // stays in memory until it is delivered
  return {SharedBytes(std::move(out))};
}

bool is_packed(BytesView message) { return !message.empty() && message.front() == kPacked; }

std::size_t unpacked_size(BytesView message) {
  if (!is_packed(message)) return message.size();
  return Reader(message.substr(1)).count(limits::message_bytes);
}

Result<Bytes> unpack(BytesView packed) {
  Reader r(packed);
  r.u8();
  const std::size_t size = r.count(limits::message_bytes);
  const BytesView frame = r.raw(r.left());
  const auto malformed = [] { return fail(Error::Code::invalid, "malformed packed message"); };
  if (!is_packed(packed) || !r.ok() || ZSTD_getFrameContentSize(frame.data(), frame.size()) != size)
    return malformed();
  Bytes out(size, '\0');
  if (ZSTD_decompress(out.data(), out.size(), frame.data(), frame.size()) != size)
    return malformed();
  return out;
}

}  // namespace syncline
