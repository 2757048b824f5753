#include "node/daemon/commands/runs/verdict.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/control/control.h"
#include "protocol/text/text.h"

namespace syncline {

ServerState down_server(const std::string& name) {
  return {name, "down", std::string(text_of(PathReason::server_down).text)};
}

std::pair<std::string, std::string> resume_advice(const std::string& server,
                                                  const std::string& folder) {
  return {fmt::format("on {}, run", server), "syncline folder resume " + shell_word(folder)};
}

void add_server(RecoveryVerdict& verdict, const ServerState& server) {
  if (!std::ranges::contains(verdict.servers, server.name, &ServerState::name))
    verdict.servers.push_back(server);
}

void add_left(RecoveryVerdict& verdict, Leftover left) {
  if (!std::ranges::contains(verdict.left, left)) verdict.left.push_back(std::move(left));
}

void add_left(RecoveryVerdict& verdict, const ServerState& server, const std::string& folder,
              std::string_view lack, bool repeats) {
  add_server(verdict, server);
  Leftover left{server.name, fmt::format("{} on {}: {}", lack, server.name, server.reason),
                "fix what `syncline status` shows for " + server.name, "", repeats};
  if (server.state == "down")
    left.remedy = fmt::format("start {}, which then catches up, or evict it", server.name);
  if (server.state == "paused")
    std::tie(left.remedy, left.command) = resume_advice(server.name, folder);
  add_left(verdict, std::move(left));
}

template <class Line>
static void cut_verdict_lines(std::vector<Line>& lines, const auto& line_of) {
  constexpr std::size_t kKept = RecoveryVerdict::kMaxLines - 1;
  if (lines.size() <= RecoveryVerdict::kMaxLines) return;
  const std::size_t left_out = lines.size() - kKept;
  lines.resize(kKept);
  lines.push_back(line_of(fmt::format(
      "and {} more lines; to see them, follow these and run this command again", left_out)));
}

void conclude(RecoveryVerdict& verdict, bool is_plan) {
  verdict.complete = !is_plan && verdict.left.empty();
  cut_verdict_lines(verdict.advice, std::identity());
  cut_verdict_lines(verdict.left, [](const std::string& text) { return Leftover{.cause = text}; });
}

}  // namespace syncline
