#include "tests/sim/elastic.h"

#include <gtest/gtest.h>

#include "tests/sim/elastic_farm.h"
#include "tests/sim/rules.h"

namespace syncline::sim {
namespace {

void expect_no_violation(const Outcome& outcome) {
  for (const Violation& v : outcome.violations) ADD_FAILURE() << v.checker << ": " << v.text;
}

class ElasticTest : public testing::Test {
 protected:
  bool all_become_ready() {
    const auto is_ready = [](const ElasticServer* s) { return s->ready_for_us().has_value(); };
    return farm_.run_until([&] { return std::ranges::all_of(farm_.running(), is_ready); },
                           60 * kSecondUs);
  }

  const Schedule schedule_{.seed = 1, .conditions = {.rate_bytes_ms = 100}, .steps = {}};
  ElasticFarm farm_{schedule_, false};
};

TEST_F(ElasticTest, ThePersistentServerServesWithin15SecondsOfTenKills) {
  ElasticServer& archive = farm_.found(false);
  for (int i = 0; i < 10; ++i) farm_.add();
  ASSERT_TRUE(all_become_ready());
  for (ElasticServer* server : farm_.running())
    if (server != &archive) server->kill();
  farm_.run_for(15 * kSecondUs);
  EXPECT_TRUE(archive.ready_for_us());
  auto found = FindView::State::under_way;
  archive.find("unknown", [&](FindView::State state) { found = state; });
  farm_.run_for(kSecondUs / 100);
  EXPECT_EQ(found, FindView::State::nowhere);
  expect_no_violation(farm_.judge());
}

// The name goes on listing the servers of a machine that is lost.
TEST_F(ElasticTest, TwoOfSixServersTakeUploadsWithin15SecondsOfLosingTheOthers) {
  farm_.found(false);
  for (int i = 0; i < 3; ++i) farm_.add();
  ElasticServer &first = *farm_.add(), &second = *farm_.add();
  ASSERT_TRUE(all_become_ready());
  farm_.split(std::uint64_t{1} << first.slot | std::uint64_t{1} << second.slot);
  farm_.run_for(14 * kSecondUs);

  auto passed = BarrierResult::Outcome::refused;
  first.enter({.client = 1, .kind = Visit::Kind::upload},
              [&](const BarrierResult& result) { passed = result.outcome; });
  bool is_confirmed = false;
  first.write("photo", "bytes");
  first.wait("photo", [&](bool done) { is_confirmed = done; });
  auto found = FindView::State::under_way;
  first.find("unknown", [&](FindView::State state) { found = state; });
  farm_.run_for(kSecondUs);
  EXPECT_EQ(passed, BarrierResult::Outcome::current);
  EXPECT_TRUE(is_confirmed);
  EXPECT_EQ(found, FindView::State::unavailable) << "the others may have it";

  const ElasticServer& replacement = *farm_.add();
  farm_.split(std::uint64_t{1} << first.slot | std::uint64_t{1} << replacement.slot);
  EXPECT_TRUE(all_become_ready());
  expect_no_violation(farm_.judge());
}

TEST_F(ElasticTest, ACrashLoopMakesNoOtherServerUnready) {
  farm_.found(false);
  farm_.add();
  ASSERT_TRUE(all_become_ready());
  for (int round = 0; round < 4; ++round) {
    ElasticServer &first = *farm_.add(), &second = *farm_.add();
    farm_.run_for(3 * kSecondUs);
    first.kill();
    second.kill();
    farm_.run_for(2 * kSecondUs);
  }
  expect_no_violation(farm_.judge());
}

TEST_F(ElasticTest, AnUploadSurvivesIfAllServersLeaveDuringANewServersInitialSync) {
  ElasticServer& first = farm_.found(true);
  farm_.add();
  farm_.add();
  ASSERT_TRUE(all_become_ready());
  farm_.upload(first, 1'200'000);  // takes 12 s
  farm_.run_for(30 * kSecondUs);
  const ElasticFarm::Servers leavers = farm_.running();
  ElasticServer& last = *farm_.add();
  for (ElasticServer* server : leavers) server->terminate();
  ASSERT_TRUE(farm_.run_until([&] { return farm_.running().size() < 4; }, 24 * kSecondUs));
  EXPECT_TRUE(last.bytes("u000000"));
  expect_no_violation(farm_.judge());
}

// The record of a large file travels ahead of its bytes. Then its writer is cut off, and it loses.
TEST_F(ElasticTest, ALoserWhoseWriterIsAbsentStaysListed) {
  ElasticServer& archive = farm_.found(false);
  ElasticServer &writer = *farm_.add(), &leaver = *farm_.add();
  ASSERT_TRUE(all_become_ready());
  writer.write("photo", std::string(1'200'000, 'a'));  // takes 12 s
  farm_.run_for(kSecondUs);
  farm_.split(std::uint64_t{1} << writer.slot);
  archive.write("photo", "a later one");
  farm_.run_for(600 * kSecondUs);
  ASSERT_TRUE(archive.members().is_absent(writer.id));
  EXPECT_EQ(archive.index().counts(kFirstFolder).open_conflicts, 1U);

  leaver.terminate();  // must not wait for bytes that neither of the two has
  EXPECT_TRUE(farm_.run_until([&] { return farm_.running().size() == 2; }, 15 * kSecondUs));

  farm_.split(0);
  farm_.run_for(60 * kSecondUs);
  archive.tell(Evict{writer.id});  // would close a conflict without bytes
  writer.kill();
  farm_.run_for(600 * kSecondUs);
  EXPECT_EQ(archive.index().counts(kFirstFolder).open_conflicts, 1U);
  expect_no_violation(farm_.judge());
}

constexpr std::uint64_t kIntruderSeeds = 20;

TEST(Intruders, AreExpelledAndNoHonestMemberIsLost) {
  for (std::uint64_t seed = 1; seed <= kIntruderSeeds; ++seed) {
    SCOPED_TRACE("scripts/sim --intruders --trace --seed " + std::to_string(seed));
    expect_no_violation(simulate_intruders(make_elastic_schedule(seed)));
  }
}

TEST(Intruders, CannotEvictThroughAMemberThatJustLostItsConnection) {
  expect_no_violation(simulate_intruders(make_elastic_schedule(69)));
}

TEST(Intruders, StayOutIfTheKeyWasRevokedOnAMisledServer) {
  expect_no_violation(simulate_intruders(make_elastic_schedule(6067)));
  const RuleWatch watch("misled_checkpoint_still_ends");
  const Outcome without = simulate_intruders(make_elastic_schedule(6067));
  EXPECT_EQ(std::ranges::count(without.violations, "no intruder is a member", &Violation::checker),
            1);
}

// See KNOWN.md, "A server has missed a revocation".
void expect_a_lost_member(std::uint64_t seed) {
  const Outcome outcome = simulate_intruders(make_elastic_schedule(seed));
  EXPECT_FALSE(outcome.violations.empty());
  for (const Violation& violation : outcome.violations)
    EXPECT_EQ(violation.checker, "no honest member is lost");
}

TEST(ExpectedFailure, AnUnawareServerMakesAnIntrudersEvictionFinal) { expect_a_lost_member(16530); }

TEST(ExpectedFailure, AnUnawareServerBelievesThatItIsEvicted) { expect_a_lost_member(20882); }

TEST(Intruders, AreDetectedAsMembersIfTheCheckpointRuleIsOff) {
  const RuleWatch watch("checkpoint_names_who_stays");
  for (std::uint64_t seed = 1; seed <= kIntruderSeeds; ++seed) {
    const Outcome outcome = simulate_intruders(make_elastic_schedule(seed));
    if (std::ranges::count(outcome.violations, "no intruder is a member", &Violation::checker) > 0)
      return;
  }
  FAIL() << "the checker has found no intruder";
}

// .ci/run has 1,000 events.
TEST(Elastic, ScaleEventsLoseNothing) {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    SCOPED_TRACE("scripts/sim --elastic --events 40 --trace --seed " + std::to_string(seed));
    expect_no_violation(simulate_scaling(make_elastic_schedule(seed), 40));
  }
}

}  // namespace
}  // namespace syncline::sim
