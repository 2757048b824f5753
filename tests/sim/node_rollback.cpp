// Snapshots of a machine, and the ways back to them.
#include "node/folder/recovery/tree_origin.h"
#include "tests/sim/node.h"

namespace syncline::sim {

void Node::stop() {
  if (!process_) return;
  skip_to_next_second(*process_->index, 1);
  if (session_disk_) skip_to_next_second(*process_->index, kSessionFolder);
  (void)process_->index->commit();
  if (process_->detector) process_->detector->renew_generation();
  if (process_->session_detector) process_->session_detector->renew_generation();
  if (process_->index->commit()) group_commit();
  crash_by_power_ = false;
  if (process_) die();
}

void Node::take_snapshot() {
  if (processes_ == 0 || application_->holds_any()) return;
  Snapshot snapshot{{disk_->copy(), kv_->copy(), world_.history.writes().size(), {}}, {}};
  for (const auto& [path, shown] : tree()) {
    if (!is_told(path, shown.state) || has_untold_mode(path, shown.state))
      snapshot.untold.emplace_back(path, shown.state);
  }
  if (process_) snapshot.actor_secret = process_->actor_secret;
  if (session_disk_) snapshot.session_disk = session_disk_->copy();
  snapshot_ = std::move(snapshot);
}

void Node::roll_back(const std::string& what) {
  const bool with_memory = what == "memory";
  if (!snapshot_ || application_->holds_any() || (with_memory && !snapshot_->actor_secret)) return;
  ++world_.stats.rollbacks;
  crash_by_power_ = false;
  if (process_) die();
  const bool was_off = !powered_;
  world_.history.killed(number_, {});
  set_up_disk((what == "home" ? disk_ : snapshot_->disk)->copy(disk_clock()));
  if (session_disk_ && what != "home") session_disk_ = snapshot_->session_disk->copy(disk_clock());
  if (what != "folder") {
    kv_ = snapshot_->kv->copy();
    if (snapshot_->actor_secret) kv_->crash(was_off && !with_memory);
  }
  fall_asleep();
  for (const auto& [path, state] : snapshot_->untold) world_.history.imaged_untold(path, state);
  world_.history.set_back(number_, snapshot_->writes, anyone_knows);
  if (what == "folder" || what == "home" || was_off)
    world_.history.mark_unverified(number_, others_know);
  powered_ = true;
  if (!with_memory) return;
  reverted_secret_ = snapshot_->actor_secret;
  start();
}

void Node::move_to_new_disk() {
  if (!process_ && powered_ && !application_->holds_any()) set_up_disk(disk_->copy_files());
}

// The administrator says at once that the cluster is right.
void Node::answer_origin_question() {
  world_.trace(name_ + " is told that the cluster is right");
  set_tree_mark(*process_->index, 1, TreeMark::old);
  if (!process_->paused && !given_up_) process_->detector->resume(false);
}

// A process cannot be copied. Its actor and its place in the log are what matters of its memory.
void Node::resume_reverted_actor(ReplicaOptions& options, const Index& index) {
  if (!reverted_secret_) return;
  options.actor_secret = *std::exchange(reverted_secret_, std::nullopt);
  const ActorId actor = LogSigner(options.self, options.actor_secret).actor();
  options.actor_seq = index.vector().get(actor);
  world_.reverted_actors.insert(actor);
}

}  // namespace syncline::sim
