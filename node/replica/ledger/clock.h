#pragma once
#include "node/replica/base/env.h"
#include "protocol/limits.h"

namespace syncline::core {

// The node's hybrid logical clock, which dates new versions and is kept across restarts. If a wrong
// clock has pushed the timestamps far into the future, the cluster begins a new *epoch*, whose
// timestamps win against all those of earlier epochs. See Hlc.
class LogicalClock {
 public:
  explicit LogicalClock(Env& env) : env_(env) {
    const Bytes saved = env.load(kName);
    Reader in(saved);
    if (in.left() > 0) clock_.observe(saved_ = {in.u64()});
    if (in.left() > 0) epoch_start_ = {in.u64()};
  }

  Hlc last() const { return clock_.last(); }
  std::uint8_t epoch() const { return last().epoch(); }
  bool is_far_future(Hlc time) const {
    return time.ms() > env_.now.wall_ms + limits::clock_ahead_ms;
  }

  void observe(Hlc time) {
    clock_.observe(time);
    if (epoch() != epoch_start_.epoch() || is_far_future(epoch_start_))
      epoch_start_ = Hlc::at_ms(env_.now.wall_ms, epoch());
  }
  // Reads the clock without advancing it. No timestamp that the node has seen is greater.
  Hlc now() const { return std::max(last(), Hlc::at_ms(env_.now.wall_ms, epoch())); }
  Hlc tick() { return clock_.tick(env_.now.wall_ms); }
  // Returns the timestamp for a write that happened at `wall_ms` in the past. A write from before
  // the current epoch gets epoch 0, because it would otherwise win against writes that came after
  // it, but still in the old epoch.
  Hlc at(std::uint64_t wall_ms) const {
    return Hlc::at_ms(wall_ms, wall_ms >= epoch_start_.ms() ? epoch() : 0);
  }

  // Stores the clock in the index. Call it before each commit.
  void save() {
    if (std::exchange(saved_, last()) == last()) return;
    Writer out;
    out.u64(saved_.value), out.u64(epoch_start_.value);
    env_.save(kName, out.data());
  }

 private:
  static constexpr std::string_view kName = "hlc";

  Env& env_;
  HlcClock clock_;
  Hlc saved_, epoch_start_;
};

}  // namespace syncline::core
