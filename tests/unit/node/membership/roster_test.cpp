#include "node/membership/roster.h"

#include <gtest/gtest.h>

#include "node/home/home.h"
#include "protocol/limits.h"

namespace syncline::roster_cases {
namespace {

using Names = std::set<std::string>;

Names names(const std::vector<Member>& members) {
  Names out;
  for (const Member& m : members)
    if (m.state == MemberState::joined) out.insert(m.name);
  return out;
}

// The founder has invited this node and the attacker. The home directory lists this node only.
class RosterTest : public ::testing::Test {
 protected:
  // Without an inviter, the node has no admission.
  Identity admit(const std::string& name, const Identity* inviter,
                 const Identity& id = make_identity()) {
    Member member = make_member(id, {}, name, {"192.0.2.1:7440"}, {});
    if (inviter) {
      const Token token{{}, {}, make_identity().link.secret, WallTime{1}};
      ClusterKey key = key_of(token);
      sign(key, {}, inviter->signing);
      publish(key);
      member = with_admission(member, token);
    }
    records_.push_back({member, {{}, records_.size() + 1}, id.node});
    return id;
  }
  Identity found(const std::string& name) {
    const Identity id = admit(name, nullptr);
    publish(founder_key(id.node, id.signing));
    return id;
  }
  void publish(const ClusterKey& key) {
    keys_.update({{key_path(key.admitter), encode_key(key)}}, {});
  }
  Names joined() {
    roster_.update(records_, departures_, keys_, trust_);
    return names(roster_.members());
  }

  Keyring keys_{{}, {}};
  const Trust trust_{{}};
  std::vector<MemberRecord> records_;
  std::vector<Departure> departures_;
  Identity founder_ = found("founder");
  Identity self_ = admit("self", &founder_), attacker_ = admit("attacker", &founder_);
  Roster roster_{{}, self_.node, {&records_[1].member, 1}};
  const Names three_{"founder", "self", "attacker"};
};

TEST_F(RosterTest, AnAdmissionOutlivesItsInviter) {
  departures_.push_back({founder_.node, MemberState::left, founder_.node});
  EXPECT_EQ(joined(), (Names{"self", "attacker"}));
  EXPECT_EQ(roster_.members().size(), 3u);
}

TEST_F(RosterTest, JoiningNeedsTheSignatureOfAKey) {
  const Identity second_founder = admit("second-founder", nullptr);
  admit("has-an-unknown-key", nullptr);
  sign_admission(records_.back().member, {}, attacker_.signing);
  admit("blames-the-founder", &attacker_);
  records_.back().member.admitted_by = records_[1].member.admitted_by;
  EXPECT_EQ(joined(), three_);
  departures_.push_back({second_founder.node, MemberState::left, {}});
  for (int update = 0; update < 2; ++update) EXPECT_EQ(joined(), three_);
}

TEST_F(RosterTest, AMemberCannotTakeTheConnectionKeyOfAnother) {
  Identity twin = make_identity();
  twin.link = founder_.link;
  admit("twin", &attacker_, twin);
  roster_.update(std::span(records_).subspan(1), {}, keys_,
                 trust_);  // before the founder's record has come
  EXPECT_EQ(joined(), three_);
}

TEST_F(RosterTest, OnlyAMemberItselfChangesItsRecord) {
  ASSERT_EQ(joined(), three_);
  records_[0].member.name = "renamed";
  records_[0].writer = attacker_.node;
  EXPECT_EQ(joined(), three_);
  records_[0].writer = founder_.node;
  EXPECT_TRUE(joined().contains("renamed"));
}

TEST_F(RosterTest, ListsNodesThatAMemberAdmittedEvenIndirectly) {
  const Identity go_between = admit("go-between", &attacker_);
  admit("ghost", &go_between);
  departures_.push_back({go_between.node, MemberState::left, {}});
  joined();
  records_.back().member.admitted_by = founder_.node;
  joined();
  EXPECT_EQ(names(roster_.admitted_by(attacker_.node, keys_)), Names{"ghost"});
  const Identity second_founder = found("second-founder");
  admit("its-guest", &second_founder);
  admit("honest", &self_);
  joined();
  EXPECT_EQ(names(roster_.admitted_by(attacker_.node, keys_)),
            (Names{"ghost", "second-founder", "its-guest"}));
}

TEST_F(RosterTest, AKeyCannotNameAnotherIssuer) {
  ClusterKey key = key_of(new_cluster_key("uploads"));
  sign(key, {}, attacker_.signing);
  key.issuer = founder_.node;
  publish(key);
  EXPECT_FALSE(keys_.find(key.admitter));
}

TEST_F(RosterTest, AFloodOfAdmissionsDisplacesNoMember) {
  ASSERT_EQ(joined(), three_);
  for (std::size_t i = 0; i < limits::members + 9; ++i) admit(std::to_string(i), &attacker_);
  EXPECT_EQ(joined().size(), limits::members);
  EXPECT_TRUE(std::ranges::includes(joined(), three_));
}

}  // namespace
}  // namespace syncline::roster_cases
