// Who waits for what in a barrier, and who is refused. The simulator checks the promise itself.
#include "tests/unit/node/replica/barrier_fixture.h"

namespace syncline::barrier_cases {
namespace {

TEST_F(BarrierTest, AReaderWaitsUntilASmallFileIsOnTheDisk) {
  visit(0, {kAnn, Kind::read});
  farm_.machines[1].slow = true;
  farm_.upload(0, "session", "1");
  const auto id = enter(1, {kAnn, Kind::read});
  EXPECT_EQ(outcome(1, id), std::nullopt);
  farm_.machines[1].slow = false;
  farm_.run();
  EXPECT_EQ(outcome(1, id), Outcome::current);
  EXPECT_EQ(farm_.shown(1, "session"), "1");
}

TEST_F(BarrierTest, LaterChangesDoNotHoldABarrierUp) {
  visit(0, {kAnn, Kind::upload});
  start_video(0);
  const auto id = enter(1, {kAnn, Kind::upload});
  farm_.held = nullptr;
  farm_.machines[1].slow = true;
  farm_.run();
  // Only what node 1 had begun before the second video may end now.
  farm_.held = [](const Farm::Packet& p) { return p.from == 2 && p.is<Piece>(); };
  farm_.upload(2, "later", std::string(1 << 20, 'l'));
  farm_.machines[1].slow = false;
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "later"), "(nothing)");
  EXPECT_EQ(outcome(1, id), Outcome::current);
}

TEST_F(BarrierTest, OnlyClientsThatMayHaveWrittenAVideoWaitForIt) {
  visit(0, {kBob, Kind::read});
  ASSERT_EQ(ask(0, {kAnn, Kind::write}), Outcome::current);
  start_video(0);
  EXPECT_EQ(ask(1, {kBob, Kind::read}), Outcome::current);
  EXPECT_EQ(ask(1, {kBob, Kind::write}), Outcome::current);
  const auto writer = enter(1, {kAnn, Kind::read});
  EXPECT_EQ(outcome(1, writer), std::nullopt);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(outcome(1, writer), Outcome::current);
}

TEST_F(BarrierTest, AfterTheTimeoutAnUploadIsRefusedAndAReadProceeds) {
  visit(0, {kAnn, Kind::upload});
  start_video(0);
  const auto first = enter(1, {kAnn, Kind::upload});
  const auto upload = enter(1, {kAnn, Kind::upload, true});
  const auto read = enter(1, {kAnn, Kind::read, true});
  pass_time(1);
  EXPECT_EQ(outcome(1, first), Outcome::ask_again);
  EXPECT_EQ(outcome(1, upload), std::nullopt);
  farm_.advance(to_ms(limits::barrier_long));
  EXPECT_EQ(outcome(1, upload), Outcome::refused);
  EXPECT_EQ(outcome(1, read), Outcome::stale);
  EXPECT_THAT(farm_.machines[1].barriers.at(upload).reason, ::testing::HasSubstr("video from n0"));
}

TEST_F(BarrierTest, AnUploaderIsAskedToRetryLongBeforeItsHookTimesOut) {
  visit(0, {kAnn, Kind::upload});
  start_video(0);
  const auto upload = enter(1, {kAnn, Kind::upload});
  const auto read = enter(1, {kAnn, Kind::read});
  farm_.advance(to_ms(limits::barrier_short) / 2);
  EXPECT_EQ(outcome(1, upload), Outcome::ask_again);
  EXPECT_EQ(outcome(1, read), Outcome::ask_again);
}

TEST_F(BarrierTest, APeerThatIsSlowToAnswerAnUploaderIsStillAwaitedByReaders) {
  visit(0, {kAnn, Kind::upload});
  visit(0, {kBob, Kind::read});
  farm_.held = [](const Farm::Packet& p) { return p.from == 0; };
  enter(1, {kAnn, Kind::upload, true});
  pass_time(1);
  farm_.upload(0, "session", "1");
  const auto reader = enter(1, {kBob, Kind::read});
  EXPECT_EQ(outcome(1, reader), std::nullopt);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(outcome(1, reader), Outcome::current);
  EXPECT_EQ(farm_.shown(1, "session"), "1");
}

TEST_F(BarrierTest, NoRequestWaitsForAChmod) {
  visit(0, {kAnn, Kind::upload});
  farm_.upload(0, "photo", "p");
  farm_.run();
  farm_.machines[1].slow = true;
  farm_.machines[0].disk->app_chmod("photo", 0600);
  farm_.observe(0, "photo");
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::current);
  EXPECT_EQ(farm_.machines[1].index->counts(1).pending, 1u);
}

TEST_F(BarrierTest, AnApplyThatMeetsALocalChmodGetsItsReadAtOnce) {
  visit(0, {kAnn, Kind::read});
  farm_.upload(0, "session", "1");
  farm_.run();
  farm_.advance(1000);
  Farm::Machine& machine = farm_.machines[1];
  std::vector<ReadRequest> scanned;
  for (int n = 0; n < 100; ++n) scanned.push_back({.path = "scanned" + std::to_string(n)});
  farm_.feed(1, ScanFound{1, scanned});
  machine.reads.clear();  // these never end
  machine.blind = true;
  machine.disk->app_chmod("session", 0600);
  farm_.upload(0, "session", "2");
  farm_.run();
  ASSERT_EQ(farm_.shown(1, "session"), "1");
  machine.blind = false;
  EXPECT_EQ(ask(1, {kAnn, Kind::read}), Outcome::current);
  EXPECT_EQ(farm_.shown(1, "session"), "2");
}

TEST_F(BarrierTest, AHungPeerDelaysReadersOnlyOnce) {
  freeze(2);
  const auto first = enter(0, {kAnn, Kind::read});
  EXPECT_EQ(outcome(0, first), std::nullopt);
  farm_.advance(to_ms(limits::barrier_short));
  EXPECT_EQ(outcome(0, first), Outcome::stale);
  EXPECT_EQ(ask(0, {kBob, Kind::read}), Outcome::stale);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(ask(0, {kBob, Kind::read}), Outcome::current);
}

TEST_F(BarrierTest, OnlyTheUploaderOfALostServerIsRefused) {
  ASSERT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::current);
  lose(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::refused);
  EXPECT_EQ(ask(2, {kAnn, Kind::write}), Outcome::refused);
  EXPECT_EQ(ask(1, {kAnn, Kind::read}), Outcome::stale);
  EXPECT_EQ(ask(1, {kBob, Kind::upload}), Outcome::current);
  farm_.link(0, 1);
  farm_.run();
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::current);
}

TEST_F(BarrierTest, TheRefusalEndsAlthoughTheClientKeepsTrying) {
  ASSERT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::current);
  lose(0);
  for (int minute = 0; minute < 5; ++minute) {
    EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::refused);
    pass_time(60);
  }
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::current);
}

TEST_F(BarrierTest, AnUploadLongBeforeTheLossCountsAsVerified) {
  ASSERT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::current);
  pass_time(31);
  lose(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::current);
}

TEST_F(BarrierTest, ADrainedServerLeavesNothingUnverified) {
  ASSERT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::current);
  drain(0);
  pass_time(5);
  ASSERT_EQ(phase(0), testing::Phase::drained);
  lose(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::current);
}

TEST_F(BarrierTest, ANodeThatMissedAnUploadLearnsOfItFromAThirdNode) {
  farm_.cut(0, 1);
  ASSERT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::current);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::refused);
}

TEST_F(BarrierTest, ACutOffNodeRefusesNewUploadersAndLetsReadersGoOn) {
  lose(0);
  EXPECT_EQ(ask(0, {kAnn, Kind::upload}), Outcome::refused);
  EXPECT_EQ(ask(0, {kBob, Kind::read}), Outcome::stale);
}

TEST_F(BarrierTest, OneClientCannotTakeAllWaitingSlots) {
  visit(0, {kAnn, Kind::upload});
  visit(0, {kBob, Kind::upload});
  start_video(0);
  for (std::size_t i = 0; i < limits::barriers_per_client; ++i)
    ASSERT_EQ(ask(1, {kBob, Kind::upload, true}), std::nullopt);
  EXPECT_EQ(ask(1, {kBob, Kind::upload, true}), Outcome::refused);
  const auto honest = enter(1, {kAnn, Kind::upload, true});
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(outcome(1, honest), Outcome::current);
  EXPECT_EQ(ask(1, {kBob, Kind::upload}), Outcome::current);
}

}  // namespace
}  // namespace syncline::barrier_cases
