// Fully synced members, leavers, absent members and ephemeral disks, as the replica sees them.
#include "tests/unit/node/replica/ready_support.h"

namespace syncline::testing {
namespace {

// Node 0 is the founder. Node 2 is ephemeral.
class ComingAndGoing : public Ready {
 protected:
  ComingAndGoing() : Ready(3) {
    farm_.configure = [this](std::size_t n, ReplicaOptions& options) {
      options.founder = n == 0;
      options.ephemeral = n == 2;
      options.bootstraps = bootstraps_;
    };
    for (std::size_t n = 0; n < 3; ++n) restart(n);
  }
  void restart(std::size_t n) {
    farm_.restart(n);
    farm_.feed(n, ScanFinished{1});
  }
  void restart_with_new_index(std::size_t n) {
    ReplicaFarm::Machine& m = farm_.machines[n];
    m.replica.reset();
    m.index.reset();
    m.kv = make_memory_kv();
    m.index = *Index::open(*m.kv);
    farm_.restart(n);
  }
  void pass(unsigned seconds) {
    for (unsigned i = 0; i < seconds * 4; ++i) farm_.advance(250);
  }
  void link(std::size_t a, std::size_t b) {
    farm_.link(a, b);
    farm_.run();
  }
  void leave(std::size_t n) { ASSERT_TRUE(replica(n).drain(farm_.now(), true)); }
  bool is_fully_synced(std::size_t n) { return replica(n).role().fully_synced; }
  // Node 2 writes a file and is cut off, after its record has spread and before its bytes have.
  void lose_film_with_writer() {
    start();
    hold_contents();
    farm_.upload(2, "film", film_);
    farm_.run();
    farm_.cut(0, 2);
    farm_.cut(1, 2);
    farm_.held = nullptr;
  }
  void count_first_two(std::vector<NodeId> absent) {
    for (std::size_t n = 0; n < 2; ++n) replica(n).set_members(farm_.all_but(2), absent);
  }
  WaitView wait(std::size_t n, const std::string& path) {
    const auto id = replica(n).start_wait(1, path, {WaitGoal::Who::count, 1}, farm_.now());
    pass(1);
    return id ? replica(n).wait_state(*id) : WaitView{};
  }

  bool bootstraps_ = false;
  const std::string film_ = std::string(600 * 1024, 'x');
};

TEST_F(ComingAndGoing, EmptyNodesServeOnlyAfterABootstrap) {
  link(1, 2);
  pass(20);
  EXPECT_THAT(of(1).reason, ::testing::HasSubstr("syncline bootstrap"));
  const auto find = replica(1).start_find(1, "a", {farm_.node(2)}, farm_.now());
  pass(1);
  EXPECT_EQ(farm_.state(1, *find), FindView::State::unavailable);

  replica(1).bootstrap(farm_.now());
  pass(4);
  EXPECT_TRUE(of(1).takes_readers() && of(2).takes_readers());
  restart(2);
  EXPECT_TRUE(is_fully_synced(2));
}

TEST_F(ComingAndGoing, ANodeBootstrapsOnlyIfItHasMetNoFullySyncedOne) {
  bootstraps_ = true;
  restart(1);
  restart(2);
  farm_.upload(0, "film", film_);
  hold_contents();
  link(0, 1);
  replica(1).bootstrap(farm_.now());  // it can fill
  restart(1);
  pass(9);
  EXPECT_FALSE(is_fully_synced(2));
  pass(2);
  EXPECT_TRUE(is_fully_synced(2));
  EXPECT_FALSE(is_fully_synced(1));
}

TEST_F(ComingAndGoing, OnlyPersistentMembersMakeAndNeedAMajority) {
  start();
  const std::vector<NodeId> all{farm_.node(0), farm_.node(1), farm_.node(2)};
  replica(0).set_members(all, {}, {farm_.node(2)});
  replica(1).set_members(all);  // as if node 2 were persistent
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  pass(5);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
  EXPECT_EQ(of(1).state, State::cut_off);
  EXPECT_EQ(of(2).state, State::ready) << of(2).reason;
}

TEST_F(ComingAndGoing, ANewServersRefusalOrWrongClockStopsNoEphemeralServer) {
  link(0, 2);
  pass(5);
  farm_.cut(0, 2);
  replica(2).refused_by(farm_.node(1), "it does not know this server", false);
  pass(1);
  EXPECT_EQ(of(2).state, State::ready) << of(2).reason;
  farm_.machines[1].ahead_ms = -600'000;
  link(1, 2);
  pass(1);
  EXPECT_EQ(of(2).state, State::ready) << of(2).reason;
}

TEST_F(ComingAndGoing, AFounderInItsFirstScanMakesNoPeerFullySynced) {
  restart_with_new_index(0);
  farm_.link_all();
  pass(5);
  EXPECT_FALSE(is_fully_synced(1));
  farm_.feed(0, ScanFinished{1});
  pass(1);
  EXPECT_TRUE(is_fully_synced(1));
}

TEST_F(ComingAndGoing, ANodeInItsInitialSyncIsNotFullySyncedJustBecauseItsSourceReturns) {
  farm_.upload(0, "film", film_);
  hold_contents();
  farm_.link_all();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  pass(20);
  ASSERT_FALSE(replica(1).problems().empty()) << "the film is stuck";
  link(0, 1);
  link(0, 2);
  pass(5);
  EXPECT_FALSE(is_fully_synced(1) || of(1).takes_readers());
  farm_.held = nullptr;
  pass(5);
  EXPECT_TRUE(is_fully_synced(1) && of(1).takes_readers());
}

TEST_F(ComingAndGoing, AGrowingLogFileDoesNotKeepANewNodeUnready) {
  farm_.upload(0, "log", film_);
  farm_.machines[0].disk->app_write("log", film_ + "one more line");
  farm_.machines[0].blind = true;
  farm_.link_all();
  pass(20);
  EXPECT_TRUE(of(1).takes_readers() && of(2).takes_readers());
  ASSERT_EQ(replica(1).problems().size(), 1u);
  EXPECT_THAT(replica(1).problems().front().text, ::testing::HasSubstr("keeps changing"));
  farm_.machines[0].blind = false;
  pass(10);
  EXPECT_TRUE(farm_.shown(1, "log") == farm_.shown(0, "log"));
  EXPECT_TRUE(replica(1).problems().empty());
}

TEST_F(ComingAndGoing, ASourceThatCanSendNothingMakesNoNodeFullySynced) {
  constexpr std::size_t kFiles = 101;
  upload_many(0, kFiles);
  for (std::size_t n = 0; n < kFiles; ++n)
    farm_.machines[0].disk->app_write("f" + std::to_string(n), "changed");
  farm_.machines[0].blind = true;
  link(0, 1);
  pass(20);
  ASSERT_EQ(replica(1).problems().size(), kFiles);
  EXPECT_FALSE(is_fully_synced(1) || of(1).takes_readers());
}

TEST_F(ComingAndGoing, LeavingNodesWaitUntilTheRemainingNodeHasTheFiles) {
  farm_.upload(0, "film", film_);
  link(0, 2);
  pass(5);
  hold_contents();
  link(0, 1);
  link(1, 2);
  leave(0);
  leave(2);
  pass(8);
  EXPECT_EQ(phase(0), Phase::replicating);
  EXPECT_EQ(phase(2), Phase::replicating);
  EXPECT_FALSE(is_fully_synced(1));
  farm_.held = nullptr;
  pass(5);
  EXPECT_EQ(phase(0), Phase::drained);
  EXPECT_EQ(phase(2), Phase::drained);
  EXPECT_EQ(farm_.shown(1, "film"), film_);
  EXPECT_TRUE(is_fully_synced(1));
}

TEST_F(ComingAndGoing, ALeavingNodeHandsOverUploadsFoundAfterItsDrain) {
  start();
  leave(2);
  pass(5);
  ASSERT_EQ(phase(2), Phase::drained);
  hold_contents();
  farm_.upload(2, "film", film_);
  pass(1);
  EXPECT_EQ(phase(2), Phase::leaving);
  restart(2);
  EXPECT_EQ(phase(2), Phase::off) << "an ephemeral node that starts again serves again";
}

TEST_F(ComingAndGoing, AWaitNeedsACopyOnANodeThatIsNotLeaving) {
  start();
  farm_.cut(0, 2);
  hold_contents();
  farm_.upload(2, "film", film_);
  EXPECT_FALSE(wait(2, "film").over);
  farm_.held = nullptr;
  EXPECT_TRUE(wait(2, "film").done);
  leave(1);
  pass(1);
  EXPECT_FALSE(wait(2, "film").done);

  farm_.cut(0, 1);
  farm_.cut(1, 2);
  farm_.upload(0, "stays", "x");
  farm_.upload(1, "goes", "x");
  EXPECT_TRUE(wait(0, "stays").done);
  EXPECT_FALSE(wait(1, "goes").done);
}

TEST_F(ComingAndGoing, AnAbsentWritersFileStaysPendingAndBlocksNoNode) {
  lose_film_with_writer();
  count_first_two({farm_.node(2)});
  pass(60);
  EXPECT_THAT(replica(0).awaited_from(farm_.node(2), 10), ::testing::ElementsAre("film"));
  EXPECT_TRUE(of(0).takes_readers() && of(1).takes_readers());
  leave(1);
  pass(5);
  EXPECT_EQ(phase(1), Phase::drained);
}

TEST_F(ComingAndGoing, AnUnavailableFileReturnsWithItsWriter) {
  lose_film_with_writer();
  count_first_two({});
  pass(60);
  ASSERT_EQ(farm_.machines[1].index->get(1, "film")->live->content.kind, Kind::deleted);
  link(0, 2);
  link(1, 2);
  pass(2);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_TRUE(farm_.shown(n, "film") == film_) << n;
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

TEST_F(ComingAndGoing, AnUnavailableFileReturnsEvenIfItsWriterHasANewIndex) {
  lose_film_with_writer();
  count_first_two({});
  pass(60);
  restart_with_new_index(2);
  link(0, 2);
  link(1, 2);
  farm_.observe(2, "film");
  farm_.feed(2, ScanFinished{1});
  pass(2);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_TRUE(farm_.shown(n, "film") == film_) << n;
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

}  // namespace
}  // namespace syncline::testing
