#pragma once
#include <string>

#include "protocol/control/preview.h"
#include "protocol/text/text.h"

namespace syncline {

// Returns lines that show what the first sync would replace on the other servers, or "" if it would
// replace nothing there. `join` and `folder add` go on after them only if that is confirmed.
inline std::string replacements_text(const PreviewReply& preview) {
  constexpr std::size_t kShownPaths = 20;
  const PreviewGroup& newer = preview.newer;
  if (newer.files == 0) return {};
  std::string text =
      "This server has " + counted(newer.files, "file") +
      " that would replace the version on all other servers, or undo its deletion:\n";
  for (std::size_t i = 0; i < newer.paths.size() && i < kShownPaths; ++i)
    text += "  " + printable(newer.paths[i]) + '\n';
  if (newer.files > kShownPaths) text += "  ... (--dry-run --json lists more)\n";
  return text +
         "To keep the cluster's versions, first move these files out of this server's folder.\n";
}

}  // namespace syncline
