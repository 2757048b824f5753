#include "protocol/control/erasure.h"

#include "protocol/codec.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"
#include "protocol/record.h"

namespace syncline {

constexpr char kErasureQueryType = 67, kErasureAnswerType = 68;  // behind those of explain.cpp
constexpr std::uint64_t kErasedCountTag = 1;                     // in the extensions of an answer
constexpr std::uint64_t kErasurePatternTag = 1;                  // in those of a query

static Bytes with_erasure_field(Writer& w, std::uint64_t tag, BytesView value) {
  Writer extensions;
  extensions.varint(tag);
  extensions.bytes(value);
  write_extensions(w, extensions.data());
  return w.take();
}

bool is_erasure_message(BytesView message) {
  return message.starts_with(kErasureQueryType) || message.starts_with(kErasureAnswerType);
}

Bytes encode_erasure_message(const ErasureMessage& message) {
  Writer w;
  if (const auto* query = std::get_if<ErasureQuery>(&message)) {
    w.u8(kErasureQueryType);
    w.u32(query->folder);
    w.bytes(query->path);
    w.u64(query->ordered.value);
    return query->pattern.empty() ? w.take()
                                  : with_erasure_field(w, kErasurePatternTag, query->pattern);
  }
  const auto& answer = std::get<ErasureAnswer>(message);
  w.u8(kErasureAnswerType);
  w.u64(answer.ordered.value);
  w.u8(static_cast<std::uint8_t>(answer.remainder.what));
  w.bytes(answer.remainder.path.substr(0, limits::control_path_bytes));
  if (answer.remainder.erased == 0) return w.take();
  Writer count;
  count.varint(answer.remainder.erased);
  return with_erasure_field(w, kErasedCountTag, count.data());
}

// A later release may know more places in which contents remain.
static Remainder read_remainder(Reader& r) {
  using What = Remainder::What;
  const auto what = static_cast<What>(r.u8());
  Remainder remainder{what <= What::ignored_copy ? what : What::undeleted,
                      std::string(r.bytes(limits::control_path_bytes))};
  if (Reader field(read_trailing_extensions(r)); field.varint() == kErasedCountTag)
    remainder.erased = Reader(field.bytes(limits::extension_bytes)).varint();
  return remainder;
}

std::optional<ErasureMessage> decode_erasure_message(BytesView bytes) {
  if (!is_erasure_message(bytes)) return std::nullopt;
  Reader r(bytes);
  ErasureMessage message;
  if (r.u8() == kErasureQueryType) {
    ErasureQuery query{r.u32(), std::string(r.bytes(limits::path_bytes)), Hlc{r.u64()}};
    if (!query.path.empty() && (!is_canonical_path(query.path) || is_own_path(query.path)))
      return std::nullopt;
    if (Reader field(read_trailing_extensions(r)); field.varint() == kErasurePatternTag)
      query.pattern = field.bytes(ErasureQuery::kMaxPatternBytes);
    message = query;
  } else {
    message = ErasureAnswer{Hlc{r.u64()}, read_remainder(r)};
  }
  return r.done() ? std::optional(std::move(message)) : std::nullopt;
}

}  // namespace syncline
