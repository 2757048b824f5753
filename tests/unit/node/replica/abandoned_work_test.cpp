// Tests the remains of abandoned work: staged bytes, and reports that are repeated after a kill.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::abandoned_work_cases {
namespace {

using Farm = testing::ReplicaFarm;

std::vector<std::string> staged(Farm& farm, std::size_t n) {
  std::vector<std::string> out;
  FileSystem& disk = *farm.machines[n].disk;
  for (const std::string& path : farm.machines[n].disk->app_paths()) {
    if (path.starts_with(".syncline/staging/") && disk.stat(path)->type == FileType::file)
      out.push_back(path);
  }
  return out;
}

TEST(StageDropTest, APartialDownloadOfAnObsoleteVersionIsRemoved) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  std::size_t pieces = 0;
  farm.held = [&](const Farm::Packet& p) { return p.is<Piece>() && pieces++ > 0; };
  farm.upload(0, "big", std::string(1 << 20, 'x'));
  farm.run();
  ASSERT_EQ(staged(farm, 1).size(), 1u) << "the first piece has come, the others have not";
  farm.held = [](const Farm::Packet& p) { return p.is<Piece>(); };
  farm.advance(1000);
  farm.upload(0, "big", "small by now");
  farm.run();
  for (int i = 0; i < 10; ++i) farm.advance(1000);
  EXPECT_EQ(farm.machines[1].disk->app_read("big"), "small by now");
  EXPECT_TRUE(staged(farm, 1).empty()) << staged(farm, 1).front();
}

class OrphanedWriteTest : public ::testing::Test {
 protected:
  OrphanedWriteTest() {
    farm_.feed(0, ScanFinished{1});
    farm_.link_all();
    farm_.upload(0, "p", "what took its place");
    farm_.run();
    const auto entry = farm_.machines[0].index->get(1, "p");
    late_.by = entry->live->content.hash;
    late_.replaced.bytes.fill(1);
    late_.disk.content = {.kind = Kind::file, .size = 5, .mode = 0644};
    late_.disk.content.hash.bytes.fill(2);
  }
  VersionVector versions() const { return farm_.machines[0].index->vector(); }
  Hash128 live() const { return farm_.machines[0].index->get(1, "p")->live->content.hash; }

  Farm farm_{1};
  OrphanedWrite late_;
};

TEST_F(OrphanedWriteTest, ASecondReportMakesNoSecondVersion) {
  late_.path = "p";
  farm_.feed(0, OrphanedWriteFound{1, late_});
  EXPECT_EQ(live(), late_.disk.content.hash);
  farm_.restart(0);
  farm_.now_ms += 100;
  farm_.upload(0, "p", "somebody has seen it and gone on");
  farm_.feed(0, ScanFinished{1});
  farm_.run();
  ASSERT_NE(live(), late_.disk.content.hash);
  const VersionVector before = versions();
  farm_.feed(0, OrphanedWriteFound{1, late_});
  EXPECT_EQ(versions(), before);
}

TEST_F(OrphanedWriteTest, AWriteWithoutAPathGetsThePathOfTheReplacingVersion) {
  farm_.feed(0, OrphanedWriteFound{1, late_});
  EXPECT_EQ(live(), late_.disk.content.hash);
}

TEST_F(OrphanedWriteTest, AWriteToADeletedFileIsKeptAndListed) {
  late_.by = {};
  farm_.feed(0, OrphanedWriteFound{1, late_});
  ASSERT_EQ(farm_.machines[0].replica->problems().size(), 1u);
  EXPECT_EQ(farm_.machines[0].replica->problems().front().path,
            ".syncline/versions/" + to_hex(late_.disk.content.hash));
}

}  // namespace
}  // namespace syncline::abandoned_work_cases
