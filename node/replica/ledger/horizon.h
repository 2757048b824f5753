#pragma once
#include "node/replica/base/env.h"
#include "protocol/limits.h"

namespace syncline::core {

// A tombstone stays for at least this much of the node's running time.
inline constexpr std::uint64_t kTombstoneHours = 30 * 24,
                               kTombstoneMs = kTombstoneHours * 3'600'000;

// Covers the tombstones that this node or another member may have collected. A peer's claim is
// stored and passed on only as far as this node holds the logs, so a false claim does not last.
class Horizon {
 public:
  explicit Horizon(Env& env) : env_(env) {
    const Bytes saved = env.load(kName);
    Reader in(saved);
    claimed_ = held_ = read_vector(in, limits::vector_entries);
  }

  const VersionVector& held() const { return held_; }
  bool covers(const Dot& dot) const { return claimed_.covers(dot); }

  void raise(const VersionVector& claim) {
    for (const auto& [actor, seq] : claim.entries()) {
      if (claimed_.entries().size() < limits::actors || env_.index.vector().get(actor) > 0)
        claimed_.raise(actor, seq);
    }
    update();
  }
  // Call now and then, while logs arrive.
  void update() {
    if (held_ == claimed_) return;
    const VersionVector before = held_;
    for (const auto& [actor, seq] : env_.index.vector().entries()) {
      if (const auto both = std::min(seq, claimed_.get(actor))) held_.raise(actor, both);
    }
    if (held_ == before) return;
    Writer out;
    write(out, held_);
    env_.save(kName, out.data());
  }

 private:
  static constexpr std::string_view kName = "horizon";

  Env& env_;
  VersionVector claimed_, held_;
};

}  // namespace syncline::core
