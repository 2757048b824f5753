#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <cstdio>
#include <thread>
#include <utility>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/parse_time.h"
#include "protocol/limits.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

constexpr std::uint64_t kFollowTimeoutMs = 10'000;
constexpr std::chrono::milliseconds kReconnectPause{500};

struct ShowEvents {
  std::optional<std::uint64_t> since;  // a cursor
  WallTime not_before;
  bool follow = false;
};

std::string event_line(const NodeEvent& e) {
  std::string line = fmt::format("{}  {}  {:<8}", e.cursor, exact_local_time(e.time), e.type);
  for (const std::string& part :
       {e.server, e.path.empty() ? e.folder : e.folder + "/" + e.path, e.text})
    if (!part.empty()) line += "  " + part;
  return printable(line);
}

// Prints events, one a line. With `follow` it outlasts restarts of the node, and returns only if
// the output is closed or the cursor is refused.
Status show_events(const std::string& home, const ShowEvents& show, bool json) {
  EventsRequest request{.since = show.follow ? show.since : show.since.value_or(0)};
  for (bool connected = false, warned = false;;) {
    const auto reply = ask(home, request);
    if (!reply) {
      if (!show.follow || !connected || reply.error().code == Error::Code::invalid)
        return std::unexpected(reply.error());
      if (!std::exchange(warned, true))
        fmt::print(stderr, "syncline: waiting for Syncline to answer\n");
      std::this_thread::sleep_for(kReconnectPause);
      continue;
    }
    connected = true;
    warned = false;
    for (const NodeEvent& event : reply->events)
      if (event.time >= show.not_before)
        std::puts((json ? json_text(event) : event_line(event)).c_str());
    if (std::fflush(stdout) != 0 || std::ferror(stdout)) return {};  // see run_command_line()
    if (!show.follow && reply->events.size() < limits::events_listed) return {};
    request = {.since = reply->cursor, .timeout_ms = show.follow ? kFollowTimeoutMs : 0};
  }
}

int run_events(const Context& context, ShowEvents show, const std::string& since) {
  if (!since.empty()) {
    const char* const last = since.data() + since.size();
    std::uint64_t cursor = 0;
    const auto [end, error] = std::from_chars(since.data(), last, cursor);
    const auto time = parse_time(since, TimeUse::start_of_period);
    if (!time && (error != std::errc{} || end != last))
      return usage_error(
          fmt::format("--since: {} is neither a cursor nor a time like {}", since, kTimeForms));
    show.since = time ? 0 : cursor;
    show.not_before = time.value_or(WallTime{});
  }
  return exit_status(show_events(context.home, show, context.json));
}

}  // namespace

void add_events_command(Command above) {
  Command command =
      above.add("events", "list events, such as new files, conflicts and unhealthy servers");
  auto& show = command.values<ShowEvents>();
  command.flag("--follow", show.follow, "keep printing new events, until you press Ctrl-C");
  auto& since = command.values<std::string>();
  command.option("--since", since, "start after the event with this cursor, or at this time")
      .value_name("CURSOR|TIME");
  command.with_json();
  command.runs(
      [&show, &since](const Context& context) { return run_events(context, show, since); });
}

}  // namespace syncline
