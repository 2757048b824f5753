#include "node/replica/contents/offers.h"
#include "tests/unit/node/replica/ready_support.h"

// Receivers that pass pieces on to each other. Node 0 is the writer, and only its line is narrow:
// in each *round*, it carries one piece to each receiver.
namespace syncline::testing::sharing_cases {
namespace {

using Packet = ReplicaFarm::Packet;
constexpr std::size_t kPiece = limits::range_bytes;

// Returns contents in which no two pieces are equal.
std::string pieces_of(const std::string& name, std::size_t pieces) {
  std::string bytes(pieces * kPiece - 7, 'x');
  for (std::size_t n = 0; n < pieces; ++n) {
    const std::string head = name + " " + std::to_string(n);
    bytes.replace(n * kPiece, head.size(), head);
  }
  return bytes;
}

class Sharing : public Ready {
 protected:
  explicit Sharing(std::size_t count = 5) : Ready(count) {
    start();
    measure_round_trips();
    farm_.held = [this](const Packet& p) {
      if (p.lane == Lane::bulk || is_blocked_(p)) return true;
      if (p.lane == Lane::control && p.is<Have>())
        offers_[p.from].push_back(std::get<Have>(*decode(p.message)));
      return false;
    };
  }

  // An unknown round trip would give a credit that covers whole files.
  void measure_round_trips() {
    for (std::size_t n = 1; n < farm_.machines.size(); ++n) {
      for (std::size_t peer = 0; peer < farm_.machines.size(); ++peer)
        farm_.feed(n, LinkPath{farm_.node(peer), 1});
    }
  }
  void upload(const std::string& path, std::size_t pieces) {
    if (const std::string directory(parent_path(path)); !directory.empty()) {
      farm_.machines[0].disk->app_make_directory(directory);
      farm_.observe(0, directory);
    }
    farm_.upload(0, path, files_[path] = pieces_of(path, pieces));
  }
  void round() {
    farm_.advance(100);
    std::set<std::size_t> served;
    const auto is_due = [&](const Packet& p) {
      return p.lane == Lane::bulk && !is_blocked_(p) && (p.from != 0 || served.insert(p.to).second);
    };
    for (auto at = std::ranges::find_if(farm_.packets, is_due); at != farm_.packets.end();
         at = std::ranges::find_if(farm_.packets, is_due)) {
      Packet packet = std::move(*at);
      farm_.packets.erase(at);
      if (packet.from != 0 && refuses_)
        packet.message = encode(Unavailable{std::get<Piece>(*decode(packet.message)).id});
      if (packet.from != 0 && partner_ms_ > 0) farm_.advance(partner_ms_);
      ++sent_[packet.from];
      ++received_[packet.to];
      if (deceived_ == packet.to && packet.from != 0)
        packet.message[packet.message.size() / 2] ^= 1;
      farm_.feed(packet.to, Received{farm_.node(packet.from), std::move(packet.message)});
      farm_.run();
    }
  }
  // Returns the number of rounds after which the nodes show all files, which must be right.
  std::size_t rounds_until_complete(const std::vector<std::size_t>& nodes) {
    const auto is_complete = [&](std::size_t n) {
      return std::ranges::all_of(files_, [&](const auto& file) { return has(n, file.first); });
    };
    std::size_t rounds = 0;
    for (; rounds < 200 && !std::ranges::all_of(nodes, is_complete); ++rounds) round();
    for (const std::size_t n : nodes) {
      for (const auto& [path, bytes] : files_) EXPECT_TRUE(farm_.shown(n, path) == bytes) << path;
      InvariantReport report;
      replica(n).check_invariants(report);
      for (const BrokenInvariant& broken : report.broken) ADD_FAILURE() << broken.statement;
    }
    return rounds;
  }
  bool has(std::size_t n, const std::string& path) {
    return farm_.machines[n].disk->app_stat(path).has_value();
  }
  // Asks node 1 for a piece of "video" in the name of node 2. Returns whether it is sent.
  bool serves(std::uint64_t offset, FolderId folder = 1) {
    const Hash128 hash = offers_.at(1).front().hash;
    constexpr std::uint64_t kId = 1'000'000;
    const auto is_answer = [](const Packet& p) {
      return p.from == 1 && p.is<Piece>() && std::get<Piece>(*decode(p.message)).id == kId;
    };
    const Want want{
        {{kId, folder, "video", hash, files_.at("video").size(), {}, Encoding::raw, offset, 9}}};
    farm_.feed(1, Received{farm_.node(2), encode(want)});
    farm_.run();
    return std::erase_if(farm_.packets, is_answer) > 0;
  }

  std::map<std::string, std::string> files_;
  std::function<bool(const Packet&)> is_blocked_ = [](const Packet&) { return false; };
  bool refuses_ = false;          // partners answer Unavailable
  std::uint64_t partner_ms_ = 0;  // how long a piece from a partner takes
  std::size_t deceived_ = 0;      // the receiver to which the others pass on wrong bytes
  std::map<std::size_t, std::size_t> received_;      // pieces, by their receiver
  std::map<std::size_t, std::size_t> sent_;          // pieces, by their sender
  std::map<std::size_t, std::vector<Have>> offers_;  // likewise
};

TEST_F(Sharing, TheWriterSendsAboutOneCopyOfAVideo) {
  upload("video", 68);
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 68 / 4 + 4u);
}

TEST_F(Sharing, TheWriterSendsAboutOneCopyOfAnAlbum) {
  for (int n = 0; n < 20; ++n) upload("photo" + std::to_string(n), 3);
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 60 / 4 + 6u);
}

TEST_F(Sharing, PhotosInManyDirectoriesAreSharedToo) {
  for (int n = 0; n < 20; ++n) upload(std::to_string(n) + "/photo", 4);
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 80 / 4 + 6u);
}

TEST_F(Sharing, ServersThatJoinTogetherShareTheFirstSync) {
  for (std::size_t n = 1; n < 5; ++n) farm_.restart(n);
  for (int n = 0; n < 10; ++n) upload("photo" + std::to_string(n), 4);
  for (std::size_t n = 1; n < 5; ++n) {
    farm_.replace(n);
    farm_.feed(n, ScanFinished{1});
  }
  for (std::size_t n = 1; n < 5; ++n) farm_.link(0, n);
  measure_round_trips();
  farm_.run();
  ASSERT_FALSE(replica(1).transfers().empty());
  for (std::size_t a = 1; a < 5; ++a) {
    for (std::size_t b = a + 1; b < 5; ++b) farm_.link(a, b);
  }
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 40 / 4 + 8u);
}

// Node 1 has the versions, so the others ask it for the contents, and its denial comes late.
TEST_F(Sharing, ServersThatMeetBeforeTheirSourceShareToo) {
  for (std::size_t n = 2; n < 5; ++n) farm_.cut(0, n);
  is_blocked_ = [](const Packet& p) { return p.from == 1 && p.is<Unavailable>(); };
  for (int n = 0; n < 10; ++n) upload("photo" + std::to_string(n), 4);
  for (int n = 0; n < 100 && replica(4).transfers().empty(); ++n) farm_.advance(50);
  ASSERT_EQ(replica(4).transfers().size(), 10u);
  for (std::size_t n = 2; n < 5; ++n) farm_.link(0, n);
  measure_round_trips();
  farm_.run();
  is_blocked_ = [](const Packet&) { return false; };
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 40 / 4 + 10u);
}

// The partners refuse what they have offered, and the uploads need more than the writer's line
// carries.
TEST_F(Sharing, AStreamOfUploadsStarvesNone) {
  refuses_ = true;
  for (int n = 0; n < 3; ++n) upload("first" + std::to_string(n), 4);
  for (int n = 0; n < 16; ++n) {
    upload("photo" + std::to_string(n), 4);
    farm_.advance(700);
    for (int piece = 0; piece < 3; ++piece) round();
  }
  for (const char* path : {"first0", "first1", "first2", "photo0", "photo1", "photo2", "photo3"})
    EXPECT_TRUE(has(1, path)) << path;
}

TEST_F(Sharing, PartnersThatOfferAndNeverDeliverDelayNothing) {
  is_blocked_ = [](const Packet& p) { return p.from != 0 && p.lane == Lane::bulk; };
  upload("video", 16);
  EXPECT_EQ(rounds_until_complete({1, 2, 3, 4}), 16u);
  EXPECT_FALSE(offers_.empty());
}

// The line of node 4 carries one piece in every third round.
class SharingBesideANarrowLine : public Sharing {
 protected:
  SharingBesideANarrowLine() {
    is_blocked_ = is_for_4;
    upload("video", 120);
    for (int n = 0; n < 60; ++n) {
      for (int wait = 0; wait < 3; ++wait) round();
      const auto is_from_partner = [](const Packet& p) { return is_for_4(p) && p.from != 0; };
      most_at_once_ =
          std::max(most_at_once_, std::ranges::count_if(farm_.packets, is_from_partner));
      const auto next = std::ranges::find_if(farm_.packets, is_for_4);
      if (next == farm_.packets.end()) continue;
      Packet packet = std::move(*next);
      farm_.packets.erase(next);
      ++(packet.from == 0 ? from_writer_ : from_partners_);
      farm_.feed(4, Received{farm_.node(packet.from), std::move(packet.message)});
      farm_.run();
    }
  }
  static bool is_for_4(const Packet& p) { return p.to == 4 && p.lane == Lane::bulk; }

  std::ptrdiff_t most_at_once_ = 0;
  std::size_t from_writer_ = 0, from_partners_ = 0;
};

TEST_F(SharingBesideANarrowLine, OnlyOnePartnerSendsAtATime) { EXPECT_EQ(most_at_once_, 1); }

TEST_F(SharingBesideANarrowLine, TheLineIsSoonLeftToTheWriter) {
  EXPECT_EQ(from_writer_ + from_partners_, 60u) << "the line is never idle";
  EXPECT_LE(from_partners_, 3u);
  is_blocked_ = [](const Packet&) { return false; };
  rounds_until_complete({1, 2, 3, 4});
}

TEST_F(Sharing, ReceiversOnEquallySlowLinesShare) {
  partner_ms_ = 110;
  upload("video", 68);
  EXPECT_LE(rounds_until_complete({1, 2, 3, 4}), 68 / 4 + 4u);
}

TEST_F(Sharing, ANarrowUplinkIsAskedForOnePiece) {
  const auto is_from_4 = [](const Packet& p) { return p.from == 4 && p.lane == Lane::bulk; };
  is_blocked_ = is_from_4;
  upload("video", 68);
  rounds_until_complete({1, 2, 3, 4});
  EXPECT_EQ(std::ranges::count_if(farm_.packets, is_from_4), 1);
}

TEST_F(Sharing, AFalseOfferCausesNoFailover) {
  is_blocked_ = [](const Packet& p) { return p.from == 0 && p.to > 1 && p.lane == Lane::bulk; };
  upload("video", 12);
  round();
  Have all{1, offers_.at(1).front().hash};
  for (std::size_t n = 0; n < 20; ++n) all.offsets.push_back(n * kPiece);
  farm_.feed(1, Received{farm_.node(2), encode(all)});
  EXPECT_EQ(rounds_until_complete({1}), 11u);
}

TEST_F(Sharing, WrongPiecesCostOneMoreDownload) {
  deceived_ = 1;
  upload("video", 16);
  rounds_until_complete({1, 2, 3, 4});
  EXPECT_GE(received_[1], 2 * 16u);
  EXPECT_LE(received_[1], 2 * 16 + 6u) << "a few pieces may come from both sides";
}

TEST_F(Sharing, ALostConnectionToAPartnerLosesNoPiece) {
  is_blocked_ = [](const Packet& p) { return p.from == 2 && p.lane == Lane::bulk; };
  upload("video", 24);
  round();
  round();
  farm_.cut(1, 2);
  EXPECT_LE(rounds_until_complete({1}), 24 / 2u);
}

TEST_F(Sharing, ASlowWriterDoesNotTimeOutWhileItSendsRedundantPieces) {
  const auto is_for_1 = [](const Packet& p) { return p.to == 1 && p.lane == Lane::bulk; };
  is_blocked_ = [&](const Packet& p) { return p.from != 0 && is_for_1(p); };
  upload("video", 6);
  for (int n = 0; n < 5; ++n) round();
  // A partner delivers the last piece, which the writer has been asked for too.
  is_blocked_ = [&](const Packet& p) { return p.from == 0 && is_for_1(p); };
  ASSERT_EQ(rounds_until_complete({1, 2, 3, 4}), 1u);
  ASSERT_EQ(std::ranges::count_if(farm_.packets, is_for_1), 1);
  is_blocked_ = [&](const Packet& p) { return p.from != 0 && is_for_1(p); };
  upload("next", 24);
  for (int tick = 1; tick <= 40; ++tick) {
    farm_.advance(500);
    if (tick % 12 == 0) round();
    const auto transfers = replica(1).transfers();
    ASSERT_EQ(transfers.size(), 1u) << tick;
    ASSERT_EQ(transfers.front().peer, farm_.node(0)) << tick;
  }
}

TEST_F(Sharing, AServerWithAnUploadLimitMakesNoOffers) {
  farm_.feed(1, UploadLimit{true});
  upload("video", 12);
  rounds_until_complete({1, 2, 3, 4});
  EXPECT_FALSE(offers_.contains(1));
  EXPECT_EQ(sent_[1], 0u);
  EXPECT_GT(sent_[2], 0u);
  farm_.feed(1, UploadLimit{false});
  upload("next", 24);
  round();
  round();
  EXPECT_GT(sent_[1], 0u);
  farm_.feed(1, UploadLimit{true});
  offers_.clear();
  rounds_until_complete({1, 2, 3, 4});
  EXPECT_FALSE(offers_.contains(1));
}

TEST_F(Sharing, FetchOnMissDoesNotWaitForAPartner) {
  is_blocked_ = [](const Packet& p) { return p.from != 0 && p.lane == Lane::bulk; };
  upload("video", 16);
  upload("photo", 8);
  round();
  const std::uint64_t find = farm_.find(1, "photo");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), FindView::State::here);
}

TEST_F(Sharing, StagingServesOnlyOfferedPiecesOfItsOwnFolder) {
  upload("video", 16);
  round();
  ASSERT_FALSE(has(1, "video"));
  const std::uint64_t offered = offers_.at(1).front().offsets.at(0);
  for (std::uint64_t offset = 0; offset < 16 * kPiece; offset += kPiece)
    EXPECT_EQ(serves(offset), offset == offered) << offset;
  EXPECT_FALSE(serves(offered + 1));
  EXPECT_FALSE(serves(offered, 2));
}

TEST_F(Sharing, StagingServesNothingOfADeletedFile) {
  farm_.machines[1].stalls = true;
  upload("video", 4);
  rounds_until_complete({2, 3, 4});
  ASSERT_EQ(farm_.machines[1].stalled_applies.size(), 1u);
  const std::uint64_t offered = offers_.at(1).front().offsets.at(0);
  EXPECT_TRUE(serves(offered));
  farm_.machines[0].disk->app_remove("video");
  farm_.observe(0, "video");
  farm_.run();
  EXPECT_FALSE(serves(offered));
}

class SharingOfThree : public Sharing {
 protected:
  SharingOfThree() : Sharing(3) {}
};

TEST_F(SharingOfThree, NoPhotoIsPutOffForAPartnerThatMakesNoOffers) {
  is_blocked_ = [](const Packet& p) { return p.from == 2 || p.to == 2; };
  upload("video", 16);
  EXPECT_EQ(rounds_until_complete({1}), 16u);
  for (int n = 0; n < 6; ++n) upload("photo" + std::to_string(n), 4);
  for (int n = 0; n < 4; ++n) round();
  EXPECT_TRUE(has(1, "photo0"));
}

TEST_F(SharingOfThree, NoPhotoIsPutOffForAnotherWriter) {
  is_blocked_ = [](const Packet& p) { return p.from == 2 && p.to == 1 && p.lane == Lane::bulk; };
  farm_.upload(2, "video", pieces_of("video", 16));
  for (int n = 0; n < 6; ++n) upload("photo" + std::to_string(n), 4);
  for (int n = 0; n < 4; ++n) round();
  EXPECT_TRUE(has(1, "photo0"));
}

TEST_F(SharingOfThree, APartnerGetsItsShareBackWithItsFirstOffer) {
  farm_.feed(2, UploadLimit{true});
  upload("video", 16);
  rounds_until_complete({1, 2});
  farm_.feed(2, UploadLimit{false});
  upload("next", 40);
  EXPECT_LE(rounds_until_complete({1, 2}), 40 / 2 + 4u);
}

TEST_F(SharingOfThree, APartnerWithANarrowUplinkIsLeftOutForAWhile) {
  is_blocked_ = [](const Packet& p) { return p.from == 2 && p.lane == Lane::bulk; };
  upload("video", 7);
  rounds_until_complete({1});
  is_blocked_ = [](const Packet&) { return false; };
  round();
  sent_.clear();
  for (int n = 0; n < 6; ++n) upload("photo" + std::to_string(n), 4);
  for (int n = 0; n < 4; ++n) round();
  EXPECT_TRUE(has(1, "photo0"));
  rounds_until_complete({1, 2});
  EXPECT_EQ(sent_[2], 0u);
  for (const char* path : {"second", "third", "fourth"}) {
    upload(path, 32);
    rounds_until_complete({1, 2});
  }
  EXPECT_GT(sent_[2], 0u);
}

TEST_F(SharingOfThree, ARenameKeepsThePiecesBeyondAGap) {
  is_blocked_ = [](const Packet& p) { return p.from == 2 && p.lane == Lane::bulk; };
  upload("video", 16);
  for (int n = 0; n < 7; ++n) round();
  farm_.machines[0].disk->app_rename("video", "renamed");
  for (const char* path : {"renamed", "video"}) farm_.observe(0, path);
  files_["renamed"] = files_.extract("video").mapped();
  rounds_until_complete({1});
  EXPECT_LE(received_[1], 16 + 3u) << "three pieces were on their way";
}

TEST_F(SharingOfThree, ALoneReceiverMakesNoOffers) {
  farm_.cut(1, 2);
  upload("video", 4);
  EXPECT_EQ(rounds_until_complete({1, 2}), 4u);
  EXPECT_TRUE(offers_.empty());
}

TEST(OffersTest, TheirNumberIsBounded) {
  core::Offers offers;
  const Hash128 first{{1}}, second{{2}};
  for (std::uint64_t n = 0; n < limits::offered_pieces; ++n)
    offers.add(ReplicaFarm::node(1), {1, first, {n * kPiece}});
  EXPECT_EQ(offers.of(first).size(), limits::offered_pieces);
  offers.add(ReplicaFarm::node(1), {1, second, {0}});
  EXPECT_EQ(offers.of(first).size(), 0u);
  EXPECT_EQ(offers.of(second).size(), 1u);
}

TEST(OffersTest, AMessageNamesALimitedNumberOfWholePieces) {
  Have have{1, {}, std::vector<std::uint64_t>(limits::offers_per_message, kPiece)};
  EXPECT_TRUE(decode(encode(have)));
  have.offsets.push_back(0);
  EXPECT_FALSE(decode(encode(have)));
  EXPECT_FALSE(decode(encode(Have{1, {}, {kPiece + 1}})));
  EXPECT_FALSE(decode(encode(Have{1, {}, {limits::file_bytes + kPiece}})));
}

}  // namespace
}  // namespace syncline::testing::sharing_cases
