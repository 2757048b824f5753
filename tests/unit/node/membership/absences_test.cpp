#include "node/membership/absences.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace syncline::absences_cases {
namespace {

// Member 0 is this node, member 1 is persistent, and the others are ephemeral.
class AbsencesTest : public ::testing::Test {
 protected:
  AbsencesTest() { grow_to(4); }
  void grow_to(std::size_t count) {
    for (std::size_t n = members_.size(); n < count; ++n) {
      Member& member = members_.emplace_back();
      member.node.bytes[0] = static_cast<std::uint8_t>(n / 256);
      member.node.bytes[1] = static_cast<std::uint8_t>(n % 256);
      member.addresses = {fmt::format("192.0.2.1:{}", 7000 + n)};
      member.ephemeral = n > 1;
    }
    update();
  }
  void update() { absences_.update(members_, notes_, now_); }
  void note(std::size_t n, AwayNote note) {
    notes_[away_path(id(n))] = encode_away_note(note);
    update();
  }
  void look_up(const std::vector<std::size_t>& listed) {
    std::vector<std::string> addresses;
    for (const std::size_t n : listed) addresses.push_back(members_[n].addresses.front());
    absences_.on_lookup(addresses, now_);
  }
  Absences::Verdicts after(std::uint64_t seconds) {
    now_.mono_ms += seconds * 1000;
    now_.wall_ms += seconds * 1000;
    return absences_.review(members_, now_);
  }
  NodeId id(std::size_t n) const { return members_[n].node; }
  using Ids = std::vector<NodeId>;

  Absences absences_;
  std::vector<Member> members_;
  std::map<std::string, Bytes> notes_;
  Now now_{1'000'000, 1'700'000'000'000};
};

TEST_F(AbsencesTest, ASilentMemberIsAbsentUntilItReconnects) {
  absences_.on_link_up(id(3));
  EXPECT_EQ(after(119).absent, Ids{});
  const auto verdicts = after(1);
  EXPECT_EQ(verdicts.absent, Ids{id(2)});
  EXPECT_EQ(verdicts.to_note, Ids{id(2)});
  EXPECT_EQ(after(60).to_note, Ids{}) << "a member that others can reach has deleted the note";
  EXPECT_TRUE(absences_.on_link_up(id(2)));
  EXPECT_FALSE(absences_.is_absent(id(2)));
}

TEST_F(AbsencesTest, ADnsAnswerThatListsThisNodeShortensTheTimeout) {
  look_up({0, 3});
  EXPECT_EQ(after(9).absent, Ids{});
  EXPECT_EQ(after(1).absent, Ids{id(2)});
}

TEST_F(AbsencesTest, ADnsAnswerIsIgnoredIfItIsOldOrOmitsThisNode) {
  look_up({3});
  EXPECT_EQ(after(11).absent, Ids{});
  look_up({0});
  EXPECT_EQ(after(16).absent, Ids{}) << "the lookups since have failed";
}

TEST_F(AbsencesTest, AReusedAddressCountsOnlyForTheConnectedMember) {
  members_[3].addresses = members_[2].addresses;
  absences_.on_link_up(id(3));
  look_up({0, 3});
  EXPECT_EQ(after(10).absent, Ids{id(2)});
}

TEST_F(AbsencesTest, AnAbsenceRecordCountsOnlyWithoutAConnection) {
  absences_.on_link_up(id(2));
  for (std::size_t n = 1; n < 4; ++n) note(n, {now_.wall_ms, n == 2});
  EXPECT_EQ(after(0).absent, Ids{id(3)});
  absences_.on_link_down(id(2), now_);
  EXPECT_EQ(after(0).absent, Ids{id(2)});
  EXPECT_TRUE(absences_.has_stopped(id(2)) && !absences_.has_stopped(id(3)));
}

TEST_F(AbsencesTest, AMemberIsForgottenADayAfterItsAbsenceRecord) {
  note(2, {now_.wall_ms - Absences::kForgetMs, false});
  note(3, {now_.wall_ms - Absences::kForgetMs + 60'000, false});
  EXPECT_EQ(after(1).to_forget, Ids{}) << "this node has just started";
  EXPECT_EQ(after(10).to_forget, Ids{id(2)});
}

TEST_F(AbsencesTest, TheOldestOfTooManyAbsentMembersIsForgotten) {
  grow_to(Absences::kMaxAbsent + 3);
  for (std::size_t n = 2; n < members_.size(); ++n)
    notes_[away_path(id(n))] = encode_away_note({now_.wall_ms - (n == 9), false});
  update();
  EXPECT_EQ(after(10).to_forget, Ids{id(9)});
}

}  // namespace
}  // namespace syncline::absences_cases
