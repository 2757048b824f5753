#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "node/home/service_access.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

// These two must agree with scripts/packaging/synclined.service.
constexpr std::string_view kServiceHome = "/var/lib/syncline";
constexpr std::string_view kServiceWritable[] = {"/srv/", "/var/www/"};
constexpr std::string_view kSystemDirectories[] = {"/usr/", "/etc/", "/boot/"};
constexpr const char* kDropIn = "/etc/systemd/system/synclined.service.d/folder.conf";

// Quoted as systemd.syntax(7) says. The '-' lets the node start, and say so, if the folder is
// missing.
std::string read_write_setting(const std::string& folder) {
  std::string setting = "ReadWritePaths=\"-";
  for (const char c : printable(folder)) {
    if (c == '"' || c == '\\') setting += '\\';
    if (c == '%') setting += '%';
    setting += c;
  }
  const bool temporary = folder.starts_with("/tmp/") || folder.starts_with("/var/tmp/");
  return setting + '"' + (temporary ? "\nPrivateTmp=no" : "");
}

}  // namespace

std::string grant_service_access(const std::string& home, const std::string& folder) {
  const auto holds_folder = [&](std::string_view above) {
    return (folder + '/').starts_with(above);
  };
  if (std::ranges::any_of(kServiceWritable, holds_folder)) return "";
  const std::string setting = read_write_setting(folder);
  if (home == kServiceHome) {
    std::error_code ignored;
    std::filesystem::create_directory(std::filesystem::path(kDropIn).parent_path(), ignored);
    if (std::ofstream(kDropIn) << "[Service]\n" << setting << std::endl)
      return fmt::format(
          "wrote {} with {}; before you start the service, run: systemctl daemon-reload", kDropIn,
          setting);
  } else if (std::ranges::none_of(kSystemDirectories, holds_folder)) {
    return "";
  }
  return fmt::format(
      "this folder is read-only for the systemd service; run `systemctl edit synclined` and add "
      "under [Service]: {}",
      setting);
}

}  // namespace syncline
