#include "protocol/log_head.h"

#include <sodium.h>

#include "protocol/check.h"
#include "protocol/content_hash.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::uint8_t kProofTag = 1;  // in Record::extensions
// The metadata, and the fields that a version takes over from an old one, leave room for the proof.
constexpr std::size_t kMaxSignedFieldBytes = limits::metadata_bytes + 128;

ChainLink blake2b_128(BytesView bytes) {
  ChainLink out;
  crypto_generichash(out.bytes.data(), out.bytes.size(), raw(bytes), bytes.size(), nullptr, 0);
  return out;
}

ChainLink follow_chain(ChainLink link, std::uint64_t steps) {
  for (; steps > 0; --steps) link = blake2b_128(link.view());
  return link;
}

ActorId actor_of(const LogHead& head) {
  Writer w;
  w.raw("syncline actor id"), w.id(head.node), w.id(head.key);
  return ActorId::from(blake2b_128(w.data()).view());
}

Bytes chain_statement(std::uint64_t number, const ChainLink& end) {
  Writer w;
  w.raw("syncline log"), w.u64(number), w.id(end);
  return w.take();
}

// Removes the signature and its Merkle path from the record. Returns "" if there is none.
Bytes take_proof(Record& record) {
  Reader in(record.extensions);
  if (in.u8() != kProofTag) return {};
  Bytes proof(in.bytes(limits::extension_bytes));
  record.extensions = in.ok() ? Bytes(in.raw(in.left())) : Bytes();
  return proof;
}

Hash128 public_hash(const Writer& text) {
  static const HashKey key(Key32{});
  return key.hash(text.data());
}

Hash128 merkle_leaf(const Record& record) {
  Writer w;
  w.reserve(sizeof record);
  w.u8(0), write(w, record);
  return public_hash(w);
}

// The children are sorted, so that a path need not say left or right.
Hash128 merkle_parent(const Hash128& a, const Hash128& b) {
  Writer w;
  w.u8(1), w.id(std::min(a, b)), w.id(std::max(a, b));
  return public_hash(w);
}

Bytes root_statement(const Hash128& root) { return Bytes("syncline records").append(root.view()); }

}  // namespace

void write(Writer& w, const LogHead& head) {
  w.id(head.node), w.id(head.key), w.varint(head.seq), w.id(head.link), w.id(head.signature);
}

LogHead read_log_head(Reader& r) {
  return {r.id<NodeId>(), r.id<Key32>(), r.varint(), r.id<ChainLink>(), r.id<Signature64>()};
}

bool RecordVerifier::is_authentic(const Record& record, const LogHead& head) {
  Record bare = record;
  const Bytes proof = take_proof(bare);
  Reader in(proof);
  const auto signature = in.id<Signature64>();
  Hash128 root = merkle_leaf(bare);
  while (in.left() >= Hash128::size) root = merkle_parent(root, in.id<Hash128>());
  if (!in.done()) return false;

  Writer claim;
  claim.id(head.key), claim.id(signature), claim.id(root);
  const Hash128 name = public_hash(claim);
  if (verified_.contains(name)) return true;
  const Bytes text = root_statement(root);
  if (crypto_sign_verify_detached(signature.bytes.data(), raw(text), text.size(),
                                  head.key.bytes.data()) != 0)
    return false;
  if (verified_.size() >= capacity_) verified_.clear();
  return verified_.insert(name).second;
}

bool verify(const LogHead& head, const ActorId& actor, const LogHead* earlier) {
  if (actor_of(head) != actor) return false;
  const std::uint64_t chain = head.seq / kChainLength;
  if (earlier && earlier->seq / kChainLength == chain && earlier->seq <= head.seq &&
      earlier->signature == head.signature)
    return follow_chain(head.link, head.seq - earlier->seq) == earlier->link;
  const Bytes text = chain_statement(chain, follow_chain(head.link, head.seq % kChainLength));
  return crypto_sign_verify_detached(head.signature.bytes.data(), raw(text), text.size(),
                                     head.key.bytes.data()) == 0;
}

LogSigner::LogSigner(const NodeId& node, const Key32& secret) {
  head_.node = node;
  crypto_sign_seed_keypair(head_.key.bytes.data(), signing_.bytes.data(), secret.bytes.data());
}

ActorId LogSigner::actor() const { return actor_of(head_); }

void LogSigner::sign(Record& record) const { sign(std::array{&record}); }

void LogSigner::sign(std::span<Record* const> records) const {
  CHECK(!records.empty() && records.size() <= kRecordsPerSignature);
  // The root is at 1, and the children of i are at 2i and 2i + 1.
  std::array<Hash128, 2 * kRecordsPerSignature> tree;
  const std::size_t count = records.size();
  for (std::size_t i = 0; i < count; ++i) {
    take_proof(*records[i]);
    if (records[i]->extensions.size() + records[i]->content.metadata.size() > kMaxSignedFieldBytes)
      records[i]->extensions.clear();
    tree[count + i] = merkle_leaf(*records[i]);
  }
  for (std::size_t i = count - 1; i > 0; --i) tree[i] = merkle_parent(tree[2 * i], tree[2 * i + 1]);
  const Bytes text = root_statement(tree[1]);
  Signature64 signature;
  crypto_sign_detached(signature.bytes.data(), nullptr, raw(text), text.size(),
                       signing_.bytes.data());
  for (std::size_t i = 0; i < count; ++i) {
    Writer proof, field;
    proof.id(signature);
    for (std::size_t at = count + i; at > 1; at /= 2) proof.id(tree[at ^ 1]);
    field.u8(kProofTag), field.bytes(proof.data()), field.raw(records[i]->extensions);
    records[i]->extensions = field.take();
  }
}

const LogHead& LogSigner::head_at(std::uint64_t seq) {
  if (chain_.empty() || seq / kChainLength != head_.seq / kChainLength)
    start_chain(seq / kChainLength);
  head_.seq = seq;
  head_.link = chain_[seq % kChainLength];
  return head_;
}

void LogSigner::start_chain(std::uint64_t number) {
  Writer seed;
  seed.raw("syncline chain"), seed.id(signing_), seed.u64(number);
  chain_.assign(kChainLength, blake2b_128(seed.data()));
  for (std::size_t i = kChainLength - 1; i > 0; --i) chain_[i - 1] = follow_chain(chain_[i], 1);
  const Bytes text = chain_statement(number, chain_.front());
  crypto_sign_detached(head_.signature.bytes.data(), nullptr, raw(text), text.size(),
                       signing_.bytes.data());
}

}  // namespace syncline
