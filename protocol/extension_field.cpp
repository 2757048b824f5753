#include "protocol/extension_field.h"

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

struct AroundField {
  BytesView earlier{}, value{}, later{};  // `value` is empty if there is no such field
};

AroundField split_at_field(BytesView extensions, std::uint64_t wanted) {
  for (Reader in(extensions); in.left() > 0;) {
    const std::size_t start = extensions.size() - in.left();
    const std::uint64_t tag = in.varint();
    const BytesView value = in.bytes(limits::extension_bytes);
    if (!in.ok() || tag > wanted)
      return {extensions.substr(0, start), {}, extensions.substr(start)};
    if (tag == wanted)
      return {extensions.substr(0, start), value, extensions.substr(extensions.size() - in.left())};
  }
  return {extensions};
}

}  // namespace

std::optional<std::uint64_t> number_field(const Record& record, std::uint64_t tag) {
  Reader in(split_at_field(record.extensions, tag).value);
  const std::uint64_t number = in.varint();
  return in.ok() ? std::optional(number) : std::nullopt;
}

void set_number_field(Record& record, std::uint64_t tag, std::optional<std::uint64_t> number) {
  const AroundField parts = split_at_field(record.extensions, tag);
  if (!number && parts.value.empty()) return;
  Writer field, extensions;
  extensions.raw(parts.earlier);
  if (number) field.varint(*number), extensions.varint(tag), extensions.bytes(field.data());
  extensions.raw(parts.later);
  record.extensions = extensions.take();
}

}  // namespace syncline
