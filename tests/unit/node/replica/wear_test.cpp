// A cluster that has had very many runs of nodes. tests/scale counts what a join costs there.
#include "tests/unit/node/replica/farm.h"

namespace syncline::wear_cases {
namespace {

using Farm = testing::ReplicaFarm;

class OldCluster : public ::testing::Test {
 protected:
  void start(std::size_t n) {
    farm_.restart(n);
    farm_.feed(n, ScanFinished{1});
  }
  void limit(const GossipLimits& limits) {
    farm_.configure = [limits](std::size_t, ReplicaOptions& options) { options.gossip = limits; };
  }
  void pass_seconds(int seconds) {
    for (farm_.run(); seconds > 0; --seconds) farm_.advance(1000);
  }
  const VersionVector& vector(std::size_t n) { return farm_.machines[n].index->vector(); }
  // Node 0 runs so many times, and each run overwrites the file of the one before.
  void wear(int runs) {
    for (int run = 0; run < runs; ++run) {
      start(0);
      farm_.upload(0, "hot", std::to_string(run));
      farm_.upload(0, "file" + std::to_string(run), "bytes");
    }
  }

  Farm farm_{3, true};
};

TEST_F(OldCluster, AVectorLargerThanAMessageArrivesWholeAndIsAskedForBitByBit) {
  constexpr std::size_t kActors = 70'000;
  VersionVector old;
  for (std::size_t i = 0; i < kActors; ++i) {
    const auto byte = [i](int shift) { return static_cast<std::uint8_t>(i >> shift); };
    old.raise(ActorId{{byte(16), byte(8), byte(0), 1}}, 1);
  }
  farm_.machines[0].index->advance(old);
  farm_.held = [](const Farm::Packet& packet) { return packet.to == 0 && packet.is<Need>(); };
  farm_.link(0, 1);
  for (const auto& packet : farm_.packets) EXPECT_LE(packet.message.size(), limits::message_bytes);
  farm_.run();
  EXPECT_EQ(farm_.machines[1].replica->peers().at(0).ahead, kActors);
  EXPECT_EQ(farm_.packets.size(), 4 * GossipLimits{}.few_logs);
}

TEST_F(OldCluster, LogsWithHolesCountOnlyWithTheLogThatOverwroteThem) {
  limit({.few_logs = 2});
  wear(12);
  start(1);
  const ActorId last = farm_.machines[0].index->get(1, "hot")->live->dot.actor;
  farm_.withhold_log(last, 1);
  farm_.link(0, 1);
  pass_seconds(5);
  EXPECT_EQ(farm_.shown(1, "file3"), "bytes");
  EXPECT_TRUE(vector(1).empty());
  farm_.held = nullptr;
  pass_seconds(1);
  EXPECT_EQ(vector(1), vector(0));
  EXPECT_TRUE(farm_.machines[1].index->metas("claim/").empty());
}

TEST_F(OldCluster, AJoinContinuesWithAnotherMemberWhenItsSourceIsLost) {
  limit({.few_logs = 2});
  wear(12);
  start(1);
  start(2);
  farm_.link(0, 2);
  pass_seconds(1);
  farm_.withhold_log(farm_.machines[0].index->get(1, "hot")->live->dot.actor, 1);
  farm_.link(0, 1);
  pass_seconds(1);
  farm_.cut(0, 1);
  farm_.held = nullptr;
  farm_.link(1, 2);
  pass_seconds(2);
  EXPECT_EQ(vector(1), vector(0));
  EXPECT_EQ(farm_.shown(1, "hot"), "11");
}

TEST_F(OldCluster, ANewcomerKnowsTheNameOfAWriterThatIsNoMember) {
  wear(1);
  start(1);
  start(2);
  farm_.link(0, 2);
  pass_seconds(1);
  Replica& newcomer = *farm_.machines[1].replica;
  newcomer.set_members({Farm::node(1), Farm::node(2)});
  farm_.link(1, 2);
  pass_seconds(1);
  EXPECT_EQ(newcomer.name_of(newcomer.writer_of(*farm_.machines[1].index->get(1, "hot")->live)),
            "n0");
}

TEST_F(OldCluster, WarnsAtThreeQuartersOfTheActorLimit) {
  limit({.actors = 8});
  wear(5);
  EXPECT_TRUE(farm_.machines[0].replica->problems().empty());
  wear(1);
  EXPECT_TRUE(farm_.machines[0].replica->problems().at(0).text.starts_with(
      "this cluster has counted 6 server starts"));
}

}  // namespace
}  // namespace syncline::wear_cases
