#include "node/replica/queries/probes.h"

#include "node/replica/queries/private_obstacle.h"
#include "protocol/rule.h"

namespace syncline::core {

// True if the disk has the probed version, or one that wins against it. `held` is this node's
// version vector.
static bool shows(const PathEntry& entry, const Probe& probe, const VersionVector& held) {
  if (entry.held == Held::unpublished) return false;
  if (entry.disk && (entry.disk->dot == probe.dot || entry.disk->context.covers(probe.dot)))
    return true;
  // The tests below look at the path's winning version, which proves nothing while it is not on the
  // disk yet.
  if (RULE(pending_path_confirms_nothing, !entry.live || entry.behind())) return false;
  const Hlc written = origin_of(*entry.live).hlc;
  return entry.live->dot == probe.dot || entry.live->context.covers(probe.dot) ||
         written > probe.hlc || (written == probe.hlc && held.covers(probe.dot));
}

void Probes::on_probe(const NodeId& peer, Probe probe) {
  if (open_.size() < kMaxProbes) {
    // A probe that does not fit is dropped. The peer will ask again or time out.
    const auto [place, fresh] = open_.try_emplace({peer, probe.id});
    Open& open = place->second;
    set_urgent(probe, true);
    if (!fresh) set_urgent(open.probe, false);
    open = {std::move(probe), env_.now.mono_ms + kProbeLifetimeMs};
    inspect(open);
  }
  check_all();
}

void Probes::set_urgent(const Probe& probe, bool urgent) {
  Tree* tree = find_tree(trees_, probe.folder);
  if (!tree || probe.passive) return;
  tree->set_urgent(probe.path, urgent);
  if (urgent && !tree->has_task(probe.path) && tree->folder().peek(probe.path).pending())
    tree->expedite(probe.path, false);
}

void Probes::on_path_changed(const PathKey& key) {
  for (auto& [id, open] : open_) {
    if (!open.shown && open.probe.folder == key.folder && open.probe.path == key.path)
      inspect(open);
  }
  check_all();
}

void Probes::check_arrivals() {
  bool has_news = false;
  for (auto& [id, open] : open_) {
    if (open.shown || !open.awaits_dot || !env_.index.vector().covers(open.probe.dot)) continue;
    inspect(open);
    has_news = true;
  }
  if (has_news) check_all();
}

void Probes::inspect(Open& open) {
  const Probe& probe = open.probe;
  // A probe can overtake the version that it names. If that version then loses, no path changes, so
  // check_arrivals() has to watch for it.
  open.awaits_dot = RULE(probe_awaits_its_dot, !env_.index.vector().covers(probe.dot));
  const Tree* tree = find_tree(trees_, probe.folder);
  if (!tree) return;
  const FolderScope& folder = tree->folder();
  const PathEntry entry = folder.get(probe.path);
  if (shows(entry, probe, env_.index.vector())) {
    open.shown = probe.durable ? durability_.request() : 0;
  } else if (folder.problems.is_unsupported(probe.path) &&
             origin_of(*entry.live).hlc >= probe.hlc) {
    open.never = true;
    open.unsupported = folder.problems.private_directory_at(probe.path).empty();
  } else {
    open.never = entry.held != Held::no || folder.policy.ignores_requested(probe.path, entry) ||
                 removes_private_directory(folder.problems, probe.path, entry) ||
                 (folder.policy.send_only() && !folder.ledger.members.is_own(probe.dot));
  }
}

bool can_become_durable(const Trees& trees, FolderId folder) {
  const Tree* tree = find_tree(trees, folder);
  return tree && (!tree->folder().stopped() || tree->folder().paused);
}

void Probes::check_all() {
  std::erase_if(open_, [&](const auto& entry) {
    const Open& open = entry.second;
    const Probe& probe = open.probe;
    const bool never = open.never || !trees_.contains(probe.folder) ||
                       (probe.durable && !can_become_durable(trees_, probe.folder));
    const bool answered =
        never || (open.shown && (!probe.durable || durability_.is_durable(*open.shown)));
    if (answered)
      env_.send(entry.first.first, Lane::control, ProbeAnswer{probe.id, never, open.unsupported});
    const bool over = answered || env_.now.mono_ms > open.expires_ms;
    if (over) set_urgent(probe, false);
    return over;
  });
}

void Probes::on_link_down(const NodeId& peer) {
  std::erase_if(open_, [&](const auto& entry) {
    if (entry.first.first == peer) set_urgent(entry.second.probe, false);
    return entry.first.first == peer;
  });
}

}  // namespace syncline::core
