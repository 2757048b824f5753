#include "tests/sim/elastic.h"

#include <algorithm>

#include "tests/sim/elastic_farm.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kElasticDayMs = 24 * 3'600'000;

// Chooses the scale events. A file whose copies all die at once is lost whatever the nodes do, so
// it keeps to these rules:
//
// - SIGTERM leaves a server that stays on the same side of a partition. That one may be empty.
// - In a calm network any number of servers are killed, but one that has been ready for a while.
// - While the network is split, and until it is calm again, either one disk is destroyed by a kill,
//   or servers get SIGTERM.
class Scaler {
 public:
  Scaler(ElasticFarm& farm, std::uint64_t seed) : farm_(farm), random_(seed, 4) {}

  // Returns false if the chosen event was not possible.
  bool perform() {
    if (random_.chance(700)) upload();
    farm_.run_for(random_.below(random_.chance(500) ? kSecondUs / 20 : 6 * kSecondUs));
    if (now_us() >= heal_us_) heal();
    const std::uint64_t dice = random_.below(100);
    if (dice < 42) return add(staying().size() < 3 ? 2 : 1);
    if (dice < 66) return terminate(1);
    if (dice < 72) return add(1) && terminate(ElasticFarm::kSlots);
    if (dice < 82) return kill(1);
    if (dice < 86) return kill(ElasticFarm::kSlots);
    if (dice < 94) return restart();
    return split();
  }

 private:
  static constexpr std::uint64_t kCalmUs = 30 * kSecondUs, kProvenUs = 10 * kSecondUs;
  static constexpr std::size_t kMaxServers = 7, kLargeBytes = 270'000;
  enum class Losses : std::uint8_t { none, sigterms, one_kill };

  std::uint64_t now_us() const { return farm_.world().queue.now_us(); }
  bool is_calm() const { return now_us() >= calm_us_; }
  ElasticFarm::Servers staying() const {
    ElasticFarm::Servers all = farm_.running();
    std::erase_if(all, [](const ElasticServer* s) { return s->is_leaving(); });
    return all;
  }
  // Returns the ephemeral servers that stay, beginning at a random one.
  ElasticFarm::Servers victims() {
    ElasticFarm::Servers all = staying();
    std::erase_if(all, [](const ElasticServer* s) { return !s->role.ephemeral; });
    if (all.size() > 1 && random_.chance(400))
      std::ranges::rotate(all,
                          all.begin() + static_cast<std::ptrdiff_t>(random_.below(all.size())));
    return all;
  }

  // A large file's record travels ahead of its bytes.
  void upload() {
    ElasticFarm::Servers ready = farm_.running();
    std::erase_if(ready, [](const ElasticServer* s) { return !s->ready_for_us(); });
    if (ready.empty()) return;
    const std::size_t bytes = random_.chance(150) ? kLargeBytes : 100;
    farm_.upload(*random_.pick(ready), bytes);
  }

  bool add(std::size_t count) {
    if (staying().size() >= kMaxServers) return false;
    for (; count > 1; --count) farm_.add();
    return farm_.add() != nullptr;
  }

  bool terminate(std::size_t count) {
    if (!is_calm() && losses_ == Losses::one_kill) return false;
    std::size_t done = 0;
    for (ElasticServer* victim : victims()) {
      const auto takes_over = [&](const ElasticServer* s) {
        return s != victim && farm_.are_together(*s, *victim);
      };
      if (done == count || std::ranges::none_of(staying(), takes_over)) continue;
      if (random_.chance(100)) farm_.keep_disk(*victim);
      victim->terminate();
      losses_ = Losses::sigterms;
      ++done;
    }
    return done > 0;
  }

  bool kill(std::size_t count) {
    if (!is_calm() && losses_ != Losses::none) return false;
    std::size_t done = 0;
    for (ElasticServer* victim : victims()) {
      const auto survives = [&](const ElasticServer* s) {
        return s != victim && s->ready_for_us() >= kProvenUs;
      };
      if (done == (is_calm() ? count : 1) || std::ranges::none_of(staying(), survives)) continue;
      victim->kill();
      losses_ = Losses::one_kill;
      ++done;
    }
    return done > 0;
  }

  // The server misses uploads, as if it were cut off. A leaver may be waiting for it.
  bool restart() {
    const ElasticFarm::Servers all = staying();
    if (all.empty() || all.size() < farm_.running().size()) return false;
    ElasticServer& server = *random_.pick(all);
    farm_.keep_disk(server);
    server.kill();
    disturb_until(now_us() + 5 * kSecondUs);
    return true;
  }

  // Lasts until the sides have not noticed, or count each other no more, or have forgotten.
  bool split() {
    if (!is_calm() || staying().size() < farm_.running().size()) return false;
    farm_.split(random_.between(1, (1 << ElasticFarm::kSlots) - 2));
    const bool is_long = random_.chance(400);
    heal_us_ = now_us() + (is_long ? 150 * kSecondUs : random_.below(20 * kSecondUs));
    skips_a_day_ = is_long && random_.chance(500);
    disturb_until(heal_us_ + 30 * kSecondUs);
    return true;
  }

  void heal() {
    if (skips_a_day_) farm_.skip_time(kElasticDayMs);
    if (skips_a_day_) farm_.run_for(15 * kSecondUs);
    farm_.split(0);
    heal_us_ = UINT64_MAX;
  }

  void disturb_until(std::uint64_t us) {
    if (is_calm()) losses_ = Losses::none;
    calm_us_ = std::max(calm_us_, us + kCalmUs);
  }

  ElasticFarm& farm_;
  Random random_;
  std::uint64_t calm_us_ = 0, heal_us_ = UINT64_MAX;
  Losses losses_ = Losses::none;  // since the network was last calm
  bool skips_a_day_ = false;
};

}  // namespace

Schedule make_elastic_schedule(std::uint64_t seed) {
  Schedule schedule;
  schedule.seed = seed;
  Random random(seed, 5);
  schedule.conditions.latency_us_max = random.chance(500) ? 1000 : 30'000;
  schedule.conditions.rate_bytes_ms = random.chance(500) ? 200 : 10'000;
  return schedule;
}

Outcome simulate_scaling(const Schedule& schedule, std::size_t events, bool trace) try {
  ElasticFarm farm(schedule, trace);
  farm.add();
  farm.add();
  farm.found(schedule.seed % 2 == 0);
  farm.run_for(20 * kSecondUs);
  Scaler scaler(farm, schedule.seed);
  for (std::size_t done = 0; done < events && farm.world().violations.empty();)
    done += scaler.perform();
  return farm.judge();
} catch (const RunAborted& aborted) {
  return aborted.outcome;
}

Outcome simulate_replacements(const Schedule& schedule, std::size_t count,
                              const std::function<void(std::size_t)>& progress) try {
  constexpr std::size_t kPerDay = 50;
  ElasticFarm farm(schedule, false);
  farm.found(true);
  farm.add();
  farm.add();
  farm.run_for(20 * kSecondUs);
  for (std::size_t done = 1; done <= count && farm.world().violations.empty(); ++done) {
    ElasticServer& fresh = *farm.add();
    if (!farm.run_until([&] { return fresh.ready_for_us().has_value(); }, 60 * kSecondUs))
      farm.world().violation("joins work", fresh.name + ": " + fresh.replica().readiness().reason);
    farm.upload(fresh, 100);
    farm.running().front()->terminate();
    farm.run_until([&] { return farm.running().size() == 3; }, 60 * kSecondUs);
    if (done % kPerDay == 0) farm.skip_time(kElasticDayMs);
    progress(done);
  }
  return farm.judge();
} catch (const RunAborted& aborted) {
  return aborted.outcome;
}

}  // namespace syncline::sim
