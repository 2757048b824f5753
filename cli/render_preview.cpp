#include <fmt/format.h>

#include <algorithm>

#include "cli/render.h"

namespace syncline {

static std::string preview_lines(const PreviewGroup& group, std::string_view outcome,
                                 std::size_t examples = 5) {
  if (group.files == 0) return "";
  std::string text = fmt::format("{} file{} ({}) {}\n", human_count(group.files),
                                 group.files == 1 ? "" : "s", human_size(group.bytes), outcome);
  examples = std::min(examples, group.paths.size());
  for (std::size_t i = 0; i < examples; ++i) text += "  " + printable(group.paths[i]) + "\n";
  return examples > 0 && examples < group.files ? text + "  ... (--json lists more)\n" : text;
}

std::string render(const PreviewReply& preview) {
  const std::string lines =
      preview_lines(preview.equal, "would stay: equal here and in the cluster", 0) +
      preview_lines(preview.incoming, "would come from the cluster") +
      preview_lines(preview.added, "would go to all servers: only here") +
      preview_lines(preview.newer, "would replace the cluster's version: newer here") +
      preview_lines(preview.older, "would be replaced: older here") +
      preview_lines(preview.deleted, "would be removed: deleted in the cluster") +
      preview_lines(preview.held, "would stay different, because of the folder's mode");
  const bool loses = preview.newer.files + preview.older.files + preview.deleted.files > 0;
  return (lines.empty() ? "There are no files to sync.\n" : lines) +
         (loses ? "A version that loses is kept as a conflict, if its bytes differ.\n" : "") +
         "This was a dry run, by sizes and times. Nothing was changed.\n";
}

}  // namespace syncline
