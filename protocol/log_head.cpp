#include "protocol/log_head.h"

#include <sodium.h>

namespace syncline {
namespace {

// The ending of an actor's id says what the actor signs, so a relay cannot strip signatures.
constexpr BytesView kSignsHeads = "SLg1", kSignsRecords = "SLg2";
constexpr BytesView kSignatureField = "\x01\x40";  // tag 1, then 64 bytes
// Unknown fields that a new version takes over from an old one must leave room for known fields.
constexpr std::size_t kMaxInheritedBytes = 96;

ChainLink blake2b_128(BytesView bytes) {
  ChainLink out;
  crypto_generichash(out.bytes.data(), out.bytes.size(), raw(bytes), bytes.size(), nullptr, 0);
  return out;
}

ChainLink follow_chain(ChainLink link, std::uint64_t steps) {
  for (; steps > 0; --steps) link = blake2b_128(link.view());
  return link;
}

ActorId actor_of(const LogHead& head, BytesView suffix) {
  Writer w;
  w.raw("syncline actor id"), w.id(head.node), w.id(head.key);
  Bytes id(blake2b_128(w.data()).view());
  id.resize(ActorId::size - suffix.size());
  return ActorId::from(id.append(suffix));
}

Bytes chain_statement(std::uint64_t number, const ChainLink& end) {
  Writer w;
  w.raw("syncline log"), w.u64(number), w.id(end);
  return w.take();
}

// Removes the signature from the record. Returns zero if there is none.
Signature64 take_signature(Record& record) {
  Reader in(record.extensions);
  if (in.raw(kSignatureField.size()) != kSignatureField) return {};
  const auto signature = in.id<Signature64>();
  record.extensions.erase(0, kSignatureField.size() + Signature64::size);
  return signature;
}

Bytes record_statement(const Record& record) {
  Writer w;
  w.raw("syncline record"), write(w, record);
  return w.take();
}

}  // namespace

void write(Writer& w, const LogHead& head) {
  w.id(head.node), w.id(head.key), w.varint(head.seq), w.id(head.link), w.id(head.signature);
}

LogHead read_log_head(Reader& r) {
  return {r.id<NodeId>(), r.id<Key32>(), r.varint(), r.id<ChainLink>(), r.id<Signature64>()};
}

bool signs_its_log(const ActorId& actor) {
  return actor.view().ends_with(kSignsHeads) || actor.view().ends_with(kSignsRecords);
}

bool is_authentic(const Record& record, const LogHead& head) {
  if (!record.dot.actor.view().ends_with(kSignsRecords)) return true;
  Record bare = record;
  const Signature64 signature = take_signature(bare);
  const Bytes text = record_statement(bare);
  return crypto_sign_verify_detached(signature.bytes.data(), raw(text), text.size(),
                                     head.key.bytes.data()) == 0;
}

bool verify(const LogHead& head, const ActorId& actor, const LogHead* earlier) {
  if (actor_of(head, actor.view().substr(ActorId::size - kSignsHeads.size())) != actor)
    return false;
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

ActorId LogSigner::actor() const { return actor_of(head_, kSignsRecords); }

void LogSigner::sign(Record& record) const {
  take_signature(record);
  if (record.extensions.size() > kMaxInheritedBytes) record.extensions.clear();
  const Bytes text = record_statement(record);
  Signature64 signature;
  crypto_sign_detached(signature.bytes.data(), nullptr, raw(text), text.size(),
                       signing_.bytes.data());
  record.extensions.insert(0, Bytes(kSignatureField).append(signature.view()));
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
