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
  explicit Horizon(Env& env) : env_(env), held_(load(kName)), own_(load(kOwnName)) {
    claimed_ = held_;
  }

  const VersionVector& held() const { return held_; }
  bool covers(const Dot& dot) const { return claimed_.covers(dot); }

  // True if this node has had the version, or a successor, for as long as it keeps tombstones. If
  // the index lacks that version's path, the path was deleted. A peer's claim proves no such thing:
  // this node may be new, and the successor still on its way.
  bool has_outlived(const Dot& dot) const { return own_.covers(dot); }

  // Raises the horizon to a vector that this node itself has held for that long.
  void raise_own(const VersionVector& snapshot) {
    own_ = snapshot;
    save(kOwnName, own_);
    raise(snapshot);
  }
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
    if (held_ != before) save(kName, held_);
  }

 private:
  static constexpr std::string_view kName = "horizon", kOwnName = "own horizon";

  VersionVector load(std::string_view name) const {
    const Bytes saved = env_.load(name);
    Reader in(saved);
    return read_vector(in, limits::vector_entries);
  }
  void save(std::string_view name, const VersionVector& vector) {
    Writer out;
    write(out, vector);
    env_.save(name, out.data());
  }

  Env& env_;
  VersionVector claimed_, held_, own_;
};

}  // namespace syncline::core
