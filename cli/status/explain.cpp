#include <fmt/format.h>

#include <chrono>

#include "cli/output.h"
#include "cli/parse_time.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

// Returns "" for an unknown time, or one that another server's clock has put into the future.
std::string time_ago(WallTime time) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto now_ms = static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
  return time.ms == 0 || time.ms > now_ms ? "" : human_duration((now_ms - time.ms) / 1000) + " ago";
}

std::string render_shown(const ShownVersion& version) {
  const std::string what =
      version.kind == Kind::file ? human_size(version.size) : std::string(kind_name(version.kind));
  return fmt::format("{}, written on {} at {}", what, version.writer, local_time(version.time));
}

std::string render_explanation(const ExplainReply& reply) {
  std::size_t width = 0;
  for (const ServerExplanation& each : reply.servers) width = std::max(width, each.server.size());
  std::string out;
  const auto add = [&](std::string_view server, const std::string& line) {
    out += printable(fmt::format("{:<{}}  {}", server, width, line)) + "\n";
  };
  for (const ServerExplanation& each : reply.servers) {
    add(each.server, each.text);
    if (const std::string ago = time_ago(each.since); !ago.empty()) add("", "since: " + ago);
    if (each.version.kind != Kind::deleted) add("", "version: " + render_shown(each.version));
    if (!each.advice.empty()) add("", each.advice);
  }
  if (const ShownVersion& deletion = reply.deletion; !deletion.writer.empty())
    out +=
        fmt::format("deleted on {} at {}\n", printable(deletion.writer), local_time(deletion.time));
  for (const std::string& note : reply.notes) out += printable(note) + '\n';
  return out;
}

}  // namespace

void add_explain_command(Command above) {
  Command command =
      above.add("explain", "show the state of one file on every server, and why it is not synced")
          .with_json();
  auto& request = command.values<ExplainRequest>();
  command.option("PATH", request.path, kPathHelp).required();
  command.option("--folder", request.folder, "the folder that PATH is in");
  command.runs([&request](const Context& context) {
    TypedPaths typed(context, request.folder);
    if (const Status read = typed.resolve(request.path); !read) return failed(read.error());
    return typed.search(request.path, context.json, [&](const std::string& folder) {
      request.folder = folder;
      return ask_and_tell(context, request, render_explanation);
    });
  });
}

}  // namespace syncline
