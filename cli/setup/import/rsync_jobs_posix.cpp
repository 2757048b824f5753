#include "cli/setup/import/rsync_jobs.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "cli/setup/import/tables.h"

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

std::string text_of(const fs::path& file) {
  std::error_code error;
  return fs::is_regular_file(file, error) ? read_import_file(file).value_or("") : "";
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
    std::error_code error;
    if (fs::read_symlink(process / "exe", error).filename() != "rsync") continue;
    const auto arguments = rsync_arguments(split_at(text_of(process / "cmdline"), '\0'));
    note_rsync_client("rsync", "process " + process.filename().string(), arguments, folder, jobs);
    // Another user could name a file that blocks its reader.
    struct stat owner {};
    if (::stat(process.c_str(), &owner) == 0 && (owner.st_uid == 0 || owner.st_uid == ::geteuid()))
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
