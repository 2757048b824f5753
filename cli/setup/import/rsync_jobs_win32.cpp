#include <algorithm>
#include <cctype>
#include <cstdlib>

#include "cli/setup/import/import.h"
#include "cli/setup/import/rsync_jobs.h"
#include "protocol/text/ascii.h"

namespace syncline {

// A scheduled task usually calls a batch file and names no folder. So every task that mentions
// rsync is reported.
std::vector<std::string> find_rsync_jobs(const std::string&, const std::filesystem::path&) {
  namespace fs = std::filesystem;
  const char* windows = std::getenv("SystemRoot");
  std::vector<std::string> jobs;
  if (!windows) return jobs;
  std::error_code error;
  for (fs::directory_iterator it(fs::path(windows) / "System32/Tasks", error), end; it != end;
       it.increment(error)) {
    std::string text = ascii_lower(read_import_file(it->path().string()).value_or(""));
    std::erase(text, '\0');  // the file is XML in UTF-16
    if (text.find("rsync") != text.npos && text.find("<enabled>false") == text.npos)
      jobs.push_back("a scheduled task runs rsync: " + it->path().filename().string());
  }
  return jobs;
}

}  // namespace syncline
