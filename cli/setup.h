#pragma once
#include <string>

#include "cli/options.h"

// The commands that bring a folder into a cluster. They block, and warn on standard error.
namespace syncline {

// Returns the line to paste on a new server. It keeps the token out of the list of processes.
std::string join_command(const std::string& token, const std::string& folder);

// Carries out `init` or `join`: has synclined make the home, starts the service if there is one,
// and prints what to do next. Returns the exit status, or an error that is not printed yet.
Result<int> set_up_node(const Command& command, const SetUpNode& setup);

// Carries out `folder add`. Restarts the service if its sandbox has to be widened.
Result<FolderReply> add_folder_to_node(const std::string& home, const FolderAddRequest& request);

// Names the rsync jobs that touch this absolute folder.
void warn_of_rsync_jobs(const std::string& folder);

// Carries out `folder add --dry-run`, which never restarts the service.
Result<PreviewReply> preview_folder_on_node(const std::string& home,
                                            const FolderAddRequest& request);

// Checks config.toml, fits the service's sandbox to it, and restarts the service. Returns the exit
// status.
Result<int> restart_node(const std::string& home);

}  // namespace syncline
