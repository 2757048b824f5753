#include "protocol/statement.h"

#include <sodium.h>

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

enum class StatementKind : std::uint8_t { page = 1, checkpoint = 2, endorsement = 3 };
constexpr char kProofType = 72;  // among the messages of the daemons, like Report::kType

// No label is a prefix of another.
Mark labelled_mark(BytesView label, BytesView thing) {
  const Bytes text = Bytes(label) + Bytes(thing);
  Mark mark;
  crypto_generichash(mark.bytes.data(), Mark::size, raw(text), text.size(), nullptr, 0);
  return mark;
}

void write_credential(Writer& w, const Credential& credential) {
  w.id(credential.node);
  w.id(credential.admitted_by);
  w.id(credential.admission);
}

Credential read_credential(Reader& r) {
  return {r.id<NodeId>(), r.id<NodeId>(), r.id<Signature64>()};
}

void write_marks(Writer& w, const std::vector<Mark>& marks) {
  w.varint(marks.size());
  for (const Mark& mark : marks) w.id(mark);
}

std::vector<Mark> read_marks(Reader& r, std::size_t limit) {
  std::vector<Mark> marks(r.count(limit));
  for (Mark& mark : marks) mark = r.id<Mark>();
  return marks;
}

Bytes text_to_sign(BytesView body, const ClusterId& cluster) {
  return "syncline statement" + Bytes(cluster.view()) + Bytes(body);
}

// The signature is the end of the value, so it covers the extensions of later releases.
bool is_signed_by(const Credential& signer, BytesView value, const ClusterId& cluster) {
  const std::size_t body_bytes = value.size() - Signature64::size;
  const Bytes text = text_to_sign(value.substr(0, body_bytes), cluster);
  return crypto_sign_verify_detached(raw(value.substr(body_bytes)), raw(text), text.size(),
                                     signer.node.bytes.data()) == 0 &&
         verify(signer, cluster);
}

}  // namespace

Credential credential_of(const Member& member) {
  return {member.node, member.admitted_by, member.admission};
}

bool verify(const Credential& credential, const ClusterId& cluster) {
  Member member;
  member.node = credential.node;
  member.admitted_by = credential.admitted_by;
  member.admission = credential.admission;
  return member.admitted_by.is_zero() || verify_admission(member, cluster);
}

Mark mark_of(const Credential& credential) {
  return labelled_mark("credential",
                       Bytes(credential.node.view()).append(credential.admitted_by.view()));
}
Mark mark_of_key(const NodeId& admitter) { return labelled_mark("key", admitter.view()); }
Mark mark_of_departure(const NodeId& node) { return labelled_mark("departure", node.view()); }
Mark mark_of_statement(BytesView value) { return labelled_mark("statement", value); }

std::string statement_path(BytesView value) { return "trust/" + to_hex(mark_of_statement(value)); }

Bytes encode_statement(const Statement& statement, const ClusterId& cluster,
                       const SigningKey& key) {
  Writer w;
  if (const auto* page = std::get_if<MarkPage>(&statement)) {
    w.u8(static_cast<std::uint8_t>(StatementKind::page));
    write_marks(w, page->marks);
    return w.take();
  }
  if (const auto* checkpoint = std::get_if<Checkpoint>(&statement)) {
    w.u8(static_cast<std::uint8_t>(StatementKind::checkpoint));
    write_credential(w, checkpoint->signer);
    write_marks(w, checkpoint->follows);
    write_marks(w, checkpoint->stays);
    write_marks(w, checkpoint->ends);
  } else {
    const auto& endorsement = std::get<Endorsement>(statement);
    w.u8(static_cast<std::uint8_t>(StatementKind::endorsement));
    write_credential(w, endorsement.signer);
    write_credential(w, endorsement.writer);
    w.id(endorsement.subject);
  }
  const Bytes text = text_to_sign(w.data(), cluster);
  Signature64 signature;
  crypto_sign_detached(signature.bytes.data(), nullptr, raw(text), text.size(), key.bytes.data());
  w.id(signature);
  return w.take();
}

Result<Statement> decode_statement(BytesView value, const ClusterId& cluster) {
  const auto kind = static_cast<StatementKind>(Reader(value).u8());
  const std::size_t tail_bytes = kind == StatementKind::page ? 0 : Signature64::size;
  const auto invalid = fail(Error::Code::invalid, "malformed or forged statement");
  if (value.size() <= tail_bytes) return invalid;
  Reader r(value.substr(1, value.size() - 1 - tail_bytes));
  const auto is_whole = [&r] {
    read_trailing_extensions(r);
    return r.done();
  };
  if (kind == StatementKind::page) {
    const MarkPage page{read_marks(r, kMarksPerPage)};
    if (is_whole()) return page;
  } else if (kind == StatementKind::checkpoint) {
    const Checkpoint checkpoint{read_credential(r), read_marks(r, kMarksPerList),
                                read_marks(r, kMarksPerList), read_marks(r, kMarksPerList)};
    if (is_whole() && is_signed_by(checkpoint.signer, value, cluster)) return checkpoint;
  } else if (kind == StatementKind::endorsement) {
    const Endorsement endorsement{read_credential(r), read_credential(r), r.id<Mark>()};
    if (is_whole() && is_signed_by(endorsement.signer, value, cluster) &&
        (endorsement.writer == endorsement.signer || verify(endorsement.writer, cluster)))
      return endorsement;
  }
  return invalid;
}

bool is_proof(BytesView message) { return message.starts_with(kProofType); }

Bytes encode_proof(std::span<const Bytes> statements) {
  Writer list;
  std::size_t count = 0;
  for (; count < statements.size() && list.data().size() < kProofBytes; ++count)
    list.bytes(statements[count]);
  Writer w;
  w.u8(kProofType);
  w.varint(count);
  w.raw(list.data());
  return w.take();
}

std::vector<Bytes> decode_proof(BytesView message) {
  Reader r(message);
  if (r.u8() != kProofType) return {};
  std::vector<Bytes> statements;
  for (std::size_t n = r.count(kProofBytes); n > 0 && r.ok(); --n)
    statements.emplace_back(r.bytes(limits::value_bytes));
  read_trailing_extensions(r);
  if (!r.done()) statements.clear();
  return statements;
}

}  // namespace syncline
