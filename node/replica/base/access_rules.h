#pragma once
// Finds access rules (see protocol/access_rule.h) in the index.
#include <functional>

#include "node/replica/base/entries.h"
#include "protocol/access_rule.h"

namespace syncline::core {

// Gets the path of a rule that may or may not be in the index.
using RuleTest = std::function<bool(const std::string& rule)>;

// Returns the first rule in `directory` ("": the root) that passes the test, or "". Costs one
// lookup, and about five for a directory that has a web.config or was not asked about lately.
std::string find_rule_in(const Index& index, FolderId folder, std::string_view directory,
                         const RuleTest& test);
// Likewise for all rules that would apply to `path`, the innermost first.
std::string find_rule_above(const Index& index, FolderId folder, std::string_view path,
                            const RuleTest& test);

// True if both are directories, and fewer users may enter or list the second.
inline bool closes_directory(const Content& before, const Content& after) {
  return before.kind == Kind::directory && after.kind == Kind::directory &&
         (before.mode & ~after.mode & 0055) != 0;
}

// True if the live version of `rule` is a tombstone that only came about because the rule's
// directory was deleted, and no application has made that directory anew since. Such a rule still
// protects whatever is in the directory.
bool is_deleted_with_directory(const Index& index, FolderId folder, const PathEntry& rule);

}  // namespace syncline::core
