#include "cli/status/doctor/bug_report.h"

#include <fmt/format.h>
#include <uv.h>

#include <fstream>
#include <sstream>

#include "cli/ask.h"
#include "cli/folders/config.h"
#include "cli/process.h"
#include "cli/servers/members.h"
#include "cli/service.h"
#include "cli/status/status.h"
#include "protocol/control/hook_log.h"

namespace syncline {
namespace {

constexpr std::size_t kShortestSecret = 32;

std::string system_text() {
  uv_utsname_t name{};
  uv_os_uname(&name);
  std::string text = fmt::format("syncline " SYNCLINE_VERSION " on {} {} {}\n", +name.sysname,
                                 +name.release, +name.machine);
  std::ifstream release("/etc/os-release");
  for (std::string line; std::getline(release, line);)
    if (line.starts_with("PRETTY_NAME=")) text += printable(line) + '\n';
  return text;
}

// The log repeats what the hook has printed, which may be anything.
std::string without_hook_output(const std::string& line) {
  const std::size_t at = line.find(kHookOutputField);
  return at == line.npos ? line : line.substr(0, at + kHookOutputField.size()) + "[removed]";
}

std::string log_text(const std::string& home) {
  const auto log = service_manages(home) ? run_process({"journalctl", "--unit=synclined", "--quiet",
                                                        "--lines=300", "--output=short-iso"})
                                         : fail(Error::Code::not_found, "");
  if (!log) return "the log is not in the journal; please add its last lines yourself\n";
  std::string text;
  std::istringstream lines(log->output);
  for (std::string line; std::getline(lines, line);)
    text += printable(without_hook_output(line)) + '\n';
  return text;
}

// Nothing above should hold a key or a token. This also catches one that is a file's name.
std::string without_long_words(const std::string& text) {
  constexpr const char* kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-+";
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find_first_not_of(kLetters, at), text.size());
    out += end - at < kShortestSecret ? text.substr(at, end - at) : "[removed]";
    out += text.substr(end, 1);
    at = end + 1;
  }
  return out;
}

template <class Request, class Render, class... Options>
std::string answer_text(const std::string& home, const Request& request, Render render,
                        Options... options) {
  const auto reply = ask(home, request);
  return reply ? render(*reply, options...) : printable(reply.error().message) + '\n';
}

}  // namespace

std::string bug_report(const std::string& home, const Diagnostics& diagnostics) {
  std::string text =
      "This report contains no keys, tokens or file contents. It does name servers, addresses,\n"
      "users and some files, so read it before you send it.\n";
  const auto add = [&text](const char* title, const std::string& body) {
    text += fmt::format("\n## {}\n{}", title, body);
  };
  ConfigRequest settings;
  settings.action = ConfigRequest::Action::list;
  add("System", system_text());
  add("Checks", render(diagnostics));
  add("Status", answer_text(home, StatusRequest{}, render_status, /*verbose=*/true));
  add("Members", answer_text(home, MembersRequest{}, render_members));
  add("Settings", answer_text(home, settings, render_config, settings.action));
  add("Log", log_text(home));
  return without_long_words(text);
}

}  // namespace syncline
