#include "node/membership/members.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "node/home/home.h"
#include "protocol/limits.h"
#include "protocol/log_head.h"
#include "storage/kv/kv.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::members_cases {
namespace {

// A node without links, whose home lists one other member.
class MembersTest : public ::testing::Test {
 protected:
  MembersTest() { start_with_empty_index(); }
  void start_with_empty_index() {
    replica_.reset();
    index_.reset();
    kv_ = make_memory_kv();
    index_ = *Index::open(*kv_);
    ReplicaOptions options;
    options.self = self_.node;
    options.actor = LogSigner(options.self, options.actor_secret).actor();
    options.actor_certificate = encode_actor({options.actor, self_.node, {}});
    replica_ = std::make_unique<Replica>(*index_, options);
    members_.emplace(
        MemberOptions{{}, self_.node, self_.signing, "web1", home_, keys_, false, {}, statements_});
    members_->open(*index_, *replica_);
    feed(Listening{{"192.0.2.1:7440"}, "192.0.2.1:7441"});
  }
  void feed(const MemberEvent& event) {
    members_->step(event, now_);
    for (const MemberEffect& effect : members_->step(MembersChanged{}, now_)) {
      if (const auto* keep = std::get_if<KeepMembers>(&effect)) {
        home_ = keep->members;
        keys_ = keep->keys;
        statements_ = keep->statements;
      }
    }
  }

  // Returns a member as a join request introduces it. Its signatures are not checked there.
  static Member stranger(std::size_t number, bool ephemeral) {
    Member member{};
    const std::string id = fmt::format("{:032}", number);
    member.node = NodeId::from(id);
    member.link_key = Key32::from(id);
    member.name = "pod";
    member.ephemeral = ephemeral;
    return member;
  }
  void pass(std::uint64_t ms) {
    now_.mono_ms += ms;
    now_.wall_ms += ms;
    feed(Tick{});
  }

  Now now_{1, 1};
  const Identity self_ = make_identity(), peer_ = make_identity();
  std::vector<Member> home_{make_member(self_, {}, "old name", {}, {}),
                            make_member(peer_, {}, "web2", {}, {})};
  std::vector<ClusterKey> keys_;
  std::vector<Bytes> statements_;
  std::unique_ptr<Kv> kv_;
  std::unique_ptr<Index> index_;
  std::unique_ptr<Replica> replica_;
  std::optional<Members> members_;
};

TEST_F(MembersTest, AStartPublishesNameAndAddresses) {
  EXPECT_EQ(members_->name_of(self_.node), "web1");
  EXPECT_EQ(home_.front().http, "192.0.2.1:7441");
}

TEST_F(MembersTest, ALeavingNodeStaysConnectedUntilAMemberKnowsThatItLeft) {
  feed(Leave{});
  feed(Tick{});
  EXPECT_TRUE(members_->is_gone() && members_->keeps_links());
  EXPECT_FALSE(members_->is_departure_known());
  feed(Disowned{peer_.node});
  EXPECT_TRUE(members_->is_departure_known());
  EXPECT_FALSE(members_->keeps_links());
}

TEST_F(MembersTest, OnlyARemovalNoticeFromACurrentMemberCounts) {
  feed(Evict{peer_.node});
  feed(Disowned{peer_.node});
  feed(Disowned{make_identity().node});
  EXPECT_FALSE(members_->is_gone());
  EXPECT_EQ(home_.size(), 1u);
}

TEST_F(MembersTest, AnEvictionOutlivesTheIndex) {
  feed(Disowned{peer_.node});
  start_with_empty_index();
  EXPECT_FALSE(members_->keeps_links());
  EXPECT_TRUE(replica_->values("gone").contains(departure_path(self_.node)));
}

TEST_F(MembersTest, ARevocationOutlivesTheIndexAndTheKeyFile) {
  const ClusterKey key = key_of(new_cluster_key("uploads"));
  feed(AddKey{key});
  EXPECT_EQ(members_->list_keys({1}).keys.at(0).id, to_hex(key.admitter).substr(0, 16));
  feed(RevokeKey{key.admitter});
  start_with_empty_index();
  feed(AddKey{key});
  EXPECT_EQ(members_->describe(*members_->keys().find(key.id()), {}).state, "revoked");
  EXPECT_TRUE(replica_->values("revoked").contains(revocation_path(key.admitter)));
}

TEST_F(MembersTest, ABareRevocationGetsACheckpointThatOutlivesTheIndex) {
  const Token token{{}, {}, make_identity().link.secret};
  const NodeId admitter = key_of(token).admitter;
  feed(Evict{peer_.node});  // or this node would wait for what that one knows
  feed(IssueKey{key_of(token)});
  pass(0);
  const Member early = with_admission(make_member(make_identity(), {}, "early", {}, {}), token);
  feed(Introduced{early});
  ASSERT_TRUE(members_->find(early.node));
  feed(Evict{early.node});
  replica_->put_value(revocation_path(admitter), encode_revocation(admitter), now_);
  pass(0);
  pass(0);
  start_with_empty_index();
  const Member late = with_admission(make_member(make_identity(), {}, "late", {}, {}), token);
  replica_->put_value(member_path(late.node), encode_member(late), now_);
  pass(0);
  EXPECT_FALSE(members_->find(late.node));
}

TEST_F(MembersTest, AMembersEvictionCountsWithoutACheckpointOfItsOwn) {
  feed(Evict{make_identity().node});
  replica_->put_value(departure_path(peer_.node),
                      encode_departure({peer_.node, MemberState::evicted, self_.node}), now_);
  pass(0);
  EXPECT_TRUE(members_->peers().empty());
  pass(0);  // judges the endorsement that this node has written
  EXPECT_FALSE(members_->trust().ruling().lacks(mark_of_departure(peer_.node)));
}

TEST_F(MembersTest, ARemovalNoticeFromAMemberThatMissedACheckpointIsIgnored) {
  feed(Evict{make_identity().node});
  feed(Disowned{peer_.node});
  EXPECT_FALSE(members_->is_gone());
}

TEST_F(MembersTest, AfterACheckpointANonMemberCannotEvict) {
  feed(Evict{make_identity().node});
  std::vector<Record> records;
  for (const NodeId& node : {self_.node, peer_.node}) {
    const Bytes departure = encode_departure({node, MemberState::evicted, peer_.node});
    records.push_back({.folder = kClusterFolder,
                       .path = departure_path(node),
                       .content = {.kind = Kind::value, .target = departure}});
  }
  replica_->step(LinkUp{peer_.node}, now_);
  for (const Bytes& message : {encode(Hello{}), encode(testing::ReplicaFarm::log_of(7, records))})
    replica_->step(Received{peer_.node, SharedBytes(message)}, now_);
  pass(0);
  ASSERT_EQ(replica_->values("gone").size(), 3u);
  EXPECT_FALSE(members_->is_gone());
  EXPECT_EQ(members_->peers().size(), 1u);
  replica_->step(Tick{}, now_);
  EXPECT_NE(replica_->readiness().state, Readiness::State::stopped);
}

TEST_F(MembersTest, AnEvictionAlsoRecordsStatementsThatCameOnlyInAProof) {
  const Credential self = credential_of(home_.front());
  const Credential peer = credential_of(home_.back());
  const auto by_peer = [&](const Statement& s) { return encode_statement(s, {}, peer_.signing); };
  const Bytes both = by_peer(MarkPage{{mark_of(self), mark_of(peer)}});
  const std::vector<Bytes> unrecorded{both,
                                      by_peer(Checkpoint{peer, {}, {mark_of_statement(both)}, {}}),
                                      by_peer(MarkPage{{mark_of_departure(peer_.node)}})};
  feed(Heard{encode_proof(unrecorded)});
  ASSERT_TRUE(members_->trust().has_signed_a_head(peer_.node));
  feed(Evict{peer_.node});

  Trust elsewhere({});
  for (const auto& [path, value] : replica_->values("trust")) elsewhere.add(value);
  elsewhere.judge({self});
  EXPECT_EQ(elsewhere.heads(), members_->trust().heads());
  EXPECT_FALSE(elsewhere.accepts(peer));
}

TEST_F(MembersTest, TheLastUseClosesAnInvitationPermanently) {
  const Token token{{}, {}, {}, WallTime{1000}};
  ClusterKey key = key_of(token);
  key.uses = 2;
  feed(AddKey{key});
  for (const bool is_last : {false, true}) {
    feed(Admitted{with_admission(make_member(make_identity(), {}, "guest", {}, {}), token)});
    EXPECT_EQ(members_->keys().find(key.admitter)->revoked, is_last);
  }
}

TEST_F(MembersTest, AJoinRequestWritesARecordOnlyWhereItWasDeleted) {
  const Member met = make_member(make_identity(), {}, "pod", {}, {});
  const std::string path = member_path(met.node);
  feed(Introduced{met});
  EXPECT_EQ(members_->name_of(met.node), "pod");
  EXPECT_FALSE(replica_->values("members").contains(path));
  replica_->put_value(path, encode_member(met), {1, 1});
  replica_->put_value(path, std::nullopt, {1, 1});
  feed(MembersChanged{});
  feed(Introduced{met});
  EXPECT_TRUE(replica_->values("members").contains(path));
  EXPECT_EQ(members_->name_of(met.node), "pod");
}

TEST_F(MembersTest, AbsentMembersAreForgottenAndDoNotExhaustTheLimit) {
  constexpr std::size_t kPerDay = 100;
  for (std::size_t n = 0; n <= limits::known_members; n += kPerDay) {
    for (std::size_t i = 0; i < kPerDay; ++i)
      members_->step(Introduced{stranger(n + i, true)}, now_);
    pass(0);
    ASSERT_EQ(members_->peers().size(), 1 + kPerDay);
    pass(Absences::kSilentMs);
    ASSERT_EQ(members_->peers().size(), 1u);
    pass(Absences::kForgetMs);
    ASSERT_EQ(members_->all().size(), 2u);
  }
  EXPECT_TRUE(replica_->values("away").empty());
  feed(Introduced{stranger(0, true)});
  EXPECT_EQ(members_->peers().size(), 2u) << "a forgotten member may come back";
}

TEST_F(MembersTest, OldFormerMembersAreForgottenButStayOut) {
  for (std::size_t n = 0; n < 300; ++n) members_->step(Introduced{stranger(n, false)}, now_);
  for (std::size_t n = 0; n < 300; ++n) members_->step(Evict{stranger(n, false).node}, now_);
  pass(0);
  pass(0);
  EXPECT_EQ(members_->all().size(), 2u + 256);
  EXPECT_FALSE(members_->find(stranger(0, false).node));
  feed(Introduced{stranger(0, false)});
  EXPECT_EQ(members_->peers().size(), 1u);
}

TEST_F(MembersTest, ADeletedRecordRemovesNoMemberThatIsPersistentOrConnected) {
  const Member pod = stranger(0, true);
  feed(Introduced{pod});
  feed(LinkUp{pod.node});
  for (const NodeId& node : {self_.node, peer_.node, pod.node})
    replica_->put_value(member_path(node), std::nullopt, now_);
  pass(0);
  EXPECT_EQ(members_->peers().size(), 2u);
  EXPECT_TRUE(replica_->values("members").contains(member_path(self_.node)));
}

TEST_F(MembersTest, MutualEvictionsStopOnlyANodeThatIsAlone) {
  // Both join first: after an eviction's checkpoint, a member without a valid key stays out.
  const std::vector rivals{stranger(0, false), stranger(1, false)};
  for (const Member& rival : rivals) feed(Introduced{rival});
  ASSERT_EQ(members_->peers().size(), 3u);
  for (const Member& rival : rivals) {
    feed(Evict{rival.node});
    feed(Disowned{rival.node});
  }
  EXPECT_FALSE(members_->rivalry().empty() || members_->gives_way());
  feed(Evict{peer_.node});
  EXPECT_TRUE(members_->gives_way());
  feed(Bootstrap{});
  feed(Disowned{stranger(0, false).node});
  EXPECT_EQ(members_->rivalry(), "");
}

}  // namespace
}  // namespace syncline::members_cases
