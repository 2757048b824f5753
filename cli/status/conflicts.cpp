#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <ranges>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/status/conflict_names.h"
#include "cli/status/diff.h"
#include "cli/status/resolve_conflicts.h"
#include "cli/table.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

struct ConflictOptions {
  std::string folder, as;
  std::string word;                // of a command that takes one conflict
  std::vector<std::string> words;  // of one that takes several
  bool all = false, yes = false;
};

std::string size_of(const ConflictSide& side) {
  return side.kind == Kind::file ? human_size(side.size) : std::string(kind_name(side.kind));
}

std::string describe(const char* head, const ConflictSide& side, const std::string& file) {
  std::string out = fmt::format("{}\n  written   {} on {}\n  kind      {}\n", head,
                                local_time(side.time), printable(side.node), kind_name(side.kind));
  if (side.kind == Kind::symlink) out += fmt::format("  target    {}\n", visible_path(side.target));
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
  Table table({{"id", kLeft},
               {"path", kLeft},
               {"loser", kLeft},
               {"size", kRight},
               {"written", kLeft},
               {"winner", kLeft},
               {"size", kRight},
               {"written", kLeft}});
  for (const ConflictEntry& c : reply.conflicts)
    table.row({c.id, visible_path(reply.folders.size() > 1 ? c.folder + '/' + c.path : c.path),
               c.loser.node, size_of(c.loser), local_time(c.loser.time), c.winner.node,
               size_of(c.winner), local_time(c.winner.time)});
  return table.text();
}

std::string render_conflict(const ConflictShowReply& reply) {
  const ConflictEntry& c = reply.conflict;
  return fmt::format("conflict {}\n  path      {}\n  folder    {}\n  detected  {}\n",
                     printable(c.id), visible_path(c.path), printable(c.folder),
                     local_time(c.detected)) +
         (c.origin.empty() ? "" : fmt::format("  origin    {}\n", printable(c.origin))) +
         describe("loser", c.loser, reply.loser_file) +
         describe("winner (current)", c.winner, reply.winner_file);
}

Result<ConflictsReply> read_conflict_pages(const Context& context, const ConflictChoice& choice) {
  ProgressDisplay progress(context, "reading conflicts");
  ConflictsRequest request{.folder = choice.folder, .names = choice.names, .paged = true};
  ConflictsReply all;
  do {
    auto page = ask(context.home, request);
    if (!page) return page;
    std::ranges::move(page->conflicts, std::back_inserter(all.conflicts));
    all.folders = std::move(page->folders);
    progress.count(all.conflicts.size(), choice.names.empty() ? page->total : 0);
    request.after = page->next;
  } while (!request.after.empty());
  return all;
}

// Goes to standard error, so that a script finds only rows below the table's head.
void explain_equal_servers(const std::vector<ConflictEntry>& conflicts) {
  const auto odd = std::ranges::find_if(conflicts, [](const ConflictEntry& c) {
    return c.loser.node == c.winner.node && !c.origin.empty();
  });
  if (odd == conflicts.end()) return;
  fmt::print(stderr,
             "the winner is the current version, so it can be from the loser's server: "
             "{} was {}\n",
             visible_path(odd->path), printable(odd->origin));
}

int list_conflicts(const Context& context, const ConflictOptions& options) {
  const auto reply = read_conflict_names(context, options.folder, options.words)
                         .and_then(std::bind_front(read_conflict_pages, context));
  if (!reply) return failed(reply.error());
  if (!reply->conflicts.empty()) {
    const int status = tell(context, *reply, render_conflicts(*reply));
    if (!context.json) explain_equal_servers(reply->conflicts);
    return status;
  }
  if (options.words.empty()) return tell(context, *reply, "no open conflicts\n");
  return tell(
      context, *reply,
      printable(fmt::format("no open conflict matches {} in the folder{} {}",
                            fmt::join(options.words, " or "), reply->folders.size() == 1 ? "" : "s",
                            fmt::join(reply->folders, ", "))) +
          '\n');
}

template <class Request>
Result<typename Request::Reply> ask_about_one(const Context& context,
                                              const ConflictOptions& options) {
  constexpr std::uint64_t kComparisonMs = 60'000;
  const ProgressDisplay progress(context, "reading the conflict");
  return read_conflict_names(context, options.folder, {options.word})
      .and_then([&](const ConflictChoice& choice) {
        return ask(context.home, Request{"", choice}, kComparisonMs);
      });
}

int show_conflict(const Context& context, const ConflictOptions& options) {
  const auto reply = ask_about_one<ConflictShowRequest>(context, options);
  return reply ? tell(context, *reply, render_conflict(*reply)) : failed(reply.error());
}

int show_diff(const Context& context, const ConflictOptions& options) {
  const auto reply = ask_about_one<ConflictDiffRequest>(context, options);
  if (!reply) return failed(reply.error());
  print(context.json ? diff_json(*reply) + "\n" : render_diff(*reply));
  return kDone;
}

int run_conflict_restore(const Context& context, const ConflictOptions& options) {
  const auto choice = read_conflict_names(context, options.folder, {options.word});
  return choice ? restore_loser(context, *choice, options.as, options.yes) : failed(choice.error());
}

int run_conflict_drop(const Context& context, const ConflictOptions& options) {
  if (options.all == !options.words.empty())
    return usage_error("name the conflicts by their paths or IDs, or give --all, but not both");
  auto choice = read_conflict_names(context, options.folder, options.words);
  if (!choice) return failed(choice.error());
  // A hacked site may have chosen where the current directory leads.
  for (const auto& [word, name] : std::views::zip(options.words, choice->names)) {
    const std::string way = std::filesystem::path(word).lexically_normal().string();
    if (name.path == word || way.find_first_not_of("./\\") != way.npos) continue;
    const auto place = ask(context.home, LocateRequest{options.folder, name.path});
    if (!place) return failed(place.error());
    if (!place->path.empty()) continue;
    return failed(
        {Error::Code::invalid,
         fmt::format("{} leads to the whole folder {}; to close all of its conflicts, run: "
                     "syncline conflicts drop --all --folder {}",
                     word, place->folder, shell_word(place->folder))});
  }
  choice->all = options.all;
  return drop_conflicts(context, *choice, options.yes);
}

}  // namespace

void add_conflicts_command(Command above) {
  constexpr const char* kOne = "the file's path, or the conflict's ID or its first digits";
  constexpr const char* kSeveral =
      "paths of files or directories, patterns such as '*.log', or IDs";
  Command conflicts =
      above
          .add("conflicts",
               "list files that two servers changed at the same time, and resolve them")
          .with_json();
  auto& options = conflicts.values<ConflictOptions>();
  conflicts.option("--folder", options.folder, "list only the conflicts of this folder");
  conflicts.runs([&options](const Context& context) { return list_conflicts(context, options); });
  const auto add = [&](const char* name, const char* help, auto run) {
    Command command = conflicts.add(name, help).with_json();
    command.option("--folder", options.folder, "look only in this folder");
    command.runs([&options, run](const Context& context) { return run(context, options); });
    return command;
  };
  add("list", "list the open conflicts, or some of them", list_conflicts)
      .arguments("CONFLICT", options.words, kSeveral);
  add("show", "show both versions of a conflict", show_conflict)
      .option("CONFLICT", options.word, kOne)
      .required();
  add("diff", "show how the losing version differs from the current file", show_diff)
      .option("CONFLICT", options.word, kOne)
      .required();
  Command restore =
      add("restore", "replace the current file with the losing version, on all servers",
          run_conflict_restore);
  restore.option("CONFLICT", options.word, kOne).required();
  restore
      .option("--as", options.as,
              "keep the current file, and restore beside it under this name, or to this path")
      .value_name("PATH");
  restore.flag("--yes", options.yes, "do not ask if the file would have less protection");
  Command drop =
      add("drop", "keep the current files; their losing versions expire with the history",
          run_conflict_drop);
  drop.arguments("CONFLICT", options.words, kSeveral);
  drop.flag("--all", options.all, "close all open conflicts");
  drop.flag("--yes", options.yes, "do not ask if no history keeps the losing versions");
}

}  // namespace syncline
