#include "node/replica/tree/restore.h"

#include "protocol/control/control.h"

namespace syncline::core {

// Returns why nothing can be restored at `target`, or "". A restore may replace only the version
// that has won the conflict.
static std::string find_obstacle(const Index& index, const Record& loser,
                                 const std::string& target) {
  const auto kind_at = [&](std::string_view path) {
    const PathEntry entry = index.get(loser.folder, path).value_or(PathEntry{});
    return exists(entry) ? live_kind(entry) : disk_kind(entry);
  };
  const std::string other_path =
      "; choose another path: `syncline conflicts restore " + conflict_id(loser) + " --as PATH`";
  for (auto above = parent_of(target); !above.empty(); above = parent_of(above)) {
    if (kind_at(above) != Kind::deleted && kind_at(above) != Kind::directory)
      return above + " is not a directory" + other_path;
  }
  if (kind_at(target) == Kind::directory && index.has_live_child(loser.folder, target))
    return target + " is a directory with files in it" + other_path;
  if (kind_at(target) != Kind::deleted && target != loser.path)
    return target + " already exists; choose another path";
  return {};
}

Status restore_conflict(const Index& index, Ledger& ledger, Tree* tree, const Conflict& conflict,
                        const std::string& target, bool dry_run) {
  const Record& loser = conflict.loser;
  if (!is_canonical_path(target) || target == kRootPath)
    return fail(Error::Code::invalid, "not a path inside the folder: " + target);
  if (tree && tree->folder().policy.receive_only())
    return fail(Error::Code::refused,
                "this server is receive-only; restore the file on another server");
  if (tree && tree->folder().policy.ignores(target, loser.content.kind))
    return fail(Error::Code::refused, target + " is ignored by " + std::string(kIgnoreFile));
  if (std::string why = find_obstacle(index, loser, target); !why.empty())
    return fail(Error::Code::refused, std::move(why));
  if (dry_run) return {};

  const PathEntry entry = ledger.get(loser.folder, target);
  Draft draft(loser.folder, target, loser.content);
  draft.record.extensions = loser.extensions;
  // The restored version replaces what the administrator could see on this disk. A version that has
  // not been applied yet was not seen, and therefore becomes a conflict.
  if (entry.live && !entry.behind())
    draft.follow(*entry.live);
  else if (shows_version(entry))
    draft.follow(*entry.disk);
  if (entry.live) draft.date_after(entry.live->hlc);
  if (target == loser.path) draft.follow(loser);
  if (tree && loser.content.kind == Kind::file) tree->contents().kept.pin(loser.content.hash);
  ledger.write(std::move(draft), entry);
  ledger.ensure_parents(loser.folder, target);
  ledger.conflicts.resolve(loser.folder, loser.path, loser.dot);
  return {};
}

}  // namespace syncline::core
