#include <fmt/format.h>

#include "cli/status/doctor/checks.h"
#include "cli/table.h"

namespace syncline {

// The barrier does not know to which site a request belongs, so its use proves nothing about one.
Diagnostics check_chunked_uploads(const StatusReply& status, const ChunkedUploadsReply& uploads) {
  Diagnostics found;
  for (const ChunkedUploads& folder : uploads.folders) {
    const std::string seen = fmt::format(
        "{} files in the folder {} were appended in chunks, such as {} (by {})",
        human_count(folder.files), folder.folder, folder.example, human_size(folder.chunk_bytes));
    if (status.barriers.total() > 0) {
      found.push_back({Diagnostic::Grade::ok,
                       "uploads",
                       seen + ", and requests use the barrier",
                       {"to test that this site's do: syncline lb check URL --barrier"}});
      continue;
    }
    found.push_back(
        {Diagnostic::Grade::note,
         "uploads",
         fmt::format("{}, but no request has used the barrier since Syncline started {} ago; if a "
                     "user is sent to another server, an upload can lose chunks",
                     seen, human_duration(status.uptime_seconds)),
         {"install the barrier for that site: see barrier.md in the manual"}});
  }
  return found;
}

}  // namespace syncline
