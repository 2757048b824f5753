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

// The founder has admitted this node and the attacker. The home directory lists this node only.
class RosterTest : public ::testing::Test {
 protected:
  Identity admit(const std::string& name, const Identity* inviter,
                 const Identity& id = make_identity()) {
    Member member = make_member(id, {}, name, {"192.0.2.1:7440"}, {});
    if (inviter) sign_admission(member, {}, inviter->signing);
    records_.push_back({member, {{}, records_.size() + 1}, id.node});
    return id;
  }
  Names joined() { return roster_.update(records_, departures_), names(roster_.members()); }

  std::vector<MemberRecord> records_;
  std::vector<Departure> departures_;
  Identity founder_ = admit("founder", nullptr);
  Identity self_ = admit("self", &founder_), attacker_ = admit("attacker", &founder_);
  Roster roster_{{}, self_.node, {&records_[1].member, 1}};
  const Names three_{"founder", "self", "attacker"};
};

TEST_F(RosterTest, AnAdmissionOutlivesItsInviter) {
  departures_.push_back({founder_.node, MemberState::left, founder_.node});
  EXPECT_EQ(joined(), (Names{"self", "attacker"}));
  EXPECT_EQ(roster_.members().size(), 3u);
}

TEST_F(RosterTest, NobodyJoinsWithoutTheSignatureOfAMember) {
  const Identity second_founder = admit("second-founder", nullptr);
  admit("its-guest", &second_founder);
  admit("blames-the-founder", &attacker_);
  records_.back().member.admitted_by = founder_.node;
  EXPECT_EQ(joined(), three_);
  departures_.push_back({second_founder.node, MemberState::left, {}});
  for (int update = 0; update < 2; ++update) EXPECT_EQ(joined(), three_);
}

TEST_F(RosterTest, NobodyTakesTheLinkKeyOfAnother) {
  Identity twin = make_identity();
  twin.link = founder_.link;
  admit("twin", &attacker_, twin);
  EXPECT_EQ(joined(), three_);
}

TEST_F(RosterTest, OnlyAMemberItselfChangesItsRecord) {
  ASSERT_EQ(joined(), three_);
  records_[0].member.name = "renamed", records_[0].writer = attacker_.node;
  EXPECT_EQ(joined(), three_);
  records_[0].writer = founder_.node;
  EXPECT_TRUE(joined().contains("renamed"));
}

TEST_F(RosterTest, ListsWhomAMemberAdmittedHoweverTheyHide) {
  const Identity go_between = admit("go-between", &attacker_);
  admit("ghost", &go_between);
  departures_.push_back({go_between.node, MemberState::left, {}});
  joined();
  records_.back().member.admitted_by = founder_.node;
  joined();
  EXPECT_EQ(names(roster_.admitted_by(attacker_.node)), Names{"ghost"});
}

TEST_F(RosterTest, AFloodDisplacesNobody) {
  for (std::size_t i = 0; i < limits::members + 9; ++i) admit(std::to_string(i), &attacker_);
  EXPECT_EQ(joined().size(), limits::members);
  EXPECT_TRUE(std::ranges::includes(joined(), three_));
}

}  // namespace
}  // namespace syncline::roster_cases
