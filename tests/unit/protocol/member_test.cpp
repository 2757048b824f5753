#include "protocol/member.h"

#include <gtest/gtest.h>
#include <sodium.h>

#include "protocol/limits.h"
#include "protocol/messages.h"

namespace syncline::member_cases {
namespace {

struct Keys {
  NodeId node;
  SigningKey secret;
  explicit Keys(unsigned char seed) {
    unsigned char bytes[crypto_sign_SEEDBYTES] = {seed};
    crypto_sign_seed_keypair(node.bytes.data(), secret.bytes.data(), bytes);
  }
};

ClusterId cluster(unsigned char n) {
  ClusterId id;
  id.bytes.fill(n);
  return id;
}

Member some_member(const Keys& keys = Keys(1)) {
  Member m;
  m.node = keys.node;
  EXPECT_EQ(crypto_sign_ed25519_pk_to_curve25519(m.link_key.bytes.data(), m.node.bytes.data()), 0);
  m.name = "web1";
  m.addresses = {"192.0.2.7:7440", "[2001:db8::7]:7440"};
  m.admitted_by = Keys(2).node;
  sign(m, cluster(1), keys.secret);
  return m;
}

TEST(Member, RoundTripsAndVerifies) {
  const Member m = some_member();
  ASSERT_TRUE(check(m));
  const auto back = decode_member(encode_member(m));
  ASSERT_TRUE(back) << back.error().message;
  EXPECT_EQ(*back, m);
  EXPECT_TRUE(verify(*back, cluster(1)));
  EXPECT_EQ(member_path(m.node), "members/" + to_hex(m.node));
}

TEST(Member, ASignatureIsValidForOneKeyClusterAndNode) {
  EXPECT_FALSE(verify(some_member(), cluster(2)));
  Member m = some_member();
  m.link_key = some_member(Keys(3)).link_key;
  EXPECT_FALSE(verify(m, cluster(1)));
  sign(m, cluster(1), Keys(1).secret);
  EXPECT_FALSE(verify(m, cluster(1))) << "the link key is another's";
  m = some_member();
  m.node = Keys(3).node;
  EXPECT_FALSE(verify(m, cluster(1)));
  m = some_member();
  m.signature.bytes[0] ^= 1;
  EXPECT_FALSE(verify(m, cluster(1)));
}

TEST(Member, BadValuesAreRefused) {
  for (const auto& spoil :
       {+[](Member& m) { m.name = ""; }, +[](Member& m) { m.name = "a b"; },
        +[](Member& m) { m.name = "-a"; },
        +[](Member& m) { m.name = std::string(limits::node_name_bytes + 1, 'a'); },
        +[](Member& m) { m.addresses.assign(limits::addresses + 1, "a:1"); },
        +[](Member& m) { m.addresses = {"nonsense"}; }, +[](Member& m) { m.addresses = {"a:0"}; },
        +[](Member& m) { m.node = {}; }, +[](Member& m) { m.link_key = {}; },
        +[](Member& m) {
          m.addresses.assign(limits::addresses, std::string(63, 'a') + "." + std::string(63, 'b') +
                                                    "." + std::string(63, 'c') + "." +
                                                    std::string(60, 'd') + ":7440");
        }}) {
    Member m = some_member();
    spoil(m);
    EXPECT_FALSE(check(m));
  }
  Member largest = some_member();
  largest.name = std::string(limits::node_name_bytes, 'a');
  EXPECT_TRUE(check(largest));
}

TEST(Member, TruncationsAndExtraBytesAreMalformed) {
  const Bytes good = encode_member(some_member());
  for (std::size_t size = 0; size < good.size(); ++size)
    EXPECT_FALSE(decode_member(BytesView(good).substr(0, size))) << size;
  EXPECT_FALSE(decode_member(good + '\0'));
  Bytes bad_state = good;
  bad_state.back() = 3;
  EXPECT_FALSE(decode_member(bad_state));
  Bytes other_format = good;
  for (const char format : {'\x02', '\x03'}) {  // 2 wants an HTTP address behind it
    other_format.front() = format;
    EXPECT_FALSE(decode_member(other_format));
  }
}

TEST(ClusterFolder, RoundTripsAndRefusesMalformedBytes) {
  const ClusterFolder media{folder_id_of("media"), "media"};
  EXPECT_EQ(folder_id_of("media"), media.id) << "everybody comes to the same";
  EXPECT_NE(folder_id_of("Media"), media.id);
  EXPECT_EQ(folder_path(media.id), "folders/" + folder_path(media.id).substr(8));
  const Bytes good = encode_folder(media);
  ASSERT_TRUE(decode_folder(good));
  EXPECT_EQ(*decode_folder(good), media);
  for (std::size_t size = 0; size < good.size(); ++size)
    EXPECT_FALSE(decode_folder(good.substr(0, size))) << size;
  EXPECT_FALSE(decode_folder(good + '\0'));
  EXPECT_FALSE(decode_folder(encode_folder({media.id, "other"}))) << "an id that is not its name's";
  EXPECT_FALSE(decode_folder(encode_folder({folder_id_of("a/b"), "a/b"})));
}

TEST(Departure, RoundTripsAndRefusesMalformedBytes) {
  for (const MemberState state : {MemberState::left, MemberState::evicted}) {
    Departure d{some_member().node, state, {}};
    d.by.bytes.fill(7);
    const Bytes good = encode_departure(d);
    ASSERT_TRUE(decode_departure(good));
    EXPECT_EQ(*decode_departure(good), d);
    for (std::size_t size = 0; size < good.size(); ++size)
      EXPECT_FALSE(decode_departure(BytesView(good).substr(0, size))) << size;
    EXPECT_FALSE(decode_departure(good + '\0'));
    for (const char bad : {'\0', '\3'}) {  // joined is no way to be gone
      Bytes other_state = good;
      other_state[1 + NodeId::size] = bad;
      EXPECT_FALSE(decode_departure(other_state));
    }
  }
}

TEST(Member, AnHttpAddressUsesANewEncodingAndOldRecordsStayValid) {
  Member m = some_member();
  const Bytes old = encode_member(m);
  EXPECT_EQ(old.front(), 1) << "what an older node reads must not change";
  EXPECT_EQ(decode_member(old)->http, "");
  for (const char* http : {"127.0.0.1:7441", "0.0.0.0:7441", "[::]:7441"}) {
    m.http = http;
    const Bytes told = encode_member(m);
    EXPECT_EQ(told.front(), 2);
    ASSERT_TRUE(decode_member(told));
    EXPECT_EQ(*decode_member(told), m);
    for (std::size_t size = 0; size < told.size(); ++size)
      EXPECT_FALSE(decode_member(BytesView(told).substr(0, size))) << size;
    EXPECT_TRUE(verify(*decode_member(told), cluster(1)));
  }
  for (const char* bad : {"7441", "127.0.0.1:0", "a b:1"}) {
    m.http = bad;
    EXPECT_FALSE(check(m)) << bad;
  }
}

TEST(Actor, RoundTripsAndVerifies) {
  Actor a;
  a.actor.bytes.fill(9);
  a.node = Keys(1).node;
  a.name = "web1";
  sign(a, cluster(1), Keys(1).secret);
  const auto back = decode_actor(encode_actor(a));
  ASSERT_TRUE(back);
  EXPECT_EQ(*back, a);
  EXPECT_TRUE(verify(*back, cluster(1)));
  EXPECT_FALSE(verify(*back, cluster(2)));
  EXPECT_EQ(actor_path(a.actor), "actors/" + to_hex(a.actor));
  const Bytes good = encode_actor(a);
  for (std::size_t size = 0; size < good.size(); ++size)
    EXPECT_FALSE(decode_actor(BytesView(good).substr(0, size)));
  a.name = "web\n1";
  EXPECT_FALSE(decode_actor(encode_actor(a)));
}

TEST(JoinMessages, RoundTripAndRefuseEveryTruncation) {
  const JoinRequest request{kProtocolVersion, some_member()};
  const Bytes asked = encode_join_request(request);
  EXPECT_EQ(*decode_join_request(asked), request);
  for (std::size_t size = 0; size < asked.size(); ++size)
    EXPECT_FALSE(decode_join_request(BytesView(asked).substr(0, size)));

  JoinReply reply;
  reply.cluster = cluster(1);
  reply.hash_key.bytes.fill(3);
  reply.psk.bytes.fill(4);
  reply.you = some_member();
  reply.folders = {{1, "uploads"}};
  reply.members = {some_member(Keys(5)), some_member(Keys(6))};
  const Bytes answered = encode_join_reply(reply);
  EXPECT_EQ(*decode_join_reply(answered), reply);
  for (std::size_t size = 0; size < answered.size(); ++size)
    EXPECT_FALSE(decode_join_reply(BytesView(answered).substr(0, size)));
}

TEST(Member, EveryValueTakesTheFieldsOfALaterRelease) {
  Member member = some_member();
  member.extensions = "\1\3new";
  EXPECT_EQ(decode_member(encode_member(member)).value(), member);
  const Bytes block = "\5" + member.extensions;
  EXPECT_TRUE(decode_actor(encode_actor({{{1}}, member.node, {}}) + block));
  EXPECT_TRUE(decode_departure(encode_departure({member.node, MemberState::left, {}}) + block));
  EXPECT_TRUE(decode_folder(encode_folder({folder_id_of("a"), "a"}) + block));
  const JoinRequest request{kProtocolVersion + 1, member};
  EXPECT_EQ(decode_join_request(encode_join_request(request) + block).value(), request);
  JoinReply reply;
  reply.you = member;
  EXPECT_EQ(decode_join_reply(encode_join_reply(reply) + block).value(), reply);
}

TEST(JoinMessages, ARefusalRoundTripsWithOnlyItsReason) {
  JoinReply refusal;
  refusal.refusal = "the token is used up";
  EXPECT_EQ(*decode_join_reply(encode_join_reply(refusal)), refusal);
}

TEST(JoinMessages, TheVersionOfAnIncompatibleRequestIsStillDecoded) {
  JoinRequest request{kProtocolVersion + 1, some_member()};
  const Bytes bytes = encode_join_request(request).substr(0, 4) + "whatever that version sends";
  const auto back = decode_join_request(bytes);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->version, kProtocolVersion + 1);
}

TEST(JoinMessages, TheLongestAnswerFitsAMessage) {
  JoinReply reply;
  reply.you = some_member();
  while (check(reply.you) && reply.you.addresses.size() < limits::addresses)
    reply.you.addresses.push_back(std::string(63, 'a') + "." + std::string(63, 'b') +
                                  ".example:7440");
  if (!check(reply.you)) reply.you.addresses.pop_back();
  reply.members.assign(limits::join_members, reply.you);
  reply.folders.assign(limits::folders, {1, std::string(limits::name_bytes, 'f')});
  EXPECT_LE(encode_join_reply(reply).size(), limits::message_bytes);
}

}  // namespace
}  // namespace syncline::member_cases
