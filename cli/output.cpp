#include "cli/output.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <iostream>

#include "cli/system.h"
#include "cli/table.h"
#include "protocol/limits.h"
#include "protocol/text/local_time.h"

namespace syncline {

int failed(const Error& error) {
  // An error may name the time to try next, so that is exact.
  fmt::print(stderr, "syncline: {}{}\n", printable(error.message),
             error.time_ms == 0 ? "" : ' ' + exact_local_time({error.time_ms}));
  return error.code == Error::Code::timed_out ? kTimedOut : kFailed;
}

int usage_error(std::string_view what) {
  fmt::print(stderr, "syncline: {}; see --help\n", printable(what));
  return kUsageError;
}

int exit_status(const Status& status) { return status ? kDone : failed(status.error()); }

bool print(std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
         std::fflush(stdout) == 0;
}

int tell(const Context& context, const ControlReply& reply, std::string_view text) {
  return print(context.json ? json_text(reply) + "\n" : std::string(text)) ? kDone : kFailed;
}

Status confirm(const std::string& question) {
  std::FILE* const terminal = stream_for_questions();
  if (!terminal)
    return fail(Error::Code::refused,
                "nothing was changed, because there is no terminal to ask for a confirmation; to "
                "go ahead, add --yes");
  std::fflush(stdout);
  std::fputs((question + " [y/N] ").c_str(), terminal);
  std::fflush(terminal);
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return {};
  return fail(Error::Code::refused, "nothing was changed; answer y to confirm, or add --yes");
}

std::string name_line(const char* head, const std::vector<std::string>& names) {
  return names.empty()
             ? std::string()
             : fmt::format("{}: {}\n", head, printable(fmt::format("{}", fmt::join(names, ", "))));
}

std::string cut_list_line(std::size_t listed, std::uint64_t total) {
  if (total > listed) return fmt::format("and {} more\n", human_count(total - listed));
  if (total != 0 || listed < limits::status_held) return "";
  return fmt::format("only the first {} are listed; there may be more\n", human_count(listed));
}

std::string order_line(const std::vector<std::string>& absent) {
  if (absent.empty()) return "sent to all servers\n";
  return printable(
             fmt::format("sent; {} will apply it after reconnecting", fmt::join(absent, ", "))) +
         '\n';
}

}  // namespace syncline
