#include "protocol/control/purge_messages.h"

#include "protocol/codec.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"
#include "protocol/record.h"

namespace syncline {

constexpr char kPurgeQueryType = 67, kPurgeAnswerType = 68;  // behind those of explain.cpp
constexpr std::uint64_t kErasedCountTag = 1;                 // in the extensions of an answer
constexpr std::uint64_t kPurgePatternTag = 1;                // in those of a query

static Bytes with_purge_field(Writer& w, std::uint64_t tag, BytesView value) {
  Writer extensions;
  extensions.varint(tag);
  extensions.bytes(value);
  write_extensions(w, extensions.data());
  return w.take();
}

bool is_purge_message(BytesView message) {
  return message.starts_with(kPurgeQueryType) || message.starts_with(kPurgeAnswerType);
}

Bytes encode_purge_message(const PurgeMessage& message) {
  Writer w;
  if (const auto* query = std::get_if<PurgeQuery>(&message)) {
    w.u8(kPurgeQueryType);
    w.u32(query->folder);
    w.bytes(query->path);
    w.u64(query->ordered.value);
    return query->pattern.empty() ? w.take()
                                  : with_purge_field(w, kPurgePatternTag, query->pattern);
  }
  const auto& answer = std::get<PurgeAnswer>(message);
  w.u8(kPurgeAnswerType);
  w.u64(answer.ordered.value);
  w.u8(static_cast<std::uint8_t>(answer.remainder.what));
  w.bytes(answer.remainder.path.substr(0, limits::control_path_bytes));
  if (answer.remainder.erased == 0) return w.take();
  Writer count;
  count.varint(answer.remainder.erased);
  return with_purge_field(w, kErasedCountTag, count.data());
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

std::optional<PurgeMessage> decode_purge_message(BytesView bytes) {
  if (!is_purge_message(bytes)) return std::nullopt;
  Reader r(bytes);
  PurgeMessage message;
  if (r.u8() == kPurgeQueryType) {
    PurgeQuery query{r.u32(), std::string(r.bytes(limits::path_bytes)), Hlc{r.u64()}};
    if (!query.path.empty() && (!is_canonical_path(query.path) || is_own_path(query.path)))
      return std::nullopt;
    if (Reader field(read_trailing_extensions(r)); field.varint() == kPurgePatternTag)
      query.pattern = field.bytes(PurgeQuery::kMaxPatternBytes);
    message = query;
  } else {
    message = PurgeAnswer{Hlc{r.u64()}, read_remainder(r)};
  }
  return r.done() ? std::optional(std::move(message)) : std::nullopt;
}

}  // namespace syncline
