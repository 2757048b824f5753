#include "node/membership/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/home/home.h"
#include "protocol/limits.h"
#include "protocol/messages.h"

namespace syncline::admission_cases {
namespace {

using ::testing::HasSubstr;

constexpr TokenId kToken{1};

class AdmitTest : public ::testing::Test {
 protected:
  AdmitTest() {
    founder_.identity = make_identity();
    founder_.cluster = make_cluster("uploads");
    founder_.members = {request(founder_.identity, "web1").member};
    invites_.list = {{kToken, {}, 1, WallTime{2000}}};
  }
  AdmitContext context() {
    return {founder_.cluster, founder_.identity.signing, founder_.members, invites_,
            WallTime{1000}};
  }
  JoinRequest request(const Identity& identity, const std::string& name = "web2") const {
    return {kProtocolVersion,
            make_member(identity, founder_.cluster.cluster, name, {"0.0.0.0:7440"}, {})};
  }

  void fill(std::size_t members) {
    while (founder_.members.size() < members) {
      Member m = founder_.members[0];
      const std::size_t i = founder_.members.size();
      m.node.bytes[0] = static_cast<std::uint8_t>(i),
      m.node.bytes[1] = static_cast<std::uint8_t>(i >> 8);
      m.link_key = Key32::from(m.node.view());
      m.name = "n" + std::to_string(i);
      founder_.members.push_back(m);
    }
  }

  Home founder_;
  Invites invites_;
};

TEST_F(AdmitTest, admit_takes_nobody_whose_keys_do_not_fit) {
  const Identity newcomer = make_identity();
  const auto reason = [&](const JoinRequest& r, const Key32& key) {
    const Admission a = admit(encode_join_request(r), key, kToken, "198.51.100.9:1", context());
    EXPECT_FALSE(a.admitted);
    EXPECT_TRUE(a.reply.psk.is_zero());
    return a.reply.refusal;
  };
  EXPECT_THAT(reason(request(newcomer), make_identity().link.public_key), HasSubstr("do not fit"));
  JoinRequest r = request(newcomer);
  r.member = make_member(newcomer, ClusterId{}, "web2", {}, {});
  EXPECT_THAT(reason(r, newcomer.link.public_key), HasSubstr("do not fit"));
  EXPECT_THAT(reason(request(founder_.identity, "web9"), founder_.identity.link.public_key),
              HasSubstr("known already"));
  r = request(newcomer);
  r.version = r.oldest_version = kProtocolVersion + 1;
  EXPECT_THAT(reason(r, newcomer.link.public_key), HasSubstr("protocol version"));
  EXPECT_THAT(admit("abc", {}, kToken, "a:1", context()).reply.refusal, HasSubstr("malformed"));
  EXPECT_EQ(invites_.list.size(), 1u);
  r.oldest_version = kProtocolVersion;  // the next release may join
  EXPECT_TRUE(
      admit(encode_join_request(r), newcomer.link.public_key, kToken, "198.51.100.9:1", context())
          .admitted);
}

// Two newcomers at once with a token for one: the handshake lets both in, the admission does not.
TEST_F(AdmitTest, the_second_of_two_at_once_is_refused) {
  const Identity one = make_identity(), two = make_identity();
  EXPECT_TRUE(admit(encode_join_request(request(one, "web2")), one.link.public_key, kToken,
                    "198.51.100.9:1", context())
                  .admitted);
  EXPECT_THAT(admit(encode_join_request(request(two, "web3")), two.link.public_key, kToken,
                    "198.51.100.9:1", context())
                  .reply.refusal,
              HasSubstr("used up"));
}

TEST_F(AdmitTest, a_cluster_of_the_greatest_size_still_answers) {
  fill(limits::members - 1);
  const Identity newcomer = make_identity();
  const Admission a = admit(encode_join_request(request(newcomer)), newcomer.link.public_key,
                            kToken, "[::ffff:198.51.100.9]:1", context());
  ASSERT_TRUE(a.admitted) << a.reply.refusal;
  EXPECT_EQ(
      a.admitted->addresses,
      std::vector<std::string>{"198.51.100.9:7440"});  // an IPv4 peer of a socket for both families
  EXPECT_EQ(a.reply.members.size(), limits::join_members);
  EXPECT_TRUE(decode_join_reply(encode_join_reply(a.reply)));
}

TEST_F(AdmitTest, who_has_left_takes_nobodys_place) {
  fill(limits::members);
  const Identity newcomer = make_identity();
  const auto ask = [&] {
    return admit(encode_join_request(request(newcomer)), newcomer.link.public_key, kToken,
                 "198.51.100.9:1", context());
  };
  EXPECT_THAT(ask().reply.refusal, HasSubstr("full"));
  founder_.members.back().state = MemberState::left;
  EXPECT_TRUE(ask().admitted);
}

}  // namespace
}  // namespace syncline::admission_cases
