#include "protocol/arrival.h"

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::uint64_t kFoundTag = 4;  // in Record::extensions

struct AroundFound {
  BytesView earlier{}, value{}, later{};  // `value` is empty if there is no such field
};

AroundFound split_at_found(BytesView extensions) {
  for (Reader in(extensions); in.left() > 0;) {
    const std::size_t start = extensions.size() - in.left();
    const std::uint64_t tag = in.varint();
    const BytesView value = in.bytes(limits::extension_bytes);
    if (!in.ok() || tag > kFoundTag)
      return {extensions.substr(0, start), {}, extensions.substr(start)};
    if (tag == kFoundTag)
      return {extensions.substr(0, start), value, extensions.substr(extensions.size() - in.left())};
  }
  return {extensions};
}

}  // namespace

std::optional<std::uint64_t> found_ms(const Record& record) {
  Reader in(split_at_found(record.extensions).value);
  const std::uint64_t ms = in.varint();
  return in.ok() && ms <= Hlc::kMaxMs ? std::optional(ms) : std::nullopt;
}

std::uint64_t arrival_ms(const Record& record, std::uint64_t now_ms) {
  const std::uint64_t found = found_ms(record).value_or(0);
  return std::max(record.hlc.ms(), found <= now_ms + limits::clock_ahead_ms ? found : 0);
}

void set_found_ms(Record& record, std::optional<std::uint64_t> ms) {
  const AroundFound parts = split_at_found(record.extensions);
  if (!ms && parts.value.empty()) return;
  Writer field, extensions;
  extensions.raw(parts.earlier);
  if (ms) field.varint(*ms), extensions.varint(kFoundTag), extensions.bytes(field.data());
  extensions.raw(parts.later);
  record.extensions = extensions.take();
}

}  // namespace syncline
