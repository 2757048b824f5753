#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/recover/rewind_report.h"
#include "cli/recover/run_rewind.h"
#include "cli/table.h"
#include "protocol/limits.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

std::string render_deleted(const DeletedReply& deleted, bool names_folders) {
  if (deleted.files.empty())
    return deleted.since.ms == 0
               ? "no server keeps a history\n"
               : "nothing found; the history begins at " + exact_local_time(deleted.since) + '\n';
  Table table({{"when"}, {"on"}, {"what"}, {"size", kRight}, {"version"}, {"path"}});
  for (const DeletedEntry& file : deleted.files)
    table.row({exact_local_time(file.time), file.server, file.replaced ? "replaced" : "deleted",
               human_size(file.size), file.id,
               names_folders ? file.folder + '/' + file.path : file.path});
  return table.text() + "to restore a file, run: syncline restore PATH --version VERSION\n";
}

// The first reply names the folders in which to look.
Result<DeletedReply> find_deleted(const Context& context, DeletedRequest request) {
  constexpr std::uint64_t kPageMs = 600'000;  // every server may read all of its history
  ProgressDisplay progress(context, "searching the history");
  DeletedReply all;
  for (std::size_t folder = 0, examined = 0;;) {
    const auto page = ask(context.home, request, kPageMs);
    if (!page) return page;
    if (all.folders.empty()) all.folders = page->folders;
    all.files.insert(all.files.end(), page->files.begin(), page->files.end());
    all.since.ms = std::max(all.since.ms, page->since.ms);
    for (const std::string& server : page->absent)
      if (std::ranges::count(all.absent, server) == 0) all.absent.push_back(server);
    // A page that is not the last has examined so many versions, however few have matched.
    progress.count(examined += page->next.empty() ? 0 : limits::history_listed);
    request.after = page->next;
    if (!request.after.empty()) continue;
    if (++folder == all.folders.size()) return all;
    request.folder = all.folders[folder];
  }
}

std::string searched_line(const DeletedRequest& request, const DeletedReply& reply) {
  return printable(fmt::format("searched: {} in the folder{} {}, {}",
                               request.pattern.empty() ? "all files" : request.pattern,
                               reply.folders.size() > 1 ? "s" : "", fmt::join(reply.folders, ", "),
                               request.since.ms > reply.since.ms
                                   ? "since " + exact_local_time(request.since)
                                   : "as far back as the history reaches")) +
         '\n';
}

Status show_deleted(const Context& context, DeletedRequest request) {
  TypedPaths typed(context, request.folder);
  auto all = typed.resolve_pattern(request.pattern).and_then([&] {
    return find_deleted(context, request);
  });
  if (!all) return std::unexpected(all.error());
  std::ranges::stable_sort(all->files, {}, [](const DeletedEntry& file) { return file.time.ms; });
  print(context.json ? json_text(all->files) + "\n"
                     : render_deleted(*all, all->folders.size() > 1) + without_answer(all->absent));
  if (!all->files.empty() || context.json) return {};
  // With a folder's name, the node does not suggest the other folders, which were searched too.
  const TypedPaths searched(context, all->folders.front());
  print(searched_line(request, *all) +
        (request.pattern.empty() ? "" : searched.hint_line(request.pattern)));
  return {};
}

}  // namespace

void add_deleted_command(Command above) {
  Command command =
      above.add("deleted", "list the files that were deleted or overwritten").with_json();
  auto& request = command.values<DeletedRequest>();
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATTERN", request.pattern, kPatternHelp);
  command.time("--since", request.since, TimeUse::start_of_period);
  command.runs(
      [&request](const Context& context) { return exit_status(show_deleted(context, request)); });
}

}  // namespace syncline
