#include "cli/status/doctor/checks.h"

namespace syncline {

Diagnostics check_watches(const StatusReply&) { return {}; }

std::optional<Diagnostic> check_symlinks(const std::string&) { return std::nullopt; }

Diagnostics check_parents(const std::string&) { return {}; }

Diagnostic check_site_user(const std::string& folder, const std::string&) {
  return {Diagnostic::Grade::note,
          "site's user",
          "not examined on Windows",
          {"the application pool needs (M) in: icacls \"" + folder + '"'}};
}

Diagnostic check_web_server(std::optional<std::uint16_t>, const std::vector<std::string>&) {
  return {Diagnostic::Grade::note,
          "web server",
          "not examined on Windows",
          {"syncline lb check http://BALANCER/uploads/"}};
}

}  // namespace syncline
