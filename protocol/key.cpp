#include "protocol/key.h"

#include <sodium.h>

#include <algorithm>

#include "protocol/codec.h"

namespace syncline {
namespace {

constexpr std::uint8_t kKeyFormat = 1;

// One-way: a member knows what is derived for the link, and must not find the admitter from that.
Key32 derived_key(BytesView label, BytesView secret) {
  Key32 out;
  crypto_generichash(out.bytes.data(), out.bytes.size(), raw(label), label.size(), raw(secret),
                     secret.size());
  return out;
}

NodeId public_half(const SigningKey& key) {
  NodeId id;
  crypto_sign_ed25519_sk_to_pk(id.bytes.data(), key.bytes.data());
  return id;
}

void write_terms(Writer& w, const ClusterKey& key) {
  w.id(key.admitter), w.id(key.secret), w.u64(key.expires.ms), w.u32(key.uses);
}

Bytes key_statement(const ClusterKey& key, const ClusterId& cluster) {
  Writer w;
  w.raw("syncline key"), w.id(cluster), write_terms(w, key);
  return w.take();
}

}  // namespace

TokenId ClusterKey::id() const {
  TokenId id;
  std::copy_n(admitter.bytes.begin(), id.size(), id.begin());
  return id;
}

Token new_cluster_key(const std::string& folder_name) {
  Token token;
  Token::Secrets& secrets = token.secrets.emplace(Token::Secrets{});
  randombytes_buf(token.cluster.bytes.data(), ClusterId::size);
  for (Key32* secret : {&token.seed, &secrets.hash_key, &secrets.psk})
    randombytes_buf(secret->bytes.data(), Key32::size);
  secrets.folder = folder_name;
  token.join_key = derive_join_key(secrets.psk);
  return token;
}

SigningKey admitter_of(const Key32& seed) {
  NodeId id;
  SigningKey key;
  crypto_sign_seed_keypair(id.bytes.data(), key.bytes.data(),
                           derived_key("syncline admitter", seed.view()).bytes.data());
  return key;
}

ClusterKey key_of(const Token& token) {
  return {public_half(admitter_of(token.seed)), derived_key("syncline join", token.seed.view()),
          token.expires};
}

ClusterKey founder_key(const NodeId& founder, const SigningKey& key) {
  return {founder, derived_key("syncline founder", key.view()), WallTime{1}};
}

Key32 derive_join_secret(const Key32& cluster_psk) {
  return derived_key("syncline door", cluster_psk.view());
}

Key32 derive_join_key(const Key32& cluster_psk) {
  Key32 key;
  crypto_scalarmult_base(key.bytes.data(), derive_join_secret(cluster_psk).bytes.data());
  return key;
}

void sign(ClusterKey& key, const ClusterId& cluster, const SigningKey& issuer) {
  key.issuer = public_half(issuer);
  const Bytes text = key_statement(key, cluster);
  crypto_sign_detached(key.signature.bytes.data(), nullptr, raw(text), text.size(),
                       issuer.bytes.data());
}

bool verify(const ClusterKey& key, const ClusterId& cluster) {
  const Bytes text = key_statement(key, cluster);
  return key.issuer.is_zero() ||
         crypto_sign_verify_detached(key.signature.bytes.data(), raw(text), text.size(),
                                     key.issuer.bytes.data()) == 0;
}

std::string key_name(const NodeId& admitter) {
  return to_hex(admitter.view().substr(0, sizeof(TokenId)));
}
std::string key_path(const NodeId& admitter) { return "keys/" + to_hex(admitter); }
std::string revocation_path(const NodeId& admitter) { return "revoked/" + to_hex(admitter); }

Bytes encode_key(const ClusterKey& key) {
  Writer w;
  w.u8(kKeyFormat), write_terms(w, key), w.id(key.issuer), w.id(key.signature);
  w.u8(key.revoked);
  return w.take();
}

Result<ClusterKey> decode_key(BytesView bytes) {
  Reader r(bytes);
  if (r.u8() != kKeyFormat) r.fail();
  ClusterKey key;
  key.admitter = r.id<NodeId>(), key.secret = r.id<Key32>();
  key.expires.ms = r.u64(), key.uses = r.u32();
  key.issuer = r.id<NodeId>(), key.signature = r.id<Signature64>();
  const std::uint8_t revoked = r.u8();
  key.revoked = revoked == 1;
  read_trailing_extensions(r);
  if (!r.done() || revoked > 1 || key.admitter.is_zero())
    return fail(Error::Code::invalid, "malformed key");
  return key;
}

Bytes encode_revocation(const NodeId& admitter) {
  Writer w;
  w.u8(kKeyFormat), w.id(admitter);
  return w.take();
}

Result<NodeId> decode_revocation(BytesView bytes) {
  Reader r(bytes);
  if (r.u8() != kKeyFormat) r.fail();
  const auto admitter = r.id<NodeId>();
  read_trailing_extensions(r);
  if (!r.done()) return fail(Error::Code::invalid, "malformed revocation");
  return admitter;
}

}  // namespace syncline
