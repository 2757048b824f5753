// The part of the Applier that deals with the missing parent directories of a new path.
#include "node/replica/applier/applier.h"
#include "node/replica/base/access_rules.h"
#include "protocol/former_directory.h"
#include "protocol/rule.h"

namespace syncline::core {

// Tells the job the parents' attributes, so that a private directory never exists with the default
// mode. The first attempt trusts the index, which costs one lookup. If a directory turns out to
// have vanished, the second may make it again, unless it had an access rule: the path then waits
// until the removal has been read, and the rule has come back.
void Applier::name_parents(const Task& task, ApplyRequest& request) const {
  const auto is_on_this_disk = [this](const std::string& rule) {
    return is_leaf_on_disk(folder_.peek(rule));
  };
  for (auto above = parent_path(request.path); !above.empty(); above = parent_path(above)) {
    if (disk_kind(folder_.peek(above)) == Kind::directory &&
        (!task.has_missed_parent ||
         RULE(vanished_directory_is_not_made_without_rule,
              !find_rule_in(folder_.index, folder_.id, above, is_on_this_disk).empty()))) {
      request.existing_parent = above;
      return;
    }
    const auto directory = folder_.peek(above).live.and_then(last_directory);
    if (RULE(made_parent_has_its_attributes, directory)) request.parents.emplace(above, *directory);
  }
}

void Applier::record_parents(const Task& task, const ApplyResult& result) {
  for (const auto& [parent, made] : result.made_parents) {
    const PathEntry entry = folder_.get(parent);
    // The index has a file where the job found nothing, so an application has deleted that file.
    // Publish the deletion here, because a read would now find the new directory instead.
    if (RULE(file_under_made_directory_was_removed, shows_version(entry) && is_leaf_on_disk(entry)))
      observer_.publisher.remove(parent, entry, {!folder_.scanned});
    folder_.paths.record_implicit_directory(parent, made);
  }
  // If this node wrote the version, no peer will send a version of its directory.
  if (!result.made_parents.empty() && task.target.dot.actor == folder_.env.options.actor)
    folder_.ledger.ensure_parents(folder_.id, task.target.path);
}

}  // namespace syncline::core
