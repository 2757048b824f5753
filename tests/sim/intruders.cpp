// An administrator replaces keys and evicts servers, and intruders try to get in or to stay.
#include <fmt/format.h>

#include <algorithm>

#include "tests/sim/elastic.h"
#include "tests/sim/intruder_farm.h"

namespace syncline::sim {
namespace {

// The intruders have every key that has been revoked, and every server that is being evicted. They
// issue keys, bring accomplices, revoke keys and evict servers. Two things are left out, because no
// node could tell who is right (MEMBERSHIP.md, "Checkpoints"):
//
// - They evict no server on which the administrator types, and none that has yet to hear the news.
// - They do not revoke the newest key.
class Intrusion {
 public:
  Intrusion(IntruderFarm& farm, std::uint64_t seed) : farm_(farm), random_(seed, 9) {}

  void begin() {
    farm_.add(Side::honest, {.ephemeral = false})->tell(Bootstrap{});
    for (std::uint64_t n = random_.between(2, 3); n > 0; --n) farm_.add(Side::honest, {});
    farm_.run_for(4 * kSecondUs);
    const IntruderFarm::Servers all = farm_.running(Side::honest);
    desks_ = {all[0], all[1]};
  }

  void perform() {
    farm_.run_for(random_.below(random_.chance(400) ? kSecondUs / 20 : 2 * kSecondUs));
    const std::uint64_t dice = random_.below(100);
    if (dice < 15) return disturb();
    if (dice < 20) return farm_.split(0);
    if (dice < 30 || leaked_.empty()) return respond_to_leak();
    if (dice < 45) return add_server();
    if (dice < 60) return add_intruder(random_.pick(leaked_));
    if (dice < 68) return give_key(*random_.pick(farm_.all(Side::honest)));
    if (dice < 72) return replace_server();
    attack();
  }

  void finish() {
    for (ElasticServer* server : farm_.all(Side::honest)) give_key(*server);
  }

 private:
  using Side = IntruderFarm::Side;

  void say(const std::string& line) { farm_.world().trace("==== " + line); }
  void give_key(ElasticServer& server) {
    say(server.name + " gets the newest key");
    server.hold_key(key_);
  }

  Token issue_at(ElasticServer& server) {
    Token key = key_;
    for (auto& byte : key.seed.bytes) byte = static_cast<std::uint8_t>(random_.next());
    say(fmt::format("{} issues {}", server.name, key_name(key_of(key).admitter)));
    server.tell(IssueKey{key_of(key)});
    return key;
  }

  void revoke_at(ElasticServer& server, const Token& key) {
    say(fmt::format("{} revokes {}", server.name, key_name(key_of(key).admitter)));
    server.tell(RevokeKey{key_of(key).admitter});
  }

  void evict_at(ElasticServer& server, const ElasticServer& target) {
    say(fmt::format("{} evicts {}", server.name, target.name));
    server.tell(Evict{target.id});
  }

  void disturb() {
    const IntruderFarm::Servers all = farm_.running(Side::honest);
    if (all.empty() || random_.chance(600))
      return farm_.split(random_.between(1, (1 << IntruderFarm::kSlots) - 2));
    const std::uint64_t down_us = random_.between(kSecondUs, 8 * kSecondUs);
    farm_.restart(*random_.pick(all), down_us);
  }

  bool has_heard(const ElasticServer& server) const {
    const auto has_ended = [&](const Mark& m) {
      return server.members().trust().ruling().has_ended(m);
    };
    return std::ranges::all_of(ended_, has_ended);
  }

  // An intruder may have revoked the same keys. That is not the administrator's news.
  bool has_heard_from_desk(const ElasticServer& server) const {
    const auto is_in_force = [&](const Mark& checkpoint) {
      return std::ranges::any_of(server.members().trust().ruling().branches(),
                                 [&](const Branch& b) { return b.past.contains(checkpoint); });
    };
    return std::ranges::all_of(news_, is_in_force);
  }

  // Returns a running honest server on which the administrator never types, or null.
  ElasticServer* pick_other() {
    IntruderFarm::Servers all = farm_.running(Side::honest);
    std::erase_if(all, [&](ElasticServer* s) { return std::ranges::count(desks_, s) > 0; });
    return all.empty() ? nullptr : random_.pick(all);
  }

  // As SECURITY.md says. The news may reach only some servers, and only some get the new key soon.
  void respond_to_leak() {
    ElasticServer& desk = *random_.pick(desks_);
    if (!desk.running() || !desk.replica().role().fully_synced || !has_heard(desk) ||
        !desk.members().trust().admits(key_of(key_).admitter) ||
        !desk.members().keys().find(key_of(key_).admitter))
      return;
    if (random_.chance(600)) disturb();
    if (!desk.running()) return;
    ElasticServer* taken = random_.chance(400) ? pick_other() : nullptr;
    if (taken) {
      farm_.turn(*taken, Side::hostile);
      evict_at(desk, *taken);
      ended_.push_back(mark_of_departure(taken->id));
    }
    leaked_.push_back(key_);
    revoke_at(desk, key_);
    ended_.push_back(mark_of_key(key_of(key_).admitter));
    news_ = desk.members().trust().heads();
    key_ = issue_at(desk);
    for (ElasticServer* server : farm_.all(Side::honest))
      if (random_.chance(400)) give_key(*server);
    add_intruder(leaked_.back());
  }

  // A launch template may still have an old key.
  void add_server() {
    farm_.add(Side::honest, {.key = random_.chance(400) ? random_.pick(leaked_) : key_});
  }

  void add_intruder(const Token& key) {
    ElasticServer* intruder = farm_.add(Side::hostile, {.key = key});
    if (intruder && random_.chance(500)) intruder->tell(Bootstrap{});
  }

  // This desk may be cut off, and know nothing of the leak.
  void replace_server() {
    ElasticServer& desk = *random_.pick(desks_);
    ElasticServer* dead = pick_other();
    if (!dead || !desk.running()) return;
    farm_.turn(*dead, Side::retired);
    dead->kill();
    evict_at(desk, *dead);
  }

  void attack() {
    const IntruderFarm::Servers all = farm_.running(Side::hostile);
    if (all.empty()) return;
    ElasticServer& intruder = *random_.pick(all);
    const std::uint64_t dice = random_.below(100);
    if (dice < 30) return add_intruder(issue_at(intruder));
    if (dice < 45) return intruder.hold_key(issue_at(intruder));
    if (dice < 70) return revoke_at(intruder, random_.pick(leaked_));
    const ElasticServer* target = pick_other();
    if (target && has_heard_from_desk(*target)) evict_at(intruder, *target);
  }

  IntruderFarm& farm_;
  Random random_;
  IntruderFarm::Servers desks_;  // where the administrator types
  Token key_ = elastic_key();    // the newest
  std::vector<Token> leaked_;
  std::vector<Mark> ended_;  // by the responses to leaks
  Marks news_;               // the checkpoints of the latest response
};

}  // namespace

Outcome simulate_intruders(const Schedule& schedule, bool trace) try {
  constexpr std::size_t kEvents = 16;
  IntruderFarm farm(schedule, trace);
  Intrusion intrusion(farm, schedule.seed);
  intrusion.begin();
  for (std::size_t done = 0; done < kEvents; ++done) intrusion.perform();
  intrusion.finish();
  return farm.judge();
} catch (const RunAborted& aborted) {
  return aborted.outcome;
}

}  // namespace syncline::sim
