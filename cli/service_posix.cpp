#include "cli/service.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "cli/process.h"

namespace syncline {
namespace {

// Must agree with scripts/packaging/synclined.service.
bool is_service_home(const std::string& home) {
  return (std::filesystem::path(home) / "").lexically_normal() == "/var/lib/syncline/";
}

}  // namespace

bool service_manages(const std::string& home) {
  std::error_code error;
  if (!is_service_home(home) || !std::filesystem::exists("/run/systemd/system", error))
    return false;
  const auto units = run_process({"systemctl", "list-unit-files", "synclined.service"});
  return units && units->output.find("synclined.service") != std::string::npos;
}

Status allow_service_hook(const std::string& home, bool has_hook) {
  constexpr const char* kSetting = "CapabilityBoundingSet=CAP_SETUID CAP_SETGID CAP_KILL";
  if (!is_service_home(home)) return {};
  const std::string directory = "/etc/systemd/system/synclined.service.d";
  const std::string path = directory + "/hook.conf", fresh = path + ".new";
  std::error_code ignored;
  if (!has_hook) {
    std::filesystem::remove(path, ignored);
    return {};
  }
  std::filesystem::create_directory(directory, ignored);
  std::ofstream file(fresh);
  file << "# Syncline rewrites this file. For your own settings: systemctl edit synclined\n";
  file << "[Service]\n" << kSetting << '\n' << std::flush;
  if (file && std::rename(fresh.c_str(), path.c_str()) == 0) return {};
  return fail(
      Error::Code::io,
      fmt::format("cannot write {}; add this with `systemctl edit synclined`: {}", path, kSetting));
}

Status start_service() {
  for (const char* verb : {"enable", "restart"}) {  // `enable` also reloads the drop-in
    const auto done = run_process({"systemctl", "--quiet", verb, "synclined.service"});
    if (!done) return std::unexpected(done.error());
    if (done->status != 0)
      return fail(Error::Code::io,
                  "Syncline is set up, but does not start; find the cause with `journalctl -u "
                  "synclined`, then run: systemctl restart synclined");
  }
  return {};
}

}  // namespace syncline
