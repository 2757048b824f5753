#include "cli/setup/import/rsync_jobs.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

#include "cli/regular_file_posix.h"
#include "cli/setup/import/tables.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> entries_of(const fs::path& directory) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (fs::directory_iterator it(directory, error), end; it != end; it.increment(error))
    paths.push_back(it->path());
  std::ranges::sort(paths);
  return paths;
}

// For a file that a process or a user may have named.
std::string text_of(const fs::path& file) {
  struct stat about{};
  return read_regular_file(file, limits::import_file_bytes, about);
}

// For the kernel's files in /proc/PID, which have no size.
std::string process_text(const fs::path& process, const char* name) {
  return read_import_file(process / name).value_or("");
}

Result<std::string> read_no_list(const std::string&) { return ""; }

std::vector<std::string> split_at(const std::string& text, char separator) {
  std::vector<std::string> pieces;
  std::istringstream stream(text);
  for (std::string piece; std::getline(stream, piece, separator);) pieces.push_back(piece);
  return pieces;
}

bool overlaps(const std::string& path, const std::string& folder) {
  const std::string a = (fs::path(path) / "").lexically_normal(),
                    b = (fs::path(folder) / "").lexically_normal();
  return a.starts_with('/') && a != "/" && (a.starts_with(b) || b.starts_with(a));
}

// Returns the words after `rsync` in a command line; none if it runs no rsync.
std::vector<std::string> rsync_arguments(const std::vector<std::string>& words) {
  const auto program = std::ranges::find_if(words, [](const std::string& word) {
    return word.starts_with('#') || fs::path(word).filename() == "rsync";
  });
  if (program == words.end() || program->starts_with('#')) return {};
  return {program + 1, words.end()};
}

// Adds a line to `jobs` if these arguments of rsync name the folder.
void note_rsync_client(std::string_view who, const std::string& place,
                       const std::vector<std::string>& arguments, const std::string& folder,
                       std::vector<std::string>& jobs) {
  const auto ours =
      std::ranges::find_if(arguments, [&](const auto& word) { return overlaps(word, folder); });
  if (ours == arguments.end()) return;
  const bool pulls = std::any_of(arguments.begin(), ours, [](const std::string& word) {
    return !word.starts_with('-') && word.find(':') != std::string::npos;
  });
  const auto is_plain = [](unsigned char c) { return c == '-' || std::isalpha(c); };
  std::string flags;
  for (const std::string& word : arguments)
    if (word.starts_with('-') && std::ranges::all_of(word, is_plain)) flags += word + ' ';
  jobs.push_back(fmt::format("{} copies {}this folder: {}: rsync {}...", who, pulls ? "into " : "",
                             place, flags));
}

// Returns the value of --config, or "".
std::string rsync_daemon_config(const std::vector<std::string>& arguments) {
  constexpr std::string_view joined = "--config=";
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i].starts_with(joined)) return arguments[i].substr(joined.size());
    if (arguments[i] == "--config" && i + 1 < arguments.size()) return arguments[i + 1];
  }
  return "";
}

// Spares the files that other users' processes name. This is no proof, because anybody can start a
// set-user-ID program under any name.
bool is_trusted_process(const fs::path& process) {
  struct stat owner{};
  return ::stat(process.c_str(), &owner) == 0 && (owner.st_uid == 0 || owner.st_uid == ::geteuid());
}

// A configuration in Lua can compute its paths, but the kernel knows what the process watches.
bool has_inotify_watch(const fs::path& process, const std::string& folder) {
  constexpr unsigned kKernelMinorBits = 20;
  struct stat root{};
  if (::stat(folder.c_str(), &root) != 0) return false;
  const std::string watch =
      fmt::format(" ino:{:x} sdev:{:x} ", root.st_ino,
                  major(root.st_dev) << kKernelMinorBits | minor(root.st_dev));
  for (const fs::path& descriptor : entries_of(process / "fdinfo")) {
    std::ifstream lines(descriptor);
    for (std::string line; std::getline(lines, line);)
      if (line.find(watch) != line.npos) return true;
  }
  return false;
}

// Returns the files that may configure the process: its arguments, and Unison's profiles.
std::vector<fs::path> possible_configs(const fs::path& process, std::vector<std::string> words) {
  std::error_code error;
  std::vector<fs::path> files, profiles;
  for (const std::string& variable : split_at(process_text(process, "environ"), '\0')) {
    const fs::path value = variable.substr(variable.find('=') + 1);
    if (variable.starts_with("UNISON=")) profiles.push_back(value);
    if (variable.starts_with("HOME=")) profiles.push_back(value / ".unison");
  }
  if (words.empty()) words.emplace_back("default");
  for (const std::string& word : words) {
    files.push_back(fs::read_symlink(process / "cwd", error) / word);
    for (const fs::path& directory : profiles)
      files.push_back(directory / (word.ends_with(".prf") ? word : word + ".prf"));
  }
  return files;
}

// Looks for `source = "PATH"` or `target = "PATH"` of lsyncd, and `root = PATH` of Unison.
bool config_names(const fs::path& file, const std::string& folder) {
  for (std::string line : split_at(text_of(file), '\n')) {
    std::ranges::replace_if(
        line, [](char c) { return std::string_view("=,;{}\"'").find(c) != std::string::npos; },
        ' ');
    std::istringstream words(line);
    for (std::string key, word; words >> word && word[0] != '#' && !word.starts_with("--");
         key = word) {
      if ((key == "source" || key == "target" || key == "root") && overlaps(word, folder))
        return true;
    }
  }
  return false;
}

// Adds a line to `jobs` if the process is an lsyncd or a Unison that works on the folder.
void note_sync_tool(const fs::path& process, const std::string& folder,
                    std::vector<std::string>& jobs) {
  const std::string name = process_text(process, "comm");  // such as unison-2.52
  if (!name.starts_with("lsyncd") && !name.starts_with("unison")) return;
  auto words = split_at(process_text(process, "cmdline"), '\0');
  if (!words.empty()) words.erase(words.begin());
  const auto is_folder = [&](const std::string& word) { return overlaps(word, folder); };
  const auto names_folder = [&](const fs::path& file) { return config_names(file, folder); };
  if (std::ranges::any_of(words, is_folder) || has_inotify_watch(process, folder) ||
      (is_trusted_process(process) &&
       std::ranges::any_of(possible_configs(process, words), names_folder)))
    jobs.push_back(fmt::format("{} syncs this folder: process {}",
                               name.starts_with("lsyncd") ? "lsyncd" : "Unison",
                               process.filename().string()));
}

}  // namespace

std::vector<std::string> find_rsync_jobs(const std::string& folder, const fs::path& root) {
  std::vector<std::string> jobs;
  std::vector<fs::path> tables{root / "etc/crontab"};
  for (const char* directory : {"etc/cron.d", "etc/cron.hourly", "etc/cron.daily", "var/spool/cron",
                                "var/spool/cron/crontabs"})
    std::ranges::copy(entries_of(root / directory), std::back_inserter(tables));
  for (const fs::path& table : tables) {
    const auto lines = split_at(text_of(table), '\n');
    for (std::size_t i = 0; i < lines.size(); ++i)
      note_rsync_client("cron", fmt::format("{}:{}", table.string(), i + 1),
                        rsync_arguments(split_words(lines[i])), folder, jobs);
  }
  std::set<fs::path> configs{root / "etc/rsyncd.conf"};
  for (const fs::path& process : entries_of(root / "proc")) {
    note_sync_tool(process, folder, jobs);
    std::error_code error;
    if (fs::read_symlink(process / "exe", error).filename() != "rsync") continue;
    const auto arguments = rsync_arguments(split_at(process_text(process, "cmdline"), '\0'));
    note_rsync_client("rsync", "process " + process.filename().string(), arguments, folder, jobs);
    if (is_trusted_process(process))
      configs.insert(fs::read_symlink(process / "cwd", error) / rsync_daemon_config(arguments));
  }
  for (const fs::path& config : configs)
    for (const ImportModule& module : read_conf(text_of(config), config, read_no_list).modules)
      if (overlaps(module.path, folder))
        jobs.push_back(fmt::format("an rsync daemon offers this folder: {} [{}]", config.string(),
                                   module.name));
  return jobs;
}

}  // namespace syncline
