// A member that has been taken over sends what no honest node would.
#include "node/replica/ledger/log_guard.h"

#include "node/home/home.h"
#include "protocol/key.h"
#include "protocol/limits.h"
#include "protocol/statement.h"
#include "tests/sim/next_release.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::log_guard_cases {
namespace {

using Farm = testing::ReplicaFarm;
constexpr std::size_t kWriter = 0, kVictim = 1, kAttacker = 2;

class HostileMember : public ::testing::Test {
 protected:
  HostileMember() {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    // The attacker overhears the writer. Its own replica answers no requests.
    farm_.held = [this](const Farm::Packet& p) {
      if (p.from == kWriter && p.to == kAttacker && p.is<Entries>())
        pushed_ = std::get<Entries>(*decode(p.message));
      return p.from == kAttacker;
    };
    upload("first");
  }

  void upload(const std::string& path) {
    farm_.upload(kWriter, path, path);
    farm_.run();
  }
  void attack(const Bytes& message) {
    farm_.feed(kVictim, Received{Farm::node(kAttacker), message});
    farm_.run();
  }
  Index& index() { return *farm_.machines[kVictim].index; }
  Replica& victim() { return *farm_.machines[kVictim].replica; }
  void pass_seconds(int seconds) {
    for (; seconds > 0; --seconds) farm_.advance(1000);
  }
  // Returns the first entry of an actor of the attacker's own making.
  Entries value(const std::string& path, const Content& content) {
    const Hlc hlc = Hlc::at_ms(farm_.now().wall_ms + 1000);
    return Farm::log_of(kAttacker, {{.path = path, .content = content, .hlc = hlc}}, ++made_up_);
  }
  static ReplicaOptions guard_options() {
    ReplicaOptions options;
    options.actor = LogSigner(options.self, options.actor_secret).actor();
    return options;
  }

  Farm farm_{3, true};
  Entries pushed_;
  std::uint8_t made_up_ = 0;
};

TEST_F(HostileMember, CannotClaimFutureLogPositionsOfAnother) {
  Entries claim{pushed_.actor, pushed_.upto, 200, {}, {}};
  attack(encode(claim));
  claim.head = pushed_.head;
  attack(encode(claim));
  claim.head->seq = claim.upto;
  attack(encode(claim));
  EXPECT_EQ(index().vector().get(pushed_.actor), pushed_.upto);
  EXPECT_FALSE(victim().problems().empty());
  upload("second");
  EXPECT_EQ(farm_.shown(kVictim, "second"), "second");
}

TEST_F(HostileMember, CannotAppendToTheLogOfAnother) {
  Entries forged = pushed_;
  forged.items = {pushed_.items.back()};
  forged.after = forged.upto++;
  Record& record = std::get<Record>(forged.items[0].entry);
  record.path = "forged";
  record.dot.seq = forged.upto;
  attack(encode(forged));
  EXPECT_FALSE(index().get(1, "forged"));
}

TEST_F(HostileMember, OmittedRecordsComeFromTheWriterEvenAfterRestarts) {
  farm_.cut(kWriter, kVictim);
  upload("left out");
  pushed_.items.clear();
  attack(encode(pushed_));
  ASSERT_EQ(index().vector().get(pushed_.actor), pushed_.upto);
  for (const std::size_t n : {kWriter, kVictim}) {
    farm_.restart(n);
    farm_.feed(n, ScanFinished{1});
  }
  farm_.link(kWriter, kVictim);
  pass_seconds(5);
  EXPECT_EQ(farm_.shown(kVictim, "left out"), "left out");
  EXPECT_TRUE(victim().idle());
}

TEST_F(HostileMember, CanRelayAnUnalteredRecord) {
  farm_.cut(kWriter, kVictim);
  upload("real");
  attack(encode(pushed_));
  EXPECT_EQ(farm_.shown(kVictim, "real"), "real");
}

TEST_F(HostileMember, EveryRecordOfABurstIsSignedInTheIndex) {
  auto& writer = farm_.machines[kWriter];
  for (const int count : {15, 5}) {
    std::vector<Observed> results;
    for (int i = 0; i < count; ++i) {
      writer.disk->app_write(std::to_string(i), std::to_string(count + i));
      results.push_back(farm_.begin_read(kWriter, std::to_string(i)));
    }
    for (const Observed& each : results) writer.replica->step(each, farm_.now(), true);
  }
  farm_.advance(1);
  for (int i = 0; i < 15; ++i)
    EXPECT_EQ(victim().writer_of(*writer.index->get(1, std::to_string(i))->live),
              Farm::node(kWriter));
}

TEST_F(HostileMember, CannotPlantAnUnsignedRecordOfItsOwn) {
  LogSigner own(Farm::node(kAttacker), {{99}});
  const Record record{.folder = 1, .path = "unsigned", .dot = {own.actor(), 1}};
  attack(encode(Entries{own.actor(), 0, 1, {{record, {}}}, {}, own.head_at(1)}));
  EXPECT_EQ(index().vector().get(own.actor()), 1u);
  EXPECT_FALSE(index().get(1, "unsigned"));
}

TEST_F(HostileMember, CannotBeginALogWithoutAHead) {
  Entries entries = value("any", {.kind = Kind::value});
  entries.head.reset();
  attack(encode(entries));
  EXPECT_EQ(index().vector().get(entries.actor), 0u);
}

TEST_F(HostileMember, CannotInventALoserUnderTheNameOfAnother) {
  Record loser = std::get<Record>(pushed_.items.back().entry);
  EXPECT_EQ(victim().writer_of(loser), Farm::node(kWriter));
  loser.content.hash.bytes[0] ^= 1;
  EXPECT_TRUE(victim().writer_of(loser).is_zero());
}

TEST_F(HostileMember, CannotAlterARecordThatItRelays) {
  farm_.cut(kWriter, kVictim);
  using Alteration = void (*)(Record&);
  for (const Alteration alter : std::initializer_list<Alteration>{
           [](Record& r) { r.path = "forged"; }, [](Record& r) { r.content.mode = 0777; },
           [](Record& r) { r.content.hash = {}; }, [](Record& r) { r.hlc = r.hlc.next(); },
           [](Record& r) { r.extensions += "x"; }, [](Record& r) { r.extensions.clear(); }}) {
    farm_.advance(10);
    upload("real");
    alter(std::get<Record>(pushed_.items.back().entry));
    attack(encode(pushed_));
    ASSERT_EQ(index().vector().get(pushed_.actor), pushed_.upto);
    EXPECT_FALSE(index().get(1, "real") || index().get(1, "forged"));
  }
  EXPECT_FALSE(victim().problems().empty());
  farm_.link(kWriter, kVictim);
  pass_seconds(5);
  EXPECT_EQ(farm_.shown(kVictim, "real"), "real");
}

TEST_F(HostileMember, CannotReplaceTheCertificateOfAnother) {
  const Bytes own = encode_actor({pushed_.actor, Farm::node(kAttacker), {}});
  attack(encode(value(actor_path(pushed_.actor), {.kind = Kind::value, .target = own})));
  attack(encode(value(actor_path(pushed_.actor), {})));
  EXPECT_EQ(victim().node_of(pushed_.actor), Farm::node(kWriter));
}

TEST_F(HostileMember, ACertificateNeedsTheSignatureOfItsNode) {
  ReplicaOptions options = guard_options();
  options.cluster = ClusterId{};
  LogGuard guard(index(), options);
  const Identity named = make_identity(), attacker = make_identity();
  const auto kept = [&](const Identity& signer) {
    LogSigner actor(named.node, {{++made_up_}});
    Actor certificate{actor.actor(), named.node, {}};
    sign(certificate, *options.cluster, signer.signing);
    Record record{.path = actor_path(actor.actor()),
                  .content = {.kind = Kind::value, .target = encode_actor(certificate)},
                  .dot = {actor.actor(), 1}};
    actor.sign(record);
    Entries entries{actor.actor(), 0, 1, {{record, {}}}, {}, actor.head_at(1)};
    return guard.check(attacker.node, entries) && !entries.items.empty();
  };
  EXPECT_TRUE(kept(named));
  EXPECT_FALSE(kept(attacker));
}

TEST_F(HostileMember, CannotUndoAnEviction) {
  const Departure gone{Farm::node(7), MemberState::evicted, Farm::node(kVictim)};
  const std::string path = departure_path(gone.node);
  victim().put_value(path, encode_departure(gone), farm_.now());
  attack(encode(value(path, {})));
  attack(encode(value(path, {.kind = Kind::value, .target = "garbage"})));
  EXPECT_EQ(victim().values("gone")[path], encode_departure(gone));
}

TEST_F(HostileMember, CannotUndoARevocation) {
  const NodeId admitter = Farm::node(7);
  const std::string path = revocation_path(admitter);
  victim().put_value(path, encode_revocation(admitter), farm_.now());
  attack(encode(value(path, {})));
  attack(encode(value(path, {.kind = Kind::value, .target = encode_revocation(Farm::node(8))})));
  EXPECT_EQ(victim().values("revoked")[path], encode_revocation(admitter));
}

TEST_F(HostileMember, CannotUndoAStatement) {
  const std::string path = statement_path("a checkpoint");
  victim().put_value(path, "a checkpoint", farm_.now());
  attack(encode(value(path, {})));
  attack(encode(value(path, {.kind = Kind::value, .target = "another one"})));
  EXPECT_EQ(victim().values("trust")[path], "a checkpoint");
}

TEST_F(HostileMember, AFloodOfActorsDoesNotLockOutHonestActors) {
  constexpr std::size_t kCapacity = 10;
  ReplicaOptions options = guard_options();
  options.gossip.actors = index().vector().size() + kCapacity;
  LogGuard guard(index(), options);
  std::size_t taken = 0;
  for (std::uint8_t i = 1; i < 200; ++i) {
    Entries entries = Farm::log_of(kAttacker, {{.path = "any"}}, i);
    taken += guard.check(Farm::node(kAttacker), entries).has_value();
  }
  EXPECT_EQ(taken, kCapacity + limits::reserved_actors_per_peer);
  LogSigner restarted(Farm::node(kWriter), {});
  Entries entries{restarted.actor(), 0, 1, {}, {}, restarted.head_at(1)};
  EXPECT_TRUE(guard.check(Farm::node(kWriter), entries));
}

using OtherRelease = HostileMember;

TEST_F(OtherRelease, AnUnknownMessageIsNoProblem) {
  attack(next_release::new_message());
  EXPECT_TRUE(victim().problems().empty());
}

TEST_F(OtherRelease, ConnectsOnlyWithACommonVersion) {
  const auto links = [this](std::uint32_t oldest, std::uint32_t newest) {
    farm_.cut(kVictim, kAttacker);
    farm_.link(kVictim, kAttacker);
    attack(encode(Hello{newest, "other", farm_.now().wall_ms, {}, false, {}, 0, oldest}));
    return victim().peers().back().linked;
  };
  EXPECT_TRUE(links(kProtocolVersion, kProtocolVersion + 1));
  EXPECT_TRUE(links(kOldestProtocolVersion - 1, kOldestProtocolVersion));
  EXPECT_FALSE(links(kOldestProtocolVersion - 2, kOldestProtocolVersion - 1));
  ASSERT_EQ(victim().problems().size(), 1u);
  EXPECT_EQ(victim().problems()[0].kind, ProblemKind::old_release);
  EXPECT_NE(victim().problems()[0].text.find("upgrade Syncline on other"), std::string::npos);
  EXPECT_FALSE(links(kProtocolVersion + 1, kProtocolVersion + 2));
  pass_seconds(20);
  ASSERT_EQ(victim().problems().size(), 1u);
  EXPECT_TRUE(victim().problems()[0].text.starts_with("other speaks protocol version"));
}

}  // namespace
}  // namespace syncline::log_guard_cases
