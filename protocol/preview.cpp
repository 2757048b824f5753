#include "protocol/preview.h"

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {

// Stands where a JoinRequest has its version, and a JoinReply its format. Neither is ever 0.
constexpr std::uint32_t kPreviewTag = 0;
constexpr std::uint64_t kForgottenBeforeTag = 1, kExcludedPathsTag = 2;  // extensions of the answer
// Begins an answer with hashes. They are too many for an extension, so it has a form of its own.
constexpr std::uint32_t kHashedPreviewTag = 0xffff'ffff;
// The extensions of the query with the tags 1 and 2. They have no bytes.
constexpr BytesView kWantsHashesField{"\x01\x00", 2}, kReadsBusyField{"\x02\x00", 2};

Bytes encode_preview_query(const PreviewQuery& query) {
  Writer w;
  w.u32(kPreviewTag), w.bytes(query.node), w.varint(query.paths.size());
  for (const std::string& path : query.paths) w.bytes(path);
  write_extensions(w, Bytes(query.wants_hashes ? kWantsHashesField : "") +
                          Bytes(query.reads_busy ? kReadsBusyField : ""));
  return w.take();
}

Result<PreviewQuery> decode_preview_query(BytesView bytes) {
  Reader r(bytes);
  if (r.u32() != kPreviewTag) r.fail();
  PreviewQuery query;
  query.node = r.bytes(limits::node_name_bytes);
  for (std::size_t n = r.count(kPreviewFiles); n > 0 && r.ok(); --n)
    if (!is_canonical_path(query.paths.emplace_back(r.bytes(limits::path_bytes)))) r.fail();
  const Bytes fields(read_trailing_extensions(r));
  query.wants_hashes = fields.starts_with(kWantsHashesField);
  query.reads_busy =
      fields.substr(query.wants_hashes ? kWantsHashesField.size() : 0).starts_with(kReadsBusyField);
  if (!r.done()) return fail(Error::Code::invalid, "malformed query of a dry run");
  return query;
}

// Returns one bit for each version, without the zero bytes at the end.
static Bytes bitmap_of_excluded(const std::vector<PreviewVersion>& versions) {
  Bytes bitmap;
  for (std::size_t n = 0; n < versions.size(); ++n) {
    if (!versions[n].is_excluded) continue;
    bitmap.resize(n / 8 + 1);
    bitmap.back() = static_cast<char>(static_cast<unsigned char>(bitmap.back()) | 1U << (n % 8));
  }
  return bitmap;
}

static void mark_excluded_versions(std::vector<PreviewVersion>& versions, BytesView bitmap) {
  for (std::size_t n = 0; n < versions.size() && n / 8 < bitmap.size(); ++n)
    versions[n].is_excluded = (static_cast<unsigned char>(bitmap[n / 8]) & 1U << (n % 8)) != 0;
}

Bytes encode_preview_answer(const PreviewAnswer& answer) {
  Writer w;
  w.u32(answer.hash_key ? kHashedPreviewTag : kPreviewTag);
  if (answer.hash_key) w.id(*answer.hash_key);
  w.varint(answer.files), w.varint(answer.bytes);
  w.varint(answer.versions.size());
  for (const PreviewVersion& version : answer.versions) {
    w.u8(static_cast<std::uint8_t>(version.kind)), w.varint(version.size);
    w.signed_varint(version.mtime_ns), w.varint(version.written_ms);
    if (answer.hash_key) w.id(version.hash);
  }
  Writer fields;
  if (answer.forgotten_before_ms > 0) {
    Writer time;
    time.varint(answer.forgotten_before_ms);
    fields.varint(kForgottenBeforeTag), fields.bytes(time.data());
  }
  if (const Bytes bitmap = bitmap_of_excluded(answer.versions); !bitmap.empty())
    fields.varint(kExcludedPathsTag), fields.bytes(bitmap);
  if (!fields.data().empty()) write_extensions(w, fields.data());
  return w.take();
}

Result<PreviewAnswer> decode_preview_answer(BytesView bytes) {
  Reader r(bytes);
  PreviewAnswer answer;
  const std::uint32_t tag = r.u32();
  if (tag != kPreviewTag && tag != kHashedPreviewTag) r.fail();
  if (tag == kHashedPreviewTag) answer.hash_key = r.id<Key32>();
  answer.files = r.varint(), answer.bytes = r.varint();
  for (std::size_t n = r.count(kPreviewFiles); n > 0 && r.ok(); --n) {
    PreviewVersion& version = answer.versions.emplace_back();
    version.kind = static_cast<Kind>(r.u8()), version.size = r.varint();
    version.mtime_ns = r.signed_varint(), version.written_ms = r.varint();
    if (answer.hash_key) version.hash = r.id<Hash128>();
    if (version.kind > Kind::symlink) r.fail();
  }
  for (Reader fields(read_trailing_extensions(r)); fields.ok() && fields.left() > 0;) {
    const std::uint64_t tag = fields.varint();
    const BytesView field = fields.bytes(limits::extension_bytes);
    if (tag == kForgottenBeforeTag) answer.forgotten_before_ms = Reader(field).varint();
    if (tag == kExcludedPathsTag) mark_excluded_versions(answer.versions, field);
  }
  if (!r.done()) return fail(Error::Code::invalid, "malformed answer to a dry run");
  return answer;
}

}  // namespace syncline
