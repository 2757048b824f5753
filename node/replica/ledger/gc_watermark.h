#pragma once
#include "node/replica/base/throttle.h"
#include "protocol/limits.h"

namespace syncline::core {

// A tombstone stays for at least this much of the node's running time.
inline constexpr std::uint64_t kTombstoneHours = 30 * 24,
                               kTombstoneMs = kTombstoneHours * 3'600'000;

// The garbage collection watermark: a version vector below which tombstones (records of deletions)
// may have been erased, on this node or on another member. Peers announce their watermarks. Such a
// *claim* is saved and passed on only as far as this node has the logs that it covers, so that a
// false claim does not last.
class GcWatermark {
 public:
  explicit GcWatermark(Env& env) : env_(env), held_(load(kName)), own_(load(kOwnName)) {
    claimed_ = held_;
    disposed_ = load(kDisposedName);
    rises_ = held_.empty() ? 0 : 1;
  }

  // Returns the part of the watermark for which this node has the logs.
  const VersionVector& held() const { return held_; }
  bool covers(const Dot& dot) const { return claimed_.covers(dot); }
  bool covers(const VersionVector& vector) const { return claimed_.covers(vector); }
  // Returns the wall-clock time before which the cluster may have forgotten deletions, or 0.
  std::uint64_t forgotten_before_ms(std::uint64_t now_ms) const {
    return claimed_.empty() ? 0 : now_ms - std::min(now_ms, kTombstoneMs);
  }
  // Returns a counter that is incremented whenever held() rises. It is zero while held() is empty.
  std::uint64_t rises() const { return rises_; }

  // True if the version is below the watermark as of the last confirm(). If the index does not have
  // that version's path, then the path was deleted and its tombstone erased. A peer's claim alone
  // would not prove that, because this node may be new, and may yet receive the path.
  bool is_below_confirmed(const Dot& dot) const { return own_.covers(dot); }

  // Confirms held(). Call it only while every member has the logs up to held(), and this node has
  // everything that the members have announced.
  void confirm() {
    if (std::exchange(own_, held_) != held_) save(kOwnName, own_);
  }
  void raise(const VersionVector& claim) {
    claimed_.merge(claimed_.size() < limits::actors ? claim : claim.within(env_.index.vector()));
    take_held();
  }
  // The watermark for *disposable* folders, which hold a web site's short-lived session files.
  // Their tombstones are erased without waiting for disconnected members. So this is simply the
  // node's own version vector as of the last raise_disposed(), which is called only while the node
  // has everything that its peers have announced.
  const VersionVector& disposed() const { return disposed_; }
  void raise_disposed() {
    if (disposed_ == env_.index.vector()) return;
    disposed_ = env_.index.vector();
    save(kDisposedName, disposed_);
  }
  // Raises held() as the logs of earlier claims arrive. Call it periodically.
  void update() {
    if (lacks_logs_ && throttle_.allows(env_, claimed_.size())) take_held();
  }

  void check_invariants(InvariantReport& report) const;

 private:
  static constexpr std::string_view kName = "horizon", kOwnName = "own horizon";
  static constexpr std::string_view kDisposedName = "disposed";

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
  void take_held();

  Env& env_;
  // `claimed_` is the merge of all claims. It covers `held_`, which covers `own_`, the confirmed
  // part. All but `claimed_` survive a restart.
  VersionVector claimed_, held_, own_, disposed_;
  bool lacks_logs_ = false;  // `held_` has not reached `claimed_` yet
  std::uint64_t rises_ = 0;
  Throttle throttle_;
};

}  // namespace syncline::core
