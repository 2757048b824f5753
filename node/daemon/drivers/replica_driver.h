#pragma once
#include <deque>
#include <functional>

#include "node/home/home.h"
#include "node/replica/replica.h"
#include "storage/index/index.h"

namespace syncline {

// Returns both clocks in the form that the replica takes.
Now current_time();

// Owns the replica and its index. Queues events, and holds effects back until the index has
// committed the steps that caused them. Like every part of the daemon, it runs on the loop thread.
class ReplicaDriver {
 public:
  // Call first. A corrupt index is moved aside and rebuilt.
  Status open(const Home& home, const KvOptions& options);
  Replica& replica() const { return *replica_; }
  Index& index() const { return *index_; }
  Kv& kv() const { return *kv_; }
  const ActorId& actor() const { return actor_; }  // of this run

  // Queues an event. Post a Tick after changing the replica directly, to get the change committed.
  void post(Event event);
  bool has_events() const { return !events_.empty(); }
  // Calls `fn` once the queued events are committed, or their commit has failed.
  void defer(std::function<void()> fn) { deferred_.push_back(std::move(fn)); }
  bool has_deferred() const { return !deferred_.empty(); }
  void run_next_deferred();

  // Gives the replica as many events as fit one commit.
  void step();
  // Makes all steps safe against a crash of the process, and returns their effects.
  Result<std::vector<Effect>> commit();
  // Returns whether the last commit failed. Nothing is sent or observed until one succeeds.
  bool stalled() const { return stalled_; }
  // Returns why the index cannot be written. Empty if the index works or is only slow.
  const std::string& problem() const { return problem_; }

 private:
  Status open_index(const KvOptions& options);

  std::unique_ptr<Kv> kv_;
  std::unique_ptr<Index> index_;
  std::unique_ptr<Replica> replica_;
  ActorId actor_;
  std::deque<Event> events_;
  std::vector<Effect> effects_;
  std::deque<std::function<void()>> deferred_;
  bool stalled_ = false;
  std::string problem_;
};

}  // namespace syncline
