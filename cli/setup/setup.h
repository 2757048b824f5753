#pragma once
#include <string>

#include "cli/progress.h"
#include "protocol/control/control.h"

// What the commands share that bring a folder into a cluster.

namespace syncline {

// Returns the line to paste on a new server. It keeps the token out of the list of processes.
std::string join_command(const std::string& token, const std::string& folder);

// Returns an indented `folder add` command for each folder. `options` is appended to each.
std::string folder_add_lines(const std::vector<FolderPlace>& folders,
                             std::string_view options = "");

// Names the rsync jobs that touch this absolute folder, on standard error.
void warn_of_rsync_jobs(const std::string& folder);

// Blocks until the node is ready, for at most 15 s. Returns its latest status. Counts the files
// that are on this server in `progress`, if that is given.
Result<StatusReply> await_first_sync(const std::string& home, ProgressDisplay* progress = nullptr);

// Returns "N files (SIZE) OUTCOME" and the first paths, or "" for an empty group.
std::string preview_lines(const PreviewGroup& group, std::string_view outcome,
                          std::size_t examples = 5);

// Returns the text of a dry run.
std::string render_preview(const PreviewReply& preview);

}  // namespace syncline
