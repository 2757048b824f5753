#pragma once
#include <string>
#include <vector>

#include "cli/setup/import/import.h"

// Turns the values of `import --client` into lines, each with the shell that would run it.
namespace syncline {

// A batch file gives lines for cmd.exe, and a crontab lines for sh. "-" is a crontab on standard
// input. Any other value is itself a line, for this system's shell. Fails if a file cannot be read,
// is of neither kind, or has no rsync command.
Result<std::vector<ClientLine>> client_lines(const std::vector<std::string>& values);

// True for /etc/crontab, and for a file in cron.d or among the users' crontabs.
bool is_in_cron_directory(const std::string& path);

}  // namespace syncline
