#include "protocol/messages.h"

#include <fmt/format.h>

#include <utility>

#include "protocol/limits.h"
#include "protocol/packing.h"

namespace syncline {
namespace {

constexpr unsigned kIsReady = 1, kIsFullySynced = 2, kIsHalted = 4, kIsLeaving = 8;
constexpr unsigned kIsArchive = 16, kIsEphemeral = 32, kTakesVisitors = 64, kServesAFolder = 128;
constexpr std::uint64_t kLastSeenTag = 1;    // in the extensions of a PositionReply
constexpr std::uint64_t kSubtreeTag = 1;     // in those of a Settle
constexpr std::uint64_t kUntilTag = 1;       // in those of a TreeQuery
constexpr std::uint64_t kAttributesTag = 1;  // in those of a ChangesQuery
constexpr std::uint64_t kServedTag = 1;      // in those of a Hello and an Announce
constexpr std::uint64_t kWhatTag = 1;        // in those of a Settled

void put_state(Writer& w, bool ready, const NodeRole& s) {
  w.u8(static_cast<std::uint8_t>((ready ? kIsReady : 0) | (s.fully_synced ? kIsFullySynced : 0) |
                                 (s.halted ? kIsHalted : 0) | (s.leaving ? kIsLeaving : 0) |
                                 (s.archive ? kIsArchive : 0) | (s.ephemeral ? kIsEphemeral : 0) |
                                 (s.takes_visitors ? kTakesVisitors : 0) |
                                 (s.serves_a_folder ? kServesAFolder : 0)));
}
void get_state(Reader& r, bool& ready, NodeRole& s) {
  const unsigned flags = r.u8();
  ready = (flags & kIsReady) != 0;
  s = {(flags & kIsFullySynced) != 0, (flags & kIsHalted) != 0,    (flags & kIsLeaving) != 0,
       (flags & kIsArchive) != 0,     (flags & kIsEphemeral) != 0, (flags & kTakesVisitors) != 0,
       (flags & kServesAFolder) != 0};
}

// For messages whose extensions have a single field.
void put_extension(Writer& w, std::uint64_t tag, const Writer& field) {
  Writer extensions;
  extensions.varint(tag);
  extensions.bytes(field.data());
  write_extensions(w, extensions.data());
}
// Returns an empty reader, on which every read fails, if the message has no such field.
Reader get_extension(Reader& r, std::uint64_t tag) {
  Reader fields(read_trailing_extensions(r));
  return Reader(fields.varint() == tag ? fields.bytes(limits::extension_bytes) : BytesView{});
}

void put_served(Writer& w, const NodeRole& role) {
  Writer field;
  for (const FolderId folder : role.served) field.u32(folder);
  if (!role.served.empty()) put_extension(w, kServedTag, field);
}
void get_served(Reader& r, NodeRole& role) {
  for (Reader field = get_extension(r, kServedTag); field.left() >= sizeof(FolderId);)
    role.served.push_back(field.u32());
}

// Each message has one pair of functions. Its type byte is its index in the variant plus one.

void put(Writer& w, const Hello& m) {
  w.varint(m.version), w.bytes(m.name), w.u64(m.wall_ms), w.id(m.actor),
      put_state(w, m.ready, m.role), write(w, m.vector);
  w.varint(m.epoch), w.varint(m.oldest_version), write(w, m.gc_watermark);
  write(w, m.snapshot), w.varint(m.snapshot_due_ms), put_served(w, m.role);
}
void get(Reader& r, Hello& m) {
  m.version = static_cast<std::uint32_t>(r.count(UINT32_MAX));
  m.name = r.bytes(limits::node_name_bytes);
  m.wall_ms = r.u64();
  m.actor = r.id<ActorId>();
  get_state(r, m.ready, m.role);
  m.vector = read_vector(r, limits::vector_entries);
  m.epoch = static_cast<std::uint8_t>(r.count(Hlc::kMaxEpoch));
  m.oldest_version = static_cast<std::uint32_t>(r.count(m.version));
  m.gc_watermark = read_vector(r, limits::vector_entries);
  m.snapshot = read_vector(r, limits::vector_entries);
  m.snapshot_due_ms = r.varint();
  get_served(r, m.role);
}

void put(Writer& w, const Announce& m) {
  w.id(m.actor), put_state(w, m.ready, m.role), write(w, m.vector), w.u8(m.behind);
  put_served(w, m.role);
}
void get(Reader& r, Announce& m) {
  m.actor = r.id<ActorId>();
  get_state(r, m.ready, m.role);
  m.vector = read_vector(r, limits::vector_entries);
  m.behind = r.u8() != 0;
  get_served(r, m.role);
}

void put(Writer& w, const VectorPage& m) {
  w.u8(static_cast<std::uint8_t>(m.of)), write(w, m.entries);
}
void get(Reader& r, VectorPage& m) {
  m.of = static_cast<VectorPage::Of>(r.count(static_cast<std::size_t>(VectorPage::Of::snapshot)));
  m.entries = read_vector(r, limits::page_entries);
}

void put(Writer& w, const Digest& m) { w.id(m.vector_hash); }
void get(Reader& r, Digest& m) { m.vector_hash = r.id<Hash128>(); }

void put(Writer&, const AskVector&) {}
void get(Reader&, AskVector&) {}

void put(Writer& w, const Need& m) {
  w.varint(m.items.size());
  for (const auto& i : m.items) w.id(i.actor), w.varint(i.after);
}
void get(Reader& r, Need& m) {
  for (std::size_t n = r.count(limits::needs_per_message); n > 0 && r.ok(); --n) {
    auto& i = m.items.emplace_back();
    i.actor = r.id<ActorId>();
    i.after = r.varint();
  }
}

void put(Writer& w, const Entries::Item& i) {
  w.u8(static_cast<std::uint8_t>(i.entry.index()));
  std::visit([&w](const auto& entry) { write(w, entry); }, i.entry);
  w.u8(i.attachment ? 1 : 0);
  if (i.attachment)
    w.u8(static_cast<std::uint8_t>(i.attachment->encoding)), w.shared(i.attachment->bytes);
}

Encoding get_encoding(Reader& r) {
  const std::uint8_t v = r.u8();
  if (v > static_cast<std::uint8_t>(Encoding::delta)) r.fail();
  return static_cast<Encoding>(v);
}

void get(Reader& r, Entries::Item& i) {
  const std::uint8_t which = r.u8();
  if (which > 1) return r.fail();
  if (which == 0)
    i.entry = read_record(r);
  else
    i.entry = read_conflict(r);
  if (r.u8() == 0) return;
  auto& a = i.attachment.emplace(Entries::Attachment{});
  a.encoding = get_encoding(r);
  a.bytes = r.shared(limits::inline_content_bytes);
}

const Dot& dot_of(const Entries::Item& i) {
  return std::visit([](const auto& entry) -> const Dot& { return entry.dot; }, i.entry);
}

// The smallest Entries::Item: a dot, an HLC and the lengths of the other fields.
constexpr std::size_t kItemBytesMin = 32;
constexpr unsigned kHasHead = 1, kNeedsAnnounced = 2;  // the flags of Entries

void put(Writer& w, const Entries& m) {
  constexpr std::size_t roughly = 256;  // a record
  std::size_t size = roughly;
  for (const auto& i : m.items)
    size += roughly + (i.attachment && i.attachment->bytes.size() < Writer::kPartBytes
                           ? i.attachment->bytes.size()
                           : 0);
  w.reserve(size);
  w.id(m.actor), w.varint(m.after), w.varint(m.upto), w.varint(m.items.size());
  for (const auto& i : m.items) put(w, i);
  write(w, m.needs);
  w.varint((m.head ? kHasHead : 0) | (m.needs_announced ? kNeedsAnnounced : 0));
  if (m.head) write(w, *m.head);
  if (m.needs_announced) w.varint(*m.needs_announced);
}
void get(Reader& r, Entries& m) {
  m.actor = r.id<ActorId>();
  m.after = r.varint();
  m.upto = r.varint();
  std::uint64_t last = m.after;
  const std::size_t count = r.count(limits::entries_per_message);
  m.items.reserve(std::min(count, r.left() / kItemBytesMin));
  for (std::size_t n = count; n > 0 && r.ok(); --n) {
    get(r, m.items.emplace_back());
    const Dot& dot = dot_of(m.items.back());
    if (dot.actor != m.actor || dot.seq <= last || dot.seq > m.upto) return r.fail();
    last = dot.seq;
  }
  m.needs = read_vector(r, limits::vector_entries);
  const std::size_t flags = r.count(kHasHead | kNeedsAnnounced);
  if (flags & kHasHead) m.head = read_log_head(r);
  if (flags & kNeedsAnnounced) m.needs_announced = r.varint();
  if (m.upto < m.after) r.fail();
}

void put(Writer& w, const Want& m) {
  w.varint(m.items.size());
  for (const auto& i : m.items) {
    w.varint(i.id), w.varint(i.folder), w.bytes(i.path), w.id(i.hash), w.varint(i.size);
    w.u8(static_cast<std::uint8_t>(i.encoding));
    if (i.encoding == Encoding::delta) w.id(i.base);
    w.varint(i.offset), w.varint(i.length), w.u8(i.urgent);
  }
}
void get(Reader& r, Want& m) {
  for (std::size_t n = r.count(limits::wants_per_message); n > 0 && r.ok(); --n) {
    auto& i = m.items.emplace_back();
    i.id = r.varint();
    i.folder = static_cast<FolderId>(r.count(UINT32_MAX));
    i.path = r.bytes(limits::path_bytes);
    i.hash = r.id<Hash128>();
    i.size = r.count(limits::file_bytes);
    i.encoding = get_encoding(r);
    if (i.encoding == Encoding::delta) i.base = r.id<Hash128>();
    i.offset = r.count(limits::file_bytes);
    i.length = static_cast<std::uint32_t>(r.count(limits::range_bytes));
    i.urgent = r.u8() != 0;
    if (i.length == 0 || !is_canonical_path(i.path)) return r.fail();
  }
}

void put(Writer& w, const Piece& m) { w.varint(m.id), w.varint(m.total), w.shared(m.bytes); }
void get(Reader& r, Piece& m) {
  m.id = r.varint();
  m.total = r.count(limits::file_bytes);
  m.bytes = r.shared(limits::range_bytes);
}

void put(Writer& w, const Unavailable& m) { w.varint(m.id); }
void get(Reader& r, Unavailable& m) { m.id = r.varint(); }

void put(Writer& w, const Probe& m) {
  w.varint(m.id), w.varint(m.folder), w.bytes(m.path), write(w, m.dot), w.u64(m.hlc.value),
      w.u8(m.durable), w.u8(m.passive);
}
void get(Reader& r, Probe& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.path = r.bytes(limits::path_bytes);
  m.dot = read_dot(r);
  m.hlc.value = r.u64();
  m.durable = r.u8() != 0;
  m.passive = r.u8() != 0;
  if (!is_canonical_path(m.path)) r.fail();
}

void put(Writer& w, const ProbeAnswer& m) {
  w.varint(m.id), w.u8(m.unsupported ? 2 : m.never ? 1 : 0);
}
void get(Reader& r, ProbeAnswer& m) {
  m.id = r.varint();
  const std::uint8_t why = r.u8();
  m.never = why != 0;
  m.unsupported = why == 2;
}

void put(Writer& w, const ClockRefusal& m) { w.id(m.actor), w.varint(m.ahead_ms); }
void get(Reader& r, ClockRefusal& m) {
  m.actor = r.id<ActorId>();
  m.ahead_ms = r.varint();
}

void put(Writer& w, const Lookup& m) { w.varint(m.id), w.varint(m.folder), w.bytes(m.path); }
void get(Reader& r, Lookup& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.path = r.bytes(limits::path_bytes);
  if (!is_canonical_path(m.path)) r.fail();
}

void put(Writer& w, const LookupAnswer& m) {
  w.varint(m.id), w.u8(static_cast<std::uint8_t>(m.what));
  if (m.what == LookupAnswer::What::live) write(w, m.dot);
}
void get(Reader& r, LookupAnswer& m) {
  m.id = r.varint();
  const std::uint8_t what = r.u8();
  if (what > static_cast<std::uint8_t>(LookupAnswer::What::unsure)) return r.fail();
  m.what = static_cast<LookupAnswer::What>(what);
  if (m.what != LookupAnswer::What::live) return;
  m.dot = read_dot(r);
  if (m.dot.seq == 0) r.fail();
}

void put(Writer& w, const Settle& m) {
  w.varint(m.id), w.varint(m.folders.size());
  for (const FolderId folder : m.folders) w.u32(folder);
  if (!m.subtree) return;
  Writer field;
  field.bytes(m.subtree->directory);
  field.u8(m.subtree->durable);
  put_extension(w, kSubtreeTag, field);
}
void get(Reader& r, Settle& m) {
  m.id = r.varint();
  for (std::size_t n = r.count(limits::folders); n > 0 && r.ok(); --n) m.folders.push_back(r.u32());
  Reader field = get_extension(r, kSubtreeTag);
  Settle::Subtree subtree;
  subtree.directory = field.bytes(limits::path_bytes);
  subtree.durable = field.u8() != 0;
  const bool is_valid = subtree.directory.empty() || is_canonical_path(subtree.directory);
  if (field.ok() && is_valid && m.folders.size() == 1) m.subtree = std::move(subtree);
}

void put(Writer& w, const Settled& m) {
  w.varint(m.id);
  if (m.what == Settled::What::applied) return;
  Writer field;
  field.u8(static_cast<std::uint8_t>(m.what));
  put_extension(w, kWhatTag, field);
}
void get(Reader& r, Settled& m) {
  m.id = r.varint();
  const std::uint8_t what = get_extension(r, kWhatTag).u8();
  // An answer that only a later release knows must not pass for a confirmation.
  const bool is_known = what <= static_cast<std::uint8_t>(Settled::What::unsupported);
  m.what = is_known ? static_cast<Settled::What>(what) : Settled::What::differs;
}

void put(Writer& w, const Ping& m) { w.varint(m.id); }
void get(Reader& r, Ping& m) { m.id = r.varint(); }

void put(Writer& w, const Pong& m) { w.varint(m.id); }
void get(Reader& r, Pong& m) { m.id = r.varint(); }

void put(Writer& w, const HistoryQuery& m) {
  w.varint(m.id), w.varint(m.folder), w.bytes(m.path), w.u8(m.subtree);
  w.varint(m.period.first_ms), w.varint(m.period.last_ms), w.bytes(m.after);
}
void get(Reader& r, HistoryQuery& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.path = r.bytes(limits::path_bytes);
  m.subtree = r.u8() != 0;
  m.period = {r.varint(), r.varint()};
  m.after = r.bytes(limits::history_position_bytes);
  if (!m.path.empty() && !is_canonical_path(m.path)) r.fail();
}

void put(Writer& w, const HistoryPage& m) {
  w.varint(m.id), w.varint(m.since_ms), w.varint(m.versions.size());
  for (const PastVersion& version : m.versions) write(w, version);
  w.bytes(m.upto), w.varint(m.free_bytes ? *m.free_bytes + 1 : 0), w.varint(m.pending_bytes);
}
void get(Reader& r, HistoryPage& m) {
  m.id = r.varint();
  m.since_ms = r.varint();
  for (std::size_t n = r.count(limits::history_page); n > 0 && r.ok(); --n)
    m.versions.push_back(read_past_version(r));
  m.upto = r.bytes(limits::history_position_bytes);
  if (const std::uint64_t free = r.varint(); free > 0) m.free_bytes = free - 1;
  m.pending_bytes = r.varint();
}

template <class Enum>
Enum get_enum(Reader& r, Enum last) {
  return static_cast<Enum>(r.count(static_cast<std::size_t>(last)));
}

void put(Writer& w, const HistoryOffer& m) {
  w.varint(m.id);
  w.varint(m.folder);
  w.varint(m.items.size());
  for (const HistoryOffer::Item& item : m.items) {
    write(w, item.version);
    w.varint(item.stored_ms);
    w.u8(item.is_overruled);
  }
  w.varint(m.since_ms);
}
void get(Reader& r, HistoryOffer& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  for (std::size_t n = r.count(limits::history_page); n > 0 && r.ok(); --n)
    m.items.push_back({read_past_version(r), r.count(Hlc::kMaxMs), r.u8() != 0});
  m.since_ms = r.varint();
}

void put(Writer& w, const OfferAnswer& m) {
  w.varint(m.id);
  w.u8(static_cast<std::uint8_t>(m.what));
}
void get(Reader& r, OfferAnswer& m) {
  m.id = r.varint();
  m.what = get_enum(r, OfferAnswer::What::declined);
}

void put(Writer& w, const PositionQuery& m) {
  w.varint(m.id), w.u64(m.client), w.u8(static_cast<std::uint8_t>(m.kind));
  w.u8(static_cast<std::uint8_t>(m.role)), w.u8(m.uploaded_there);
}
void get(Reader& r, PositionQuery& m) {
  m.id = r.varint();
  m.client = r.u64();
  m.kind = get_enum(r, Visit::Kind::upload);
  m.role = get_enum(r, ClientRole::uploader);
  m.uploaded_there = r.u8() != 0;
}

Bytes extensions_with(const LastSeen& last_seen) {
  Writer field;
  field.u8(static_cast<std::uint8_t>(last_seen.kind));
  field.u8(static_cast<std::uint8_t>(last_seen.role));
  field.varint(last_seen.age_ms);
  Writer extensions;
  extensions.varint(kLastSeenTag);
  extensions.bytes(field.data());
  return extensions.take();
}
LastSeen last_seen_in(BytesView extensions) {
  Reader fields(extensions);
  if (fields.varint() != kLastSeenTag) return {};
  Reader field(fields.bytes(extensions.size()));
  LastSeen last_seen;
  last_seen.kind = get_enum(field, LastSeen::Kind::seen);
  last_seen.role = get_enum(field, ClientRole::uploader);
  last_seen.age_ms = field.varint();
  return field.ok() ? last_seen : LastSeen{};
}

void put(Writer& w, const PositionReply& m) {
  w.varint(m.id), write(w, m.position), w.u8(static_cast<std::uint8_t>(m.coverage));
  w.varint(m.uploads.size());
  for (const auto& upload : m.uploads) w.id(upload.server), w.varint(upload.age_ms);
  w.varint(m.since_power_loss_ms ? *m.since_power_loss_ms + 1 : 0);
  if (m.last_seen != LastSeen{}) write_extensions(w, extensions_with(m.last_seen));
}
void get(Reader& r, PositionReply& m) {
  m.id = r.varint();
  m.position = read_dot(r);
  m.coverage = get_enum(r, Coverage::none);
  for (std::size_t n = r.count(limits::members); n > 0 && r.ok(); --n) {
    auto& upload = m.uploads.emplace_back();
    upload.server = r.id<NodeId>();
    upload.age_ms = r.varint();
  }
  if (const std::uint64_t since = r.varint(); since > 0) m.since_power_loss_ms = since - 1;
  m.last_seen = last_seen_in(read_trailing_extensions(r));
}

void put(Writer& w, const UploadNotice& m) { w.u64(m.client); }
void get(Reader& r, UploadNotice& m) { m.client = r.u64(); }

void put(Writer& w, const Withdrawal& m) {
  w.varint(m.id);
  write(w, m.position);
}
void get(Reader& r, Withdrawal& m) {
  m.id = r.varint();
  m.position = read_dot(r);
}

void put(Writer& w, const ChangesQuery& m) {
  w.varint(m.id);
  w.varint(m.folder);
  w.bytes(m.path);
  if (!m.with_attributes) return;
  Writer field;
  field.u8(1);
  put_extension(w, kAttributesTag, field);
}
void get(Reader& r, ChangesQuery& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.path = r.bytes(limits::path_bytes);
  if (!m.path.empty() && !is_canonical_path(m.path)) r.fail();
  m.with_attributes = get_extension(r, kAttributesTag).u8() != 0;
}

void put(Writer& w, const TreeQuery& m) {
  w.varint(m.id);
  w.varint(m.folder);
  w.bytes(m.after);
  if (!m.until) return;
  Writer field;
  field.u64(m.until->value);
  put_extension(w, kUntilTag, field);
}
void get(Reader& r, TreeQuery& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.after = r.bytes(limits::path_bytes);
  Reader field = get_extension(r, kUntilTag);
  if (const Hlc until{field.u64()}; field.ok()) m.until = until;
}

void put(Writer& w, const TreeSum& m) {
  w.varint(m.id);
  w.id(m.sum);
  w.bytes(m.upto);
  w.id(m.vector_hash);
  w.varint(m.pending);
}
void get(Reader& r, TreeSum& m) {
  m.id = r.varint();
  m.sum = r.id<Hash128>();
  m.upto = r.bytes(limits::path_bytes);
  m.vector_hash = r.id<Hash128>();
  m.pending = r.varint();
}

void put(Writer& w, const RollCall& m) {
  w.varint(m.id);
  w.varint(m.folder);
  w.varint(m.items.size());
  for (const RollCall::Item& item : m.items) {
    w.bytes(item.path);
    write(w, item.dot);
  }
}
void get(Reader& r, RollCall& m) {
  m.id = r.varint();
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  for (std::size_t n = r.count(limits::entries_per_message); n > 0 && r.ok(); --n) {
    m.items.push_back({std::string(r.bytes(limits::path_bytes)), read_dot(r)});
    if (!is_canonical_path(m.items.back().path)) r.fail();
  }
}

void put(Writer& w, const RollAnswer& m) {
  w.varint(m.id);
  w.varint(m.unsure);
  w.varint(m.forgotten.size());
  for (const std::uint64_t position : m.forgotten) w.varint(position);
}
void get(Reader& r, RollAnswer& m) {
  m.id = r.varint();
  m.unsure = r.count(1) != 0;
  for (std::size_t n = r.count(limits::entries_per_message); n > 0 && r.ok(); --n)
    m.forgotten.push_back(r.varint());
}

void put(Writer& w, const Have& m) {
  w.varint(m.folder), w.id(m.hash), w.varint(m.offsets.size());
  for (const std::uint64_t offset : m.offsets) w.varint(offset);
}
void get(Reader& r, Have& m) {
  m.folder = static_cast<FolderId>(r.count(UINT32_MAX));
  m.hash = r.id<Hash128>();
  for (std::size_t n = r.count(limits::offers_per_message); n > 0 && r.ok(); --n) {
    m.offsets.push_back(r.count(limits::file_bytes));
    if (m.offsets.back() % limits::range_bytes != 0) r.fail();
  }
}

constexpr const char* kNames[] = {
    "Hello",       "Announce",      "Digest",        "AskVector",    "Need",         "Entries",
    "Want",        "Piece",         "Unavailable",   "Probe",        "ProbeAnswer",  "ClockRefusal",
    "Lookup",      "LookupAnswer",  "Settle",        "Settled",      "HistoryQuery", "HistoryPage",
    "VectorPage",  "PositionQuery", "PositionReply", "Ping",         "Pong",         "HistoryOffer",
    "OfferAnswer", "TreeQuery",     "TreeSum",       "UploadNotice", "Withdrawal",   "ChangesQuery",
    "RollCall",    "RollAnswer",    "Have"};
static_assert(std::size(kNames) == std::variant_size_v<Message>);

template <std::size_t... I>
Message blank(std::size_t index, std::index_sequence<I...>) {
  Message m;
  ((I == index ? void(m.emplace<I>()) : void()), ...);
  return m;
}

}  // namespace

static Writer written(const Message& message) {
  Writer w;
  w.u8(static_cast<std::uint8_t>(message.index() + 1));
  std::visit([&w](const auto& m) { put(w, m); }, message);
  return w;
}

Bytes encode(const Message& message) { return written(message).take(); }
SharedParts encode_shared(const Message& message) { return written(message).parts(); }

static Result<Message> decode_plain(BytesView bytes, const SharedBytes* shared) {
  Reader r(bytes, shared);
  const std::size_t type = r.u8();
  if (type == 0) return fail(Error::Code::invalid, "message without a type");
  const std::size_t index = type - 1;
  if (index >= std::variant_size_v<Message>)
    return fail(Error::Code::unsupported, "message of an unknown type");
  Message m = blank(index, std::make_index_sequence<std::variant_size_v<Message>>{});
  std::visit([&r](auto& v) { get(r, v); }, m);
  read_trailing_extensions(r);
  if (!r.done())
    return fail(Error::Code::invalid,
                fmt::format("malformed {} message of {} bytes", kNames[index], bytes.size()));
  return m;
}

static Result<Message> decode(BytesView bytes, const SharedBytes* shared) {
  if (bytes.size() > limits::message_bytes)
    return fail(Error::Code::invalid, "message over its limit");
  if (!is_packed(bytes)) return decode_plain(bytes, shared);
  return unpack(bytes).and_then([](Bytes&& unpacked) {
    const SharedBytes plain(std::move(unpacked));
    return decode_plain(plain, &plain);
  });
}

Result<Message> decode(BytesView bytes) { return decode(bytes, nullptr); }
Result<Message> decode_shared(const SharedBytes& message) { return decode(message, &message); }

}  // namespace syncline
