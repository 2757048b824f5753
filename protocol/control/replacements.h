#pragma once
#include <string>

#include "protocol/control/preview.h"
#include "protocol/text/text.h"

namespace syncline {

// Returns a line for each of the group's first paths.
inline std::string first_paths_text(const PreviewGroup& group) {
  constexpr std::size_t kShownPaths = 20;
  std::string text;
  for (std::size_t i = 0; i < group.paths.size() && i < kShownPaths; ++i)
    text += "  " + printable(group.paths[i]) + '\n';
  if (group.files > kShownPaths) text += "  ... (--dry-run --json lists more)\n";
  return text;
}

// Returns lines that show what the first sync would replace or may bring back on the other servers,
// or "" if there is nothing. `join` and `folder add` go on after them only if that is confirmed.
inline std::string replacements_text(const PreviewReply& preview) {
  std::string text;
  if (preview.newer.files > 0)
    text += "This server has " + counted(preview.newer.files, "file") +
            " that would replace the version on all other servers, or undo its deletion:\n" +
            first_paths_text(preview.newer);
  if (preview.maybe_deleted.files > 0)
    text += "This server has " + counted(preview.maybe_deleted.files, "old file") +
            " that the cluster may have deleted more than 30 days ago:\n" +
            first_paths_text(preview.maybe_deleted);
  if (text.empty()) return text;
  return text +
         "To keep the cluster's versions, first move these files out of this server's folder.\n";
}

}  // namespace syncline
