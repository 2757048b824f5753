#include "node/membership/trust.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "node/home/home.h"

namespace syncline::trust_cases {
namespace {

struct Key {
  Token token{{}, {}, make_identity().link.secret};
  NodeId admitter = key_of(token).admitter;
  Mark mark = mark_of_key(admitter);
};

struct Server {
  explicit Server(const Key& key, const Identity& its = make_identity())
      : identity(its),
        credential(credential_of(with_admission(make_member(its, {}, "web", {}, {}), key.token))) {}
  Identity identity;
  Credential credential;
  Mark mark = mark_of(credential), departure = mark_of_departure(identity.node);
};

// All servers were admitted by `old_`. The intruder came too late for the revocation.
class TrustTest : public ::testing::Test {
 protected:
  Mark state(const Statement& statement, const Server& by) {
    return mark_of_statement(
        values_.emplace_back(encode_statement(statement, {}, by.identity.signing)));
  }
  Mark checkpoint(const Server& by, const std::vector<Mark>& stays, const std::vector<Mark>& ends,
                  const std::vector<Mark>& follows = {}) {
    const Mark staying = state(MarkPage{stays}, by), ending = state(MarkPage{ends}, by);
    return state(Checkpoint{by.credential, follows, {staying}, {ending}}, by);
  }
  void issue(const Server& by, const Key& key) {
    state(Endorsement{by.credential, by.credential, key.mark}, by);
  }
  Mark revoke_old() { return checkpoint(admin_, {admin_.mark, web_.mark}, {old_.mark}); }

  // Returns a 1 or a 0 for each server. Fails if that depends on the order of the statements, or if
  // the proof leads to another ruling.
  std::string accepted(const Trust::Standpoint& at, const std::vector<Server>& servers) {
    std::set<std::string> rulings;
    std::vector<Bytes> values = values_;
    for (unsigned order = 0; order <= kOrders; ++order) {
      std::ranges::shuffle(values, std::mt19937(order));
      Trust trust({});
      for (const Bytes& value : values) {
        trust.add(value);
        trust.judge(at);
      }
      std::string ruling;
      for (const Server& server : servers) ruling += trust.accepts(server.credential) ? '1' : '0';
      rulings.insert(ruling);
      if (order + 1 == kOrders) values = decode_proof(encode_proof(trust.proof()));
    }
    EXPECT_EQ(rulings.size(), 1u);
    return *rulings.begin();
  }

  static constexpr unsigned kOrders = 12;
  const Key old_, new_, theirs_;
  const Server admin_{old_}, web_{old_}, intruder_{old_}, pod_{new_}, accomplice_{theirs_};
  const Trust::Standpoint at_web_{web_.credential};
  std::vector<Bytes> values_;
};

TEST_F(TrustTest, AFloodOfCheckpointsLeavesTheLastVerdictInForce) {
  Trust trust({});
  revoke_old();
  for (const Bytes& value : values_) trust.add(value);
  trust.judge(at_web_);
  for (int n = 0; n < 2000; ++n)
    checkpoint(intruder_, {intruder_.mark}, {mark_of_statement(std::to_string(n))});
  for (const Bytes& value : values_) trust.add(value);
  EXPECT_FALSE(trust.judge(at_web_));
  EXPECT_TRUE(trust.is_flooded());
  EXPECT_TRUE(trust.accepts(admin_.credential));
  EXPECT_FALSE(trust.accepts(intruder_.credential));
}

TEST_F(TrustTest, YearsOfEvictionsAreNoFlood) {
  Mark last = revoke_old();
  const Mark forged = checkpoint(intruder_, {admin_.mark, web_.mark}, {old_.mark});
  checkpoint(web_, {admin_.mark, web_.mark}, {new_.mark}, {forged});  // stays misled for ever
  for (int n = 0; n < 3000; ++n)
    last = checkpoint(admin_, {admin_.mark, web_.mark}, {mark_of_statement(std::to_string(n))},
                      {last});
  Trust trust({});
  for (const Bytes& value : values_) trust.add(value);
  trust.judge(at_web_);
  EXPECT_EQ(trust.heads(), Marks{last});
}

// SECURITY.md says so.
TEST_F(TrustTest, AMemberThatEvictsTheEvictorVoidsTheEviction) {
  checkpoint(admin_, {admin_.mark, web_.mark, intruder_.mark}, {pod_.departure});
  EXPECT_EQ(accepted(at_web_, {admin_, pod_}), "10");
  checkpoint(intruder_, {web_.mark, intruder_.mark, pod_.mark}, {admin_.departure});
  EXPECT_EQ(accepted(at_web_, {admin_, pod_}), "01");
}

TEST_F(TrustTest, AllMembersAreAcceptedWithoutACheckpoint) {
  EXPECT_EQ(accepted(at_web_, {admin_, intruder_, accomplice_}), "111");
}

TEST_F(TrustTest, ARevocationKeepsOnlyListedMembersAndTheNodesTheyAdmit) {
  revoke_old();
  issue(web_, new_);
  issue(web_, old_);
  issue(intruder_, theirs_);
  state(Endorsement{web_.credential, intruder_.credential, theirs_.mark}, web_);
  EXPECT_EQ(accepted(at_web_, {admin_, web_, pod_, intruder_, accomplice_}), "11100");
}

TEST_F(TrustTest, AnEvictedServerIssuesNoMoreKeys) {
  issue(intruder_, new_);
  checkpoint(admin_, {admin_.mark, web_.mark, old_.mark, new_.mark}, {intruder_.departure});
  issue(intruder_, theirs_);
  EXPECT_EQ(accepted(at_web_, {Server(old_), pod_, intruder_, accomplice_}), "1100");
}

TEST_F(TrustTest, AnIntrudersCheckpointAndItsSuccessorsAreVoid) {
  const Mark honest = revoke_old();
  const Mark first = checkpoint(intruder_, {admin_.mark, intruder_.mark, web_.mark}, {old_.mark});
  checkpoint(web_, {web_.mark, intruder_.mark}, {admin_.departure}, {first});
  checkpoint(intruder_, {intruder_.mark}, {web_.departure}, {honest});
  EXPECT_EQ(accepted({admin_.credential}, {admin_, web_, intruder_}), "110");
}

TEST_F(TrustTest, ARevocationOnAMisledServerHolds) {
  const Server thief(new_);
  revoke_old();
  issue(admin_, new_);
  const Mark forged = checkpoint(intruder_, {admin_.mark, web_.mark, intruder_.mark}, {old_.mark});
  checkpoint(web_, {admin_.mark, web_.mark, intruder_.mark, pod_.mark}, {new_.mark}, {forged});
  issue(thief, theirs_);
  EXPECT_EQ(accepted(at_web_, {admin_, web_, pod_, intruder_, thief, accomplice_}), "111000");
}

// The misled checkpoint leaves `admin_` out, so that node would prefer the thief's.
TEST_F(TrustTest, AThiefCannotListItselfAfterARevocationOnAMisledServer) {
  const Server thief(new_);
  const Mark honest = revoke_old();
  issue(admin_, new_);
  const Mark forged = checkpoint(intruder_, {web_.mark, intruder_.mark}, {old_.mark});
  checkpoint(web_, {web_.mark, intruder_.mark, pod_.mark}, {new_.mark}, {forged});
  issue(thief, theirs_);
  const std::vector<Server> all{admin_, web_, pod_, intruder_, thief, accomplice_};
  const std::vector<Mark> wanted{admin_.mark, web_.mark, thief.mark, accomplice_.mark};
  checkpoint(thief, wanted, {pod_.departure}, {checkpoint(thief, wanted, {new_.mark}, {honest})});
  EXPECT_EQ(accepted({admin_.credential}, all), "111000");
  checkpoint(accomplice_, wanted, {new_.mark}, {honest});
  EXPECT_EQ(accepted({admin_.credential}, all), "111000");
  EXPECT_EQ(accepted(at_web_, {intruder_, thief, accomplice_}), "000");
}

TEST_F(TrustTest, AnEvictionOnAMisledServerHoldsUnlessTheIntruderMadeIt) {
  const Server taken(old_);
  const std::vector<Mark> members{admin_.mark, web_.mark, taken.mark, pod_.mark};
  checkpoint(admin_, members, {old_.mark});
  const Mark forged = checkpoint(intruder_, members, {old_.mark});
  state(Endorsement{web_.credential, intruder_.credential, pod_.departure}, web_);
  state(Endorsement{web_.credential, web_.credential, taken.departure}, web_);
  checkpoint(web_, {admin_.mark, web_.mark}, {taken.departure, pod_.departure}, {forged});
  issue(taken, theirs_);
  EXPECT_EQ(accepted(at_web_, {admin_, web_, pod_, taken, accomplice_}), "11100");
}

TEST_F(TrustTest, OnMutualExclusionTheKeyFileDecidesOrBothServersAreOut) {
  revoke_old();
  issue(admin_, new_);
  checkpoint(intruder_, {web_.mark, intruder_.mark, old_.mark}, {admin_.departure});
  EXPECT_EQ(accepted({admin_.credential}, {admin_, intruder_}), "10");
  EXPECT_EQ(accepted({web_.credential, new_.admitter}, {admin_, intruder_}), "10");
  EXPECT_EQ(accepted({web_.credential, old_.admitter}, {admin_, intruder_}), "00");
}

TEST_F(TrustTest, ANewKeyDoesNotReviveStatementsSignedUnderTheOldKey) {
  const Server renewed(new_, intruder_.identity);
  checkpoint(intruder_, {intruder_.mark}, {old_.mark});
  checkpoint(admin_, {admin_.mark, web_.mark, renewed.mark}, {}, {revoke_old()});
  EXPECT_EQ(accepted(at_web_, {admin_, web_, renewed}), "111");
}

TEST_F(TrustTest, TwoServersEvictedAtOnceCannotVouchForEachOther) {
  const Server second(old_);
  checkpoint(admin_, {admin_.mark, web_.mark, second.mark}, {intruder_.departure});
  checkpoint(web_, {admin_.mark, web_.mark, intruder_.mark}, {second.departure});
  issue(intruder_, theirs_);
  issue(second, theirs_);
  issue(admin_, new_);
  EXPECT_EQ(accepted(at_web_, {admin_, pod_, intruder_, second, accomplice_}), "11000");
}

TEST_F(TrustTest, NoByteOfAStatementCanBeChanged) {
  revoke_old();
  state(Endorsement{admin_.credential, web_.credential, new_.mark}, admin_);
  for (const Bytes& value : std::span(values_).last(2)) {
    ASSERT_TRUE(decode_statement(value, {}));
    for (std::size_t at = 0; at < value.size(); ++at) {
      Bytes changed = value;
      changed[at] ^= 4;
      EXPECT_FALSE(decode_statement(changed, {})) << at;
      EXPECT_FALSE(decode_statement(value.substr(0, at), {})) << at;
    }
  }
  Credential claimed = intruder_.credential;
  claimed.admitted_by = new_.admitter;
  state(Endorsement{claimed, claimed, theirs_.mark}, intruder_);
  EXPECT_FALSE(decode_statement(values_.back(), {}));
}

}  // namespace
}  // namespace syncline::trust_cases
