#pragma once
#include <span>
#include <string>
#include <vector>

#include "protocol/error.h"
#include "protocol/ignore.h"

// Computes the changes of an ignore file. Comments and other lines stay as they are. So does the
// file's form, except that UTF-16 becomes UTF-8, and a lone CR becomes LF, because the new rules
// are written as UTF-8 with LF. Thread-safe.
namespace syncline {

struct IgnoreEdit {
  struct Change {
    IgnoreRule rule;      // with its line in the new file, or in the old one if it was removed
    bool is_made = true;  // false if the file had this rule already
  };
  std::string bytes;  // the new file
  std::vector<Change> changes;
  bool is_converted = false;  // the file's form has changed
};

// Appends the rules, but puts one above an old rule that would overrule it. `folder_path` is as for
// IgnoreRules::parse(). Fails with Error::invalid if one of them could have no effect, if the file
// would exceed a limit, or if it cannot be read whole.
Result<IgnoreEdit> with_rules_added(std::string_view bytes, std::span<const IgnoreRule> rules,
                                    std::string_view folder_path);

// Removes each line that has one of these rules, or the `line` of a rule without a text. Fails with
// Error::not_found if there is none, and with Error::invalid if the file cannot be read whole.
Result<IgnoreEdit> with_rules_removed(std::string_view bytes, std::span<const IgnoreRule> rules);

}  // namespace syncline
