#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/output.h"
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

int run_purge(const Context& context, PurgeRequest request, bool yes) {
  const std::string typed = request.path;
  const auto target = TypedPaths(context, request.folder).pin(request.folder, request.path);
  if (!target) return failed(target.error());
  const std::string text = target_text(target->folder, target->path);
  if (target->path.empty() && !names_whole_folder(typed, *target))
    return failed({Error::Code::invalid,
                   fmt::format("{} leads to {}; name a path below {}, or that directory itself if "
                               "you mean all files",
                               shell_word(typed), text, shell_word(target->root))});
  if (!yes) {
    const Status confirmed =
        confirm(fmt::format("Permanently erase the history of {} on all servers?", text));
    if (!confirmed) return failed(confirmed.error());
  }
  const auto reply = ask(context.home, request, 2 * kAnswerMs);  // the node waits twice
  if (!reply) return failed(reply.error());
  if (reply->absent.empty()) return tell(context, *reply, "erased on all servers\n");
  tell(context, *reply, order_line(*reply));
  return failed({Error::Code::refused,
                 fmt::format("not erased yet on {}; start the servers that are down, or evict them",
                             fmt::join(reply->absent, ", "))});
}

}  // namespace

void add_history_command(Command above) {
  Command command =
      above.add("history", "list the old versions of a file, from all servers").with_json();
  auto& request = command.values<HistoryRequest>();
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATH", request.path, kPathHelp);
  command.runs([&request](const Context& context) {
    if (request.path.empty()) return usage_error("PATH is required");
    if (const Status read = TypedPaths(context, request.folder).resolve(request.path); !read)
      return failed(read.error());
    return ask_and_tell(context, request, render_history);
  });

  Command purge =
      command.add("purge", "permanently erase the history of a file or directory on all servers")
          .with_json();
  auto& yes = purge.values<bool>();
  purge.option("--folder", request.folder, kFolderHelp);
  purge.option("PATH", request.path, kPathHelp).required();
  purge.flag("--yes", yes, "do not ask for confirmation");
  purge.runs([&request, &yes](const Context& context) {
    return run_purge(context, {request.folder, request.path}, yes);
  });
}

}  // namespace syncline
