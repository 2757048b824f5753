#include <fmt/format.h>

#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "protocol/ignore_mistake.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

// A site chooses the names. A command with a placeholder for one must not run when it is pasted.
std::string usage_command(const std::string& command) {
  if (!command.ends_with(" PATH")) return "    " + command + '\n';
  return "    # " + command + " (the name is not safe to paste)\n";
}

std::string render_usage_entry(const UsageEntry& entry) {
  std::string out =
      fmt::format("\n{} in {}: {}{}\n", human_size(entry.bytes), counted(entry.versions, "version"),
                  printable(entry.folder + '/' + entry.path), entry.is_directory ? "/" : "");
  // The purge comes first, because it fails for files that an ignore rule keeps in the folder.
  out += entry.purge_path.empty()
             ? "    # do not purge while the folder has a mass-change alarm; see: syncline status\n"
             : usage_command("syncline history purge " + shell_word(entry.purge_path));
  if (!entry.rule.empty()) out += usage_command(ignore_add_command(entry.folder, entry.rule));
  if (!entry.cache_rule.empty())
    out += usage_command(cache_add_command(entry.folder, entry.cache_rule));
  return out;
}

std::string render_history_usage(const UsageRequest& request, const UsageReply& usage) {
  if (usage.bytes == 0)
    return "the history takes no space on this server; each server keeps mainly what the others "
           "have replaced or deleted\n";
  std::string out = fmt::format("the history takes {} on this server, in {}\n",
                                human_size(usage.bytes), counted(usage.versions, "old version"));
  if (usage.paths.empty()) return out;
  for (const UsageEntry& entry : usage.paths) out += render_usage_entry(entry);
  out += '\n';
  if (usage.path_count > usage.paths.size()) {
    out +=
        fmt::format("these are the {} largest of {} paths", usage.paths.size(), usage.path_count);
    if (request.limit < limits::usage_listed)
      out += fmt::format("; for more, run: syncline history usage --limit {}{}",
                         std::min<std::uint64_t>(usage.path_count, limits::usage_listed),
                         request.folder.empty() ? "" : " --folder " + shell_word(request.folder));
    out += '\n';
  }
  out += "`history purge` erases the path's old versions on all servers, which cannot be undone.\n";
  if (!std::ranges::all_of(usage.paths, &std::string::empty, &UsageEntry::rule))
    out += "`ignore add` stops replicating the path, so use it only for logs and backups.\n";
  if (!std::ranges::all_of(usage.paths, &std::string::empty, &UsageEntry::cache_rule))
    out += "`cache add` keeps no more old versions, so use it only for files that can be remade.\n";
  return out;
}

int show_history_usage(const Context& context, const UsageRequest& request) {
  const auto usage = [&] {
    const ProgressDisplay progress(context, "reading the history");
    return ask(context.home, request, limits::history_survey_ms);
  }();
  return usage ? tell(context, *usage, render_history_usage(request, *usage))
               : failed(usage.error());
}

}  // namespace

void add_history_usage_command(Command history, std::string& folder) {
  Command command =
      history.add("usage", "show which directories take the history's space").with_json();
  auto& request = command.values<UsageRequest>();
  command.option("--folder", folder, "only this folder (default: all)").value_name("NAME");
  command.option("--limit", request.limit, "how many paths to list")
      .between(1, limits::usage_listed)
      .shows_default();
  command.runs([&request, &folder](const Context& context) {
    return show_history_usage(context, {folder, request.limit});
  });
}

}  // namespace syncline
