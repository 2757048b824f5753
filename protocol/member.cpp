#include "protocol/member.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>

#include "protocol/address.h"
#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::uint8_t kFormat = 1;  // first byte of every value here
// A member's first byte is kFormat plus one bit for each optional field and flag.
constexpr unsigned kWithHttp = 1, kWithAdmission = 2, kWithExtensions = 4, kEphemeral = 8;

// Returns the bytes to sign. Each kind of signature has its own label. The encoding is unambiguous:
// no label is a prefix of another, and the other parts have fixed lengths.
Bytes statement(BytesView label, const ClusterId& cluster, BytesView thing) {
  return Bytes(label) + Bytes(cluster.view()) + Bytes(thing);
}
Bytes statement(const Member& m, const ClusterId& cluster) {
  return statement("syncline member", cluster, m.link_key.view());
}
Bytes statement(const Actor& a, const ClusterId& cluster) {
  return statement("syncline actor", cluster, a.actor.view());
}
Bytes admission_statement(const Member& m, const ClusterId& cluster) {
  return statement("syncline admission", cluster, m.node.view());
}

template <class T>
void sign_it(T& v, const ClusterId& cluster, const SigningKey& key) {
  const Bytes text = statement(v, cluster);
  crypto_sign_detached(v.signature.bytes.data(), nullptr, raw(text), text.size(), key.bytes.data());
}
template <class T>
bool verify_it(const T& v, const ClusterId& cluster) {
  const Bytes text = statement(v, cluster);
  return crypto_sign_verify_detached(v.signature.bytes.data(), raw(text), text.size(),
                                     v.node.bytes.data()) == 0;
}

void write(Writer& w, const FolderOwner& owner) {
  w.bytes(owner.user), w.bytes(owner.group), w.u32(owner.mode);
}

FolderOwner read_folder_owner(Reader& r) {
  FolderOwner owner;
  owner.user = r.bytes(limits::name_bytes), owner.group = r.bytes(limits::name_bytes);
  owner.mode = r.u32();
  return owner;
}

void write(Writer& w, const Member& m) {
  w.varint(kFormat + (m.http.empty() ? 0 : kWithHttp) +
           (m.admission.is_zero() ? 0 : kWithAdmission) +
           (m.extensions.empty() ? 0 : kWithExtensions) + (m.ephemeral ? kEphemeral : 0));
  w.id(m.node), w.id(m.link_key), w.id(m.signature);
  w.bytes(m.name), w.varint(m.addresses.size());
  for (const auto& a : m.addresses) w.bytes(a);
  w.id(m.admitted_by), w.u8(static_cast<std::uint8_t>(m.state));
  if (!m.http.empty()) w.bytes(m.http);
  if (!m.admission.is_zero()) w.id(m.admission);
  write_extensions(w, m.extensions);
}

Member read_member(Reader& r) {
  Member m;
  const unsigned optional = unsigned{r.u8()} - kFormat;
  if (optional > (kWithHttp | kWithAdmission | kWithExtensions | kEphemeral)) r.fail();
  m.ephemeral = optional & kEphemeral;
  m.node = r.id<NodeId>(), m.link_key = r.id<Key32>(), m.signature = r.id<Signature64>();
  m.name = r.bytes(limits::node_name_bytes);
  for (std::size_t n = r.count(limits::addresses); n > 0 && r.ok(); --n)
    m.addresses.emplace_back(r.bytes(limits::address_bytes));
  m.admitted_by = r.id<NodeId>();
  const std::uint8_t state = r.u8();
  if (state > static_cast<std::uint8_t>(MemberState::evicted)) r.fail();
  m.state = static_cast<MemberState>(state);
  if (optional & kWithHttp) m.http = r.bytes(limits::address_bytes);
  if ((optional & kWithHttp) && m.http.empty()) r.fail();  // each value has only one encoding
  if (optional & kWithAdmission) m.admission = r.id<Signature64>();
  if (optional & kWithExtensions) m.extensions = read_extensions(r);
  return m;
}

Bytes encode(const Member& m) {
  Writer w;
  write(w, m);
  return w.take();
}

Status malformed(std::string_view what) {
  return fail(Error::Code::invalid, fmt::format("malformed {}", what));
}

}  // namespace

std::string member_path(const NodeId& node) { return "members/" + to_hex(node); }
std::string actor_path(const ActorId& actor) { return "actors/" + to_hex(actor); }
std::string departure_path(const NodeId& node) { return "gone/" + to_hex(node); }

std::string folder_path(FolderId folder) { return fmt::format("folders/{:08x}", folder); }

FolderId folder_id_of(std::string_view name, std::uint32_t generation) {
  std::array<std::uint8_t, 16> digest{};
  static_assert(sizeof digest >= crypto_generichash_BYTES_MIN);
  std::string text = fmt::format("syncline folder {}", name);
  if (generation > 0) text += fmt::format("/{}", generation);  // no name has a slash
  crypto_generichash(digest.data(), digest.size(),
                     reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), nullptr, 0);
  FolderId id = 0;
  for (std::size_t i = 0; i < sizeof id; ++i) id = id << 8 | digest[i];
  return id | 0x8000'0000;
}

bool valid_folder_name(std::string_view name) {
  return !name.empty() && name.size() <= limits::name_bytes && is_utf8(name) &&
         printable(name) == name && name.find('/') == std::string_view::npos && name != "." &&
         name != "..";
}

bool valid_node_name(std::string_view name) {
  const auto alnum = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= limits::node_name_bytes && alnum(name.front()) &&
         std::ranges::all_of(name,
                             [&](char c) { return alnum(c) || c == '.' || c == '-' || c == '_'; });
}

void sign(Member& member, const ClusterId& cluster, const SigningKey& key) {
  sign_it(member, cluster, key);
}
void sign(Actor& actor, const ClusterId& cluster, const SigningKey& key) {
  sign_it(actor, cluster, key);
}
// Callers are recognised by their link key. Nobody may claim that of another, even if a newcomer
// reads the false record first.
bool verify(const Member& member, const ClusterId& cluster) {
  Key32 own;
  return crypto_sign_ed25519_pk_to_curve25519(own.bytes.data(), member.node.bytes.data()) == 0 &&
         own == member.link_key && verify_it(member, cluster);
}
bool verify(const Actor& actor, const ClusterId& cluster) { return verify_it(actor, cluster); }

void sign_admission(Member& member, const ClusterId& cluster, const SigningKey& admitter) {
  crypto_sign_ed25519_sk_to_pk(member.admitted_by.bytes.data(), admitter.bytes.data());
  const Bytes text = admission_statement(member, cluster);
  crypto_sign_detached(member.admission.bytes.data(), nullptr, raw(text), text.size(),
                       admitter.bytes.data());
}

bool verify_admission(const Member& member, const ClusterId& cluster) {
  const Bytes text = admission_statement(member, cluster);
  return crypto_sign_verify_detached(member.admission.bytes.data(), raw(text), text.size(),
                                     member.admitted_by.bytes.data()) == 0;
}

Status check(const Member& member) {
  if (!valid_node_name(member.name)) return malformed("member: bad name");
  if (member.addresses.size() > limits::addresses) return malformed("member: too many addresses");
  for (const auto& a : member.addresses)
    if (const auto address = parse_address(a); !address || address->port == 0)
      return malformed("member: bad address");
  if (const auto http = parse_address(member.http);
      !member.http.empty() && (!http || http->port == 0))
    return malformed("member: bad HTTP address");
  if (member.node.is_zero() || member.link_key.is_zero()) return malformed("member: no key");
  if (encode(member).size() > limits::value_bytes) return malformed("member: addresses too long");
  return {};
}

Bytes encode_member(const Member& member) { return encode(member); }

Result<Member> decode_member(BytesView bytes) {
  Reader r(bytes);
  Member m = read_member(r);
  if (!r.done()) return std::unexpected(malformed("member").error());
  if (const Status good = check(m); !good) return std::unexpected(good.error());
  return m;
}

Bytes encode_actor(const Actor& actor) {
  Writer w;
  w.u8(kFormat), w.id(actor.actor), w.id(actor.node), w.id(actor.signature), w.bytes(actor.name);
  return w.take();
}

Result<Actor> decode_actor(BytesView bytes) {
  Reader r(bytes);
  if (r.u8() != kFormat) r.fail();
  Actor a;
  a.actor = r.id<ActorId>(), a.node = r.id<NodeId>(), a.signature = r.id<Signature64>();
  a.name = r.bytes(limits::node_name_bytes);
  if (!a.name.empty() && !valid_node_name(a.name)) r.fail();
  read_trailing_extensions(r);
  if (!r.done() || a.actor.is_zero()) return std::unexpected(malformed("actor").error());
  return a;
}

Bytes encode_departure(const Departure& departure) {
  CHECK(departure.state != MemberState::joined);
  Writer w;
  w.u8(kFormat), w.id(departure.node), w.u8(static_cast<std::uint8_t>(departure.state)),
      w.id(departure.by);
  return w.take();
}

Result<Departure> decode_departure(BytesView bytes) {
  Reader r(bytes);
  if (r.u8() != kFormat) r.fail();
  Departure d;
  d.node = r.id<NodeId>();
  const std::uint8_t state = r.u8();
  if (state != static_cast<std::uint8_t>(MemberState::left) &&
      state != static_cast<std::uint8_t>(MemberState::evicted))
    r.fail();
  d.state = static_cast<MemberState>(state);
  d.by = r.id<NodeId>();
  read_trailing_extensions(r);
  if (!r.done() || d.node.is_zero()) return std::unexpected(malformed("departure").error());
  return d;
}

constexpr std::uint64_t kFolderGenerationTag = 1;

static std::uint32_t read_folder_generation(BytesView extensions) {
  Reader fields(extensions);
  if (fields.varint() != kFolderGenerationTag) return 0;
  Reader field(fields.bytes(limits::extension_bytes));
  const std::uint32_t generation = field.u32();
  return field.done() ? generation : 0;
}

Bytes encode_folder(const ClusterFolder& folder) {
  Writer w;
  w.u8(kFormat), w.u32(folder.id), w.bytes(folder.name), write(w, folder.owner);
  if (folder.generation > 0) {
    Writer field, fields;
    field.u32(folder.generation);
    fields.varint(kFolderGenerationTag);
    fields.bytes(field.data());
    write_extensions(w, fields.data());
  }
  return w.take();
}

Result<ClusterFolder> decode_folder(BytesView bytes) {
  Reader r(bytes);
  if (r.u8() != kFormat) r.fail();
  ClusterFolder folder;
  folder.id = r.u32(), folder.name = r.bytes(limits::name_bytes);
  folder.owner = read_folder_owner(r);
  folder.generation = read_folder_generation(read_trailing_extensions(r));
  if (!r.done() || !valid_folder_name(folder.name) ||
      (folder.id != kFirstFolder && folder.id != folder_id_of(folder.name, folder.generation)))
    return std::unexpected(malformed("folder").error());
  return folder;
}

Bytes encode_join_request(const JoinRequest& request) {
  Writer w;
  w.u32(request.version), write(w, request.member), w.u32(request.oldest_version);
  return w.take();
}

Result<JoinRequest> decode_join_request(BytesView bytes) {
  Reader r(bytes);
  JoinRequest request;
  request.version = r.u32();
  const bool other_version = r.ok() && request.version != kProtocolVersion;
  request.member = read_member(r);
  request.oldest_version = r.u32();
  read_trailing_extensions(r);
  if (!r.done() && other_version) return JoinRequest{request.version, {}, request.version};
  if (!r.done()) return std::unexpected(malformed("join request").error());
  if (const Status good = check(request.member); !good) return std::unexpected(good.error());
  return request;
}

constexpr std::uint8_t kBusyRefusal = 1;  // the code that may follow a refusal
constexpr std::uint64_t kMoreFoldersTag = 1;

Bytes encode_join_reply(const JoinReply& reply) {
  Writer w;
  w.u8(kFormat), w.bytes(reply.refusal.substr(0, limits::error_text_bytes));
  if (reply.is_busy) w.u8(kBusyRefusal);
  if (!reply.refusal.empty()) return w.take();
  w.id(reply.cluster), w.id(reply.hash_key), w.id(reply.psk), write(w, reply.you);
  CHECK(reply.members.size() <= limits::join_members);
  w.varint(reply.folders.size());
  for (const auto& f : reply.folders) w.u32(f.id), w.bytes(f.name);
  w.varint(reply.members.size());
  for (const auto& m : reply.members) write(w, m);
  write(w, reply.owner);
  Writer fields;
  if (!reply.more_folders.empty()) {
    fields.varint(kMoreFoldersTag);
    fields.bytes(encode_folder_places(reply.more_folders));
  }
  write_extensions(w, fields.data());
  return w.take();
}

Result<JoinReply> decode_join_reply(BytesView bytes) {
  Reader r(bytes);
  JoinReply reply;
  if (r.u8() != kFormat) r.fail();
  reply.refusal = r.bytes(limits::error_text_bytes);
  if (!reply.refusal.empty() && r.left() == 1) reply.is_busy = r.u8() == kBusyRefusal;
  if (r.done() && !reply.refusal.empty()) return reply;
  reply.cluster = r.id<ClusterId>(), reply.hash_key = r.id<Key32>(), reply.psk = r.id<Key32>();
  reply.you = read_member(r);
  for (std::size_t n = r.count(limits::folders); n > 0 && r.ok(); --n) {
    const FolderId id = r.u32();
    reply.folders.push_back({id, std::string(r.bytes(limits::name_bytes))});
  }
  for (std::size_t n = r.count(limits::join_members); n > 0 && r.ok(); --n)
    reply.members.push_back(read_member(r));
  reply.owner = read_folder_owner(r);
  for (Reader fields(read_trailing_extensions(r)); fields.ok() && fields.left() > 0;) {
    const std::uint64_t tag = fields.varint();
    const BytesView field = fields.bytes(limits::extension_bytes);
    if (tag == kMoreFoldersTag) reply.more_folders = decode_folder_places(field);
  }
  if (!r.done()) return std::unexpected(malformed("answer to the join request").error());
  for (const Member& m : reply.members)
    if (const Status good = check(m); !good) return std::unexpected(good.error());
  if (const Status good = check(reply.you); !good) return std::unexpected(good.error());
  return reply;
}

}  // namespace syncline
