#include "protocol/cache_rules.h"

#include "protocol/access_rule.h"

namespace syncline {

CacheRules::CacheRules(std::string_view text) {
  if (!text.empty()) rules_ = std::make_shared<const IgnoreRules>(IgnoreRules::parse(text));
}

const IgnoreRule* CacheRules::rule_for(std::string_view path, Kind kind) const {
  if (!rules_ || path == kRootPath || is_access_rule(path)) return nullptr;
  const bool is_directory = kind == Kind::directory;
  const IgnoreRules::Decision decision = rules_->decide(path, is_directory);
  return decision.ignored && !(is_directory && decision.matched == path) ? decision.rule : nullptr;
}

std::span<const IgnoreRule> CacheRules::rules() const {
  return rules_ ? rules_->rules() : std::span<const IgnoreRule>();
}

}  // namespace syncline
