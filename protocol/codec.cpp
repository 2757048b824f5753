#include "protocol/codec.h"

#include "protocol/limits.h"

namespace syncline {

void Writer::varint(std::uint64_t v) {
  while (v >= 0x80) {
    u8(static_cast<std::uint8_t>(v | 0x80));
    v >>= 7;
  }
  u8(static_cast<std::uint8_t>(v));
}

void Writer::shared(const SharedBytes& v) {
  if (v.size() < kPartBytes) return bytes(v);
  varint(v.size());
  shared_.push_back({out_.size(), v});
}

SharedParts Writer::parts() {
  const SharedBytes copied(std::move(out_));
  SharedParts parts;
  parts.reserve(2 * shared_.size() + 1);
  std::size_t at = 0;
  for (Shared& s : shared_) {
    parts.push_back(copied.part(at, s.at - at));
    parts.push_back(std::move(s.bytes));
    at = s.at;
  }
  if (at < copied.size()) parts.push_back(copied.part(at, copied.size() - at));
  return parts;
}

std::uint8_t Reader::u8() {
  if (in_.empty()) {
    fail();
    return 0;
  }
  const auto v = static_cast<std::uint8_t>(in_.front());
  in_.remove_prefix(1);
  return v;
}

std::uint64_t Reader::fixed(std::size_t size) {
  if (in_.size() < size) {
    fail();
    return 0;
  }
  std::uint64_t v = 0;
  for (std::size_t i = 0; i < size; ++i)
    v |= std::uint64_t{static_cast<std::uint8_t>(in_[i])} << (8 * i);
  in_.remove_prefix(size);
  return v;
}

std::uint64_t Reader::varint() {
  std::uint64_t v = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const std::uint8_t byte = u8();
    const std::uint64_t part = byte & 0x7f;
    if (shift == 63 && part > 1) break;  // beyond 64 bits
    v |= part << shift;
    if ((byte & 0x80) == 0) {
      if (byte == 0 && shift > 0) break;  // one value, one encoding: no padding
      return v;
    }
  }
  fail();
  return 0;
}

std::size_t Reader::count(std::size_t limit) {
  const std::uint64_t v = varint();
  if (v > limit) {
    fail();
    return 0;
  }
  return static_cast<std::size_t>(v);
}

BytesView Reader::raw(std::size_t size) {
  if (in_.size() < size) {
    fail();
    return {};
  }
  const BytesView v = in_.substr(0, size);
  in_.remove_prefix(size);
  return v;
}

BytesView Reader::bytes(std::size_t limit) { return raw(count(limit)); }

SharedBytes Reader::shared(std::size_t limit) {
  const BytesView found = bytes(limit);
  if (!owner_ || found.empty()) return Bytes(found);
  return owner_->part(static_cast<std::size_t>(found.data() - owner_->data()), found.size());
}

void write(Writer& w, const Dot& v) { w.id(v.actor), w.varint(v.seq); }

Dot read_dot(Reader& r) {
  Dot v;
  v.actor = r.id<ActorId>();
  v.seq = r.varint();
  return v;
}

void write(Writer& w, const VersionVector& v) {
  w.varint(v.entries().size());
  for (const auto& e : v.entries()) w.id(e.actor), w.varint(e.seq);
}

VersionVector read_vector(Reader& r, std::size_t limit) {
  VersionVector v;
  ActorId last;
  for (std::size_t n = r.count(limit), i = 0; i < n && r.ok(); ++i) {
    const Dot d = read_dot(r);
    if (d.seq == 0 || (i > 0 && !(last < d.actor))) {
      r.fail();
      return {};
    }
    last = d.actor;
    v.raise(d);
  }
  return v;
}

static void write_fields_of_kind(Writer& w, const Content& v) {
  switch (v.kind) {
    case Kind::deleted:
      break;
    case Kind::file:
      w.id(v.hash), w.varint(v.size), w.varint(v.mode), w.signed_varint(v.mtime_ns);
      break;
    case Kind::directory:
      w.varint(v.mode);
      break;
    case Kind::symlink:
      w.bytes(v.target), w.signed_varint(v.mtime_ns);
      break;
    case Kind::value:
      w.bytes(v.target);
      break;
  }
}

static std::uint32_t read_mode(Reader& r) { return static_cast<std::uint32_t>(r.count(07777)); }

static Content read_fields_of_kind(Reader& r, unsigned kind) {
  Content v;
  if (kind > static_cast<std::uint8_t>(Kind::value)) {
    r.fail();
    return v;
  }
  v.kind = static_cast<Kind>(kind);
  switch (v.kind) {
    case Kind::deleted:
      break;
    case Kind::file:
      v.hash = r.id<Hash128>();
      v.size = r.count(limits::file_bytes);
      v.mode = read_mode(r);
      v.mtime_ns = r.signed_varint();
      break;
    case Kind::directory:
      v.mode = read_mode(r);
      break;
    case Kind::symlink:
      v.target = r.bytes(limits::symlink_target_bytes), v.mtime_ns = r.signed_varint();
      break;
    case Kind::value:
      v.target = r.bytes(limits::value_bytes);
      break;
  }
  return v;
}

// A content outside a record says in its first byte whether metadata follows.
constexpr unsigned kHasMetadata = 0x80;

void write(Writer& w, const Content& v) {
  w.u8(static_cast<std::uint8_t>(static_cast<unsigned>(v.kind) |
                                 (v.metadata.empty() ? 0 : kHasMetadata)));
  write_fields_of_kind(w, v);
  if (!v.metadata.empty()) w.bytes(v.metadata);
}

Content read_content(Reader& r) {
  const unsigned first = r.u8();
  Content v = read_fields_of_kind(r, first & ~kHasMetadata);
  if (first & kHasMetadata) v.metadata = r.bytes(limits::metadata_bytes);
  return v;
}

// In a record the metadata is a field of the extensions, which older nodes forward.
constexpr std::uint64_t kMetadataTag = 2;

// Returns the length of the well-formed fields with lower tags at the start of `extensions`.
static std::size_t metadata_offset(BytesView extensions) {
  Reader r(extensions);
  while (true) {
    const std::size_t offset = extensions.size() - r.left();
    const std::uint64_t tag = r.varint();
    r.bytes(limits::extension_bytes);
    if (!r.ok() || tag >= kMetadataTag) return offset;
  }
}

static Bytes extensions_with_metadata(const Record& v) {
  if (v.content.metadata.empty()) return v.extensions;
  const BytesView others = v.extensions;
  const std::size_t offset = metadata_offset(others);
  Writer w;
  w.reserve(others.size() + v.content.metadata.size() + 3);
  w.raw(others.substr(0, offset)), w.varint(kMetadataTag), w.bytes(v.content.metadata);
  w.raw(others.substr(offset));
  return w.take();
}

// Leaves a malformed or misplaced field where it is, so that the record is forwarded unchanged.
static void take_metadata(Record& v) {
  if (v.content.kind == Kind::deleted || v.content.kind == Kind::value) return;
  const std::size_t offset = metadata_offset(v.extensions);
  Reader r(BytesView(v.extensions).substr(offset));
  if (r.varint() != kMetadataTag) return;
  const BytesView metadata = r.bytes(limits::metadata_bytes), rest = r.raw(r.left());
  if (metadata.empty() || metadata_offset(rest) > 0) return;
  v.content.metadata = metadata;
  v.extensions.erase(offset, v.extensions.size() - offset - rest.size());
}

void write_extensions(Writer& w, BytesView extensions) {
  if (!extensions.empty()) w.bytes(extensions);
}

BytesView read_extensions(Reader& r) {
  const BytesView extensions = r.bytes(limits::extension_bytes);
  if (extensions.empty()) r.fail();
  return extensions;
}

BytesView read_trailing_extensions(Reader& r) {
  return r.left() > 0 ? read_extensions(r) : BytesView{};
}

// The flags of a revision, and those of a lineage. A lineage has the cause above its flags.
constexpr unsigned kChangesMode = 1, kChangesMetadata = 2;
constexpr unsigned kHasBase = 1, kHasRevision = 2, kCauseShift = 2;

void write(Writer& w, const Revision& v) {
  w.u64(v.origin.hlc.value), write(w, v.origin.dot);
  w.varint((v.mode_by.seq > 0 ? kChangesMode : 0) | (v.metadata_by.seq > 0 ? kChangesMetadata : 0));
  if (v.mode_by.seq > 0) w.varint(v.mode_bits), write(w, v.mode_by);
  if (v.metadata_by.seq > 0) write(w, v.metadata_by);
}

static Dot read_version_dot(Reader& r) {
  const Dot dot = read_dot(r);
  if (dot.seq == 0) r.fail();
  return dot;
}

Revision read_revision(Reader& r) {
  Revision v{.origin = {{r.u64()}, read_version_dot(r)}};
  const std::size_t flags = r.count(kChangesMode | kChangesMetadata);
  if (flags & kChangesMode) v.mode_bits = read_mode(r), v.mode_by = read_version_dot(r);
  if (flags & kChangesMetadata) v.metadata_by = read_version_dot(r);
  return v;
}

void write_lineage(Writer& w, const Record& v) {
  w.varint((v.base.is_zero() ? 0 : kHasBase) | (v.revision ? kHasRevision : 0) |
           static_cast<unsigned>(v.cause) << kCauseShift);
  if (!v.base.is_zero()) w.id(v.base);
  if (v.revision) write(w, *v.revision);
}

void read_lineage(Reader& r, Record& v) {
  const std::size_t flags =
      r.count(kHasBase | kHasRevision | static_cast<unsigned>(Cause::loss) << kCauseShift);
  v.cause = static_cast<Cause>(flags >> kCauseShift);
  if (flags & kHasBase) v.base = r.id<Hash128>();
  if (flags & kHasRevision) v.revision = read_revision(r);
  // Only the record's own time is checked against the clock. A later origin would win for ever.
  if (!has_lineage(v) || origin_of(v).hlc > v.hlc) r.fail();
}

// The flags of a record and of a conflict.
constexpr unsigned kHasLineage = 1, kIsResolved = 1, kHasExtensions = 2;

void write(Writer& w, const Record& v) {
  const Bytes extensions = extensions_with_metadata(v);
  w.varint(v.folder), w.bytes(v.path), w.u8(static_cast<std::uint8_t>(v.content.kind));
  write_fields_of_kind(w, v.content), write(w, v.dot), write(w, v.context), w.u64(v.hlc.value);
  w.varint((has_lineage(v) ? kHasLineage : 0) | (extensions.empty() ? 0 : kHasExtensions));
  if (has_lineage(v)) write_lineage(w, v);
  write_extensions(w, extensions);
}

Record read_record(Reader& r) {
  Record v;
  v.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  v.path = r.bytes(limits::path_bytes);
  v.content = read_fields_of_kind(r, r.u8());
  v.dot = read_dot(r);
  v.context = read_vector(r, limits::context_entries);
  v.hlc.value = r.u64();
  const std::size_t flags = r.count(kHasLineage | kHasExtensions);
  if (flags & kHasLineage) read_lineage(r, v);
  if (flags & kHasExtensions) v.extensions = read_extensions(r);
  take_metadata(v);
  const bool is_value = v.content.kind == Kind::value;
  const bool kind_fits =
      v.folder == kClusterFolder ? is_value || v.content.kind == Kind::deleted : !is_value;
  if (!is_canonical_path(v.path) || v.dot.seq == 0 || !kind_fits) r.fail();
  return v;
}

void write(Writer& w, const Conflict& v) {
  write(w, v.loser), write(w, v.winner), w.u64(v.detected.value);
  w.varint((v.resolved ? kIsResolved : 0) | (v.extensions.empty() ? 0 : kHasExtensions));
  write(w, v.dot), write_extensions(w, v.extensions);
}

Conflict read_conflict(Reader& r) {
  Conflict v;
  v.loser = read_record(r);
  v.winner = read_dot(r);
  v.detected.value = r.u64();
  const std::size_t flags = r.count(kIsResolved | kHasExtensions);
  v.resolved = (flags & kIsResolved) != 0;
  v.dot = read_dot(r);
  if (flags & kHasExtensions) v.extensions = read_extensions(r);
  if (v.dot.seq == 0) r.fail();
  return v;
}

}  // namespace syncline
