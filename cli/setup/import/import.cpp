#include "cli/setup/import/import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <utility>

#include "cli/setup/import/tables.h"
#include "cli/site_files.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::ptrdiff_t kMaxImportFileLines = 10'000;
constexpr std::size_t kMaxRuleListBytes = 2 * limits::import_file_bytes;  // of all lists together

// A directory on one server, and the daemon's rules that count in it.
struct Side {
  std::string path;  // absolute, with '/'
  Rules rules{};
  std::vector<std::string> allow{};
};

// The two directories that a job keeps equal.
struct Job {
  std::string where, source_host;
  Side source, copy;
  Rules rules;
};

std::unexpected<Error> not_understood(const std::string& why) {
  return fail(Error::Code::unsupported, why);
}

std::string last_part(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Status descend(Side& side, const std::string& relative) {
  std::istringstream names(relative);
  for (std::string name; std::getline(names, name, '/');) {
    if (name.empty() || name == ".") continue;
    if (!is_utf8(name)) return not_understood(std::string("a path ") + kNotUtf8);
    if (name == ".." || printable(name) != name)
      return not_understood("write its paths without .. and without control characters");
    const auto below = rules_below(side.rules, name);
    if (!below) return not_understood(below.error().message + "; make a module for that directory");
    side.rules = *below;
    side.path += '/' + name;
  }
  return {};
}

Result<Side> side_at(const std::string& path) {
  if (!path.starts_with('/') && !has_drive(path))
    return not_understood("\"" + path + "\" is not an absolute path; write it as one");
  Side side{path.substr(0, path.find('/'))};
  return descend(side, path.substr(side.path.size())).transform([&] { return side; });
}

Result<Side> side_of(const ImportPlace& place, const std::vector<ImportModule>& modules) {
  if (!place.module) return side_at(place.path);
  const auto module = std::ranges::find(modules, *place.module, &ImportModule::name);
  if (module == modules.end())
    return not_understood(
        fmt::format("where the module [{}] is, only the rsyncd.conf of {} says; give it as FILE",
                    *place.module, place.host.empty() ? "its server" : place.host));
  if (!module->ambiguities.empty()) return not_understood(module->ambiguities.front());
  auto side = side_at(module->path);
  if (!side) return side;
  side->rules = module->rules;
  side->allow = module->allow;
  return descend(*side, place.path).transform([&] { return *side; });
}

// A file must pass the daemon's rules and the client's. One list can say that only if the first
// of them includes nothing.
Result<Rules> both(Rules daemon, const Rules& client) {
  const auto includes = [](const std::string& rule) { return rule.starts_with('+'); };
  if (!client.empty() && std::ranges::any_of(daemon, includes))
    return not_understood(
        "the module includes files, and the client has rules too; put all rules in one place");
  daemon.insert(daemon.end(), client.begin(), client.end());
  return daemon;
}

Result<Job> job_of(const ImportClient& client, const std::string& where,
                   const std::vector<ImportModule>& modules) {
  const ImportPlace from = place_of(client.source), to = place_of(client.destination);
  if (from.host.empty() == to.host.empty())
    return not_understood(
        "exactly one side must be on another server, as HOST:/PATH or HOST::MODULE");
  const auto source = side_of(from, modules);
  auto copy = side_of(to, modules);
  if (!source || !copy) return std::unexpected(source ? copy.error() : source.error());
  Result<Rules> rules = client.rules;
  if (!from.means_contents) {  // the directory itself is copied, and the rules count from above it
    const std::string name = last_part(source->path);
    if (const Status inside = descend(*copy, name); !inside) return std::unexpected(inside.error());
    rules = rules_below(client.rules, name);
    if (!rules)
      return not_understood(rules.error().message + "; end the source with /, and adapt the rules");
  }
  for (const Side& side : {*source, *copy})
    if (side.path.find('/') == std::string::npos)
      return not_understood("a whole disk cannot be a folder");
  return both(from.module ? source->rules : copy->rules, *rules).transform([&](const Rules& all) {
    return Job{where, from.host, *source, *copy, all};
  });
}

void take_job(Result<Job> job, const std::string& where, std::vector<Job>& jobs,
              ImportResult& result) {
  if (jobs.size() > limits::import_clients) return;  // the caller refuses that many
  if (job) {
    jobs.push_back(*std::move(job));
  } else {
    result.ambiguities.push_back(printable(where + ": " + job.error().message));
  }
}

void add_note(ImportResult& result, const char* note) {
  if (std::ranges::count(result.notes, note) == 0) result.notes.push_back(note);
}

// True if more of the line's commands mention rsync than the `found` ones, as `$RSYNC -a` does.
bool has_further_mention(const ClientLine& line, std::size_t found) {
  const auto mentions = [](const ShellCommand& words) {
    return std::ranges::any_of(words, mentions_rsync, &ShellWord::text);
  };
  const auto commands = split_commands(line.text, line.shell);
  return commands && std::cmp_greater(std::ranges::count_if(*commands, mentions), found);
}

void read_line(const ClientLine& line, const std::string& where, const ImportConf& conf,
               const ImportFiles& files, std::vector<Job>& jobs, ImportResult& result) {
  if (line.is_other_job)
    return result.notes.push_back(where +
                                  " was left out; if it runs rsync, give that command to --client");
  if (line.is_backup)
    return result.notes.push_back(
        where +
        " was left out, because it runs less often than hourly, as a backup does; if it copies "
        "between web servers, give its command to --client");
  const auto commands = line.text.size() <= limits::import_line_bytes
                            ? rsync_commands(line.text, line.shell)
                            : not_understood("it is too long");
  if (!commands) return result.ambiguities.push_back(where + ": " + commands.error().message);
  if (has_further_mention(line, commands->size()))
    result.notes.push_back(where +
                           " has a further command that was left out; if it runs rsync, give that "
                           "command to --client");
  if (line.text.find("RSYNC_PASSWORD=") != std::string::npos)
    add_note(result,
             "servers authenticate with keys; change RSYNC_PASSWORD if you also use it elsewhere");
  for (const ShellCommand& arguments : *commands) {
    ImportClient client = read_client(arguments, where, files);
    if (client.ambiguities.empty())
      take_job(job_of(client, where, conf.modules), where, jobs, result);
    if (!client.deletes)
      add_note(result,
               "without --delete, the copy still has old files, which will appear on all servers; "
               "`join --dry-run` lists them");
    if (!client.keeps_all_attributes)
      add_note(result, "symlinks, modes, times and owners will be copied, as with -a");
    std::ranges::move(client.answers, std::back_inserter(result.answers));
    std::ranges::move(client.ambiguities, std::back_inserter(result.ambiguities));
  }
}

bool are_nested(const std::string& a, const std::string& b) {
  return (a + '/').starts_with(b + '/') || (b + '/').starts_with(a + '/');
}

// True if the later job copies the same tree to one more server, or back.
bool is_same_tree(const Job& first, const Job& later) {
  const bool may_be_one_host = first.source_host.empty() || later.source_host.empty() ||
                               first.source_host == later.source_host;
  const bool goes_back =
      first.source.path == later.copy.path && first.copy.path == later.source.path;
  return first.rules == later.rules &&
         (goes_back || (may_be_one_host && first.source.path == later.source.path));
}

bool share_files(const Job& a, const Job& b) {
  return are_nested(a.source.path, b.source.path) || are_nested(a.source.path, b.copy.path) ||
         are_nested(a.copy.path, b.source.path) || are_nested(a.copy.path, b.copy.path);
}

std::string native_form(std::string path) {
  if (has_drive(path)) std::ranges::replace(path, '/', '\\');
  return path;
}

void add_new(std::vector<std::string>& list, const std::string& item) {
  if (std::ranges::count(list, item) == 0) list.push_back(item);
}

// Makes one folder of each tree. A node refuses a folder inside another.
void make_folders(const std::vector<Job>& jobs, ImportResult& result) {
  std::vector<std::size_t> folder_of;  // by job
  for (const Job& job : jobs) {
    std::size_t folder = result.folders.size();
    for (std::size_t i = 0; i < folder_of.size(); ++i)
      if (is_same_tree(jobs[i], job)) folder = folder_of[i];
    for (std::size_t i = 0; i < folder_of.size(); ++i) {
      if (folder_of[i] != folder && share_files(jobs[i], job))
        return result.ambiguities.push_back(
            printable(fmt::format("{} and {} share files, but differ in their sources or rules; "
                                  "give only the one that you want to keep",
                                  jobs[i].where, job.where)));
    }
    folder_of.push_back(folder);
    if (folder == result.folders.size()) {
      std::string name = last_part(job.source.path);
      while (std::ranges::count(result.folders, name, &ImportFolder::name) > 0) name += "-2";
      result.folders.push_back({name, native_form(job.source.path), {}, job.rules});
    }
    ImportFolder& into = result.folders[folder];
    if (into.path == native_form(job.source.path)) add_new(into.copies, native_form(job.copy.path));
    for (const Side* side : {&job.source, &job.copy})
      for (const std::string& item : side->allow) add_new(into.allow, item);
  }
}

// The old job has copied private files without their access rules, which nobody can have wanted.
void add_exceptions(ImportFolder& folder, ImportResult& result) {
  const auto rules = IgnoreRules::parse(fmt::format("{}\n", fmt::join(folder.rules, "\n")));
  std::vector<std::string> added;
  for (const IgnoreProblem& warning : rules.warnings()) {
    const std::size_t at = warning.line - 1;
    for (const std::string& exception : warning.exceptions) {
      if (at + added.size() >= folder.rules.size() || std::ranges::contains(added, exception))
        continue;
      const auto rule = folder.rules.begin() + static_cast<std::ptrdiff_t>(at + added.size());
      result.notes.push_back(printable(fmt::format(
          "{}: the rule \"{}\" would also exclude {}, and make the files that it protects public, "
          "so \"{}\" was added above it",
          folder.name, *rule, exception.substr(2), exception)));
      folder.rules.insert(rule, exception);
      added.push_back(exception);
    }
  }
}

// rsync accepts a rule that never matches, but its author wanted something left out.
void check_rules(const ImportFolder& folder, ImportResult& result) {
  const auto rules =
      IgnoreRules::parse(fmt::format("{}\n", fmt::join(folder.rules, "\n")), folder.path);
  for (const auto* list : {&rules.problems(), &rules.warnings()})
    for (const auto& [line, text, exceptions] : *list) {
      const bool is_one_rule = line > 0 && line <= folder.rules.size();
      const std::string what =
          is_one_rule ? "the rule \"" + folder.rules[line - 1] + '"' : "the list of rules";
      result.ambiguities.push_back(printable(fmt::format("{}: {}: {}", folder.name, what, text)));
    }
}

// Every job and module that names a list gets a copy of it, so the lists share one limit.
ImportFiles with_size_limit(const ImportFiles& files) {
  return [&files, bytes = std::size_t{0}](const std::string& name) mutable -> Result<std::string> {
    auto text = bytes <= kMaxRuleListBytes ? files(name) : Result<std::string>("");
    if (text) bytes += text->size();
    if (bytes <= kMaxRuleListBytes) return text;
    return fail(Error::Code::refused,
                fmt::format("the lists of rules are together larger than {} bytes; give fewer jobs",
                            kMaxRuleListBytes));
  };
}

}  // namespace

std::string_view verdict_name(Verdict verdict) {
  constexpr std::string_view names[] = {"taken over", "not needed", "differs", "not supported",
                                        "unknown"};
  return names[static_cast<std::size_t>(verdict)];
}

ImportResult import_rsync(std::string_view text, const std::string& file,
                          const std::vector<ClientLine>& clients, const ImportFiles& lists) {
  const ImportFiles files = with_size_limit(lists);
  const ImportConf conf = read_conf(text, file, files);
  if (!conf.refusal.empty()) return {{}, {conf.refusal}, {}, {}};
  ImportResult result{conf.answers, {}, {}, {}};
  std::vector<Job> jobs;
  std::size_t lines = 0;  // that are not left out
  for (const ClientLine& line : clients) {
    if (!line.is_left_out() && ++lines > limits::import_clients) break;
    read_line(line, line.where.empty() ? fmt::format("client {}", lines) : line.where, conf, files,
              jobs, result);
  }
  if (clients.empty()) {
    result.notes.push_back(
        "without --client, each module is assumed to be copied completely, to the same path");
    for (const ImportModule& module : conf.modules) {
      const std::string where = '[' + module.name + ']';
      const auto side = side_of({.module = module.name}, conf.modules);
      take_job(side.transform([&](const Side& s) { return Job{where, "", s, s, s.rules}; }), where,
               jobs, result);
    }
  }
  if (std::max(lines, jobs.size()) > limits::import_clients)
    result.ambiguities.push_back(fmt::format("give at most {} jobs", limits::import_clients));
  else
    make_folders(jobs, result);
  for (ImportFolder& folder : result.folders) {
    add_exceptions(folder, result);
    check_rules(folder, result);
  }
  if (jobs.empty() && result.ambiguities.empty())
    result.ambiguities.push_back("there is no module and no job; give the cron line with --client");
  if (!result.ambiguities.empty())
    return {std::move(result.answers), std::move(result.ambiguities), {}, {}};
  result.notes.push_back(
      "while the old job is still running, add --exclude=/.syncline/ to it and remove --delete; "
      "the manual describes each step of the migration");
  if (std::ranges::any_of(result.folders, [](const ImportFolder& f) { return has_drive(f.path); }))
    result.notes.push_back(
        "if a folder is a whole ASP.NET site, its logs, App_Data and web.config will be copied in "
        "both directions; read cli/manual/windows.md before you run the commands");
  return result;
}

Result<std::string> read_import_file(const std::string& name) {
  std::ifstream file;
  if (name != "-") file.open(std::filesystem::path(name), std::ios::binary);
  std::istream& in = name == "-" ? std::cin : file;
  if (name != "-" && !file.is_open())
    return fail(Error::Code::io, fmt::format("{}: {}", printable(name), std::strerror(errno)));
  std::string text(limits::import_file_bytes + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (in.bad())
    return fail(Error::Code::io, fmt::format("{}: {}", printable(name), std::strerror(errno)));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.size() > limits::import_file_bytes ||
      std::ranges::count(text, '\n') > kMaxImportFileLines)
    return fail(Error::Code::invalid,
                fmt::format("{}: the file is larger than {} bytes or {} lines, so it cannot be an "
                            "rsyncd.conf, a crontab or a batch file",
                            printable(import_file_name(name)), limits::import_file_bytes,
                            kMaxImportFileLines));
  return text;
}

Result<std::string> read_rule_list(const std::string& path) {
  auto text = read_trusted_file(path, limits::import_file_bytes + 1);
  if (!text) return fail(text.error().code, printable(text.error().message));
  if (text->size() > limits::import_file_bytes)
    return fail(Error::Code::refused,
                fmt::format("{}: the list is larger than {} bytes; name a shorter one",
                            printable(path), limits::import_file_bytes));
  return text;
}

}  // namespace syncline
