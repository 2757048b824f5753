#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/recover/losses.h"
#include "cli/system.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string render_ignore_list(const IgnoreListReply& reply) {
  std::string out;
  for (const IgnoreListReply::Folder& folder : reply.folders) {
    out += printable(fmt::format("{}: {} in {}/{}", folder.folder,
                                 counted(folder.rules.size(), "rule"), folder.path, kIgnoreFile));
    out += '\n';
    for (const IgnoreLine& rule : folder.rules)
      out += fmt::format("{:>5}  {}\n", rule.line, printable(rule.text));
    for (const IgnoreLine& problem : folder.problems) out += "! " + printable(problem.text) + '\n';
  }
  return out;
}

std::string render_ignore_check(const IgnoreCheckReply& reply) {
  std::string out;
  for (const IgnoreCheckReply::Verdict& verdict : reply.paths) {
    const std::string rule = fmt::format("line {} `{}`", verdict.line, verdict.rule);
    const std::string what = verdict.matched == verdict.path ? "it" : verdict.matched + '/';
    std::string why = "no rule matches it";
    if (verdict.line != 0)
      why = fmt::format("{} {} {}", rule, verdict.ignored ? "excludes" : "includes", what);
    else if (verdict.ignored)
      why = what + " is another file system, or is reserved for the system or for Syncline";
    else if (verdict.path == kIgnoreFile)
      why = "no rule applies to it";
    out += fmt::format("{} is {}ignored, because {}\n", target_text(verdict.folder, verdict.path),
                       verdict.ignored ? "" : "not ", printable(why));
  }
  return out;
}

std::string ignore_edit_remarks(const IgnoreEditReply& reply) {
  const char* converted =
      "The file is now in UTF-8 with usual line ends, so that every release can read it.\n";
  return (reply.converted ? converted : "") +
         name_line("These servers have not confirmed the change yet", reply.lacking);
}

std::string render_added_rules(const IgnoreEditReply& reply) {
  std::string out;
  for (const IgnoreEditReply::Rule& rule : reply.rules) {
    out +=
        printable((reply.folder.empty() ? reply.path : reply.folder) +
                  (rule.changed ? fmt::format(": added `{}` as line {}", rule.text, rule.line)
                                : fmt::format(": `{}` is line {} already", rule.text, rule.line)));
    if (reply.folder.empty() || IgnoreRule{0, rule.text}.includes())
      out += '\n';
    else if (rule.files == 0)
      out += "; it matches no replicated file\n";
    else
      out += fmt::format("; it matches {} replicated file{} ({})\n", human_count(rule.files),
                         rule.files == 1 ? "" : "s", human_size(rule.bytes));
  }
  if (std::ranges::any_of(reply.rules, [](const auto& rule) { return rule.files > 0; }))
    out +=
        "These files stay on the servers that have them, but their changes and deletions are no "
        "longer replicated.\n";
  if (reply.folder.empty()) out += "The rules take effect when Syncline syncs this directory.\n";
  return out + ignore_edit_remarks(reply);
}

std::string render_removed_rules(const IgnoreEditReply& reply) {
  std::string out;
  for (const IgnoreEditReply::Rule& rule : reply.rules)
    out += printable(fmt::format("{}: removed line {} `{}`", reply.folder, rule.line, rule.text)) +
           '\n';
  return out + ignore_edit_remarks(reply);
}

// Returns the name of the folder at this path, or "" if no running node syncs it.
Result<std::string> name_of_folder_at(const Context& context, const std::string& directory) {
  const auto place = ask(context.home, LocateRequest{"", directory});
  if (place && place->path.empty()) return place->folder;
  if (!place) return std::string();
  // The node also reads /a/b as a path below the top of a folder, so the directories must tell.
  std::error_code error;
  if (!std::filesystem::equivalent(directory, place->root + '/' + place->path, error))
    return std::string();
  return fail(Error::Code::invalid,
              fmt::format("{} is inside the folder {}, whose rules all begin at its top; give "
                          "--folder {}",
                          directory, place->folder, shell_word(place->folder)));
}

// Only synclined has the checked walk for writing.
Result<IgnoreEditReply> add_rules_to_directory(const IgnoreEditRequest& request,
                                               const std::string& directory) {
  std::vector<std::string> words{synclined_program(), "add-rules", directory};
  for (const IgnoreLine& rule : request.rules) words.push_back(':' + rule.text);
  return run_process(std::move(words)).and_then([](const ProcessResult& done) {
    return decode_reply<IgnoreEditReply>(done.output);
  });
}

// Waits until the other servers have the file, so that an edit there starts from this one. If one
// of them has made its own edit at the same moment, and that has won, this one is made again.
Result<IgnoreEditReply> confirm_ignore_edit(const Context& context,
                                            IgnoreEditRequest::Action action,
                                            IgnoreEditReply reply) {
  constexpr int kMostRounds = 10;
  IgnoreEditRequest again{action, reply.folder};
  for (const IgnoreEditReply::Rule& rule : reply.rules) again.rules.push_back({0, rule.text});
  Error why{Error::Code::busy, "other servers keep changing the file"};
  for (int round = 0; round < kMostRounds; ++round) {
    const auto waited = ask(context.home, WaitRequest{reply.folder, std::string(kIgnoreFile), {}});
    const auto repeated =
        waited.and_then([&](const WaitReply&) { return ask(context.home, again, kWalkMs); });
    if (!repeated) why = repeated.error();
    if (!waited) break;
    reply.lacking = waited->lacking;
    reply.lacking.insert(reply.lacking.end(), waited->absent.begin(), waited->absent.end());
    if (!repeated && why.code == Error::Code::busy) continue;
    if (!repeated && why.code == Error::Code::not_found) return reply;  // they are still removed
    if (!repeated) break;
    if (action == IgnoreEditRequest::Action::remove) continue;
    for (std::size_t i = 0; i < std::min(reply.rules.size(), repeated->rules.size()); ++i)
      reply.rules[i].line = repeated->rules[i].line;
    if (std::ranges::none_of(repeated->rules, &IgnoreEditReply::Rule::changed)) return reply;
  }
  return fail(why.code, fmt::format("the change was made, but could not be confirmed: {}; see: "
                                    "syncline ignore list",
                                    why.message));
}

Result<IgnoreEditReply> edit_rules_of_folder(const Context& context, IgnoreEditRequest request) {
  if (request.rules.size() > limits::ignore_rules)
    return fail(Error::Code::invalid,
                fmt::format("a folder can have at most {} rules", limits::ignore_rules));
  if (std::string directory = with_slashes(request.folder); is_absolute_path(directory)) {
    while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
    const auto name = name_of_folder_at(context, directory);
    if (!name) return std::unexpected(name.error());
    request.folder = *name;
    if (request.folder.empty() && request.action == IgnoreEditRequest::Action::add)
      return add_rules_to_directory(request, directory);
    if (request.folder.empty())
      return fail(Error::Code::not_found,
                  "Syncline does not sync " + directory + "; see: syncline folder list");
  }
  auto reply = ask(context.home, request, kWalkMs);
  if (!reply) return reply;
  return confirm_ignore_edit(context, request.action, *std::move(reply));
}

struct IgnoreEditOptions {
  std::string folder;
  std::vector<std::string> rules;
  std::uint32_t line = 0;
};

int run_ignore_edit(const Context& context, IgnoreEditRequest::Action action,
                    const IgnoreEditOptions& options) {
  IgnoreEditRequest request{action, options.folder};
  for (const std::string& rule : options.rules) request.rules.push_back({0, rule});
  if (options.line != 0) request.rules.push_back({options.line});
  if (request.rules.empty()) return usage_error("name a RULE, or its line with --line");
  const auto reply = edit_rules_of_folder(context, std::move(request));
  if (!reply) return failed(reply.error());
  const bool adds = action == IgnoreEditRequest::Action::add;
  return tell(context, *reply, adds ? render_added_rules(*reply) : render_removed_rules(*reply));
}

void declare_ignore_edit(Command command, IgnoreEditRequest::Action action) {
  auto& options = command.values<IgnoreEditOptions>();
  Option rules =
      command.arguments("RULE", options.rules, "a pattern, such as /backups/ or '*.tmp'");
  command.option("--folder", options.folder,
                 "the folder's name or absolute path; optional if this server has only one folder");
  if (action == IgnoreEditRequest::Action::add)
    rules.required();
  else
    command.option("--line", options.line, "remove the rule in this line of the file");
  command.runs([&options, action](const Context& context) {
    return run_ignore_edit(context, action, options);
  });
}

void declare_ignore_list(Command list) {
  auto& request = list.values<IgnoreListRequest>();
  list.option("--folder", request.folder, "list only this folder's rules");
  list.runs([&request](const Context& context) {
    return ask_and_tell(context, request, render_ignore_list);
  });
}

void declare_ignore_check(Command check) {
  auto& request = check.values<IgnoreCheckRequest>();
  check.option("PATH", request.path, kPathHelp).required();
  check.option("--folder", request.folder, "the folder that PATH is in");
  check.runs([&request](const Context& context) {
    request.directory = with_slashes(request.path).ends_with('/');
    if (const Status good = TypedPaths(context, request.folder).resolve(request.path); !good)
      return failed(good.error());
    return ask_and_tell(context, request, render_ignore_check);
  });
}

}  // namespace

void add_ignore_command(Command above) {
  Command ignore = above.add_group(
      "ignore", "manage the rules for files that are not synced: list, add, remove, check");
  const auto add = [&](const char* name, const char* help) {
    return ignore.add(name, help).with_json();
  };
  declare_ignore_list(add("list", "list the ignore rules, and name those that can never match"));
  declare_ignore_edit(add("add", "stop syncing the files that match a rule, on all servers"),
                      IgnoreEditRequest::Action::add);
  declare_ignore_edit(add("remove", "remove a rule, so that its files are synced again"),
                      IgnoreEditRequest::Action::remove);
  declare_ignore_check(add("check", "tell whether a path is ignored, and by which rule"));
}

}  // namespace syncline
