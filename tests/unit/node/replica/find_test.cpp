// Tests fetch on miss. A file that any member had before the request is never reported as missing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/replica/queries/finds.h"
#include "protocol/limits.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::find_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;
using State = FindView::State;
using Farm = testing::ReplicaFarm;

class FindTest : public ::testing::Test {
 protected:
  FindTest() { farm_.link_all(); }
  template <class... M>
  void hold() {
    farm_.held = [](const Farm::Packet& p) { return (p.is<M>() || ...); };
  }
  void let_go() {
    farm_.held = nullptr;
    farm_.run();
  }
  template <class M>
  void lose() {
    std::erase_if(farm_.packets, [](const Farm::Packet& p) { return p.is<M>(); });
  }

  Farm farm_{3};
};

TEST_F(FindTest, FindsAnUnpublishedUploadOnAPeer) {
  farm_.machines[0].disk->app_make_directory("a");
  farm_.machines[0].disk->app_write("a/b.jpg", "bytes");
  const auto find = farm_.find(1, "a/b.jpg");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
  EXPECT_TRUE(farm_.over(1, find));
  EXPECT_EQ(farm_.shown(1, "a/b.jpg"), "bytes");
}

TEST_F(FindTest, FindsAnUnpublishedUploadOnThisNode) {
  farm_.machines[1].disk->app_write("own.jpg", "bytes");
  const auto find = farm_.find(1, "own.jpg");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, FindsAFileWhoseRecordHasNotArrived) {
  hold<Entries>();
  farm_.upload(0, "p", "bytes");
  farm_.run();
  lose<Entries>();  // a full lane did not take them
  for (const std::size_t peer : {1u, 2u}) farm_.feed(0, SendRefused{Farm::node(peer), Lane::small});
  farm_.held = nullptr;
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
  EXPECT_EQ(farm_.shown(1, "p"), "bytes");
}

TEST_F(FindTest, FindsAFileWhoseWriterIsUnreachable) {
  farm_.held = [](const Farm::Packet& p) { return p.is<Entries>() && p.to == 1; };
  farm_.upload(0, "p", "bytes");
  farm_.run();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  farm_.held = nullptr;
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, ReportsNotFoundOnceAllMembersHaveAnswered) {
  const auto find = farm_.find(1, "nothing");
  EXPECT_EQ(farm_.state(1, find), State::under_way);
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::nowhere);
  EXPECT_TRUE(farm_.over(1, find));
  for (const auto& machine : farm_.machines)
    EXPECT_EQ(machine.asked_reads, 1u);  // every disk was read
}

TEST_F(FindTest, IsUnavailableIfAMemberIsDisconnected) {
  farm_.cut(0, 1);
  const auto find = farm_.find(1, "nothing");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
  EXPECT_THAT(farm_.view(1, find).silent, ElementsAre(Farm::node(0)));
}

TEST_F(FindTest, IsUnavailableIfAMemberDoesNotAnswer) {
  hold<LookupAnswer>();
  const auto find = farm_.find(1, "nothing");
  farm_.run();
  farm_.advance(limits::lookup_timeout_ms - 1);
  EXPECT_EQ(farm_.state(1, find), State::under_way);
  EXPECT_LE(farm_.machines[1].replica->next_tick_ms(), farm_.now_ms + 1);
  farm_.advance(1);
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
  EXPECT_THAT(farm_.view(1, find).silent, UnorderedElementsAre(Farm::node(0), Farm::node(2)));
}

TEST_F(FindTest, IsUnavailableIfAConnectionIsLostMeanwhile) {
  hold<LookupAnswer>();
  const auto find = farm_.find(1, "nothing");
  farm_.run();
  farm_.cut(1, 2);
  let_go();
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
  EXPECT_THAT(farm_.view(1, find).silent, ElementsAre(Farm::node(2)));
}

TEST_F(FindTest, AsksAMemberThatConnectsMeanwhile) {
  farm_.cut(0, 1);
  farm_.machines[0].disk->app_write("p", "bytes");
  hold<LookupAnswer>();
  const auto find = farm_.find(1, "p");
  farm_.run();
  farm_.link(0, 1);
  farm_.run();
  let_go();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, ADeletedFileIsNotFoundUntilItIsWrittenAgain) {
  farm_.upload(0, "p", "bytes");
  farm_.run();
  farm_.machines[0].disk->app_remove("p");
  farm_.observe(0, "p");
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "p"), "(nothing)");
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::nowhere);
  farm_.machines[2].disk->app_write("p", "again");
  const auto again = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, again), State::here);
  EXPECT_EQ(farm_.shown(1, "p"), "again");
}

// Members that have not heard of the deletion still offer the file. The newest version decides.
TEST_F(FindTest, ADeletedFileIsNotFoundEvenIfAMemberStillHasIt) {
  farm_.upload(0, "p", "bytes");
  farm_.run();
  farm_.held = [](const Farm::Packet& p) { return p.to == 2 && p.is<Entries>(); };
  farm_.machines[0].disk->app_remove("p");
  farm_.observe(0, "p");
  farm_.run();
  ASSERT_EQ(farm_.shown(2, "p"), "bytes");
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::nowhere);
}

TEST_F(FindTest, WaitsForARunningTransferWithoutAskingPeers) {
  hold<Piece>();
  farm_.upload(0, "p", std::string(limits::inline_content_bytes + 1, 'x'));
  farm_.run();
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::under_way);
  EXPECT_EQ(farm_.lookups, 0u);
  EXPECT_EQ(farm_.find(1, "p"), find);  // the same for all who want it
  let_go();
  EXPECT_EQ(farm_.state(1, find), State::here);
  EXPECT_EQ(farm_.shown(1, "p").size(), limits::inline_content_bytes + 1);
}

TEST_F(FindTest, IsUnavailableIfTheTransferTimesOut) {
  hold<Piece>();
  farm_.upload(0, "p", std::string(limits::inline_content_bytes + 1, 'x'));
  farm_.run();
  const auto find = farm_.find(1, "p");
  farm_.run();
  farm_.advance(limits::find_timeout_ms - 1);
  EXPECT_EQ(farm_.state(1, find), State::under_way);
  farm_.advance(1);
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
}

// Node 0 has published a photo, and reads nothing after that. No peer has asked for it yet.
class FindOfAChangedFileTest : public FindTest {
 protected:
  FindOfAChangedFileTest() {
    hold<Want>();
    disk_.app_write("p", photo_);
    farm_.advance(100);  // so that its fingerprint is exact
    farm_.observe(0, "p");
    farm_.run();
    farm_.machines[0].blind = true;
  }

  const std::string photo_ = std::string(limits::range_bytes + 1, 'x');
  MemoryFileSystem& disk_ = *farm_.machines[0].disk;
};

TEST_F(FindOfAChangedFileTest, AChmodThatItsWriterHasNotReadIsNoObstacle) {
  disk_.app_chmod("p", 0664);
  const auto find = farm_.find(1, "p");
  let_go();
  EXPECT_EQ(farm_.state(1, find), State::here);
  EXPECT_TRUE(farm_.shown(1, "p") == photo_);
}

TEST_F(FindOfAChangedFileTest, AnEditThatKeepsSizeAndMtimeIsNotTakenForTheVersion) {
  const std::string edited(photo_.size(), 'y');
  const std::int64_t mtime_ns = disk_.app_stat("p")->fingerprint.mtime_ns;
  disk_.app_write("p", edited);
  disk_.app_set_mtime("p", mtime_ns);
  let_go();
  EXPECT_FALSE(farm_.machines[1].disk->app_stat("p"));
  farm_.machines[0].blind = false;  // no event has told of the edit, but the request orders a read
  farm_.run();
  EXPECT_TRUE(farm_.shown(1, "p") == edited);
}

TEST_F(FindTest, ARequestedFileOvertakesTheBacklog) {
  constexpr std::size_t kBigBytes = 2 << 20;  // twelve are more than a peer's credit
  hold<Piece>();
  for (int i = 0; i < 12; ++i)
    farm_.upload(0, "big" + std::to_string(i), std::string(kBigBytes, static_cast<char>('a' + i)));
  farm_.run();
  const auto wanted = [&](const std::string& path) {
    return std::any_of(farm_.packets.begin(), farm_.packets.end(), [&](const Farm::Packet& p) {
      return p.to == 1 && p.is<Piece>() &&
             std::get<Piece>(*decode(p.message)).bytes.data()[0] ==
                 static_cast<char>('a' + std::stoi(path.substr(3)));
    });
  };
  ASSERT_TRUE(wanted("big0"));
  ASSERT_FALSE(wanted("big11"));
  const auto find = farm_.find(1, "big11");
  farm_.run();
  EXPECT_TRUE(wanted("big11"));
  farm_.held = [](const Farm::Packet& p) {
    return p.is<Piece>() && std::get<Piece>(*decode(p.message)).bytes.data()[0] != 'a' + 11;
  };
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
  EXPECT_NE(farm_.shown(1, "big0").size(), kBigBytes);
}

TEST_F(FindTest, IsUnavailableWhileTheFileIsBeingWritten) {
  const auto writer = farm_.machines[0].disk->app_open("p");
  const auto find = farm_.find(1, "p");
  farm_.run();
  farm_.advance(to_ms(core::kOpenFileWait));
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
  EXPECT_THAT(farm_.view(1, find).silent, ElementsAre(Farm::node(0)));
}

TEST_F(FindTest, AReaderWaitsAMomentForTheClose) {
  farm_.feed(0, ScanFinished{1});
  farm_.machines[0].disk->app_write("p", "bytes");
  std::uint64_t find = 0;
  {
    const auto writer = farm_.machines[0].disk->app_open("p");
    find = farm_.find(1, "p");
    farm_.run();
    farm_.advance(to_ms(core::kOpenFileWait) / 2);
  }
  farm_.observe(0, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, AReadThatWasDisturbedIsRepeated) {
  Farm::Machine& uploader = farm_.machines[0];
  uploader.disk->app_write("p", "bytes");
  uploader.blind = true;
  const auto find = farm_.find(1, "p");
  farm_.run();
  {
    const auto writer = uploader.disk->app_open("p");
    farm_.read_once(0);
  }
  uploader.blind = false;
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, IsUnavailableIfTheFolderIsStopped) {
  farm_.feed(0, FolderStopped{1, "emptied"});
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::unavailable);
  const auto own = farm_.find(0, "p");
  EXPECT_EQ(farm_.state(0, own), State::unavailable);
}

// A read that was under way when the question came may have run before the upload.
TEST_F(FindTest, AReadThatBeganBeforeALookupDoesNotAnswerIt) {
  farm_.machines[0].blind = true;
  const Observed nothing = farm_.begin_read(0, "p");
  farm_.machines[0].disk->app_write("p", "bytes");
  const auto find = farm_.find(1, "p");
  farm_.run();
  farm_.feed(0, nothing);
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::under_way);
  farm_.machines[0].blind = false;
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, AReadForOneLookupDoesNotAnswerALaterLookup) {
  farm_.machines[0].blind = true;
  const auto first = farm_.find(1, "p");
  farm_.run();
  // It is made, but not told yet, when an upload and another member's question come.
  Observation nothing = farm_.machines[0].folder->observe("p", {});
  ASSERT_EQ(nothing.state, Observation::State::absent);
  farm_.machines[0].reads.clear();
  farm_.machines[0].disk->app_write("p", "bytes");
  const auto second = farm_.find(2, "p");
  farm_.run();
  farm_.feed(0, Observed{1, nothing});
  farm_.machines[0].blind = false;
  farm_.run();
  EXPECT_EQ(farm_.state(2, second), State::here);
  EXPECT_EQ(farm_.state(1, first), State::nowhere);  // it came before the upload
}

TEST_F(FindTest, ManyReadersShareTwoRoundsOfLookups) {
  hold<LookupAnswer>();
  const auto first = farm_.find(1, "p");
  farm_.run();
  std::set<std::uint64_t> later;
  for (int i = 0; i < 100; ++i) later.insert(farm_.find(1, "p"));
  farm_.run();
  ASSERT_EQ(later.size(), 1u);
  EXPECT_FALSE(later.contains(first));
  EXPECT_EQ(farm_.lookups, 2u);
  let_go();
  EXPECT_EQ(farm_.state(1, first), State::nowhere);
  EXPECT_EQ(farm_.state(1, *later.begin()), State::nowhere);
  EXPECT_EQ(farm_.lookups, 4u);
}

// The first reader was too early, those after the upload are not told what he is told.
TEST_F(FindTest, AReaderThatArrivesAfterTheUploadFindsIt) {
  hold<LookupAnswer>();
  const auto early = farm_.find(1, "p");
  farm_.run();
  farm_.machines[0].disk->app_write("p", "bytes");
  const auto late = farm_.find(1, "p");
  farm_.run();
  let_go();
  EXPECT_EQ(farm_.state(1, early), State::nowhere);
  EXPECT_EQ(farm_.state(1, late), State::here);
}

TEST_F(FindTest, AFloodOfMissesIsAnsweredFromTheCache) {
  for (unsigned i = 0; i < core::kMissesUntilCached + 20; ++i) {
    const auto find = farm_.find(1, "p");
    farm_.run();
    EXPECT_EQ(farm_.state(1, find), State::nowhere);
    EXPECT_TRUE(farm_.over(1, find));
    farm_.machines[1].replica->end_find(find);
  }
  EXPECT_EQ(farm_.lookups, 2u * core::kMissesUntilCached);
  farm_.upload(0, "p", "bytes");  // becomes known: the memory is void
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "p"), "bytes");
  farm_.machines[1].disk->app_remove("p");
  farm_.observe(1, "p");
  farm_.run();
  farm_.find(1, "p");
  EXPECT_EQ(farm_.lookups, 2u * core::kMissesUntilCached + 2);
}

TEST_F(FindTest, CachedMissesExpireSoon) {
  for (unsigned i = 0; i < core::kMissesUntilCached; ++i) {
    farm_.find(1, "p");
    farm_.run();
  }
  const auto before = farm_.lookups;
  farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.lookups, before);
  farm_.advance(core::kMissWindowMs);
  farm_.machines[0].disk->app_write("p", "bytes");
  const auto find = farm_.find(1, "p");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), State::here);
}

TEST_F(FindTest, FindsAreBounded) {
  hold<LookupAnswer>();
  for (std::size_t i = 0; i < core::kMaxFinds; ++i) farm_.find(1, "p" + std::to_string(i));
  const auto more = farm_.machines[1].replica->start_find(1, "more", farm_.all_but(1), farm_.now());
  ASSERT_FALSE(more);
  EXPECT_EQ(more.error().code, Error::Code::full);
  farm_.advance(limits::find_timeout_ms);
  for (std::uint64_t id = 1; id <= core::kMaxFinds; ++id) farm_.machines[1].replica->end_find(id);
  EXPECT_TRUE(farm_.machines[1].replica->start_find(1, "more", farm_.all_but(1), farm_.now()));
}

TEST_F(FindTest, ACancelledFindLetsTheNextFindRun) {
  hold<LookupAnswer>();
  const auto first = farm_.find(1, "p");
  const auto second = farm_.find(1, "p");
  ASSERT_NE(first, second);
  farm_.machines[1].replica->end_find(first);
  farm_.feed(1, Tick{});
  let_go();
  EXPECT_EQ(farm_.state(1, second), State::nowhere);
}

// A restarted member reuses request ids, so it must not get answers meant for its previous run.
TEST_F(FindTest, LookupsFromALostConnectionAreNotAnswered) {
  farm_.machines[0].blind = true;
  farm_.find(1, "p");
  farm_.run();
  farm_.cut(0, 1);
  farm_.link(0, 1);
  farm_.run();
  std::size_t answers = 0;
  farm_.held = [&](const Farm::Packet& p) {
    answers += p.is<LookupAnswer>() && p.from == 0;
    return false;
  };
  farm_.machines[0].blind = false;
  farm_.run();
  EXPECT_EQ(answers, 0u);
}

TEST_F(FindTest, ASingleNodeReportsNotFound) {
  Farm alone(1);
  const auto find = alone.find(0, "p");
  alone.run();
  EXPECT_EQ(alone.state(0, find), State::nowhere);
}

}  // namespace
}  // namespace syncline::find_cases
