#include "cli/status/doctor/web_workers.h"

#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>

namespace syncline {
namespace {

// Returns the first number behind `key` in /proc/PID/status.
std::optional<std::uint32_t> status_number(const std::string& process, std::string_view key) {
  std::ifstream status(process + "/status");
  for (std::string line; std::getline(status, line);) {
    std::uint32_t number = 0;
    if (line.starts_with(key) && std::istringstream(line.substr(key.size())) >> number)
      return number;
  }
  return std::nullopt;
}

// Returns "" if the link cannot be read.
std::filesystem::path link_target(const std::string& link) {
  std::error_code error;
  return std::filesystem::read_symlink(link, error);
}

// Returns "" for any other program. The file may be php-fpm8.2, or "nginx (deleted)".
std::string web_program_of(const std::string& process) {
  const std::string file = link_target(process + "/exe").filename();
  for (const char* program : {"nginx", "apache2", "httpd", "php-fpm"})
    if (file.starts_with(program)) return program;
  return "";
}

// The 22nd field of /proc/PID/stat counts ticks since the boot. The 2nd may hold any bytes.
std::int64_t start_time_of(const std::string& process) {
  std::string text, skipped;
  std::getline(std::ifstream(process + "/stat"), text, '\0');
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  for (int field = 3; field < 22; ++field) fields >> skipped;
  std::int64_t ticks = 0;
  fields >> ticks;
  timespec uptime{};
  ::clock_gettime(CLOCK_BOOTTIME, &uptime);
  return std::time(nullptr) - uptime.tv_sec + ticks / ::sysconf(_SC_CLK_TCK);
}

}  // namespace

std::vector<WebWorker> find_web_workers() {
  std::vector<WebWorker> workers;
  const auto own_namespace = link_target("/proc/self/ns/pid");
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; it != end;
       it.increment(error)) {
    const std::string process = it->path();
    const auto uid = status_number(process, "Uid:"), parent_id = status_number(process, "PPid:");
    if (!uid || *uid == 0 || !parent_id) continue;
    if (link_target(process + "/ns/pid") != own_namespace) continue;  // in a container
    const std::string parent = "/proc/" + std::to_string(*parent_id);
    const std::string program = web_program_of(parent);
    if (!program.empty() && status_number(parent, "Uid:") == 0u)
      workers.push_back({program, *uid, start_time_of(process)});
  }
  return workers;
}

bool may_run_application(std::uint32_t uid) {
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; it != end;
       it.increment(error)) {
    const std::string process = it->path();
    if (link_target(process + "/exe").empty()) continue;  // it has ended
    const std::string program = web_program_of(process);
    if (program == "php-fpm" || (program != "nginx" && status_number(process, "Uid:") == uid))
      return true;
  }
  return false;
}

}  // namespace syncline
