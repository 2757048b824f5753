#include "node/membership/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/limits.h"
#include "protocol/messages.h"
#include "tests/unit/node/membership/inviter.h"

namespace syncline::admission_cases {
namespace {

using ::testing::HasSubstr;

class AdmitTest : public ::testing::Test {
 protected:
  AdmitTest() {
    inviter_.members = {
        make_member(founder_, inviter_.cluster.cluster, "web1", {"192.0.2.1:7440"}, {})};
    token_ = inviter_.invite();
  }
  JoinRequest request(const Identity& identity, const std::string& name = "web2") const {
    const Member self = make_member(identity, token_.cluster, name, {"0.0.0.0:7440"}, {});
    return {kProtocolVersion, with_admission(self, token_)};
  }
  Admission ask(const JoinRequest& r, const std::string& address = "198.51.100.9:1") {
    return inviter_.answer(encode_join_request(r), r.member.link_key, key_of(token_).id(), address);
  }
  std::string refusal(const JoinRequest& r) {
    const Admission a = ask(r);
    EXPECT_FALSE(a.admitted);
    EXPECT_TRUE(a.reply.psk.is_zero() && a.requester.is_zero());
    return a.reply.refusal;
  }
  // Returns a running node that has only the key `token_`.
  Inviter node_with_key(const std::string& name) const {
    Inviter node{inviter_.cluster, {request(make_identity(), name).member}};
    node.add(token_);
    return node;
  }
  // Returns whom `node` believes to have met.
  Result<Member> request_join(const Inviter& node, Inviter& at) const {
    const JoinAttempt k = make_join_attempt(token_, node.context()).value();
    return accept_join_reply(at.answer(k.request, node.members[0].link_key, k.id).reply, k,
                             node.context());
  }

  void fill(std::size_t members) {
    while (inviter_.members.size() < members) {
      Member m = inviter_.members[0];
      const std::size_t i = inviter_.members.size();
      m.node.bytes[0] = static_cast<std::uint8_t>(i);
      m.node.bytes[1] = static_cast<std::uint8_t>(i >> 8);
      m.link_key = Key32::from(m.node.view());
      m.name = "n" + std::to_string(i);
      inviter_.members.push_back(m);
    }
  }

  const Identity founder_ = make_identity();
  Inviter inviter_{make_cluster("uploads"), {}};
  Token token_;
};

TEST_F(AdmitTest, RefusesMismatchedKeysAndBadRequests) {
  const Identity newcomer = make_identity();
  const TokenId id = key_of(token_).id();
  JoinRequest r = request(newcomer);
  EXPECT_THAT(inviter_.answer(encode_join_request(r), founder_.link.public_key, id).reply.refusal,
              HasSubstr("do not match"));
  r.member = make_member(newcomer, ClusterId{}, "web2", {}, {});
  EXPECT_THAT(refusal(r), HasSubstr("do not match"));
  Identity twin = newcomer;
  twin.link = founder_.link;
  EXPECT_THAT(refusal(request(twin, "web9")), HasSubstr("do not match"));
  r = request(newcomer);
  r.version = r.oldest_version = kProtocolVersion + 1;
  EXPECT_THAT(refusal(r), HasSubstr("protocol version"));
  EXPECT_THAT(inviter_.answer("abc", {}, id).reply.refusal, HasSubstr("malformed"));
  r.oldest_version = kProtocolVersion;  // the next release may join
  EXPECT_TRUE(ask(r).admitted);
}

TEST_F(AdmitTest, AnOlderServerJoinsOnlyWithACommonVersion) {
  JoinRequest r = request(make_identity());
  r.oldest_version = r.version = kOldestProtocolVersion - 1;
  EXPECT_THAT(refusal(r), HasSubstr("too old"));
  r.version = kOldestProtocolVersion;
  EXPECT_TRUE(ask(r).admitted);
}

// Every member, and so every former one, can open a join link with the key's secret.
TEST_F(AdmitTest, AKeysSharedSecretAloneDoesNotAdmit) {
  JoinRequest r = request(make_identity());
  r.member.admission.bytes[0] ^= 1;
  EXPECT_THAT(refusal(r), HasSubstr("does not hold the key"));
  r.member = with_admission(r.member, inviter_.invite());
  EXPECT_THAT(refusal(r), HasSubstr("does not hold the key"));
}

TEST_F(AdmitTest, ATokenHasLimitedUsesAndExpires) {
  token_ = inviter_.invite(3);
  for (const char* name : {"a", "b", "c"})
    EXPECT_TRUE(ask(request(make_identity(), name)).admitted);
  inviter_.members.back().state = MemberState::evicted;
  EXPECT_THAT(refusal(request(make_identity())), HasSubstr("used up"));
  token_ = inviter_.invite(3);
  inviter_.now.ms = token_.expires.ms - 1;
  EXPECT_TRUE(ask(request(make_identity(), "d")).admitted);
  inviter_.now = token_.expires;
  EXPECT_THAT(refusal(request(make_identity())), HasSubstr("expired"));
}

TEST_F(AdmitTest, OpenKeysAreBoundedAndExpiredKeysDoNotCount) {
  for (std::size_t i = 1; i < limits::open_keys; ++i) inviter_.invite();
  EXPECT_EQ(issue_key({}, inviter_.context()).error().code, Error::Code::full);
  inviter_.now = token_.expires;
  EXPECT_TRUE(issue_key({}, inviter_.context()));
}

TEST_F(AdmitTest, ARevokedKeyAdmitsNoNewNodeButStillServesItsMembers) {
  token_ = inviter_.issue();
  const JoinRequest member = request(make_identity(), "web1");  // a name may repeat
  EXPECT_TRUE(ask(member).admitted);
  inviter_.revoke(token_);
  EXPECT_THAT(refusal(request(make_identity())), HasSubstr("was revoked"));
  const Admission again = ask(member);
  EXPECT_FALSE(again.admitted);
  EXPECT_EQ(again.requester, member.member.node);
}

TEST_F(AdmitTest, ANodeThatMayHaveMissedARevocationRestrictsAdmission) {
  token_ = inviter_.issue();
  const JoinRequest r = request(make_identity());
  AdmitContext context = inviter_.context();
  const auto admits = [&] {
    return admit(encode_join_request(r), r.member.link_key, key_of(token_).id(), "", context)
        .admitted.has_value();
  };
  context.only_key = make_identity().node;
  EXPECT_FALSE(admits());
  context.only_key = key_of(token_).admitter;
  EXPECT_TRUE(admits());
  context.is_starting = true;
  EXPECT_FALSE(admits());
}

TEST_F(AdmitTest, AForgottenMemberComesBackAndAnEvictedOneDoesNot) {
  token_ = inviter_.issue();
  const JoinRequest member = request(make_identity());
  ASSERT_TRUE(ask(member).admitted);
  inviter_.members.pop_back();
  ASSERT_TRUE(ask(member).admitted);
  inviter_.members.back().state = MemberState::evicted;
  EXPECT_THAT(refusal(member), HasSubstr("evicted"));
}

TEST_F(AdmitTest, ARequesterTrustsAnUnknownNodeOnlyWhileTheKeyIsOpen) {
  token_ = inviter_.issue();
  Inviter node = node_with_key("pod"), stranger = node_with_key("intruder");
  node.members.push_back(request_join(node, inviter_).value());
  EXPECT_EQ(node.members.back().name, "web1");
  node.revoke(token_);
  EXPECT_TRUE(request_join(node, inviter_)) << "it only finds a known member";
  EXPECT_THAT(request_join(node, stranger).error().message, HasSubstr("was revoked"));
  node.members.back().state = MemberState::evicted;
  EXPECT_THAT(request_join(node, inviter_).error().message, HasSubstr("no longer in the cluster"));
}

TEST_F(AdmitTest, TheJoinReplyIsValidAtTheMaximumClusterSize) {
  fill(limits::members - 1);
  const Admission a = ask(request(make_identity()), "[::ffff:198.51.100.9]:1");
  ASSERT_TRUE(a.admitted) << a.reply.refusal;
  EXPECT_EQ(
      a.admitted->addresses,
      std::vector<std::string>{"198.51.100.9:7440"});  // an IPv4 peer of a socket for both families
  EXPECT_EQ(a.reply.members.size(), limits::join_members);
  EXPECT_TRUE(decode_join_reply(encode_join_reply(a.reply)));
}

TEST_F(AdmitTest, FormerMembersDoNotCountTowardsTheLimit) {
  fill(limits::members);
  const JoinRequest newcomer = request(make_identity());
  EXPECT_THAT(refusal(newcomer), HasSubstr("full"));
  inviter_.members.back().state = MemberState::left;
  EXPECT_TRUE(ask(newcomer).admitted);
}

}  // namespace
}  // namespace syncline::admission_cases
