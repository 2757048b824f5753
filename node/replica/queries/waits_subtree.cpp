// The part of Waits that waits for a directory and everything below it. Such a wait publishes the
// local changes there, asks each peer to settle them, and checks that this disk has the peers'.
#include "node/replica/queries/waits.h"
#include "protocol/subtree.h"

namespace syncline::core {

// The pause after an incomplete flush. An overloaded watcher says so at once, so that flushing
// without a pause would be a busy loop.
constexpr std::uint64_t kFlushAgainMs = 100;

// Returns a path below the directory that was changed here in a receive-only folder, or "". The
// search is limited, but AppliedCheck finds every held path, and the node then counts as no copy.
static std::string first_unsent(const FolderScope& folder, const std::string& directory) {
  if (folder.counts().unpublished == 0) return "";
  for (std::string& path : folder.index.held(folder.id, directory, kPageEntries)) {
    if (is_below(path, directory) && folder.peek(path).held == Held::unpublished) return path;
  }
  return "";
}

// Returns false while it searches, and after it has ended the wait.
bool Waits::has_no_old_files(Wait& wait, const Tree& tree) {
  if (!wait.goal.covers_old_files) return true;
  const auto found = tree.old_files().find_below(wait.probe.path, wait.subtree->old_files_cursor);
  if (found && !found->empty()) {
    wait.refusal = old_file_refusal(tree.folder(), *found);
    finish(wait);
  }
  return found && found->empty();
}

void Waits::advance_subtree(Wait& wait, Tree& tree) {
  Subtree& subtree = *wait.subtree;
  const FolderScope& folder = tree.folder();
  wait.refusal = find_refusal(folder, wait.probe.path, wait.goal);
  if (!wait.refusal.empty()) return finish(wait);
  if (subtree.step == Subtree::Step::starting && env_.now.mono_ms >= subtree.flush_ms) {
    if (!has_no_old_files(wait, tree)) return;
    subtree.step = Subtree::Step::flushing;
    subtree.flush = positions_.flush(
        PathKey{folder.id, wait.probe.path},
        [this, &wait](const Result<PositionReply>& reply) { on_flushed(wait, reply->coverage); });
  }
  if (subtree.step != Subtree::Step::asking) return;
  if (!wait.catch_up && !subtree.has_checked && !has_checked_own_disk(wait, tree)) return;
  count_own_copy(wait);
  count(wait);
}

void Waits::on_flushed(Wait& wait, Coverage coverage) {
  const Tree* tree = find_tree(trees_, wait.probe.folder);
  if (wait.over || !tree) return;
  Subtree& subtree = *wait.subtree;
  if (coverage != Coverage::complete) {
    subtree.step = Subtree::Step::starting;
    subtree.flush_ms = env_.now.mono_ms + kFlushAgainMs;
    return;
  }
  if (const std::string path = first_unsent(tree->folder(), wait.probe.path);
      !path.empty() && !wait.goal.versions_only) {
    wait.refusal = env_.shown(wait.probe.folder, path) +
                   ": was changed on this server, but this folder is receive-only";
    return finish(wait);
  }
  subtree.step = Subtree::Step::asking;
  for (const auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) ask_to_settle(wait, node);
  }
  advance(wait);
}

// The CatchUp is not enough, because it skips the paths that keep failing. It also covers only the
// logs that the peers have written since their last start.
bool Waits::has_checked_own_disk(Wait& wait, Tree& tree) {
  Subtree& subtree = *wait.subtree;
  if (subtree.heard) {
    const auto is_ahead = [&](const Peer& peer) {
      return subtree.heard->contains(peer.node) && !gossip_.peers.has_caught_up_with(peer);
    };
    if (!subtree.own_check && gossip_.peers.any(is_ahead)) return false;
  }
  if (subtree.heard && !wait.goal.versions_only) {
    if (!subtree.own_check) subtree.own_check.emplace(env_, wait.probe.path, env_.index.vector());
    const auto differences = subtree.own_check->advance(tree);
    if (!differences) return false;
    if (differences->any()) wait.never.insert(env_.options.self);
    if (differences->unsupported) wait.unsupported.insert(env_.options.self);
  }
  if (wait.probe.durable) wait.own_sync = durability_.request();
  subtree.has_checked = true;
  return true;
}

void Waits::ask_to_settle(Wait& wait, const NodeId& peer) {
  // A Settle always waits for the logs and the ignore file, so that path adds no download to it.
  const std::string path = wait.goal.versions_only ? std::string(kIgnoreFile) : wait.probe.path;
  const Settle::Subtree subtree{listable_directory(path), wait.probe.durable};
  wait.requests[peer] = settlements_.ask(
      *gossip_.peers.find(peer), {0, {wait.probe.folder}, subtree}, kSettleLifetimeMs / 3,
      [this, &wait, peer](const Result<Settled>& answer) { on_settled(wait, peer, answer); });
}

void Waits::on_settled(Wait& wait, const NodeId& peer, const Result<Settled>& answer) {
  using What = Settled::What;
  if (wait.over) return;
  if (!answer) return on_answer(wait, peer, std::unexpected(answer.error()));
  const std::optional<std::set<NodeId>>& heard = wait.subtree->heard;
  const bool is_applied =
      answer->what == What::durable || (answer->what == What::applied && !wait.probe.durable);
  const bool agrees = (is_applied || wait.goal.versions_only) && (!heard || heard->contains(peer));
  on_answer(wait, peer, ProbeAnswer{0, !agrees, answer->what == What::unsupported});
}

}  // namespace syncline::core
