#include "cli/setup/setup.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/setup/import/rsync_jobs.h"
#include "cli/system.h"
#include "cli/table.h"

namespace syncline {
namespace {

constexpr std::chrono::seconds kFirstSyncTimeout{15};  // a large folder goes on in the background

}  // namespace

std::string preview_lines(const PreviewGroup& group, std::string_view outcome,
                          std::size_t examples) {
  if (group.files == 0) return "";
  std::string text = fmt::format("{} file{} ({}) {}\n", human_count(group.files),
                                 group.files == 1 ? "" : "s", human_size(group.bytes), outcome);
  examples = std::min(examples, group.paths.size());
  for (std::size_t i = 0; i < examples; ++i) text += "  " + printable(group.paths[i]) + "\n";
  return examples > 0 && examples < group.files ? text + "  ... (--dry-run --json lists more)\n"
                                                : text;
}

std::string join_command(const std::string& token, const std::string& folder) {
  return with_secret_input("syncline join - " + shell_word(printable(folder)), printable(token));
}

std::string folder_add_lines(const std::vector<FolderPlace>& folders, std::string_view options) {
  std::string lines;
  for (const FolderPlace& folder : folders) {
    lines += folder.name.empty() ? "  ... and more, which `syncline status` lists\n"
                                 : fmt::format("  {}{}\n", folder_add_command(folder), options);
  }
  return lines;
}

void warn_of_rsync_jobs(const std::string& folder) {
  std::fflush(stdout);
  const auto jobs = find_rsync_jobs(folder);
  for (const std::string& job : jobs) fmt::print(stderr, "! {}\n", printable(job));
  if (!jobs.empty())
    fmt::print(
        stderr,
        "  With --delete, such a job can delete new uploads on all servers. If you have not\n"
        "  done so yet, disable it or make it harmless, as the manual's tutorial shows.\n");
}

Result<StatusReply> await_first_sync(const std::string& home, ProgressDisplay* progress) {
  const auto until = std::chrono::steady_clock::now() + kFirstSyncTimeout;
  for (;;) {
    auto status = ask(home, StatusRequest{});
    if (status && status->state == NodeState::stopped)
      return fail(Error::Code::refused, "Syncline is running, but not syncing: " + status->reason +
                                            "; see: syncline doctor");
    if (!status || status->ready || std::chrono::steady_clock::now() > until) return status;
    const std::uint64_t files = status->totals.files;
    const std::uint64_t missing = std::min(files, status->totals.pending);
    if (progress) progress->count(files - missing, missing > 0 ? files : 0);
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

std::string render_preview(const PreviewReply& preview) {
  const std::string lines =
      preview_lines(preview.equal, "would stay: identical here and in the cluster", 0) +
      preview_lines(preview.incoming, "would be copied from the cluster") +
      preview_lines(preview.added, "would be copied to all servers: only here") +
      preview_lines(preview.maybe_deleted,
                    "would be copied to all servers: only here, but perhaps deleted long ago") +
      preview_lines(preview.newer, "would replace the cluster's version: newer here") +
      preview_lines(preview.older, "would be replaced: older here") +
      preview_lines(preview.deleted, "would be removed: deleted in the cluster") +
      preview_lines(preview.held, "would stay different, because of the folder's mode");
  const bool loses = preview.newer.files + preview.older.files + preview.deleted.files > 0;
  return (lines.empty() ? "There are no files to sync.\n" : lines) +
         (loses ? "If a replaced version has different content, it is kept as a conflict.\n" : "") +
         "This was a dry run. Nothing was changed.\n";
}

}  // namespace syncline
