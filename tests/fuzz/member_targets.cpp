// What a member can send, and what the index stores of it.
#include "protocol/delta/patch.h"
#include "protocol/key.h"
#include "protocol/packing.h"
#include "protocol/preview.h"
#include "protocol/statement.h"
#include "storage/index/codec.h"
#include "tests/fuzz/targets.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::fuzz {
namespace {

const HashKey& hash_key() {
  static const HashKey key{Key32{}};
  return key;
}

LogSigner sender_log(testing::ReplicaFarm::node(1), {{9, 9, 9, 9, 9}});
const ActorId kSender = sender_log.actor();
constexpr std::uint64_t kNowMs = 1'700'001'000'500;  // just after the start of a ReplicaFarm

Record sample_record(Kind kind, const std::string& path, std::uint64_t seq) {
  Record record{.folder = kind == Kind::value ? kClusterFolder : kFirstFolder, .path = path};
  record.content.kind = kind;
  if (kind == Kind::file) {
    record.content.hash = hash_key().hash("new");
    record.content.size = 3;
  }
  if (kind == Kind::symlink || kind == Kind::value) record.content.target = "target";
  record.dot = {kSender, seq};
  record.hlc = Hlc::at_ms(kNowMs + seq);
  record.context.raise({{3}}, 4);
  record.extensions = "\1\1x";
  return record;
}

Entries sample_entries() {
  const auto attached = [](Bytes bytes) { return Entries::Attachment{Encoding::raw, bytes}; };
  Entries entries{kSender, 0, 7, {}, {}};
  entries.items = {{sample_record(Kind::file, "f", 1), attached("new")},
                   {sample_record(Kind::directory, "e", 2), attached("d")},
                   {sample_record(Kind::file, "e/f", 3), {}},
                   {sample_record(Kind::deleted, "d", 4), {}},
                   {sample_record(Kind::symlink, "s", 5), {}},
                   {sample_record(Kind::value, "members/x", 6), {}},
                   {Conflict{.loser = sample_record(Kind::file, "g", 9), .dot = {kSender, 7}}, {}}};
  return entries;
}

Seeds message_seeds() {
  VersionVector vector;
  vector.raise(kSender, 7);
  const Hash128 old = hash_key().hash("old");
  LogSigner signer({}, {});
  const std::vector<Message> messages{
      Hello{kProtocolVersion, "web1", kNowMs, kSender, true, vector},
      Hello{7, "web1", kNowMs, kSender, true, vector, 0, 5},  // a range that includes ours
      Hello{6, "web1", kNowMs, kSender, true, vector, 0, 5},  // too old
      Hello{5, "web1", kNowMs, kSender, true, vector, 0, 5},  // likewise
      Announce{kSender, true, vector},
      VectorPage{VectorPage::Of::gc_watermark, vector},
      Digest{old},
      AskVector{},
      Need{{{kSender, 1}}},
      sample_entries(),
      Entries{signer.actor(), 0, 3, {}, vector, signer.head_at(3), 0},
      Want{{{1, 1, "d/f", old, 3, {}, Encoding::raw, 0, 3},
            {2, 1, "f", old, 3, old, Encoding::delta, 0, 3}}},
      Piece{1, 3, Bytes("new")},
      Piece{2, 900, Bytes(900, 'x')},
      Unavailable{1},
      Probe{1, 1, "f", {kSender, 1}, {}, true},
      ProbeAnswer{1},
      ClockRefusal{kSender, 90'000},
      Lookup{1, 1, "d/g"},
      LookupAnswer{1, LookupAnswer::What::live, {kSender, 1}},
      Settle{1, {1}},
      Settle{1, {1}, Settle::Subtree{"d", true}},
      Settled{1},
      Settled{1, Settled::What::differs},
      Ping{1},
      Pong{1},
      HistoryOffer{1, 1, {{{.record = {.folder = 1, .path = "f", .dot = {kSender, 1}}}, 5}}, 3},
      OfferAnswer{1},
      TreeQuery{1, 1, "a"},
      TreeQuery{1, 1, "a", Hlc{7}},
      TreeSum{1, {}, "a", {}, 2},
      PositionQuery{1, 2, Visit::Kind::upload, ClientRole::uploader, true},
      PositionReply{1, {kSender, 7}, Coverage::partial, {{NodeId{}, 5}}, 3},
      PositionReply{.id = 1, .last_seen = {LastSeen::Kind::seen, ClientRole::writer, 9}},
      UploadNotice{2},
      Withdrawal{1, {kSender, 7}},
      ChangesQuery{1, 1, "d/g"},
      RollCall{1, 1, {{"d/g", {{}, 1}}}},
      RollAnswer{1, false, {0}},
      Have{1, old, {0, 3 * limits::range_bytes}},
      HistoryQuery{1, 1, "d", true, {1, kNowMs}, "d"},
      HistoryPage{1, 1, {{.record = {.folder = 1, .path = "f", .dot = {kSender, 1}}}}, "f"}};
  Seeds seeds;
  for (const Message& message : messages) seeds.push_back(encode(message));
  seeds.push_back(join(pack({encode(Piece{1, 900, Bytes(900, 'x')})})));
  return seeds;
}

// A hostile member signs whatever it writes. A fuzzer would not find the signatures.
Bytes signed_by_sender(const Bytes& bytes) {
  auto message = decode(bytes);
  auto* entries = message ? std::get_if<Entries>(&*message) : nullptr;
  if (!entries || entries->actor != kSender) return bytes;
  for (Entries::Item& item : entries->items)
    if (auto* record = std::get_if<Record>(&item.entry)) sender_log.sign(*record);
  entries->head = sender_log.head_at(entries->upto);
  return encode(*message);
}

// Sends messages to a real replica that has some files. It must survive them, and start again.
bool run_replica(BytesView input) {
  testing::ReplicaFarm farm(2, true);
  farm.feed(0, ScanFinished{kFirstFolder});
  farm.link_all();
  farm.held = [](const auto&) { return true; };
  farm.machines[0].disk->app_make_directory("d");
  farm.observe(0, "d");
  farm.upload(0, "f", "old");
  farm.upload(0, "d/f", "old");
  for (const Bytes& message : split_parts(input)) {
    farm.feed(0, Received{farm.node(1), signed_by_sender(message)});
    farm.advance(300);
  }
  farm.restart(0);
  farm.feed(0, ScanFinished{kFirstFolder});
  farm.advance(20'000);
  const auto reopened = Index::open(*farm.machines[0].kv);
  require(reopened.has_value(), "the index opens");
  (*reopened)->below(kFirstFolder, "", "", SIZE_MAX);
  require((*reopened)->commit().has_value(), "the index can read its own entries");
  return farm.shown(0, "f") == "new";
}

Seeds replica_seeds() {
  Seeds seeds;
  for (const Bytes& message : message_seeds())
    seeds.push_back(join_parts({encode(sample_entries()), message}));
  return seeds;
}

bool run_membership(BytesView input) {
  std::size_t statements = 0;
  for (const Bytes& value : decode_proof(input)) statements += decode_statement(value, {}) ? 1 : 0;
  return statements > 0 || decode_statement(input, {}) ||
         round_trips(input, decode_member, encode_member) ||
         round_trips(input, decode_actor, encode_actor) ||
         round_trips(input, decode_departure, encode_departure) ||
         round_trips(input, decode_key, encode_key) ||
         round_trips(input, decode_revocation, encode_revocation) ||
         round_trips(input, decode_folder, encode_folder) || decode_join_reply(input) ||
         round_trips(input, decode_preview_query, encode_preview_query) ||
         round_trips(input, decode_preview_answer, encode_preview_answer) ||
         !decode_join_request(input).value_or(JoinRequest{}).member.name.empty();
}

// A founder's statements of each kind.
std::vector<Bytes> sample_statements() {
  const SigningKey key = admitter_of({{7}});
  const Credential signer{NodeId::from(key.view().substr(NodeId::size))};
  const Bytes page = encode_statement(MarkPage{{mark_of(signer)}}, {}, key);
  const Mark mark = mark_of_statement(page);
  return {page, encode_statement(Checkpoint{signer, {}, {mark}, {mark}}, {}, key),
          encode_statement(Endorsement{signer, signer, mark}, {}, key)};
}

Seeds membership_seeds() {
  const std::vector<Bytes> statements = sample_statements();
  Member member;
  member.node = {{1}};
  member.link_key = {{2}};
  member.admission = {{3}};
  member.name = "web1";
  member.http = "0.0.0.0:7441";
  member.extensions = "\1\1x";
  member.addresses = {"192.0.2.1:7440", "[::1]:7440"};
  JoinReply reply;
  reply.you = member;
  reply.members = {member};
  reply.folders = {{1, "uploads"}};
  return {encode_member(member),
          encode_actor({kSender, member.node, {}}),
          encode_departure({member.node, MemberState::left, member.node}),
          encode_key({member.node, member.link_key, WallTime{5}, 1}),
          encode_revocation(member.node),
          encode_folder({folder_id_of("media"), "media"}),
          encode_join_request({kProtocolVersion, member}),
          encode_join_request({7, member, 5}),  // a range that includes ours
          encode_join_request({6, member, 5}),  // too old
          encode_join_request({5, member, 5}),  // likewise
          encode_preview_query({"web2", {"a/b.jpg"}}),
          encode_preview_answer({1, 9, {{Kind::file, 9, 5, 7}}}),
          encode_preview_query({"web2", {"a/b.jpg"}, true}),
          encode_preview_answer({1, 9, {{Kind::file, 9, 5, 7}}, 0, Key32{}}),
          encode_join_reply(reply),
          statements[0],
          statements[1],
          statements[2],
          encode_proof(statements)};
}

const Bytes& delta_base() {
  static const Bytes base = [] {
    Bytes text;
    for (int line = 0; line < 5000; ++line) text += std::to_string(line) + "\n";
    return text;
  }();
  return base;
}

bool run_delta(BytesView input) {
  const auto header = peek_delta_header(input);
  if (!header || header->target_bytes > (1 << 20)) return false;
  const auto read = [](std::uint64_t at, std::span<char> into) -> Result<std::size_t> {
    return at < delta_base().size() ? delta_base().copy(into.data(), into.size(), at) : 0;
  };
  std::uint64_t written = 0;
  const auto count = [&](BytesView piece) {
    written += piece.size();
    return Status{};
  };
  DeltaPatcher patcher(*header, read, count, nullptr);
  const std::size_t step = 1 + input.size() % 61;
  for (std::size_t at = 0; at < input.size(); at += step)
    (void)patcher.update(input.substr(at, step));
  const bool finished = patcher.finish().has_value();
  require(finished ? written == header->target_bytes : written <= header->target_bytes,
          "a delta yields the size that it announces");
  return finished;
}

Seeds delta_seeds() {
  SignatureBuilder builder(hash_key());
  builder.update(delta_base());
  const Signature signature = builder.finish().value();
  Seeds seeds;
  for (const Bytes& inserted : {Bytes("short"), Bytes(5000, 'z')}) {
    const Bytes target = Bytes(delta_base()).insert(limits::delta_block_bytes, inserted);
    Bytes& delta = seeds.emplace_back();
    const auto collect = [&](BytesView piece) {
      delta += piece;
      return Status{};
    };
    make_delta(signature, hash_key(), DeltaSource::of(target), hash_key().hash(target), collect)
        .value();
  }
  return seeds;
}

Bytes sample_key() { return entry_key(Table::live, 1, "d/f"); }

// No code parses a key. A release finds the entries of an older one if it builds the same keys.
bool run_index(BytesView input) {
  return decode_entry(kFirstFolder, "f", input) || decode_target(input) || decode_counts(input) ||
         decode_signature(input) || input == sample_key() ||
         metadata_of({.metadata = Bytes(input)}) != Metadata{};
}

Seeds index_seeds() {
  const Record record = sample_record(Kind::file, "f", 1);
  SignatureBuilder builder(hash_key());
  builder.update(delta_base());
  return {
      encode_entry("f", {record, OnDisk{}, Held::ignored}),
      encode_target({1, "f", record.dot}),
      encode_counts({}),
      encode_metadata({"u", "g", false, {{AclEntry::Tag::user, "v", 4}}, {}, {{"user.a", "1"}}}),
      encode_signature(builder.finish().value()),
      sample_key()};
}

}  // namespace

std::vector<Target> member_targets() {
  return {{"messages", [](BytesView in) { return round_trips(in, decode, encode); }, message_seeds},
          {"replica", run_replica, replica_seeds},
          {"membership", run_membership, membership_seeds},
          {"delta", run_delta, delta_seeds},
          {"index", run_index, index_seeds}};
}

}  // namespace syncline::fuzz
