#include "node/home/ignore_editor.h"

#include <fmt/format.h>

#include "protocol/ignore_edit.h"
#include "protocol/limits.h"
#include "storage/folder/ignore_file.h"

namespace syncline {

Result<EditedRules> edit_ignore_rules(FileSystem& fs, const std::string& folder_path,
                                      const IgnoreEditRequest& request) {
  std::vector<IgnoreRule> rules;
  for (const IgnoreLine& rule : request.rules) rules.push_back({rule.line, rule.text});
  const std::string own_path = folder_path_for_rules(fs, folder_path);
  IgnoreEdit edit;
  const Status written = edit_ignore_file(fs, [&](const std::string& bytes) {
    const auto computed = request.action == IgnoreEditRequest::Action::add
                              ? with_rules_added(bytes, rules, own_path)
                              : with_rules_removed(bytes, rules);
    return computed.transform([&](const IgnoreEdit& result) { return (edit = result).bytes; });
  });
  if (!written)
    return fail(written.error().code, fmt::format("{}/{} was not changed: {}", folder_path,
                                                  kIgnoreFile, written.error().message));
  IgnoreEditReply reply{.folder = {}, .path = folder_path, .converted = edit.is_converted};
  for (const auto& [rule, is_made] : edit.changes) {
    // Only a file that repeats one rule beyond the limit has more changes.
    if (reply.rules.size() < limits::ignore_rules)
      reply.rules.push_back({rule.line, rule.text, is_made});
  }
  return EditedRules{std::move(reply), IgnoreRules::parse(edit.bytes, own_path)};
}

}  // namespace syncline
