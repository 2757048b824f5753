#include "node/replica/observer/power_loss.h"

#include "node/replica/api/rollback_keys.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxUnreadPaths = 16'384;

PowerLoss::PowerLoss(FolderScope& folder) : folder_(folder) {
  for (auto& [name, path] : folder.index.metas(unread_prefix())) {
    if (!path.empty()) unread_.emplace(std::move(path), name);
  }
  on_opened();
  if (!folder.recovering) return;
  folder.env.warn(
      "recovering from a power loss: where files differ, the versions of the other servers win");
}

void PowerLoss::on_opened() {
  const auto survived = folder_.index.recovery(folder_.id);
  if (!survived) return;
  survived_ = *survived;
  folder_.recovering = true;
}

// File systems store a name before its bytes, so an empty file is the usual torn one.
bool PowerLoss::is_emptied(const PathObservation& observation) const {
  return observation.content().kind == Kind::file && observation.content().size == 0 &&
         needs_bytes(disk_state(observation.entry).content) && folder_.ledger.members.has_others();
}

Draft PowerLoss::draft_of(const PathObservation& observation) const {
  const PathEntry& entry = observation.entry;
  Draft draft(folder_.id, observation.path(), observation.content());
  draft.written_ms = Draft::kEarliest;
  if (RULE(emptied_file_loses, is_emptied(observation)))
    return draft;  // loses even to the version that was here
  if (shows_version(entry) && !observation.interrupted) {
    draft.overwrite(*entry.disk);
  } else if (RULE(torn_file_follows_disk, entry.disk)) {
    draft.follow(*entry.disk);
  } else if (RULE(upload_follows_synced_tombstone,
                  has_tombstone(entry) && survived_.covers(entry.live->dot) &&
                      !observation.interrupted && !folder_.was_never_scanned())) {
    draft.follow(*entry.live);  // a later tombstone may be that of this very file
  }
  // All members may have lost the record. A whole copy must then win over an empty one.
  if (needs_bytes(observation.content()))
    draft.date_after(draft.record.hlc, Lead::maybe_torn_bytes);
  return draft;
}

void PowerLoss::on_judged(const PathObservation& observation) {
  if (observation.seen.state == Seen::busy || observation.seen.state == Seen::failed) {
    if (RULE(unread_file_stays_in_recovery, observation.may_be_torn) ||
        (observation.in_old_copy && observation.seen.state == Seen::failed))
      add_unread(observation.path());
  } else if (const auto read = unread_.extract(observation.path())) {
    folder_.env.save(read.mapped(), "");
  }
}

void PowerLoss::add_unread(const std::string& path) {
  if (unread_.contains(path) || unread_.size() >= kMaxUnreadPaths) return;
  std::string name;
  do {
    name = unread_prefix() + std::to_string(next_slot_++);
  } while (!folder_.env.load(name).empty());
  folder_.env.save(name, path);
  unread_.emplace(path, std::move(name));
}

// No scan reports a path that is as the index knows it, or one that it never knew and that is gone.
void PowerLoss::on_scan_finished() {
  if (!folder_.recovering) {
    for (const auto& [path, name] : unread_) folder_.table.mark(path);
    return;
  }
  end();
  folder_.env.info("the scan after the power loss has ended");
}

void PowerLoss::forget_all() {
  for (const auto& [path, name] : std::exchange(unread_, {})) folder_.env.save(name, "");
  end();
}

void PowerLoss::end() {
  if (!std::exchange(folder_.recovering, false)) return;
  folder_.ledger.end_recovery(folder_.id);
  folder_.env.discard(index_behind_key(folder_.id));
}

}  // namespace syncline::core
