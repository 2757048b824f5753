#pragma once
#include <deque>
#include <map>
#include <random>
#include <set>
#include <utility>
#include <vector>

#include "node/replica/api/events.h"
#include "node/replica/api/invariants.h"
#include "node/replica/api/options.h"
#include "node/replica/base/internal_events.h"
#include "protocol/cache_rules.h"
#include "protocol/hidden_name.h"
#include "protocol/messages.h"
#include "protocol/packing.h"
#include "storage/index/index.h"

namespace syncline::core {

inline constexpr std::uint64_t kNever = UINT64_MAX;  // the due time of a timer that is not set
inline constexpr std::chrono::seconds kIdleTick{1};  // the longest time without a tick
// The shortest and the longest pause before another attempt.
inline constexpr std::uint64_t kMinRetryMs = 50, kMaxRetryMs = 5'000;

// The inputs and outputs of one Replica::step(): the time, the index, and the queues of effects and
// internal events. All parts of the core share one Env, which knows none of them.
//
// Conventions of the core: one thread; times named *_ms are monotonic milliseconds; a reference
// given to a constructor must outlive the object; tick() does what is due, and next_tick_ms() says
// when to call it at the latest.
class Env {
 public:
  Env(Index& index_to_use, ReplicaOptions settings)
      : index(index_to_use),
        options(std::move(settings)),
        random(options.random_seed),
        store_(index_to_use) {}

  const Index& index;  // read-only here, because only the Ledger changes entries
  const ReplicaOptions options;
  std::mt19937_64 random;
  Now now;
  std::uint64_t started_ms = 0;   // the time of the first step
  std::uint64_t ticked_ms = 0;    // the time of the last tick
  std::uint64_t last_change = 0;  // the latest sequence number in any folder's ChangeQueue
  std::set<FolderId> disposable;  // the folders for session files; see Replica::set_disposable()
  bool has_upload_limit = false;  // see UploadLimit
  std::map<FolderId, CacheRules> caches;  // see Replica::set_caches()

  const CacheRules& caches_of(FolderId folder) const {
    static const CacheRules none;
    const auto found = caches.find(folder);
    return found == caches.end() ? none : found->second;
  }
  bool is_cached(const Record& version) const {
    return caches_of(version.folder).contains(version);
  }
  // True if nobody misses the version when it loses a conflict.
  bool is_expendable(const Record& version) const {
    return disposable.contains(version.folder) || is_cached(version);
  }

  // Returns the path for use in logs and messages. The names of session files are secret.
  std::string shown(FolderId folder, const std::string& path) const {
    return disposable.contains(folder) && !path.empty() ? kHiddenName : path;
  }

  void emit(Effect effect) { effects_.push_back(std::move(effect)); }
  void info(std::string text) { emit(LogLine{false, std::move(text)}); }
  void warn(std::string text) { emit(LogLine{true, std::move(text)}); }
  // Compresses only messages on Lane::small, which carries versions and small files. Large files
  // are mostly compressed already.
  void send(const NodeId& peer, Lane lane, const Message& message) {
    SharedParts parts = encode_shared(message);
    emit(Send{peer, lane, lane == Lane::small ? pack(std::move(parts)) : std::move(parts)});
  }
  // If the most recently emitted effect is a StartJob, returns its job, so that the caller can add
  // work to it. Otherwise returns null.
  FileJob* last_job() {
    StartJob* start = effects_.empty() ? nullptr : std::get_if<StartJob>(&effects_.back());
    return start ? &start->job : nullptr;
  }
  std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }

  void post(FolderId folder, std::string path, InternalEvent::Body body) {
    internal_events_.push_back({folder, std::move(path), std::move(body)});
  }
  bool has_internal_events() const { return !internal_events_.empty(); }
  InternalEvent take_internal_event() {
    InternalEvent event = std::move(internal_events_.front());
    internal_events_.pop_front();
    return event;
  }

  // Keeps a part's own state across restarts. load() returns "" for an unknown name.
  void save(std::string_view name, BytesView value) { store_.put_meta(name, value); }
  void discard(std::string_view name) { store_.drop_meta(name); }
  Bytes load(std::string_view name) const { return index.meta(name).value_or(Bytes{}); }

  // Returns the uptime if this run has begun after a power loss.
  std::optional<std::uint64_t> since_power_loss_ms() const {
    return index.after_power_loss() ? std::optional(now.mono_ms - started_ms) : std::nullopt;
  }

  JobId new_job_id() { return ++last_job_id_; }

 private:
  Index& store_;
  std::vector<Effect> effects_;
  std::deque<InternalEvent> internal_events_;
  JobId last_job_id_ = 0;
};

// Returns a hash that is the same on every node. Its key is public, so do not use it where an
// attacker could profit from a collision.
inline Hash128 unkeyed_hash(BytesView bytes) {
  static const HashKey key{Key32{}};
  return key.hash(bytes);
}

}  // namespace syncline::core
