#include <algorithm>
#include <iostream>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/rewind_report.h"
#include "cli/recover/run_rewind.h"
#include "cli/table.h"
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

// Without a folder and a pattern, lists all folders.
Status show_deleted(const Context& context, const DeletedRequest& wanted) {
  std::vector<DeletedRequest> requests{wanted};
  if (wanted.folder.empty() && wanted.pattern.empty()) {
    const auto status = ask(context.home, StatusRequest{});
    if (!status) return tl::unexpected(status.error());
    requests.clear();
    for (const FolderStatus& folder : status->folders)
      requests.push_back({folder.name, "", wanted.since});
  }
  DeletedReply all;
  for (DeletedRequest& request : requests) {
    do {
      constexpr std::uint64_t kPageMs = 600'000;  // every server may read all of its history
      const auto page = ask(context.home, request, kPageMs);
      if (!page) return tl::unexpected(page.error());
      all.files.insert(all.files.end(), page->files.begin(), page->files.end());
      all.since.ms = std::max(all.since.ms, page->since.ms);
      for (const std::string& server : page->absent)
        if (std::ranges::count(all.absent, server) == 0) all.absent.push_back(server);
      request.after = page->next;
    } while (!request.after.empty());
  }
  std::ranges::stable_sort(all.files, {}, [](const DeletedEntry& file) { return file.time.ms; });
  std::cout << (context.json
                    ? json_text(all.files) + "\n"
                    : render_deleted(all, requests.size() > 1) + without_answer(all.absent));
  return {};
}

}  // namespace

void add_deleted_command(Command above) {
  Command command =
      above.add("deleted", "list the files that were deleted or overwritten").with_json();
  auto& request = command.values<DeletedRequest>();
  command.option("--folder", request.folder, kFolderHelp);
  command.option("PATTERN", request.pattern, kPatternHelp);
  command.time("--since", request.since);
  command.runs([&request](const Context& context) {
    if (const Status read = TypedPaths(context, request.folder).resolve_pattern(request.pattern);
        !read)
      return failed(read.error());
    return exit_status(show_deleted(context, request));
  });
}

}  // namespace syncline
