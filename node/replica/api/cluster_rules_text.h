#pragma once
#include <string>
#include <string_view>

#include "protocol/ids.h"
#include "protocol/ignore.h"

// How the core hands the cluster's ignore rules to a send-only folder, which does not get the file
// that has them. See core::ClusterRules and IgnoreFollower.
namespace syncline {

// The name for Index::meta() of the text that is appended to the folder's own ignore file. The text
// is empty, or begins with kClusterRulesHeading.
inline std::string cluster_rules_key(FolderId folder) {
  return "cluster rules/" + std::to_string(folder);
}
// The same for the whole text of the rules that are in force, which RulesText splits.
inline std::string rules_in_force_key(FolderId folder) { return "rules/" + std::to_string(folder); }
inline constexpr std::string_view kClusterRulesHeading =
    "\n# -- Syncline appends the cluster's rules to a send-only folder's here --";

// Returns that text for the cluster's rules. It leaves out all other lines, above all a "!", which
// would clear the folder's own rules.
inline std::string cluster_rules_text(const IgnoreRules& rules) {
  std::string text(rules.empty() ? "" : kClusterRulesHeading);
  for (const IgnoreRule& rule : rules.rules()) text.append("\n").append(rule.text);
  return text;
}

// The two parts of the text of a folder's rules. They refer to that text.
struct RulesText {
  explicit RulesText(std::string_view text)
      : own(text.substr(0, text.find(kClusterRulesHeading))), of_cluster(text.substr(own.size())) {}

  // True if this is `earlier`, or if it lacks the end of one part or of both.
  bool is_beginning_of(const RulesText& earlier) const {
    return earlier.own.starts_with(own) && earlier.of_cluster.starts_with(of_cluster);
  }

  std::string_view own, of_cluster;
};

}  // namespace syncline
