#include "cli/status/doctor/checks.h"

namespace syncline {

Findings check_watches(const StatusReply&) { return {}; }

Finding check_site_user(const std::string& folder, const std::string&) {
  return {Finding::Grade::note,
          "site's user",
          "not examined on Windows",
          {"the application pool needs (M) in: icacls \"" + folder + '"'}};
}

Finding check_web_server(std::optional<std::uint16_t>) {
  return {Finding::Grade::note,
          "web server",
          "not examined on Windows",
          {"syncline lb check http://BALANCER/uploads/"}};
}

}  // namespace syncline
