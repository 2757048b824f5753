#include "node/daemon/commands/settings/ignore_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/daemon/folders/command_paths.h"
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
  if (!rules.sources.own.is_zero() && rules.sources.own == rules.sources.superseded)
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
      !core::hash_of_missing_rules(entry).is_zero())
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

// Counts the replicated files that each added rule excludes. Its tasks keep it alive.
struct IgnoredFileCount {
  IndexReader index;
  FolderId folder;
  EditedRules edited;
  ControlAnswer answer;
  std::string after{};

  // Runs on a worker, for one page of the index. Returns false at the end.
  bool count_page() {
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
};

void count_ignored_files(const std::shared_ptr<IgnoredFileCount>& count, WorkScheduler& scheduler) {
  scheduler.run(
      "", Priority::ordinary, [count] { return count->count_page(); },
      [count, &scheduler](bool has_more) {
        if (has_more) return count_ignored_files(count, scheduler);
        count->answer(count->edited.reply);
      });
}

// A relative path that names no folder has a meaning in each of them.
Result<std::vector<Folders::Location>> places_to_check(const IgnoreCheckRequest& request,
                                                       const Folders& folders,
                                                       ReplicaDriver& driver) {
  const CommandPaths paths(driver, folders);
  const std::string path = with_slashes(request.path), first = path.substr(0, path.find('/'));
  std::vector<std::string> names{request.folder};
  if (request.folder.empty() && !first.empty() && !is_absolute_path(path) &&
      !folders.id_of(first)) {
    names.clear();
    for (const auto& folder : folders.all()) {
      if (!folder->home.removing) names.push_back(folder->home.name);
    }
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

Result<ControlReply> list_ignore_rules(const IgnoreListRequest& request, const Folders& folders) {
  const auto named = folders.named(request.folder);
  if (!named) return std::unexpected(named.error());
  IgnoreListReply reply;
  for (const auto& folder : folders.all()) {
    if (!folder->home.removing && (request.folder.empty() || folder.get() == *named))
      reply.folders.push_back(listed_ignore_rules(*folder));
  }
  return reply;
}

void change_ignore_rules(const IgnoreEditRequest& request, const Folders& folders,
                         ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer) {
  auto named = folders.named_or_only(request.folder);
  if (!named && request.folder.empty()) named.error().message += "; add --folder NAME";
  if (!named) return answer(std::unexpected(named.error()));
  const LocalFolder& folder = **named;
  if (const Status may = check_may_edit_rules(folder, driver); !may)
    return answer(std::unexpected(may.error()));
  const bool counts = request.action == IgnoreEditRequest::Action::add;
  for (const IgnoreLine& rule : request.rules) {
    const CommandPaths paths(driver, folders);
    if (const Status fits = counts ? check_is_no_path(rule.text, **named, paths) : Status{}; !fits)
      return answer(std::unexpected(fits.error()));
  }
  const auto open = folder.runner->open();
  const auto edit = [open, path = folder.path(), request] {
    return open->fs->check_root().and_then(
        [&] { return edit_ignore_rules(*open->fs, path, request); });
  };
  const auto finish = [&folders, &driver, &scheduler, open, id = folder.id(),
                       name = folder.home.name, counts,
                       answer = std::move(answer)](Result<EditedRules> edited) {
    if (!edited) return answer(std::unexpected(edited.error()));
    edited->reply.folder = name;
    if (FolderRunner* runner = folders.runner(id); runner && runner->open() == open)
      runner->adopt_ignore_rules(edited->rules);
    if (!counts) return answer(edited->reply);
    count_ignored_files(std::make_shared<IgnoredFileCount>(IgnoredFileCount{
                            IndexReader(driver.kv()), id, *std::move(edited), answer}),
                        scheduler);
  };
  scheduler.run(std::string(kIgnoreFile), Priority::ordinary, edit, finish);
}

void check_ignored_path(const IgnoreCheckRequest& request, const Folders& folders,
                        ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer) {
  const auto places = places_to_check(request, folders, driver);
  if (!places) return answer(std::unexpected(places.error()));
  std::vector<IgnoreQuestion> questions;
  for (const auto& [folder, path] : *places) {
    questions.push_back(
        {folder->home.name, path, folder->runner->open(), folder->runner->exclusions().rules()});
  }
  const auto decide = [questions, is_directory = request.directory] {
    IgnoreCheckReply reply;
    for (const IgnoreQuestion& question : questions)
      reply.paths.push_back(question.verdict(is_directory));
    return reply;
  };
  scheduler.run("", Priority::ordinary, decide,
                [answer = std::move(answer)](const IgnoreCheckReply& reply) { answer(reply); });
}

}  // namespace syncline
