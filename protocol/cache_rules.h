#pragma once
#include <memory>

#include "protocol/ignore.h"
#include "protocol/record.h"

namespace syncline {

// Says which paths of a folder are in a *cache*. They are replicated like all others, but get no
// old versions, conflicts or events, and do not count towards an alarm. The rules have the syntax
// of IgnoreRules. Immutable, cheap to copy, and thread-safe.
class CacheRules {
 public:
  CacheRules() = default;
  explicit CacheRules(std::string_view text);  // one rule in each line

  // Returns the rule that puts the path into a cache, or null. It lives as long as these rules.
  // Two kinds of path are never in a cache: an access rule, because it protects files, and the
  // cache's own directory, because a site fails if a rewind does not bring that back.
  const IgnoreRule* rule_for(std::string_view path, Kind kind) const;
  bool contains(std::string_view path, Kind kind) const { return rule_for(path, kind); }
  bool contains(const Record& version) const {
    return contains(version.path, version.content.kind);
  }

  std::span<const IgnoreRule> rules() const;
  std::string_view text() const { return rules_ ? rules_->text() : std::string_view(); }
  bool operator==(const CacheRules& other) const {
    return rules_ == other.rules_ || text() == other.text();
  }

 private:
  std::shared_ptr<const IgnoreRules> rules_;  // null without rules
};

}  // namespace syncline
