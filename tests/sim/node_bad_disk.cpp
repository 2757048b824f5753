// Simulates failing disks and `syncline verify`.
#include <fmt/format.h>

#include <algorithm>

#include "node/folder/verify_file.h"
#include "storage/folder/version_files.h"
#include "tests/sim/node.h"

namespace syncline::sim {

void Node::glitch(std::uint64_t operations) {
  glitch_in_ = operations;
  glitched_ = true;
}

// Flips a bit in an idle file. Another node must have an intact copy, so that a repair is possible.
void Node::rot(const std::string& path, const Whole& is_elsewhere) {
  if (!linkable() || process_->paused || application_->holds(path) || is_rotten(path) ||
      process_->closed.contains(path))
    return;
  if (process_->scheduler->is_busy(path)) return;  // it was just being read
  const auto entry = process_->index->get(1, path);
  const auto shown = read_path(*disk_, world_.history, path);
  if (!shown || shown->state.type != FileType::file || !entry || !entry->disk || !entry->live ||
      entry->live->dot != entry->disk->dot)
    return;
  const Fingerprint fingerprint = disk_->app_stat(path)->fingerprint;
  if (fingerprint.size == 0 || !(fingerprint == entry->disk->state.fingerprint) ||
      !is_told(path, shown->state) || !is_elsewhere(path, shown->state))
    return;
  // Within a clock tick of the last change, bit rot cannot be told from a write.
  if (disk_->now_ns() - fingerprint.ctime_ns <= 2 * disk_->timestamp_tick_ns()) return;
  disk_->rot(path, random_.below(fingerprint.size));
  const std::string bytes = *disk_->app_read(path);
  world_.history.half_written(number_, path, bytes);  // may be seen here, and nowhere else
  world_.rotten.insert(world_.hash_key.hash(bytes));
  rotten_[path] = world_.history.content(bytes);
  world_.trace(fmt::format("{}   {} rots", name_, path));
  // Now and then `syncline wait` is called for the file, which reads it again.
  if (process_->detector && random_.chance(250)) order_read(path, true);
}

bool Node::is_rotten(const std::string& path) {
  const auto at = rotten_.find(path);
  if (at == rotten_.end()) return false;
  const auto bytes = disk_->app_bytes(path);
  if (bytes && world_.history.content(bytes) == at->second) return true;
  rotten_.erase(at);
  return false;
}

// Tracks bit rot through an applied rename, which does not read the files. Call it before and after
// the apply.
void Node::follow_rot(const std::string& from, const std::string& to) {
  const auto known = rotten_;
  for (const auto& [path, content] : known) {
    if (from.empty() || !is_at_or_below(path, from)) continue;
    const std::string now = to + path.substr(from.size());
    if (is_rotten(path))
      world_.history.half_written(number_, now, *disk_->app_bytes(path));
    else
      rotten_[now] = content;  // is_rotten() checks whether it has moved
  }
}

bool Node::has_rot() {
  const auto rotten = rotten_;
  return std::any_of(rotten.begin(), rotten.end(), [this](const auto& r) {
    return is_rotten(r.first) && !unsupported().contains(r.first);
  });
}

// Applications avoid rotten files. Copying or moving one would publish the rot as a real write.
bool Node::touches_rot(const std::string& path) {
  if (path.empty() || world_.rotten.empty()) return false;
  const auto paths = disk_->app_paths();  // an apply may just have moved it
  return std::any_of(paths.begin(), paths.end(), [&](const std::string& at) {
    const auto bytes =
        is_at_or_below(at, path) || is_at_or_below(path, at) ? disk_->app_bytes(at) : nullptr;
    return bytes && world_.rotten.contains(world_.hash_key.hash(*bytes));
  });
}

// Mirrors node/daemon/commands/folder/verifier.cpp.
void Node::verify() {
  if (!process_ || !process_->scanned || process_->paused) return;
  world_.trace(name_ + " verifies its folder");
  // `work` returns what to do with its result.
  const auto on_strand = [this](const std::string& strand, auto work) {
    process_->scheduler->run(strand, Priority::ordinary, work, [](auto then) { then(); });
  };
  for (const auto& [path, entry] : process_->index->below(1, "", "", SIZE_MAX)) {
    if (!entry.disk || entry.disk->state.content.kind != Kind::file) continue;
    if (is_windows() && entry.live && entry.live->content.kind == Kind::symlink)
      continue;  // the others have no such file any more
    on_strand(path, [this, path = path, known = entry.disk->state] {
      const bool rotten = is_rotten(path);
      const Observation seen = process_->folder->observe(path, known, Reading::always);
      return [this, path, known, rotten, verdict = verdict_of(known, seen),
              found = seen.disk.content.hash] { verified(path, known, rotten, verdict, found); };
    });
  }
  for (const Conflict& c : process_->index->conflicts(1, false, SIZE_MAX)) {
    const Content& loser = c.loser.content;
    if (loser.kind != Kind::file || loser.size == 0) continue;
    on_strand("#" + to_hex(loser.hash), [this, hash = loser.hash, size = loser.size] {
      const bool whole = is_kept_intact(*process_->folder, world_.hash_key, hash, size);
      if (!whole) process_->folder->versions().has(hash, true);  // removes the damaged copy
      return [this, hash, whole] {
        if (whole) return;
        ++world_.stats.damaged;
        process_->replica->refetch_kept(1, hash);
        feed(Tick{});
      };
    });
  }
}

void Node::verified(const std::string& path, const DiskState& known, bool rotten, Verdict verdict,
                    const Hash128& found) {
  if (verdict == Verdict::changed) return order_read(path, false);
  if (verdict == Verdict::unreadable) return;
  // Skips a file whose repair has already begun.
  if (rotten && world_.rotten.contains(known.content.hash)) return;
  if (rotten != (verdict == Verdict::damaged)) {
    world_.violation("verify tells the truth",
                     fmt::format("{} finds {} {}, which is {}", name_, path,
                                 verdict == Verdict::damaged ? "damaged" : "whole",
                                 rotten ? "rotten" : "as it was written"));
  }
  if (verdict != Verdict::damaged) return;
  ++world_.stats.damaged;
  // A busy path refuses the repair. A later verify tries again.
  (void)process_->replica->repair(1, path, known, found, now());
  feed(Tick{});
}

}  // namespace syncline::sim
