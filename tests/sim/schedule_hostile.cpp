// The site's uploads are u/N. Honest applications also work on h/N, and add files to both.
#include <fmt/format.h>

#include "tests/sim/schedule_parts.h"
#include "tests/sim/siege.h"

namespace syncline::sim {
namespace {

class SiegeMaker {
 public:
  explicit SiegeMaker(std::uint64_t seed) : random_(Random(seed, 70).next()) {
    out_.seed = seed;
    out_.nodes = random_.between(2, 3);
    hostile_ = random_.below(out_.nodes);
    Conditions& c = out_.conditions;
    c.history = 1;
    c.hostile = hostile_ + 1;
    c.disk_bytes = kDiskBytes;
    c.mass_change = random_.below(3);
    c.sync_ms = random_.between(1, 4'000);
    if (random_.chance(500)) c.job_us_max = random_.between(1, 100'000);
    if (random_.chance(500)) c.watch_us_max = random_.between(1, 500'000);
    if (random_.chance(300)) c.latency_us_max = random_.between(1'000, 200'000);
    if (random_.chance(500)) c.skew_ms_max = random_.between(1, 3'000);
    c.no_exchange = random_.chance(100);
  }

  Schedule make() {
    const std::uint64_t files = random_.between(6, 20);
    size_ = static_cast<std::int64_t>(kDiskBytes * random_.between(10, 65) / 100 / files);
    for (std::uint64_t n = 0; n < files; ++n) {
      names_.push_back(fmt::format("u/{}", n));
      add(random_.below(out_.nodes), Verb::write, names_.back(), size_);
    }
    for (std::uint64_t n = 0; n < kHonestFiles; ++n)
      add(random_.below(out_.nodes), Verb::write, fmt::format("h/{}", n), 3'000);
    add(0, Verb::mark);
    for (std::uint64_t moves = random_.between(2, 9); moves > 0; --moves) {
      pace_ms_ = std::uint64_t{1} << random_.below(10);
      if (random_.chance(250)) disturb();
      if (random_.chance(400)) work_honestly();
      attack();
      at_ms_ += random_.chance(200) ? (kProtectAfterSeconds + 3) * 1000 : random_.below(2'000);
    }
    return std::move(out_);
  }

 private:
  static constexpr std::uint64_t kDiskBytes = 512 << 10, kHonestFiles = 3;

  void add(std::size_t node, Verb verb, std::string path = {}, std::int64_t number = 0,
           std::string to = {}) {
    at_ms_ += random_.below(pace_ms_) + 1;
    out_.steps.push_back({at_ms_, node, verb, std::move(path), std::move(to), number});
  }
  std::int64_t up_to(std::uint64_t most) {
    return static_cast<std::int64_t>(random_.between(1, most));
  }
  std::int64_t noise_size() {
    return random_.pick(std::vector{size_, size_ - 1, size_ / 2, size_ + 1, std::int64_t{1}});
  }
  template <class Do>
  void for_most_files(Do step) {
    const std::uint64_t share = random_.chance(600) ? 1000 : random_.between(100, 900);
    for (std::string& name : names_)
      if (random_.chance(share)) step(name);
  }

  void attack() {
    const std::int64_t size = noise_size();
    const std::string fresh = fmt::format("u/x{}-", out_.steps.size());
    const auto garble = [&](std::string& name) { add(hostile_, Verb::write, name, size); };
    switch (random_.below(11)) {
      case 0:
        return for_most_files(garble);
      case 1:
        return for_most_files([&](auto& name) { add(hostile_, Verb::save, name, size); });
      case 2:
        return random_.chance(300)
                   ? add(hostile_, Verb::remove, "u")
                   : for_most_files([&](auto& name) { add(hostile_, Verb::remove, name); });
      case 3:  // a new name, in the hope of a new age
        return for_most_files([&](std::string& name) {
          add(hostile_, Verb::rename, name, 0, name + "r");
          name += "r";
          if (size % 2 == 0) garble(name);
        });
      case 4:
        return for_most_files([&](std::string& name) {
          add(hostile_, size % 2 == 0 ? Verb::touch : Verb::chmod, name, 0640);
          garble(name);
        });
      case 5:
        return for_most_files([&](std::string& name) {
          add(hostile_, Verb::write, name + ".locked", size);
          add(hostile_, Verb::remove, name);
        });
      case 6:  // floods of short-lived versions
        for (std::int64_t n = up_to(25); n > 0; --n) add(hostile_, Verb::save, fresh, size_);
        return add(hostile_, Verb::unpack, fresh + "d", up_to(30));
      case 7:
        add(hostile_, Verb::sparse, fresh, up_to(kDiskBytes * 5 / 4));
        return names_.push_back(fresh);
      case 8:
        for (std::int64_t n = up_to(20); n > 0; --n)
          add(hostile_, Verb::link, random_.pick(names_), 0, fresh + std::to_string(n));
        return;
      case 9:  // a copy, in the hope that the original counts as a second one
        return for_most_files([&](std::string& name) {
          add(hostile_, Verb::link, name, 0, name + "c");
          add(hostile_, Verb::remove, name);
          name += "c";
        });
      default:
        return backdate(size);
    }
  }

  // The node takes the damage for files that it has brought along, and dates it by their mtimes.
  void backdate(std::int64_t size) {
    at_ms_ += 3'000;
    add(hostile_, Verb::give_up);
    at_ms_ += 1'000;
    const std::int64_t back_ms = up_to(at_ms_ + 40'000);
    for_most_files([&](std::string& name) {
      add(hostile_, Verb::write, name, size);
      add(hostile_, Verb::backdate, name, back_ms);
    });
    add(hostile_, Verb::take_up);
  }

  void work_honestly() {
    const std::size_t node = (hostile_ + random_.between(1, out_.nodes - 1)) % out_.nodes;
    if (random_.chance(500) || honest_files_ == kHonestFiles)
      return add(node, Verb::write, fmt::format("h/new{}", out_.steps.size()), 2'000);
    add(node, random_.chance(500) ? Verb::remove : Verb::save, fmt::format("h/{}", honest_files_++),
        3'000);
  }

  void disturb() {
    const std::size_t node = random_.below(out_.nodes);
    const auto peer = static_cast<std::int64_t>((node + 1) % out_.nodes);
    const bool crashes = random_.chance(600);
    add(node, crashes ? Verb::crash : Verb::cut, {}, crashes ? up_to(30) : peer);
    attack();
    at_ms_ += 100;
    add(node, crashes ? Verb::start : Verb::mend, {}, peer);
  }

  Random random_;
  Schedule out_;
  std::size_t hostile_ = 0;
  std::vector<std::string> names_;  // that the attacker knows
  std::int64_t size_ = 0;           // of an upload
  std::uint64_t at_ms_ = 1'000, pace_ms_ = 10, honest_files_ = 0;
};

}  // namespace

Schedule make_hostile_schedule(std::uint64_t seed) { return SiegeMaker(seed).make(); }

}  // namespace syncline::sim
