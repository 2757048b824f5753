// Bytes that nobody has: how long they are looked for, and what stands instead.
#include <fmt/format.h>

#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

// A version that lost, and was written upon what this node shows: then it is newer than that.
static std::optional<Conflict> newest_loser(const Index& index, const PathKey& key,
                                            const PathEntry& entry) {
  std::optional<Conflict> newest;
  for (const Conflict& c : index.conflicts_of(key.folder, key.path)) {
    const bool is_newer =
        entry.disk && entry.disk->dot.seq > 0 && c.loser.context.covers(entry.disk->dot);
    if (!c.resolved &&
        (c.loser.content.kind == Kind::file || c.loser.content.kind == Kind::symlink) && is_newer &&
        (!newest || newest->loser.hlc < c.loser.hlc))
      newest = c;
  }
  return newest;
}

// A folder that only receives, and has ignore rules of its own, may wait for what all others
// ignore. The writer has put something else there by now and will say nothing of it: no more is
// asked for until there is a new version, or a scan.
static bool do_without(Index& index, const PathKey& key, PathEntry entry) {
  const auto rules = index.get(key.folder, kIgnoreFile);
  if (!rules || rules->held != Held::unpublished) return false;
  entry.held = Held::unapplied;
  index.put(key.folder, key.path, entry);
  return true;
}

// The live version's bytes are nowhere: a loss of power took them before anybody else had them.
// Once every member has said so, more than once, the node that had written it gives up: the newest
// that it has instead becomes the next version; otherwise the path would wait for ever.
void Replica::Impl::content_in_vain(const Fetch& f) {
  if (!all_members_in(f.refused)) return;
  if (++vain_rounds[f.hash] < 8) return;
  const auto entry = index.get(f.path.folder, f.path.path);
  const bool waits = entry && entry->pending() && entry->live->content.hash == f.hash;
  if (waits &&
      !answers_for(node_of(entry->live->dot.actor))) {  // another path with this content may be
                                                        // this node's: its turn comes
    if (do_without(index, f.path, *entry)) path_changed(f.path.folder, f.path.path);
    return;
  }
  vain_rounds.erase(f.hash);
  if (!waits) return;
  Record record{.folder = f.path.folder, .path = f.path.path};
  record.context = entry->live->context;
  record.context.raise(entry->live->dot);
  if (entry->disk && entry->disk->state.present()) {
    record.content = entry->disk->state.content;
    record.context.merge(entry->disk->context);
    if (entry->disk->dot.seq > 0) record.context.raise(entry->disk->dot);
  }
  const auto loser = newest_loser(index, f.path, *entry);
  if (loser) {
    record.content = loser->loser.content;
    record.context.merge(loser->loser.context);
    record.context.raise(loser->loser.dot);
    if (record.content.kind == Kind::file) kept.emplace(f.path.folder, record.content.hash);
  }
  record.base = f.hash;
  record.hlc = next_time(entry->live->hlc);
  stamp(record);
  std::optional<OnDisk> disk;
  if (loser)
    disk = entry->disk;
  else if (entry->disk && entry->disk->state.present())
    disk = OnDisk{entry->disk->state, record.dot, record.context, record.hlc};
  log(true,
      fmt::format("{}: the bytes of its latest version are lost; what this node has stands instead",
                  f.path.path));
  accept_own(std::move(record), *entry, disk, std::nullopt);
  if (const auto open =
          loser ? index.conflict(f.path.folder, f.path.path, loser->loser.dot) : std::nullopt;
      open && !open->resolved)
    resolve(*open);
}

// Of a writer who is no member any more, the first of those who are.
bool Replica::Impl::answers_for(const NodeId& writer) const {
  const std::vector<NodeId>& all = member_ids();
  const bool gone = !writer.is_zero() && std::find(all.begin(), all.end(), writer) == all.end();
  return writer == options.self || (gone && !all.empty() && all.front() == options.self);
}

bool Replica::Impl::all_members_in(const std::set<NodeId>& nodes) const {
  const auto members = member_ids();
  return !members.empty() && std::all_of(members.begin(), members.end(), [&](const NodeId& m) {
    return m == options.self || nodes.contains(m);
  });
}

// Nobody asked has a conflict's bytes. Once every member has said so, more than once, there is
// nothing left to restore. Most likely the loser was overwritten with open eyes before its bytes
// had travelled, by a version that itself lost since.
void Replica::Impl::version_in_vain(const Conflict& entry, const std::set<NodeId>& refused) {
  const Record& loser = entry.loser;
  unsigned& rounds = vain_rounds[loser.content.hash];
  const bool is_nowhere =
      all_members_in(refused);  // (The rounds may be those of a time when it was live.)
  if (is_nowhere) ++rounds;
  if (!is_nowhere || rounds < 3) {
    later_versions.emplace(now.mono_ms + (tuning::retry_max_ms << std::min(rounds, 2U)), entry);
    return;
  }
  vain_rounds.erase(loser.content.hash);
  log(true,
      fmt::format("{}: no member has the bytes of a version that lost; its conflict is closed",
                  loser.path));
  resolve(entry);
}

}  // namespace syncline
