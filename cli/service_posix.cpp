#include "cli/service.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "cli/process.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

constexpr const char* kDropIn = "/etc/systemd/system/synclined.service.d/folder.conf";

// The next three functions must agree with scripts/packaging/synclined.service.
bool is_service_home(const std::string& home) {
  return (std::filesystem::path(home) / "").lexically_normal() == "/var/lib/syncline/";
}
bool unit_may_write(const std::string& folder) {
  return (folder + '/').starts_with("/srv/") || (folder + '/').starts_with("/var/www/");
}
bool unit_hides(const std::string& folder) {
  return folder.starts_with("/tmp/") || folder.starts_with("/var/tmp/");
}

// Quoted as systemd.syntax(7) says. The '-' lets the node start, and say so, if the folder is
// missing.
std::string read_write_setting(const std::string& folder) {
  std::string setting = "ReadWritePaths=\"-";
  for (const char c : printable(folder)) {
    if (c == '"' || c == '\\') setting += '\\';
    if (c == '%') setting += '%';
    setting += c;
  }
  return setting + "\"\n" + (unit_hides(folder) ? "PrivateTmp=no\n" : "");
}

}  // namespace

bool service_manages(const std::string& home) {
  std::error_code error;
  if (!is_service_home(home) || !std::filesystem::exists("/run/systemd/system", error))
    return false;
  const auto units = run_process({"systemctl", "list-unit-files", "synclined.service"});
  return units && units->output.find("synclined.service") != std::string::npos;
}

Status allow_service_folders(const std::string& home, const std::vector<std::string>& folders) {
  std::error_code ignored;
  if (!is_service_home(home) || !std::filesystem::exists("/etc/systemd/system", ignored)) return {};
  std::string settings;
  for (const std::string& folder : folders)
    if (!unit_may_write(folder)) settings += read_write_setting(folder);
  if (settings.empty()) {
    std::filesystem::remove(kDropIn, ignored);
    return {};
  }
  std::filesystem::create_directory(std::filesystem::path(kDropIn).parent_path(), ignored);
  const std::string fresh = std::string(kDropIn) + ".new";
  std::ofstream file(fresh);
  file << "# Syncline rewrites this file. For your own settings: systemctl edit synclined\n";
  file << "[Service]\n" << settings << std::flush;
  if (file && std::rename(fresh.c_str(), kDropIn) == 0) return {};
  return fail(Error::Code::io,
              fmt::format("cannot write {}; add the folder to the service's ReadWritePaths= with: "
                          "systemctl edit synclined",
                          kDropIn));
}

bool is_sandbox_refusal(const std::string& folder, const Error& refusal) {
  if (refusal.code == Error::Code::unsupported) return !unit_may_write(folder);
  return refusal.code == Error::Code::not_found && unit_hides(folder);
}

Status start_service() {
  for (const char* verb : {"enable", "restart"}) {  // `enable` also reloads the drop-in
    const auto done = run_process({"systemctl", "--quiet", verb, "synclined.service"});
    if (!done) return tl::unexpected(done.error());
    if (done->status != 0)
      return fail(Error::Code::io,
                  "the node is set up, but does not start; see why with `journalctl -u synclined`, "
                  "then run: systemctl restart synclined");
  }
  return {};
}

}  // namespace syncline
