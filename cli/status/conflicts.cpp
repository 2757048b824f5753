#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/recover/arrivals.h"
#include "cli/recover/losses.h"
#include "cli/status/diff.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/text/local_time.h"
#include "protocol/text/native_path.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string size_of(const ConflictSide& side) {
  return side.kind == Kind::file ? human_size(side.size) : std::string(kind_name(side.kind));
}

std::string describe(const char* head, const ConflictSide& side, const std::string& file) {
  std::string out = fmt::format("{}\n  written   {} on {}\n  kind      {}\n", head,
                                local_time(side.time), printable(side.node), kind_name(side.kind));
  if (side.kind == Kind::symlink) out += fmt::format("  target    {}\n", printable(side.target));
  if (side.kind == Kind::file) {
    out += fmt::format(
        "  size      {} ({} bytes)\n  mode      {:04o}\n  modified  {}\n  hash      {}\n",
        human_size(side.size), human_count(side.size), side.mode, local_time(side.mtime),
        to_hex(side.hash));
    out += fmt::format("  bytes     {}\n", file.empty() ? "not on this server" : printable(file));
  }
  return out;
}

std::string render_conflicts(const ConflictsReply& reply) {
  if (reply.conflicts.empty()) return "no open conflicts\n";
  Table table({{"id", kLeft},
               {"path", kLeft},
               {"loser", kLeft},
               {"size", kRight},
               {"written", kLeft},
               {"winner", kLeft},
               {"size", kRight},
               {"written", kLeft}});
  for (const ConflictEntry& c : reply.conflicts)
    table.row({c.id, c.path, c.loser.node, size_of(c.loser), local_time(c.loser.time),
               c.winner.node, size_of(c.winner), local_time(c.winner.time)});
  std::string out = table.text();
  if (reply.total > reply.conflicts.size())
    out += fmt::format("and {} more\n", human_count(reply.total - reply.conflicts.size()));
  return out;
}

std::string render_conflict(const ConflictShowReply& reply) {
  const ConflictEntry& c = reply.conflict;
  return fmt::format("conflict {}\n  path      {}\n  folder    {}\n  detected  {}\n",
                     printable(c.id), printable(c.path), printable(c.folder),
                     local_time(c.detected)) +
         describe("loser", c.loser, reply.loser_file) +
         describe("winner (current)", c.winner, reply.winner_file);
}

std::string render_restored(const RestoreReply& reply) {
  return fmt::format("restored {}\n", printable(reply.path));
}

// `path` comes from TypedPaths: it is absolute, FOLDER/PATH, or relative to the folder.
bool is_path_of(const ConflictEntry& c, const std::string& path, const StatusReply& status) {
  if (!is_absolute_path(path))
    return path == c.path || path == "./" + c.path || path == c.folder + '/' + c.path;
  const auto folder = std::ranges::find(status.folders, c.folder, &FolderStatus::name);
  if (folder == status.folders.end() || !path.ends_with('/' + c.path)) return false;
  const std::filesystem::path root = path.substr(0, path.size() - c.path.size());
  std::error_code error;
  // parent_path() removes the last slash, with which Windows finds no directory.
  return std::filesystem::equivalent(root.parent_path(), folder->path, error);
}

bool exists_in_a_folder(const std::string& path, const StatusReply& status) {
  std::error_code error;
  return std::ranges::any_of(status.folders, [&](const FolderStatus& folder) {
    // An absolute `path` replaces the folder's.
    return std::filesystem::exists(std::filesystem::path(folder.path) / path, error);
  });
}

using ConflictIds = std::vector<std::string>;

Error ambiguous_conflict(const std::string& typed, const ConflictIds& ids) {
  return {Error::Code::invalid,
          fmt::format("{} matches {} open conflicts; choose one by its ID: {}", typed, ids.size(),
                      fmt::join(ids, ", "))};
}

bool is_whole_id(const Context& context, const std::string& folder, const std::string& typed) {
  if (typed.find_first_not_of("0123456789abcdef") != typed.npos) return false;
  const auto shown = ask(context.home, ConflictShowRequest{typed});
  return shown && shown->conflict.id == typed &&
         (folder.empty() || shown->conflict.folder == folder);
}

// Returns the IDs of the open conflicts that `typed` names: one by its whole ID, else all of one
// file by its path, else one by the start of its ID. Looks only in `folder`, unless that is empty.
Result<ConflictIds> find_conflicts(const Context& context, const std::string& folder,
                                   const std::string& typed) {
  // A script that handles each conflict must not fetch the whole list each time.
  if (is_whole_id(context, folder, typed)) return ConflictIds{typed};
  const auto open = ask(context.home, ConflictsRequest{folder});
  if (!open && open.error().code == Error::Code::full)
    return ConflictIds{typed};  // too many to list
  if (!open) return tl::unexpected(open.error());
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return tl::unexpected(status.error());
  std::string path = with_slashes(typed);
  if (const Status read = TypedPaths(context, folder).resolve(path); !read)
    return tl::unexpected(read.error());
  // A name such as "d" or "2026" must not select the conflict of another file by chance.
  const bool may_be_id = !exists_in_a_folder(path, *status);
  ConflictIds by_path, by_prefix;
  std::set<std::pair<std::string, std::string>> files;  // two folders may have the same path
  for (const ConflictEntry& c : open->conflicts) {
    if (may_be_id && c.id.starts_with(typed)) by_prefix.push_back(c.id);
    if (!is_path_of(c, path, *status)) continue;
    by_path.push_back(c.id);
    files.emplace(c.folder, c.path);
  }
  const ConflictIds& found = by_path.empty() ? by_prefix : by_path;
  if (found.size() == 1 || files.size() == 1) return found;
  if (found.size() > 1) return tl::unexpected(ambiguous_conflict(typed, found));
  // The list has a limit, but the node finds any conflict by its ID.
  if (may_be_id && open->total > open->conflicts.size()) return ConflictIds{typed};
  return fail(
      Error::Code::not_found,
      fmt::format("no open conflict has the path or ID {}; see: syncline conflicts", typed));
}

// A server that is down is named, but is no failure: it serves nobody, and catches up when it
// returns.
int restore_on_all_servers(const Context& context, const ConflictRestoreRequest& request,
                           const std::string& folder) {
  const auto reply = ask(context.home, request);
  if (!reply) return failed(reply.error());
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return failed(status.error());
  std::vector<std::string> down;
  for (const PeerStatus& peer : status->peers)
    if (!peer.linked) down.push_back(peer.name);
  const auto missing = await_arrivals(context, folder, {reply->path}, down);
  if (!missing) return failed(missing.error());
  for (const std::string& server : down)
    fmt::print(stderr, "{} is down, and gets the file when it returns\n", printable(server));
  if (missing->empty()) return tell(context, *reply, render_restored(*reply));
  std::string reasons;
  for (const RewindReply::Line& line : *missing) reasons += line.what + "; ";
  return failed({Error::Code::refused,
                 fmt::format("the conflict is closed, but {} is not restored yet {}it follows by "
                             "itself once that is fixed; see: syncline status",
                             reply->path, reasons)});
}

int restore_loser(const Context& context, const ConflictRestoreRequest& request) {
  const auto shown = ask(context.home, ConflictShowRequest{request.id});
  if (!shown) return failed(shown.error());
  const ConflictEntry& conflict = shown->conflict;
  const auto restore = [&] { return restore_on_all_servers(context, request, conflict.folder); };
  const bool replaces =
      is_bare_name(request.as)
          ? ('/' + conflict.path).ends_with('/' + request.as)
          : request.as.empty() ||
                is_path_of(conflict, request.as,
                           ask(context.home, StatusRequest{}).value_or(StatusReply{}));
  if (!replaces || conflict.winner.kind == Kind::directory) return restore();
  // The user has named the one file, so there is nothing to confirm.
  return run_with_losses(context,
                         {LossesRequest::Command::overwrite, conflict.folder, "./" + conflict.path},
                         {.yes = true}, restore);
}

int show_diff(const Context& context, const std::string& id) {
  const auto conflict = ask(context.home, ConflictShowRequest{id});
  if (!conflict) return failed(conflict.error());
  const auto diff = diff_conflict(*conflict);
  if (!diff) return failed(diff.error());
  print(context.json ? diff_json(*conflict, *diff) + "\n" : diff->output);
  return kDone;
}

// Asks only if the folder has no history, because the losing versions are then lost for good.
Status confirm_drop(const Context& context, const ConflictIds& ids) {
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return tl::unexpected(status.error());
  for (const std::string& id : ids) {
    const auto shown = ask(context.home, ConflictShowRequest{id});
    if (!shown) continue;  // closed meanwhile, or the drop reports the error
    const ConflictEntry& c = shown->conflict;
    const auto folder = std::ranges::find(status->folders, c.folder, &FolderStatus::name);
    if (folder != status->folders.end() && folder->history.since.ms != 0) return {};
    announce(
        context,
        fmt::format("The history is off, so {} of {} will be deleted for good on all servers.\n",
                    counted(ids.size(), "losing version"), target_text(c.folder, c.path)));
    return confirm("Continue?");
  }
  return {};
}

int drop_conflicts(const Context& context, const ConflictIds& ids, bool yes) {
  if (const Status meant = yes ? Status{} : confirm_drop(context, ids); !meant)
    return failed(meant.error());
  if (ids.size() == 1)
    return ask_and_tell(context, ConflictDropRequest{ids.front()}, [](Done) { return ""; });
  for (const std::string& id : ids) {
    // While the servers go on writing the file, its older conflicts close by themselves.
    const auto dropped = ask(context.home, ConflictDropRequest{id});
    if (!dropped && dropped.error().code != Error::Code::not_found) return failed(dropped.error());
  }
  return tell(context, Done{}, fmt::format("dropped {} conflicts\n", human_count(ids.size())));
}

}  // namespace

void add_conflicts_command(Command above) {
  Command conflicts =
      above
          .add("conflicts",
               "list files that two servers changed at the same time, and resolve them")
          .with_json();
  auto& listing = conflicts.values<ConflictsRequest>();
  conflicts.option("--folder", listing.folder, "list only the conflicts of this folder");
  const auto list = [&listing](const Context& context) {
    return ask_and_tell(context, listing, render_conflicts);
  };
  conflicts.runs(list);
  conflicts.add("list", "list the open conflicts").with_json().hidden().runs(list);

  auto& typed = conflicts.values<std::string>();
  // `run` gets the IDs of the conflicts that the user has named.
  const auto add_for_all = [&](const char* name, const char* help, auto run) {
    Command command = conflicts.add(name, help).with_json();
    command.option("CONFLICT", typed, "the file's path, or the conflict's ID or its first digits")
        .required();
    command.option("--folder", listing.folder, "look only in this folder");
    command.runs([&listing, &typed, run](const Context& context) {
      const auto ids = find_conflicts(context, listing.folder, typed);
      return ids ? run(context, *ids) : failed(ids.error());
    });
    return command;
  };
  // The same for a command that takes exactly one conflict.
  const auto add = [&](const char* name, const char* help, auto run) {
    return add_for_all(name, help, [&typed, run](const Context& context, const ConflictIds& ids) {
      return ids.size() == 1 ? run(context, ids.front()) : failed(ambiguous_conflict(typed, ids));
    });
  };
  add("show", "show both versions of a conflict",
      [](const Context& context, const std::string& id) {
        return ask_and_tell(context, ConflictShowRequest{id}, render_conflict);
      });
  add("diff", "show how the losing version differs from the current file", show_diff);
  auto& as = conflicts.values<std::string>();
  const auto restore = [&as](const Context& context, const std::string& id) {
    if (const Status read = TypedPaths(context, "").resolve_copy(as); !read)
      return failed(read.error());
    return restore_loser(context, {id, as});
  };
  add("restore", "replace the current file with the losing version, on all servers", restore)
      .option("--as", as,
              "keep the current file, and restore beside it under this name, or to this path")
      .value_name("PATH");
  auto& yes = conflicts.values<bool>();
  add_for_all("drop", "keep the current file; its losing versions expire with the history",
              [&yes](const Context& context, const ConflictIds& ids) {
                return drop_conflicts(context, ids, yes);
              })
      .flag("--yes", yes, "do not ask if no history keeps the losing versions");
}

}  // namespace syncline
