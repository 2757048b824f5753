// Changed bytes with unchanged timestamps are bit rot, unless a write was reported.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::bit_rot_cases {
namespace {

using Farm = testing::ReplicaFarm;

// What a read of the file says, when its bytes are others and all timestamps as they were.
Observation observed(Farm& farm, bool written) {
  const auto entry = farm.machines[0].index->get(1, "picture");
  Observation o;
  o.state = Observation::State::present;
  o.path = "picture";
  o.disk = entry->disk->state;
  o.disk.content.hash.bytes[0] ^= 1;
  o.written = written;
  return o;
}

class RotTest : public ::testing::Test {
 protected:
  RotTest() {
    farm.feed(0, ScanFinished{1});
    farm.upload(0, "picture", "as it was");
    farm.run();
    auto entry = farm.machines[0].index->get(1, "picture");
    entry->disk->state.fingerprint.ctime_ns =
        1'700'000'000'000'000'000;  // long ago: timestamps tell
    entry->disk->state.fingerprint.trust = Fingerprint::Trust::exact;
    farm.machines[0].index->put(1, "picture", *entry);
    live = entry->live->dot;
  }
  Dot now_live() { return farm.machines[0].index->get(1, "picture")->live->dot; }

  Farm farm{1};
  Dot live;
};

TEST_F(RotTest, CorruptionWithoutAWriteIsAProblemAndNoVersion) {
  farm.tell(0, observed(farm, false));
  EXPECT_EQ(now_live(), live);
  ASSERT_EQ(farm.machines[0].replica->problems().size(), 1u);
  EXPECT_EQ(farm.machines[0].replica->problems().front().path, "picture");
}

TEST_F(RotTest, TheProblemSurvivesRestartsAndChmodsUntilTheFileIsReplaced) {
  const auto kinds = [this] {
    std::vector<ProblemKind> all;
    for (const ProblemView& view : farm.machines[0].replica->problems()) all.push_back(view.kind);
    return all;
  };
  const DiskState known = farm.machines[0].index->get(1, "picture")->disk->state;
  farm.machines[0].replica->note_verified(1, "picture", known, false, farm.now());
  farm.advance(2000);
  farm.restart(0);
  farm.feed(0, ScanFinished{1});
  Observation chmod = observed(farm, false);
  chmod.disk = known;
  chmod.disk.content.mode = 0600;
  farm.tell(0, chmod);
  farm.advance(2000);
  EXPECT_EQ(kinds(), std::vector{ProblemKind::damaged_file});
  farm.upload(0, "picture", "as it was");
  EXPECT_TRUE(kinds().empty());
}

TEST_F(RotTest, AnIgnoreRuleEndsTheProblem) {
  Replica& replica = *farm.machines[0].replica;
  const DiskState known = farm.machines[0].index->get(1, "picture")->disk->state;
  replica.note_verified(1, "picture", known, false, farm.now());
  ASSERT_EQ(replica.problems().size(), 1u);
  farm.feed(0, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("picture\n"))});
  farm.advance(2000);
  EXPECT_TRUE(replica.problems().empty());
}

TEST_F(RotTest, NewContentAfterAnApplicationsCloseIsAVersion) {
  farm.tell(0, observed(farm, true));
  EXPECT_NE(now_live(), live) << "a write may leave no trace in the timestamps";
  EXPECT_TRUE(farm.machines[0].replica->problems().empty());
}

}  // namespace
}  // namespace syncline::bit_rot_cases
