#include "storage/folder/version_mark.h"

#include "protocol/codec.h"
#include "storage/disk/attributes.h"

namespace syncline {
namespace {

constexpr std::uint8_t kFormat = 2, kLoserFormat = 3;
constexpr std::size_t kTagBytes = 8, kContentTagBytes = 4;

Bytes tag(const HashKey& key, const Writer& of, std::size_t size = kTagBytes) {
  return Bytes(key.checksum(of.data()).view().substr(0, size));
}

std::uint32_t low_size(const Content& content) {
  return static_cast<std::uint32_t>(content.size & 0xffff'ffff);
}

Bytes owner_tag(const HashKey& key, std::string_view path, const Dot& dot, Hlc hlc) {
  Writer w;
  w.raw(path), w.id(dot.actor), w.u64(dot.seq), w.u64(hlc.value);
  return tag(key, w);
}

Bytes attribute_tag(const HashKey& key, const Content& content) {
  Writer w;
  w.raw(attribute_bytes(content));
  return tag(key, w);
}

Bytes content_tag(const HashKey& key, const Content& content) {
  Writer w;
  w.u8(static_cast<std::uint8_t>(content.kind)), w.id(content.hash), w.u64(content.size);
  return tag(key, w, kContentTagBytes);
}

}  // namespace

Bytes encode_mark(const HashKey& key, std::string_view path, const Dot& dot, Hlc hlc,
                  const Content& content) {
  Writer w;
  w.u8(kFormat), w.id(dot.actor), w.u64(dot.seq), w.u64(hlc.value);
  w.raw(owner_tag(key, path, dot, hlc)), w.raw(attribute_tag(key, content)),
      w.raw(content_tag(key, content)), w.u32(low_size(content));
  return w.take();
}

std::optional<VersionMark> decode_mark(const HashKey& key, std::string_view path, BytesView mark,
                                       const Content& found) {
  Reader r(mark);
  const std::uint8_t format = r.u8();
  VersionMark out;
  out.dot.actor = r.id<ActorId>();
  out.dot.seq = r.u64();
  out.hlc.value = r.u64();
  const BytesView owner = r.raw(kTagBytes), attributes = r.raw(kTagBytes),
                  content = r.raw(kContentTagBytes);
  out.as_long = r.u32() <= low_size(found);
  if (!r.done() || format != kFormat || owner != owner_tag(key, path, out.dot, out.hlc))
    return std::nullopt;
  out.untouched = attributes == attribute_tag(key, found);
  out.whole = content == content_tag(key, found);
  return out;
}

Bytes encode_loser(const HashKey& key, const Record& loser) {
  Writer record, w;
  write(record, loser);
  w.u8(kLoserFormat), w.raw(tag(key, record)), w.raw(record.data());
  return w.take();
}

std::optional<Record> decode_loser(const HashKey& key, BytesView mark) {
  Reader r(mark);
  const std::uint8_t format = r.u8();
  const Bytes record_tag(r.raw(kTagBytes));
  Record loser = read_record(r);
  if (!r.done() || format != kLoserFormat) return std::nullopt;
  Writer record;
  write(record, loser);
  return record_tag == tag(key, record) ? std::optional(std::move(loser)) : std::nullopt;
}

}  // namespace syncline
