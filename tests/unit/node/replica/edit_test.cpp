// How the edit of a file travels: as a delta if the file is large, else with its record.
#include <random>

#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::edit_cases {
namespace {

// Both nodes have a large file that does not compress, and that has been edited before.
class EditTest : public ::testing::Test {
 protected:
  EditTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    for (int version = 0; version < 2; ++version) {
      scramble(bytes_.size());
      farm_.upload(0, "film", bytes_);
      farm_.run();
      farm_.advance(1000);
    }
  }
  void scramble(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) bytes_[i] = static_cast<char>(random_());
  }

  ReplicaFarm farm_{2};
  std::mt19937 random_;
  std::string bytes_ = std::string(2 << 20, '\0');
};

TEST_F(EditTest, OnlyANewPhotoGetsNoSignature) {
  const auto nodes_with_signature = [&](const std::string& path, const std::string& bytes) {
    farm_.upload(0, path, bytes);
    farm_.run();
    farm_.advance(1000);
    return std::ranges::count_if(farm_.machines, [&](const ReplicaFarm::Machine& machine) {
      const Hash128 hash = machine.index->get(1, path)->disk->state.content.hash;
      return machine.index->signature(hash) != nullptr;
    });
  };
  scramble(bytes_.size());
  EXPECT_EQ(nodes_with_signature("photo", bytes_), 0);
  EXPECT_EQ(nodes_with_signature("text", std::string(2 << 20, 'a')), 2);
  bytes_.resize(17 << 20);
  EXPECT_EQ(nodes_with_signature("video", bytes_), 2);
}

TEST_F(EditTest, ASmallDeltaIsSentWithItsRecord) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return !packet.is<Entries>(); };
  scramble(100);
  farm_.upload(0, "film", bytes_);
  farm_.run();
  EXPECT_TRUE(farm_.shown(1, "film") == bytes_);
}

TEST_F(EditTest, ALargeDeltaIsAskedFor) {
  std::size_t sent = 0;
  farm_.held = [&](const ReplicaFarm::Packet& packet) {
    sent += packet.message.size();
    return false;
  };
  scramble(400'000);
  farm_.upload(0, "film", bytes_);
  farm_.run();
  EXPECT_TRUE(farm_.shown(1, "film") == bytes_);
  EXPECT_LT(sent, bytes_.size() / 2);
}

TEST_F(EditTest, AFileThatChangesBeforeItsDeltaIsMadeIsReadAgain) {
  ReplicaFarm::Machine& writer = farm_.machines[0];
  scramble(100);
  writer.disk->app_write("film", bytes_);
  farm_.now_ms += 100;
  const Observed read = farm_.begin_read(0, "film");
  scramble(100);
  writer.disk->app_write("film", bytes_);
  farm_.feed(0, read);
  farm_.run();
  EXPECT_TRUE(farm_.shown(1, "film") == bytes_);
}

TEST_F(EditTest, NoApplyBeginsWhileALocalEditWaitsForItsDelta) {
  ReplicaFarm::Machine& editor = farm_.machines[1];
  editor.slow = true;
  scramble(100);
  farm_.upload(1, "film", bytes_);
  farm_.upload(0, "film", "short");
  farm_.run();
  EXPECT_EQ(editor.done.size(), 1u) << "the delta is the only job";
  editor.slow = false;
  for (int i = 0; i < 5; ++i) farm_.advance(1000);
  EXPECT_TRUE(farm_.shown(0, "film") == farm_.shown(1, "film"));
  EXPECT_EQ(editor.index->counts(1).open_conflicts, 1u);
}

// A file that replaces a link goes through staging.
TEST_F(EditTest, WrongBytesInAMessageAreNoErrorOfTheDisk) {
  farm_.machines[0].disk->app_symlink("link", "film");
  farm_.observe(0, "link");
  farm_.run();
  farm_.advance(1000);
  farm_.machines[0].disk->app_replace("link", "right");
  farm_.observe(0, "link");
  Entries entries = std::get<Entries>(*decode(farm_.packets.back().message));
  entries.items.back().attachment = Entries::Attachment{Encoding::raw, Bytes("wrong")};
  farm_.packets.back().message = encode(entries);
  farm_.run();
  EXPECT_TRUE(farm_.machines[1].replica->problems().empty());
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, "link"), "right");
}

}  // namespace
}  // namespace syncline::testing::edit_cases
