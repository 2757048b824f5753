#include <fmt/format.h>

#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "protocol/text/local_time.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

struct BacklogOptions {
  std::string folder, server;
  bool all = false;
};

// A server's backlog before its pages have been read.
struct UnreadBacklog {
  NodeId id;
  ServerBacklog backlog;
};

// Reads all pages, because the count must be whole even if the list is not.
Result<ServerBacklog> read_backlog(const Context& context, const BacklogOptions& options,
                                   const UnreadBacklog& server) {
  constexpr std::size_t kUsuallyListed = 100;
  ProgressDisplay progress(context, "reading the backlog");
  ServerBacklog backlog = server.backlog;
  BacklogRequest request{server.id, options.folder};
  do {
    if (!options.all) request.limit = kUsuallyListed - backlog.changes.size();
    const auto page = ask(context.home, request);
    if (!page) return std::unexpected(page.error());
    backlog.known = page->known;
    backlog.missing_folders = page->missing_folders;
    backlog.count += page->count;
    backlog.bytes += page->bytes;
    backlog.changes.insert(backlog.changes.end(), page->changes.begin(), page->changes.end());
    progress.count(backlog.count);
    request.after = page->next;
  } while (!request.after.empty());
  return backlog;
}

// Returns this server first, and then the others by name.
Result<std::vector<UnreadBacklog>> servers_with_backlogs(const std::string& home,
                                                         const std::string& name) {
  auto status = ask(home, StatusRequest{});
  const auto ready = status.and_then([&](const auto&) { return ask(home, ReadyRequest{}); });
  if (!ready) return std::unexpected(ready.error());
  std::vector<UnreadBacklog> servers;
  servers.push_back(
      {status->id, {.server = status->node, .self = true, .unnamed = ready->missing}});
  std::ranges::sort(status->peers, {}, &PeerStatus::name);
  for (const PeerStatus& peer : status->peers)
    servers.push_back({peer.id, {.server = peer.name, .unnamed = peer.pending}});
  if (name.empty()) return servers;
  std::erase_if(servers, [&](const UnreadBacklog& each) { return each.backlog.server != name; });
  if (!servers.empty()) return servers;
  return fail(Error::Code::not_found, "there is no server " + name + "; see: syncline status");
}

std::string backlog_table(const ServerBacklog& backlog) {
  Table table({{"when"}, {"on"}, {"what"}, {"size", kRight}, {"path"}, {""}});
  for (const BacklogEntry& change : backlog.changes) {
    const auto reason = path_reason_named(change.reason);
    const bool is_telling = reason && reason != PathReason::not_received;
    table.row({exact_local_time(change.written), change.writer, change.what,
               change.what == "file" ? human_size(change.size) : "",
               change.folder + '/' + change.path,
               is_telling ? std::string(text_of(*reason).text) : ""});
  }
  return table.text("  ");
}

std::string render_backlog(const ServerBacklog& backlog, const BacklogOptions& options) {
  const std::string name = printable(backlog.server) + (backlog.self ? " (this server)" : "");
  if (!backlog.known)
    return name + ": unknown, because it is not connected, and this server has no record of " +
           "what it has\n";
  std::string out;
  for (const std::string& folder : backlog.missing_folders)
    out += fmt::format(
        "{}: all files of the folder {}, which it has not added; see: syncline "
        "status\n",
        name, printable(folder));
  if (backlog.count + backlog.unnamed == 0) return out.empty() ? name + ": no backlog\n" : out;
  out += name + ":";
  if (backlog.count > 0)
    out += fmt::format(" {}, {}\n{} ", counted(backlog.count, "change"), human_size(backlog.bytes),
                       backlog_table(backlog));
  if (backlog.count > backlog.changes.size())
    out += fmt::format(" and {} more; to list all, run: syncline backlog --all --server {}{}\n ",
                       backlog.count - backlog.changes.size(), shell_word(backlog.server),
                       options.folder.empty() ? "" : " --folder " + shell_word(options.folder));
  if (backlog.unnamed == 0) return out.substr(0, out.size() - 1);
  return out +
         fmt::format(
             " {}{} that this server cannot name; for the list, run on {}: syncline backlog\n",
             counted(backlog.unnamed, backlog.count > 0 ? "further change" : "change"),
             options.folder.empty() ? "" : " in any folder",
             backlog.self ? "another server" : printable(backlog.server));
}

Status show_backlogs(const Context& context, const BacklogOptions& options) {
  const auto servers = servers_with_backlogs(context.home, options.server);
  if (!servers) return std::unexpected(servers.error());
  std::vector<ServerBacklog> backlogs;
  std::string text;
  for (const UnreadBacklog& server : *servers) {
    auto backlog = read_backlog(context, options, server);
    if (!backlog) return std::unexpected(backlog.error());
    if (!context.json) text += render_backlog(*backlog, options);
    backlogs.push_back(*std::move(backlog));
  }
  print(context.json ? json_text(backlogs) + '\n' : text);
  return {};
}

}  // namespace

void add_backlog_command(Command above) {
  Command command =
      above.add("backlog", "list the files that have not reached a server yet").with_json();
  auto& options = command.values<BacklogOptions>();
  command.option("--folder", options.folder, "only this folder (default: all)").value_name("NAME");
  command.option("--server", options.server, "only this server's backlog").value_name("NAME");
  command.flag("--all", options.all, "list every change, and not only 100 for each server");
  command.runs(
      [&options](const Context& context) { return exit_status(show_backlogs(context, options)); });
}

}  // namespace syncline
