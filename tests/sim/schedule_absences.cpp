// Spreads an ordinary schedule over months, in which servers are away while the others forget.
#include <algorithm>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

constexpr std::size_t kAbsenceSteps = 36;
constexpr std::int64_t kAbsenceFileBytes = 70'000;
constexpr std::int64_t kHourMinutes = 60, kDayMinutes = 24 * kHourMinutes;
// Each lies just before or after a period that ends with something forgotten or reported: ten
// minutes (protected versions, the alarm's window), an hour (the tombstones of sessions), a week
// (the history), and 30 to 35 days (the other tombstones, and resolved conflicts).
const std::vector<std::int64_t> kAbsenceMinutes = {12,
                                                   55,
                                                   65,
                                                   80,
                                                   2 * kHourMinutes,
                                                   26 * kHourMinutes,
                                                   6 * kDayMinutes,
                                                   8 * kDayMinutes,
                                                   29 * kDayMinutes,
                                                   37 * kDayMinutes,
                                                   70 * kDayMinutes,
                                                   200 * kDayMinutes};
// A cleanup job deletes these files one by one. All of them at once would be a mass change.
constexpr std::size_t kExpiringFiles = 12, kAbsenceMassChangeFiles = 6;

class AbsenceMaker {
 public:
  AbsenceMaker(Schedule& out, std::vector<Step> ordinary)
      : out_(out), ordinary_(std::move(ordinary)), random_(out.seed, 71) {}

  void add_rounds() {
    for (std::size_t n = 0; n < kExpiringFiles; ++n)
      add({0, 1, Verb::write, expiring(n), "", 9000});
    for (std::uint64_t rounds = random_.between(1, 4); rounds > 0; --rounds) {
      work();
      if (random_.chance(500)) pass_time();
      std::vector<std::size_t> away{random_.below(out_.nodes)};
      if (random_.chance(300)) away.push_back((away.front() + 1) % out_.nodes);
      for (const std::size_t node : away) {
        go_away(node);
        work();
      }
      stay_away(away);
      for (const std::size_t node : away) {
        come_back(node);
        if (random_.chance(500)) work();
      }
    }
  }

 private:
  static std::string expiring(std::size_t n) { return "old" + std::to_string(n); }

  void add(Step step) {
    step.at_ms = at_ms_ += random_.below(random_.chance(200) ? 3'000 : 200);
    out_.steps.push_back(std::move(step));
  }
  void add(std::size_t node, Verb verb, std::int64_t number = 0) {
    add({0, node, verb, "", "", number});
  }

  void use_session() {
    static const std::vector<Verb> verbs{Verb::log_in, Verb::log_in,  Verb::visit,
                                         Verb::renew,  Verb::log_out, Verb::log_out};
    const Verb verb = sessions_ == 0 ? Verb::log_in : random_.pick(verbs);
    const std::size_t session = verb == Verb::log_in ? sessions_++ : random_.below(sessions_);
    add({0, random_.below(out_.nodes), verb, "s" + std::to_string(session), "", 0});
  }

  void work() {
    for (std::uint64_t n = random_.between(2, 14); n > 0; --n) {
      if (next_ < ordinary_.size() && random_.chance(300))
        add(ordinary_[next_++]);
      else
        use_session();
    }
  }

  void pass_time() { add(0, Verb::pass, random_.pick(kAbsenceMinutes)); }

  void go_away(std::size_t node) {
    static const std::vector<Verb> verbs{Verb::stop,  Verb::stop, Verb::stop, Verb::crash,
                                         Verb::power, Verb::cut,  Verb::cut};
    const Verb verb = random_.pick(verbs);
    if (verb != Verb::cut) return add(node, verb);
    for (std::size_t peer = 0; peer < out_.nodes; ++peer)
      add(node, verb, static_cast<std::int64_t>(peer));
  }

  void stay_away(const std::vector<std::size_t>& away) {
    if (const std::size_t node = random_.below(out_.nodes);
        std::ranges::count(away, node) == 0 && random_.chance(500)) {
      add(node, Verb::stop);
      add(node, Verb::start);
    }
    if (expired_ < kExpiringFiles && random_.chance(200)) {
      for (; expired_ < kExpiringFiles; ++expired_) {
        add({0, 0, Verb::remove, expiring(expired_), "", 0});
        if (expired_ % 2 == 1) add(0, Verb::pass, kAbsenceMinutes.front());
      }
    }
    pass_time();
    if (random_.chance(300)) work();
  }

  void come_back(std::size_t node) {
    add(node, Verb::start);
    for (std::size_t peer = 0; peer < out_.nodes; ++peer)
      add(node, Verb::mend, static_cast<std::int64_t>(peer));
  }

  Schedule& out_;
  const std::vector<Step> ordinary_;
  Random random_;
  std::uint64_t at_ms_ = 2'000;
  std::size_t next_ = 0, sessions_ = 0, expired_ = 0;
};

}  // namespace

Schedule make_absence_schedule(std::uint64_t seed) {
  Schedule out = make_fair(make_schedule(seed));
  out.nodes = 3 + Random(seed, 70).below(2);
  std::vector<Step> ordinary = std::exchange(out.steps, {});
  ordinary.resize(std::min(ordinary.size(), kAbsenceSteps));
  for (Step& step : ordinary) {
    step.node %= out.nodes;
    if (step.verb >= Verb::cut && step.verb <= Verb::slow)
      step.number %= static_cast<std::int64_t>(out.nodes);
    if (step.verb == Verb::write || step.verb == Verb::save)
      step.number = std::min(step.number, kAbsenceFileBytes);
  }
  Conditions& conditions = out.conditions;
  conditions.drift_ppm_max = 0;  // over months, the clocks would need NTP
  conditions.next_release = 0;   // the Safeguards would have to excuse its forks
  conditions.sessions = conditions.history = 1;
  conditions.history_days = 7;
  conditions.mass_change_files = kAbsenceMassChangeFiles;
  AbsenceMaker(out, std::move(ordinary)).add_rounds();
  return out;
}

}  // namespace syncline::sim
