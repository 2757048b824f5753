#include "node/replica/peers/disposer.h"

#include "node/replica/ledger/disposal.h"
#include "protocol/arrival.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr auto kDisposeEvery = kDisposeAfter / 6;
constexpr std::chrono::milliseconds kDisposePause{50};

// The meta value that says when the last tombstone of the folder was erased. It keeps the absence
// of old files from becoming evidence when an administrator makes the folder an ordinary one.
static std::string disposed_at_key(FolderId folder) { return "disposed/" + std::to_string(folder); }

bool may_be_disposed(const Env& env, const Record& version) {
  if (last_directory(version)) return false;  // such tombstones are kept
  if (env.disposable.contains(version.folder)) return true;
  const Bytes saved = env.load(disposed_at_key(version.folder));
  return RULE(former_session_is_no_evidence,
              !saved.empty() && version.hlc.ms() <= Reader(saved).varint());
}

void Disposer::tick(bool is_fully_synced) {
  if (env_.disposable.empty() || !is_fully_synced) return unswept_.clear();
  if (env_.now.mono_ms < due_ms_) return;
  due_ms_ = env_.now.mono_ms + to_ms(kDisposePause);
  if (unswept_.empty()) begin_round_if_due();
  if (!unswept_.empty()) sweep_page();
}

// A round begins only if this node has caught up. A node that has just started and has no peer yet
// waits, because its previous run may have ended while it was still catching up.
void Disposer::begin_round_if_due() {
  const Now& now = env_.now;
  if (now.mono_ms < round_.mono_ms + to_ms(kDisposeEvery) &&
      now.wall_ms < round_.wall_ms + to_ms(kDisposeEvery))
    return;
  if (!peers_.any_member_linked() && now.mono_ms < env_.started_ms + to_ms(kDisposeEvery)) return;
  if (peers_.is_catching_up() || !peers_.has_all_announced()) return;
  round_ = now;
  ledger_.gc_watermark.raise_disposed();
  unswept_.assign(env_.disposable.begin(), env_.disposable.end());
  cursor_.clear();
}

// A tombstone is erased only if every connected peer has it. A peer checks for missed deletions
// only when it connects (RollCalls), so one that is already connected would keep the file.
void Disposer::sweep_page() {
  const FolderId folder = unswept_.back();
  const auto page =
      env_.index.below(folder, "", cursor_, env_.disposable.contains(folder) ? kPageEntries : 0);
  bool has_disposed = false;
  for (const auto& [path, entry] : page) {
    if (!has_tombstone(entry) || entry.disk || last_directory(*entry.live)) continue;
    const Record& tombstone = *entry.live;
    const auto lacks_it = [&](const Peer& peer) {
      return peer.greeted && !peer.vector.covers(tombstone.dot);
    };
    if (arrival_ms(tombstone, env_.now.wall_ms) + to_ms(kDisposeAfter) <= env_.now.wall_ms &&
        ledger_.gc_watermark.disposed().covers(tombstone.dot) && !peers_.any(lacks_it)) {
      ledger_.dispose(entry);
      has_disposed = true;
    }
  }
  if (has_disposed) {
    Writer out;
    out.varint(env_.now.wall_ms);
    env_.save(disposed_at_key(folder), out.data());
  }
  cursor_ = page.size() < kPageEntries ? std::string() : page.back().first;
  if (cursor_.empty()) unswept_.pop_back();
}

}  // namespace syncline::core
