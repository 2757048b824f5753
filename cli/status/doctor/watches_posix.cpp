#include <fmt/format.h>

#include <algorithm>
#include <fstream>

#include "cli/status/doctor/checks.h"
#include "cli/table.h"

namespace syncline {

Diagnostics check_watches(const StatusReply& s) {
  using enum Diagnostic::Grade;
  std::uint64_t limit = 0, of_namespace = 0, directories = 0;
  if (!(std::ifstream("/proc/sys/fs/inotify/max_user_watches") >> limit)) return {};
  std::string setting = "fs.inotify.max_user_watches";
  if (std::ifstream("/proc/sys/user/max_inotify_watches") >> of_namespace && of_namespace < limit) {
    limit = of_namespace;
    setting = "user.max_inotify_watches";
  }
  for (const FolderStatus& folder : s.folders) directories += folder.directories;
  // Other programs of the node's user take their watches from the same limit.
  const bool ran_out =
      std::ranges::count(s.problems, ProblemKind::watch_limit, &ProblemStatus::kind) > 0;
  Diagnostic diagnostic{
      ok, "inotify",
      fmt::format("{} of {} watches needed", human_count(directories), human_count(limit))};
  if (directories > limit / 5 * 4) diagnostic.grade = note;
  if (directories > limit || ran_out) {
    diagnostic.grade = bad;
    diagnostic.text += "; the limit is reached, so changes are noticed late";
  }
  if (diagnostic.grade != ok) {
    diagnostic.cures = {fmt::format("echo {}={} >> {file} && sysctl -p {file}", setting,
                                    2 * std::max(limit, directories),
                                    fmt::arg("file", "/etc/sysctl.d/90-syncline-watches.conf"))};
  }
  return {diagnostic};
}

}  // namespace syncline
