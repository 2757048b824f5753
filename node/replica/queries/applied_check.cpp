#include "node/replica/queries/applied_check.h"

#include "node/replica/queries/private_obstacle.h"
#include "protocol/subtree.h"
#include "storage/index/codec.h"

namespace syncline::core {

constexpr std::size_t kPendingPathsPerRead = 16, kPendingReadsPerCheck = 64;

std::string listable_directory(std::string directory) {
  while (directory.size() >= kPathHeadBytes) directory.resize(parent_path(directory).size());
  return directory;
}

AppliedCheck::AppliedCheck(const Env& env, const std::string& directory, VersionVector vector)
    : directory_(listable_directory(directory)),
      vector_(std::move(vector)),
      upto_(env.last_change),
      cursor_(directory_) {}

// True if the check has to wait for the path. A later version that has a running task is left to
// the tickets of OutstandingChanges, because a file that is rewritten all the time always has one.
bool AppliedCheck::blocks(const Tree& tree, const std::string& path) {
  const FolderScope& folder = tree.folder();
  const PathEntry entry = folder.get(path);
  if (!entry.pending()) return false;
  const auto is_covered = [&](const auto& seen) { return vector_.get(seen.actor) >= seen.seq; };
  const bool is_successor = std::ranges::any_of(entry.live->context.entries(), is_covered) &&
                            (folder.problems.is_stuck(path) || !tree.has_task(path));
  if (!is_covered(entry.live->dot) && !is_successor) return false;
  // The version arrives once the directory is open, so its writer must not be told to give it up.
  // As with ignored files, a deleted path that stays is no difference, but a missing file is.
  if (!folder.problems.private_directory_at(path).empty() ||
      removes_private_directory(folder.problems, path, entry)) {
    differences_.held |= exists(entry);
    return false;
  }
  const bool is_unsupported = folder.problems.is_unsupported(path);
  const bool is_unavailable = tree.is_with_absent_member(path);
  differences_.unsupported |= is_unsupported;
  differences_.unavailable |= is_unavailable;
  return !is_unsupported && !is_unavailable;
}

// A path behind the cursor can become pending while the pass waits, as when a hold ends. So only a
// pass that has not waited counts.
bool AppliedCheck::has_passed_pending_paths(const Tree& tree) {
  const FolderScope& folder = tree.folder();
  for (std::size_t reads = 0; reads < kPendingReadsPerCheck; ++reads) {
    const auto page = folder.index.pending(folder.id, cursor_, kPendingPathsPerRead);
    bool is_at_end = page.size() < kPendingPathsPerRead;
    for (const std::string& path : page) {
      if (!is_below(path, directory_)) {
        is_at_end = true;
        break;
      }
      if (blocks(tree, path)) {
        has_waited_ = true;
        return false;
      }
      cursor_ = path;
    }
    if (!is_at_end) continue;
    cursor_ = directory_;
    if (!std::exchange(has_waited_, false)) return true;
    differences_ = {};
  }
  return false;
}

bool AppliedCheck::has_held_path(const Tree& tree) const {
  const FolderScope& folder = tree.folder();
  const Held own = directory_.empty() ? Held::no : folder.peek(directory_).held;
  if (own == Held::unapplied || own == Held::unpublished) return true;
  const auto next = folder.index.held(folder.id, directory_, 1);
  if (!next.empty() && is_below(next.front(), directory_)) return true;
  std::vector<ProblemView> blocked;
  tree.blocked().append_to(blocked);
  return std::ranges::any_of(blocked, [this](const ProblemView& problem) {
    return is_at_or_below(problem.path, directory_) || is_below(directory_, problem.path);
  });
}

// A node treats another file system in its folder as an ignored directory. Unlike a rule, that
// holds on this server alone, so the others go on writing there.
bool AppliedCheck::has_file_behind_mount(const FolderScope& folder) const {
  if (!folder.policy.rules) return false;
  const auto is_missing = [](const std::string&, const PathEntry& entry) {
    return exists(entry) && entry.behind();
  };
  return std::ranges::any_of(folder.policy.rules->left_out(), [&](const std::string& mount) {
    if (is_below(mount, directory_)) return any_below(folder.index, folder.id, mount, is_missing);
    return is_at_or_below(directory_, mount) &&
           any_below(folder.index, folder.id, directory_, is_missing);
  });
}

static bool awaits_change(Tree& tree, const std::string& directory, ChangeTicket upto) {
  const FolderScope& folder = tree.folder();
  return !removes_private_directory(folder.problems, directory, folder.get(directory)) &&
         tree.changes().has_unapplied(directory, upto);
}

std::optional<AppliedCheck::Differences> AppliedCheck::advance(Tree& tree) {
  if (!tree.has_current_rules()) return std::nullopt;
  if (directory_.empty()) {
    if (tree.changes().unapplied(ClientRole::uploader, upto_).kind != Obstacle::Kind::none)
      return std::nullopt;
  } else if (!tree.folder().problems.private_directory_at(directory_).empty()) {
    return Differences{.held = true};
  } else if (tree.folder().problems.is_unsupported(directory_)) {
    return Differences{.unsupported = true};
  } else if (awaits_change(tree, directory_, upto_) || blocks(tree, directory_)) {
    return std::nullopt;
  }
  if (!has_passed_pending_paths(tree)) return std::nullopt;
  differences_.held |= has_held_path(tree) || has_file_behind_mount(tree.folder());
  return std::exchange(differences_, {});
}

}  // namespace syncline::core
