// What an archive keeps and fetches, what a leaving node hands over, and steps of the clock.
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

constexpr std::uint64_t kWholeDayMs = 24 * kHourMs;
constexpr std::int64_t kMonthMs = 30 * kWholeDayMs;
constexpr HistoryPolicy kNoQuota{.max_disk_percent = 0, .mass_change = MassChangeMode::off};

// Node 0 writes, node 1 is the archive, and node 2 is another web server.
struct ArchiveTest : HistoryTest {
  ArchiveTest() : HistoryTest(3) {
    farm.configure = [](std::size_t n, ReplicaOptions& options) { options.archive = n == 1; };
  }
  Replica& replica(std::size_t n) { return *farm.machines[n].replica; }
  bool has(std::size_t n, char letter) {
    return farm.machines[n].disk->app_stat(kept_path(letter)).has_value();
  }
  void cut_off(std::size_t n) {
    for (std::size_t other = 0; other < 3; ++other)
      if (other != n) farm.cut(n, other);
  }
  void relink(std::size_t n) {
    for (std::size_t other = 0; other < 3; ++other)
      if (other != n) farm.link(n, other);
    pass(10);
  }
  void purge_on(std::size_t n, const std::string& path) {
    EXPECT_TRUE(replica(n).purge_history(1, path, farm.now()));
    pass(10);
  }
  // Uploads and destroys files while node 1 is away, so that only node 2 has their bytes.
  std::uint64_t destroy_unseen(std::string_view letters) {
    cut_off(1);
    write_old(letters);
    const std::uint64_t good_ms = mark();
    for (std::size_t n = 0; n < letters.size(); ++n) write("p" + std::to_string(n), 'x');
    return good_ms;
  }
  void leave(std::size_t n) {
    EXPECT_TRUE(replica(n).drain(farm.now(), true));
    for (int round = 0; round < 4; ++round) pass(10);
    EXPECT_EQ(replica(n).drain_view().phase, DrainView::Phase::drained);
  }
};

struct ArchiveDatesTest : ArchiveTest {
  void rewind_alone(std::uint64_t at_ms) {
    cut_off(1);
    const HistoryOrder order{.what = What::rewind, .at_ms = at_ms, .remove_new = true};
    const std::uint64_t id = replica(1).start_history(order, farm.now()).value();
    for (int n = 0; n < 10; ++n) pass(10);
    ASSERT_TRUE(replica(1).history_state(id)->over);
    EXPECT_EQ(replica(1).history_state(id)->failed, 0u);
  }
  // Has node 2 empty a file, under a date of its choice.
  void damage(const std::string& path, std::uint64_t date_ms, std::uint8_t actor) {
    Record record{.folder = 1, .path = path};
    record.content = {.kind = Kind::file, .mode = 0644};
    record.content.hash = HashKey(Key32{}).hash("");
    record.content.mtime_ns = actor;
    record.hlc = Hlc::at_ms(date_ms);
    farm.feed(1, Received{farm.node(2), encode(farm.log_of(2, {record}, actor))});
    pass(10);
    ASSERT_EQ(farm.shown(1, path).size(), 0u);
  }
};

TEST_F(ArchiveDatesTest, ARewindUndoesBackdatedDamage) {
  start();
  write_old("ab");
  const std::uint64_t before = mark();
  damage("p0", before - 60'000, 1);
  damage("p1", before - 60'000, 2);
  damage("p1", before - 50'000, 3);
  damage("shell.php", before - 60'000, 4);
  rewind_alone(before);
  EXPECT_TRUE(farm.shown(1, "p0") == bytes('a'));
  EXPECT_TRUE(farm.shown(1, "p1") == bytes('b'));
  EXPECT_EQ(farm.shown(1, "shell.php"), "(nothing)");
}

TEST_F(ArchiveDatesTest, ChangesMadeWhileTheArchiveWasAwayKeepTheirDates) {
  start();
  write_old("ab");
  cut_off(1);
  write("p0", 'c');
  write("new", 'd');
  const std::uint64_t between = mark();
  write("p1", 'e');
  relink(1);
  rewind_alone(between);
  EXPECT_TRUE(farm.shown(1, "p0") == bytes('c'));
  EXPECT_TRUE(farm.shown(1, "new") == bytes('d'));
  EXPECT_TRUE(farm.shown(1, "p1") == bytes('b'));
}

TEST_F(ArchiveTest, IsAskedOnlyForContentsThatNoOtherServerHas) {
  start();
  cut_off(2);
  for (char letter = 'a'; letter <= 't'; ++letter) write({letter}, letter);
  farm.machines[0].blind = true;
  farm.machines[0].disk->app_remove("t");
  std::size_t from_archive = 0;
  farm.held = [&](const testing::ReplicaFarm::Packet& packet) {
    from_archive += packet.from == 1 && packet.to == 2 && packet.is<Piece>();
    return false;
  };
  relink(2);
  EXPECT_TRUE(farm.shown(2, "a") == bytes('a') && farm.shown(2, "t") == bytes('t'));
  EXPECT_EQ(from_archive, 1u);
}

TEST_F(ArchiveTest, OnlyAPurgeOnTheArchiveErasesItsVersions) {
  start();
  write_old("ab");
  remove("p0");
  remove("p1");
  purge_on(0, "");
  restart(1);
  pass(10);
  EXPECT_FALSE(has(2, 'a'));
  EXPECT_EQ(kept(), "ab");
  purge_on(1, "p0");
  EXPECT_EQ(kept(), "b");
}

TEST_F(ArchiveTest, AnotherServerCannotRepeatTheArchivesPurge) {
  start();
  write_old("a");
  purge_on(1, "");
  remove("p0");
  purge_on(0, "");
  restart(1);
  pass(10);
  EXPECT_EQ(kept(), "a");
}

TEST_F(ArchiveTest, OnlyAnApprovalOnTheArchiveReleasesItsVersions) {
  start(kNoQuota);
  write_old("a");
  remove("p0");
  approve();
  EXPECT_FALSE(has(2, 'a'));
  EXPECT_EQ(kept(), "a");
  EXPECT_TRUE(summary().alarms.at(0).over_quota);
  EXPECT_TRUE(replica(1).approve(1, farm.node(0), farm.now()));
  pass(10);
  EXPECT_EQ(kept(), "");
}

TEST_F(ArchiveTest, ARewindElsewhereReleasesNothing) {
  start(kNoQuota);
  const std::uint64_t empty_ms = mark();
  write_old("a");
  run({.what = What::rewind, .at_ms = empty_ms, .remove_new = true});
  pass(10);
  EXPECT_EQ(farm.shown(1, "p0"), "(nothing)");
  EXPECT_FALSE(has(2, 'a'));
  EXPECT_EQ(kept(), "a");
}

TEST_F(ArchiveTest, NothingExpiresOnceTheArchiveIsEvicted) {
  start();
  write_old("a");
  remove("p0");
  replica(0).put_value(departure_path(farm.node(1)),
                       encode_departure({farm.node(1), MemberState::evicted, farm.node(0)}),
                       farm.now());
  pass(10);
  pass(8 * kWholeDayMs);
  EXPECT_FALSE(has(2, 'a'));
  EXPECT_EQ(kept(), "a");
}

TEST_F(ArchiveTest, FetchesVersionsDeletedWhileAwayAndKeepsThemUntilTheyExpire) {
  start();
  const std::string large(3 * limits::range_bytes, 'L');
  cut_off(1);
  farm.upload(0, "large", large);
  write_old("abcdefghijklmnopqrst");  // more than are fetched at once
  for (int n = 0; n < 20; ++n) remove("p" + std::to_string(n));
  remove("large");
  write("brief", 'y');
  remove("brief");
  pass(6 * kWholeDayMs);
  relink(1);
  EXPECT_EQ(kept(), "abcdefghijklmnopqrst");
  EXPECT_EQ(disk().app_read(folder_names::past(HashKey(Key32{}).hash(large))), large);
  pass(kWholeDayMs);
  EXPECT_EQ(kept(), "");
}

TEST_F(ArchiveTest, FetchesVersionsThatWereOverwrittenLocally) {
  start();
  write_old("a");
  farm.upload(1, "p0", bytes('x'));
  pass(10);
  EXPECT_EQ(kept(), "a");
}

TEST_F(ArchiveTest, ReportsMissingDiskSpaceAndRetries) {
  start();
  destroy_unseen("a");
  disk().sized({100 * kFileBytes, 10'000});
  disk().space_left(3 * kFileBytes);
  pass(kHourMs);
  relink(1);
  EXPECT_EQ(kept(), "");
  EXPECT_THAT(replica(1).problems().at(0).text,
              ::testing::HasSubstr("disk space for the old versions"));
  disk().space_left(50 * kFileBytes);
  pass(kHourMs);
  pass(kHourMs);
  EXPECT_EQ(kept(), "a");
  EXPECT_TRUE(replica(1).problems().empty());
}

TEST_F(ArchiveTest, AForgedOfferAddsNothing) {
  start();
  write_old("a");
  write("p0", 'b');
  const std::uint64_t versions = summary().versions;
  Record forged = *farm.machines[1].index->get(1, "p0")->live;
  forged.path = "other";
  const HistoryOffer offer{1, 1, {{{forged, 1, 2}, farm.now().wall_ms}}};
  farm.feed(1, Received{farm.node(2), encode(offer)});
  pass(10);
  EXPECT_EQ(summary().versions, versions);
}

// Node 1 is an ordinary member.
struct HeirTest : ArchiveTest {
  HeirTest() {
    farm.configure = [](std::size_t n, ReplicaOptions& options) { options.ephemeral = n != 1; };
  }
};

TEST_F(HeirTest, APersistentMemberTakesOverTheHistoryAndItsStartTime) {
  start();
  const std::uint64_t good_ms = destroy_unseen("ab");
  farm.replace(1);
  farm.feed(1, ScanFinished{1});
  relink(1);
  EXPECT_EQ(kept(), "");
  EXPECT_GT(summary().since_ms, good_ms);
  leave(2);
  EXPECT_FALSE(replica(2).drain_view().keeps_history);
  EXPECT_EQ(kept(), "ab");
  EXPECT_LT(summary().since_ms, good_ms);
  EXPECT_FALSE(has(0, 'a'));
  cut_off(2);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = good_ms}).reverted, 2u);
  EXPECT_EQ(farm.shown(0, "p0"), bytes('a'));
}

TEST_F(HeirTest, AnEphemeralMemberTakesOverTheHistoryIfNoOtherMemberCan) {
  start();
  destroy_unseen("a");
  leave(2);
  EXPECT_FALSE(replica(2).drain_view().keeps_history);
  EXPECT_TRUE(has(0, 'a'));
}

TEST_F(HeirTest, LeavingWaitsUntilTheHistoryIsHandedOver) {
  start();
  destroy_unseen("a");
  farm.held = [](const auto& packet) { return packet.template is<Piece>(); };
  leave(2);
  EXPECT_TRUE(replica(2).drain_view().keeps_history);
  farm.held = nullptr;
  pass(kHourMs);
  pass(kHourMs);
  EXPECT_FALSE(replica(2).drain_view().keeps_history);
  EXPECT_TRUE(has(0, 'a'));
}

TEST_F(HistoryTest, AJumpOfASingleClockExpiresNothing) {
  start();
  write_old("a");
  remove("p0");
  farm.machines[1].ahead_ms = kMonthMs;
  pass(10);
  farm.restart(1);
  farm.feed(1, ScanFinished{1});
  pass(10);
  EXPECT_EQ(kept(), "a");
  farm.machines[0].ahead_ms = kMonthMs;
  farm.link_all();
  pass(10);
  EXPECT_EQ(kept(), "");
}

TEST_F(HistoryTest, VersionsStoredWhileTheClockWasBehindDoNotExpireEarly) {
  start();
  write_old("a");
  farm.machines[1].ahead_ms = -kMonthMs;
  pass(10);
  const std::uint64_t versions = summary().versions;
  disk().app_remove("p0");
  farm.observe(1, "p0");
  pass(10);
  farm.machines[1].ahead_ms = 0;
  pass(kHourMs);
  pass(kHourMs);
  EXPECT_EQ(summary().versions, versions + 1);
}

}  // namespace
}  // namespace syncline::history_cases
