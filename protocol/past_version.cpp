#include "protocol/past_version.h"

namespace syncline {

void write(Writer& w, const PastVersion& v) {
  write(w, v.record), w.varint(v.from_ms), w.varint(v.until_ms), w.id(v.replaced_on);
  w.u8(static_cast<std::uint8_t>(v.replaced_by)), w.u8(!v.has_bytes ? 0 : v.is_at_hand ? 2 : 1);
}

PastVersion read_past_version(Reader& r) {
  PastVersion v{read_record(r)};
  v.from_ms = r.count(Hlc::kMaxMs);
  v.until_ms = r.count(Hlc::kMaxMs);
  v.replaced_on = r.id<ActorId>();
  v.replaced_by = static_cast<Kind>(r.count(static_cast<std::size_t>(Kind::symlink)));
  const std::uint8_t bytes = r.u8();
  v.has_bytes = bytes != 0;
  v.is_at_hand = bytes == 2;
  return v;
}

}  // namespace syncline
