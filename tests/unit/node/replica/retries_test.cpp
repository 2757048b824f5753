// A failed path is always retried.
#include <gmock/gmock.h>

#include "storage/folder/names.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::retries_cases {
namespace {

using Farm = testing::ReplicaFarm;

TEST(RetriesTest, AnApplyIsRetriedAfterItsFolderWasStoppedAndANewVersionCame) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto pass = [&](unsigned seconds) {
    for (unsigned i = 0; i < seconds; ++i) farm.advance(1000);
  };
  farm.held = [](const Farm::Packet& p) { return p.is<Piece>(); };
  farm.upload(0, "p", std::string(1 << 20, 'x'));
  farm.run();
  // the first attempt fails
  farm.cut(0, 1);
  pass(70);
  farm.held = [](const Farm::Packet& p) { return p.is<Piece>(); };
  // the second is under way
  farm.link_all();
  pass(6);
  ASSERT_FALSE(farm.packets.empty());
  farm.feed(1, FolderStopped{1, "unmounted"});
  farm.upload(0, "p", std::string(1 << 20, 'y'));
  farm.run();
  farm.packets.clear();
  farm.held = nullptr;
  farm.feed(1, FolderStopped{1, ""});
  pass(30);
  EXPECT_EQ(farm.shown(1, "p"), std::string(1 << 20, 'y'));
}

// As after `chown -R` and `chmod -R` on two servers, when thousands of reads wait.
TEST(RetriesTest, ANewModeThatMeetsALocalChangeWaitsForTheReadAndNotForATimer) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  farm.upload(0, "p", "bytes");
  farm.run();
  farm.advance(1000);
  farm.observe(1, "p");
  Farm::Machine& busy = farm.machines[1];
  busy.blind = true;
  busy.disk->app_chmod("p", busy.disk->app_stat("p")->mode);  // changes only the ctime
  farm.machines[0].disk->app_chmod("p", 0600);
  farm.observe(0, "p");
  for (int n = 0; n < 40; ++n) farm.advance(100);
  EXPECT_EQ(busy.reads.size(), 1u) << "each attempt orders one";
  busy.blind = false;
  farm.run();
  EXPECT_EQ(busy.disk->app_stat("p")->mode, 0600u);
}

// `status` lists 1,000 problems of a folder. That limit must not decide which files are read again.
TEST(RetriesTest, EveryUnreadableFileIsReadAgainEvenIfTheListOfProblemsIsFull) {
  constexpr std::size_t kFiles = 1010;
  Farm farm(1);
  farm.feed(0, ScanFinished{1});
  Farm::Machine& machine = farm.machines[0];
  const auto name_of = [](std::size_t n) { return "f" + std::to_string(n); };
  for (std::size_t n = 0; n < kFiles; ++n) {
    machine.disk->heal().io_error_on(name_of(n));
    farm.upload(0, name_of(n), "bytes");
  }
  ASSERT_EQ(machine.replica->problems().size(), 1001u);  // the last says that the list is cut
  EXPECT_EQ(machine.replica->explain(1, name_of(kFiles - 1), Kind::file, farm.now()).reason,
            PathReason::unreadable);

  machine.disk->heal();
  farm.advance(15'000);
  std::size_t published = 0;
  for (std::size_t n = 0; n < kFiles; ++n) {
    const auto entry = machine.index->get(1, name_of(n));
    if (entry && entry->live) ++published;
  }
  EXPECT_EQ(published, kFiles);
  EXPECT_TRUE(machine.replica->problems().empty());
}

// A virus scanner moves each download into its quarantine, before or after it has been verified.
TEST(RetriesTest, ADownloadThatKeepsVanishingIsReportedAndFetchedEverMoreRarely) {
  const std::string bytes(300'000, 'x');
  const Hash128 hash = HashKey(Key32{}).hash(bytes);
  for (const std::string& name : {folder_names::staged(hash), folder_names::part(hash)}) {
    SCOPED_TRACE(name);
    Farm farm(2, true);
    for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
    farm.link_all();
    Farm::Machine& machine = farm.machines[1];
    machine.slow = true;
    farm.upload(0, "p", bytes);
    std::size_t quarantined = 0;
    for (int second = 0; second < 600; ++second) {
      for (farm.advance(1000); !machine.done.empty(); farm.run()) {
        const auto stat = machine.disk->app_stat(name);
        if (stat && stat->fingerprint.size == bytes.size()) {
          machine.disk->app_remove(name);
          ++quarantined;
        }
        const FileDone done = machine.done.front();
        machine.done.pop_front();
        farm.feed(1, done);
      }
    }
    EXPECT_LE(quarantined, 10u);
    ASSERT_EQ(machine.replica->problems().size(), 1u);
    EXPECT_THAT(machine.replica->problems()[0].text, ::testing::HasSubstr("virus scanner"));
    EXPECT_TRUE(machine.replica->readiness().takes_readers());

    machine.slow = false;
    farm.advance(600'000);
    EXPECT_TRUE(farm.shown(1, "p") == bytes);
    EXPECT_TRUE(machine.replica->problems().empty());
  }
}

}  // namespace
}  // namespace syncline::retries_cases
