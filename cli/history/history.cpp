#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands.h"
#include "cli/history/purge.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/recover/rewind_report.h"
#include "cli/recover/run_rewind.h"
#include "cli/table.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

std::string fate_of(const VersionEntry& v) {
  if (v.live) return "live";
  const std::string what = v.conflict                       ? "lost a conflict"
                           : v.replaced_by == Kind::deleted ? "deleted"
                           : v.replaced_by == v.kind
                               ? "changed"
                               : fmt::format("became a {}", kind_name(v.replaced_by));
  return fmt::format("{} {} on {}", what, exact_local_time(v.replaced), v.replaced_on);
}

std::string render_history(const HistoryReply& history) {
  Table table({{"version"}, {"written"}, {"on"}, {"size", kRight}, {"then"}, {"kept on"}});
  for (const VersionEntry& v : history.versions)
    table.row({v.id, exact_local_time(v.time), v.node,
               v.kind == Kind::file ? human_size(v.size) : std::string(kind_name(v.kind)),
               fate_of(v),
               v.restorable ? fmt::format("{}", fmt::join(v.kept_on, " ")) : "no server"});
  std::string out =
      history.versions.empty() ? "no version of " + printable(history.path) + '\n' : table.text();
  if (history.more)
    out += "older versions are not listed; to restore one, run: syncline restore PATH --at TIME\n";
  out += history.since.ms == 0
             ? "no server keeps a history\n"
             : "the history reaches back to " + exact_local_time(history.since) + '\n';
  return out + without_answer(history.absent);
}

int show_versions(const Context& context, const TypedPaths& typed, const HistoryRequest& request) {
  const auto history = [&] {
    const ProgressDisplay progress(context, "asking the servers");
    return ask(context.home, request);
  }();
  if (!history) return failed(history.error());
  const int status = tell(context, *history, render_history(*history));
  if (history->versions.empty() && !context.json)
    print("searched: " + target_text(history->folder, history->path) + '\n' +
          typed.hint_line(request.path));
  return status;
}

int show_history(const Context& context, HistoryRequest request) {
  if (request.path.empty()) return usage_error("PATH is required");
  TypedPaths typed(context, request.folder);
  if (const Status read = typed.resolve(request.path); !read) return failed(read.error());
  return typed.search(request.path, context.json, [&](const std::string& folder) {
    request.folder = folder;
    return show_versions(context, typed, request);
  });
}

}  // namespace

void add_history_command(Command above) {
  Command command =
      above.add("history", "list the old versions of a file, from all servers").with_json();
  auto& request = command.values<HistoryRequest>();
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATH", request.path, kPathHelp);
  command.runs([&request](const Context& context) { return show_history(context, request); });
  add_purge_command(command, request);
  add_history_usage_command(command, request.folder);
}

}  // namespace syncline
