#include "node/daemon/commands/settings/ignore_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/daemon/folders/chosen_folders.h"
#include "node/home/ignore_editor.h"
#include "node/replica/base/entries.h"
#include "node/replica/base/missing_rules.h"
#include "protocol/ignore_mistake.h"
#include "protocol/text/native_path.h"

namespace syncline {
namespace {

// A folder that is not open has not read its file, or no longer follows it.
Status check_follows_ignore_file(const LocalFolder& folder) {
  if (folder.runner->open()) return {};
  return fail(Error::Code::refused,
              fmt::format("the folder {} is paused or stopped, so its rules are not in force; see: "
                          "syncline status",
                          folder.home.name));
}

bool is_superseded(const IgnoreRules& rules) {
  return !rules.sources.own.is_zero() && rules.sources.own == rules.sources.superseded;
}

IgnoreListReply::Folder listed_ignore_rules(const LocalFolder& folder) {
  IgnoreListReply::Folder listed{folder.home.name, folder.path()};
  if (const Status open = check_follows_ignore_file(folder); !open) {
    listed.problems.push_back({0, open.error().message});
    return listed;
  }
  const FolderRunner& runner = *folder.runner;
  const IgnoreRules& rules = runner.exclusions().file_rules();
  for (const IgnoreRule& rule : rules.rules()) listed.rules.push_back({rule.line, rule.text});
  if (!runner.ignore_problem().empty()) listed.problems.push_back({0, runner.ignore_problem()});
  if (runner.awaits_ignore_file())
    listed.problems.push_back({0, "it has been shortened, which takes effect in a few seconds"});
  for (const auto* list : {&rules.problems(), &rules.warnings()}) {
    for (const IgnoreProblem& problem : *list)
      listed.problems.push_back({problem.line, problem.text});
  }
  if (is_superseded(rules))
    listed.problems.push_back(
        {0,
         "this send-only folder's own file does not count, because the cluster has replaced it"});
  if (const std::size_t line = rules.own_lines() + 1;
      !rules.rules().empty() && rules.rules().back().line >= line) {
    listed.problems.push_back(
        {line, fmt::format("the rules from line {} on are the cluster's, which this send-only "
                           "folder obeys without having them in its file",
                           line)});
  }
  std::ranges::stable_sort(listed.problems, {}, &IgnoreLine::line);
  return listed;
}

// An edit of a file that is not the cluster's would replace the rules of all servers, or none.
Status check_may_edit_rules(const LocalFolder& folder, ReplicaDriver& driver) {
  if (folder.home.settings.mode == FolderMode::receive_only)
    return fail(Error::Code::refused,
                fmt::format("the folder {} is receive-only on this server, so no other server "
                            "would get the change; run this command on a server that sends",
                            folder.home.name));
  if (Status open = check_follows_ignore_file(folder); !open) return open;
  const PathEntry entry = driver.index().get(folder.id(), kIgnoreFile).value_or(PathEntry{});
  if (folder.home.settings.mode == FolderMode::send_only &&
      (!core::hash_of_missing_rules(entry).is_zero() ||
       is_superseded(folder.runner->exclusions().file_rules())))
    return fail(Error::Code::refused,
                fmt::format("the folder {} is send-only on this server and lacks the cluster's {}, "
                            "so a change here would replace the rules of all servers; run this "
                            "command on another server",
                            folder.home.name, kIgnoreFile));
  if (entry.pending() || (!driver.replica().role().fully_synced && !core::shows_version(entry)))
    return fail(Error::Code::busy,
                "this server does not have the cluster's ignore rules yet; try again in a moment, "
                "or on another server");
  return {};
}

// Runs on a worker. Adds the replicated files of the page behind `after` to the added rules that
// exclude them, and moves `after` on. Returns false at the end.
bool count_ignored_files(const IndexReader& index, FolderId folder, std::string& after,
                         EditedRules& edited) {
  std::map<std::size_t, IgnoreEditReply::Rule*> by_line;
  for (IgnoreEditReply::Rule& rule : edited.reply.rules) by_line[rule.line] = &rule;
  const auto page = index.below(folder, "", after, 4 * core::kPageEntries);
  for (const auto& [path, entry] : page) {
    if (!core::exists(entry) || core::live_kind(entry) == Kind::directory) continue;
    const auto decision = edited.rules.decide(path, false);
    if (!decision.ignored || !decision.rule) continue;
    if (const auto added = by_line.find(decision.rule->line); added != by_line.end()) {
      ++added->second->files;
      added->second->bytes += entry.live->content.size;
    }
  }
  if (!page.empty()) after = page.back().first;
  return !page.empty();
}

// A relative path that names no folder has a meaning in each of them.
Result<std::vector<Folders::Location>> places_to_check(const IgnoreCheckRequest& request,
                                                       const Folders& folders,
                                                       const CommandPaths& paths) {
  std::vector<std::string> names{request.folder};
  if (!paths.names_folder(request.folder, request.path) && !request.path.empty() &&
      !is_absolute_path(request.path)) {
    names.clear();
    for (const FolderId id : chosen_folders(folders, "").value())
      names.push_back(folders.name_of(id));
  }
  std::vector<Folders::Location> places;
  for (const std::string& name : names) {
    const auto place = paths.locate(name, request.path);
    if (!place) return std::unexpected(place.error());
    if (names.size() == 1 || place->folder->runner->open()) places.push_back(*place);
  }
  if (places.empty()) return fail(Error::Code::refused, "all folders are paused or stopped");
  return check_follows_ignore_file(*places.front().folder).transform([&] { return places; });
}

// What a worker needs to decide one path.
struct IgnoreQuestion {
  std::string folder, path;
  std::shared_ptr<OpenFolder> open;
  std::shared_ptr<const IgnoreRules> rules;

  IgnoreCheckReply::Verdict verdict(bool is_directory) const {
    const auto stat = open->fs->stat(path);
    is_directory |= stat ? stat->type == FileType::directory
                         : stat.error().cause == Error::Cause::private_directory;
    const auto [ignored, rule, matched] = rules->decide(path, is_directory);
    return {
        folder, path, ignored, rule ? rule->line : 0, rule ? rule->text : "", std::string(matched)};
  }
};

}  // namespace

// A rule is no path, so one that `ignore check` would resolve through the site's symlink, or by the
// folder's name, matches nothing. rule_mistake() knows the folder's own path.
Status check_is_no_path(const std::string& rule, LocalFolder& folder, const CommandPaths& paths) {
  const std::size_t sign = rule.starts_with("+ ") || rule.starts_with("- ") ? 2 : 0;
  const std::string text = rule.substr(sign);
  const std::string inside = text.substr(text.starts_with('/') ? 1 : 0);
  if (!inside.contains('/') || !rule_mistake(rule, folder.path()).empty() ||
      paths.is_known({&folder, inside.substr(0, inside.find('/'))}))
    return {};
  const auto place = paths.locate(folder.home.name, text);
  if (!place || place->path.empty() || inside.starts_with(place->path) ||
      !inside.contains('/' + place->path))
    return {};
  return fail(Error::Code::invalid,
              fmt::format("{}: a path must begin at the top of the folder, and not include the way "
                          "to the folder; write `{}/{}{}`",
                          rule, rule.substr(0, sign), place->path, text.ends_with('/') ? "/" : ""));
}

Result<ControlReply> IgnoreCommands::list(const IgnoreListRequest& request) const {
  const auto chosen = chosen_folders(folders_, request.folder);
  if (!chosen) return std::unexpected(chosen.error());
  IgnoreListReply reply;
  for (const FolderId id : *chosen)
    reply.folders.push_back(listed_ignore_rules(*folders_.find(id)));
  return reply;
}

AsyncReply IgnoreCommands::edit(IgnoreEditRequest request) {
  auto named = folders_.named_or_only(request.folder);
  if (!named && request.folder.empty()) named.error().message += "; add --folder NAME";
  if (!named) co_return std::unexpected(named.error());
  Status may = check_may_edit_rules(**named, driver_);
  const bool adds = request.action == IgnoreEditRequest::Action::add;
  for (const IgnoreLine& rule : request.rules)
    if (may && adds) may = check_is_no_path(rule.text, **named, paths());
  if (!may) co_return std::unexpected(may.error());
  const FolderId id = (*named)->id();
  const std::string name = (*named)->home.name, path = (*named)->path();
  const auto open = (*named)->runner->open();
  const auto write = [&] {
    return open->fs->check_root().and_then(
        [&] { return edit_ignore_rules(*open->fs, path, request); });
  };
  auto edited = co_await on_worker(Priority::ordinary, write, std::string(kIgnoreFile));
  if (!edited) co_return std::unexpected(edited.error());
  edited->reply.folder = name;
  if (FolderRunner* runner = folders_.runner(id); runner && runner->open() == open)
    runner->adopt_ignore_rules(edited->rules);
  const IndexReader index(driver_.kv());
  std::string after;
  const auto count = [&] { return count_ignored_files(index, id, after, *edited); };
  for (bool has_more = adds; has_more;) has_more = co_await on_worker(Priority::ordinary, count);
  co_return edited->reply;
}

AsyncReply IgnoreCommands::check(IgnoreCheckRequest request) {
  const auto places = places_to_check(request, folders_, paths());
  if (!places) co_return std::unexpected(places.error());
  std::vector<IgnoreQuestion> questions;
  for (const auto& [folder, path] : *places) {
    questions.push_back(
        {folder->home.name, path, folder->runner->open(), folder->runner->exclusions().rules()});
  }
  co_return co_await on_worker(Priority::ordinary, [&] {
    IgnoreCheckReply reply;
    for (const IgnoreQuestion& question : questions)
      reply.paths.push_back(question.verdict(request.directory));
    return reply;
  });
}

}  // namespace syncline
