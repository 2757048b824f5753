#include <fmt/format.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/table.h"
#include "protocol/ignore.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string cache_matches_text(const CacheReply::Rule& rule) {
  if (IgnoreRule{0, rule.text}.includes()) return "an exception";
  if (rule.files == 0) return "no file";
  return fmt::format("{} ({})", counted(rule.files, "file"), human_size(rule.bytes));
}

std::string render_cache_list(const CacheReply& reply) {
  std::string out;
  for (const CacheReply::Folder& folder : reply.folders) {
    out += fmt::format("{}: {}\n", printable(folder.folder), counted(folder.rules.size(), "rule"));
    for (const CacheReply::Rule& rule : folder.rules)
      out += fmt::format("  {}  {}\n", printable(rule.text), cache_matches_text(rule));
  }
  return out;
}

std::string render_cache_edit(const CacheReply& reply, bool adds) {
  const bool is_plan = !reply.questions.empty();
  const char* change = adds ? "added" : "removed";
  if (is_plan) change = adds ? "would add" : "would remove";
  std::string out;
  for (const CacheReply::Folder& folder : reply.folders) {
    for (const CacheReply::Rule& rule : folder.rules) {
      const char* verb = rule.changed ? change : "has";
      out += fmt::format("{}: {} `{}`: {}\n", printable(folder.folder), verb, printable(rule.text),
                         cache_matches_text(rule));
    }
  }
  for (const std::string& question : reply.questions) out += "! " + printable(question) + '\n';
  if (is_plan) return out;
  if (reply.only_here) return out + "this server is an archive, so that applies only here\n";
  out += order_line(reply.absent);
  for (const std::string& name : reply.archives)
    out += printable("the archive " + name) + " has its own rules; run this command there, too\n";
  return out;
}

int run_cache_edit(const Context& context, CacheRequest request) {
  const bool adds = request.action == CacheRequest::Action::add;
  auto reply = ask(context.home, request, limits::history_survey_ms);
  if (reply && !reply->questions.empty()) {
    fmt::print(context.json ? stderr : stdout, "{}", render_cache_edit(*reply, adds));
    if (const Status go = confirm("Treat these files as a cache?"); !go) return failed(go.error());
    request.yes = true;
    reply = ask(context.home, request, limits::history_survey_ms);
  }
  return reply ? tell(context, *reply, render_cache_edit(*reply, adds)) : failed(reply.error());
}

void declare_cache_edit(Command command, CacheRequest::Action action) {
  auto& request = command.values<CacheRequest>();
  request.action = action;
  command.arguments("RULE", request.rules, "a pattern, such as /cache/ or '*.thumb'").required();
  command.option("--folder", request.folder,
                 "the folder's name; optional if this server has only one folder");
  command.flag("--yes", request.yes, "do not ask before old versions are dropped");
  command.runs([&request](const Context& context) { return run_cache_edit(context, request); });
}

void declare_cache_list(Command list) {
  auto& request = list.values<CacheRequest>();
  list.option("--folder", request.folder, "list only this folder's caches");
  list.runs([&request](const Context& context) {
    const auto reply = ask(context.home, request, limits::history_survey_ms);
    return reply ? tell(context, *reply, render_cache_list(*reply)) : failed(reply.error());
  });
}

}  // namespace

void add_cache_command(Command above) {
  Command cache = above.add_group(
      "cache", "manage the paths that are replicated, but keep no history: list, add, remove");
  const auto add = [&](const char* name, const char* help) {
    return cache.add(name, help).with_json();
  };
  declare_cache_list(add("list", "list the rules of the caches, and what they match"));
  declare_cache_edit(add("add", "keep no old versions of the files that match a rule"),
                     CacheRequest::Action::add);
  declare_cache_edit(add("remove", "remove a rule, so that its files get a history again"),
                     CacheRequest::Action::remove);
}

}  // namespace syncline
