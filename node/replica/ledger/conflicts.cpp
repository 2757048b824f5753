#include "node/replica/ledger/conflicts.h"

#include <algorithm>
#include <iterator>

#include "protocol/attributes.h"
#include "protocol/limits.h"
#include "protocol/old_copy.h"
#include "protocol/rule.h"
#include "storage/index/history_table.h"

namespace syncline::core {

constexpr std::size_t kMaxOverwritten = 4096;
constexpr std::size_t kMaxRowsSearched = 256;
constexpr std::size_t kMaxResolvedSearched = 8;

// True if the writer of `version` had `loser` on its disk, and replaced it. The context (the
// versions that the writer had seen) does not prove that, because it covers all earlier versions
// from the same run of a node, even those that never reached the disk. So `base`, the hash of the
// replaced file, must match, too.
bool Conflicts::overwrites(const Record& version, const Record& loser) const {
  const bool saw_origin =
      version.content.hash != loser.content.hash && version.context.covers(origin_of(loser).dot);
  return (saw_origin || version.context.covers(loser.dot)) && !version.base.is_zero() &&
         version.base == loser.content.hash;
}

std::optional<Conflict> Conflicts::find_open(FolderId folder, const std::string& path,
                                             const Dot& loser) const {
  if (index_.counts(folder).open_conflicts == 0) return std::nullopt;
  const auto conflict = index_.conflict(folder, path, loser);
  return conflict && !conflict->resolved ? conflict : std::nullopt;
}

void Conflicts::resolve_expendable(FolderId folder) {
  for (const Conflict& conflict : index_.conflicts(folder, false, limits::conflicts_listed))
    if (env_.is_expendable(conflict.loser)) resolve(conflict);
}

// True for two different versions with the same id (dot). A machine that was reverted with its
// memory produces such *twins*. If both lose, each needs a conflict of its own.
static bool is_twin(const Record& a, const Record& b) {
  return RULE(twin_losers_are_both_listed, a.dot == b.dot && !same_data(a.content, b.content));
}

// Lists a loser whose twin already has a conflict. Conflicts are keyed by the loser's dot, so this
// loser needs a new one. Only the node that wrote the twins does this, to avoid duplicates.
void Conflicts::list_under_new_dot(Conflict conflict) {
  const Record& loser = conflict.loser;
  const auto has_its_bytes = [&](const Conflict& known) {
    return same_data(known.loser.content, loser.content);
  };
  if (conflict.resolved || !members_.is_own(loser.dot) ||
      std::ranges::any_of(index_.conflicts_of(loser.folder, loser.path), has_its_bytes))
    return;
  conflict.dot = log_.next_dot();
  conflict.loser.dot = conflict.dot;
  log_.sign(conflict.loser);
  append(conflict);
}

// True if `loser` is an *old copy* (a file from a restored backup or a server image) whose bytes
// are or were those of a winning version of the path, so that it is not worth a conflict. Past
// versions that are losers themselves do not count, because two equal copies would end each other's
// conflicts.
bool Conflicts::has_known_bytes(const Record& loser, const Record& winner) const {
  if (!is_old_copy(loser)) return false;
  if (same_data(winner.content, loser.content) && !is_old_copy(winner)) return true;
  if (!winner.base.is_zero() && winner.base == loser.content.hash)
    return winner.cause != Cause::loss;
  const HistoryTable history(index_, loser.folder);
  return std::ranges::any_of(
      history.list(loser.path, false, "", kMaxRowsSearched), [&](const HistoryRow& row) {
        const Record& past = row.record;
        return same_data(past.content, loser.content) && past.dot != loser.dot &&
               !index_.conflict(past.folder, past.path, past.dot);
      });
}

// Returns the conflicts that can make one for `loser` needless. A log that several servers share
// has thousands of resolved ones, so only a few of those are read: the loser's own, and those of
// its writer's next versions first. To miss one can only cause a needless conflict.
std::vector<Conflict> Conflicts::related_to(const Record& loser) const {
  std::vector<Conflict> related = index_.open_conflicts_of(loser.folder, loser.path);
  std::ranges::move(
      index_.resolved_conflicts_of(loser.folder, loser.path, loser.dot, kMaxResolvedSearched),
      std::back_inserter(related));
  return related;
}

void Conflicts::open(const Record& loser, const Record& winner) {
  // A restored backup brings back files that were overwritten on purpose. Those are not listed.
  if (loser.folder == kClusterFolder || env_.is_expendable(loser) || was_overwritten_here(loser) ||
      RULE(known_old_bytes_are_not_listed, has_known_bytes(loser, winner)))
    return;
  Conflict conflict{.loser = loser, .winner = winner.dot, .detected = Hlc::at_ms(env_.now.wall_ms)};
  // The loser may arrive after its own successor, which may have lost as well.
  for (const Conflict& known : related_to(loser)) {
    if (is_twin(known.loser, loser)) return list_under_new_dot(std::move(conflict));
    if (known.loser.dot == loser.dot || overwrites(known.loser, loser)) return;
    if (is_old_copy(loser) && same_data(known.loser.content, loser.content)) return;
    // One entry is enough for the same bytes with other attributes.
    if (!known.resolved && origin_of(known.loser) == origin_of(loser) &&
        !overwrites(loser, known.loser))
      return;
  }
  log_.sign(conflict.loser);  // a new local version may not have been signed yet
  publish(std::move(conflict));
}

void Conflicts::resolve(Conflict conflict) {
  conflict.resolved = true;
  publish(std::move(conflict));
}

bool Conflicts::resolve(FolderId folder, const std::string& path, const Dot& loser) {
  const auto conflict = find_open(folder, path, loser);
  if (conflict) resolve(*conflict);
  return conflict.has_value();
}

void Conflicts::publish(Conflict conflict) {
  conflict.dot = log_.next_dot();
  append(conflict);
}

void Conflicts::append(const Conflict& conflict) {
  index_.put_conflict(conflict);
  log_.append({conflict, std::nullopt});
  env_.post(conflict.loser.folder, conflict.loser.path, ConflictChanged{conflict});
}

void Conflicts::write_again(const Conflict& conflict) {
  const auto known =
      index_.conflict(conflict.loser.folder, conflict.loser.path, conflict.loser.dot);
  if (known && is_twin(known->loser, conflict.loser)) return list_under_new_dot(conflict);
  if (!known || !known->resolved || conflict.resolved) publish(conflict);
}

void Conflicts::resolve_overwritten_by(const Record& version) {
  for (const Conflict& conflict : index_.open_conflicts_of(version.folder, version.path)) {
    if (!overwrites(version, conflict.loser)) continue;
    // An application has replaced the loser on purpose, so nothing is lost with it. If the bytes
    // are the same, the resolution is left to the writer's node: see the declaration.
    if (RULE(overwritten_conflict_is_resolved,
             version.content.hash != conflict.loser.content.hash || members_.is_own(version.dot)))
      resolve(conflict);
  }
}

// Only a version that is later than the loser counts. Otherwise two nodes that have written the
// same bytes, and have yet to hear of the winner, would resolve each other's conflicts. An old copy
// does not count, because open() would not list it if it lost in turn. Nor does a version that the
// node has written by itself, in the place of lost bytes.
void Conflicts::resolve_repeated_by_live(FolderId folder, const std::string& path) {
  const std::vector<Conflict> listed = index_.open_conflicts_of(folder, path);
  const auto entry = listed.empty() ? std::nullopt : index_.get(folder, path);
  if (!entry || !entry->live || entry->behind()) return;
  const Record& live = *entry->live;
  if (live.revision || live.cause == Cause::loss || is_old_copy(live) || !members_.is_own(live.dot))
    return;
  for (const Conflict& conflict : listed) {
    if (RULE(live_bytes_end_conflict,
             same_data(live.content, conflict.loser.content) && newer(live, conflict.loser)))
      resolve(conflict);
  }
}

void Conflicts::accept(const Conflict& conflict) {
  const Record& loser = conflict.loser;
  const auto known = index_.conflict(loser.folder, loser.path, loser.dot);
  const bool has_twin = known && is_twin(known->loser, loser);
  if (known && !newer(conflict, *known)) {
    if (has_twin) list_under_new_dot(conflict);
    return;
  }
  index_.put_conflict(conflict);
  if (has_twin) list_under_new_dot(*known);
  if (known && !has_twin && (known->resolved || !conflict.resolved)) return;
  env_.post(loser.folder, loser.path, ConflictChanged{conflict, !conflict.resolved});
  if (conflict.resolved) return;
  if (env_.is_expendable(loser)) return resolve(conflict);
  // The peer could not know that an application here has overwritten the loser on purpose.
  if (RULE(overwritten_loser_is_no_conflict, was_overwritten_here(loser))) return resolve(conflict);
  // The version that makes the conflict needless may have arrived before the conflict. For an old
  // copy, that is a version with the same bytes, which the peer did not know.
  const auto entry = index_.get(loser.folder, loser.path);
  if (RULE(known_old_bytes_are_resolved,
           entry && entry->live && has_known_bytes(loser, *entry->live)))
    return resolve(conflict);
  if (entry && entry->live) resolve_overwritten_by(*entry->live);
  resolve_overwritten_by(loser);
  for (const Conflict& other : related_to(loser)) {
    // The loser was overwritten on purpose by a version that has lost, too. Only that one stays
    // listed.
    if (RULE(loser_of_a_loser_is_no_conflict, overwrites(other.loser, loser)))
      resolve_overwritten_by(other.loser);
  }
  resolve_repeated_by_live(loser.folder, loser.path);
}

void Conflicts::remember_overwritten(const std::string& path, const Dot& version,
                                     const Hash128& bytes) {
  overwritten_.push_back({path, version, bytes});
  if (overwritten_.size() > kMaxOverwritten) overwritten_.pop_front();
}

bool Conflicts::knows_a_twin_of(const Record& version) const {
  const auto entry = index_.get(version.folder, version.path);
  if (entry && entry->live) {
    const Origin origin = origin_of(*entry->live);
    if (origin.dot == version.dot && !version.revision && origin.hlc != version.hlc) return true;
  }
  return std::ranges::any_of(overwritten_, [&](const auto& overwritten) {
    return overwritten.origin == version.dot && overwritten.bytes != version.content.hash;
  });
}

bool Conflicts::is_in_history(const Record& version) const {
  const auto row = HistoryTable(index_, version.folder).get(history_position(version));
  return row && same_data(row->record.content, version.content);
}

bool Conflicts::was_overwritten_here(const Record& version) const {
  const Dot origin = origin_of(version).dot;
  return std::ranges::any_of(overwritten_, [&](const Overwritten& each) {
    return each.origin == origin && each.bytes == version.content.hash && each.path == version.path;
  });
}

}  // namespace syncline::core
