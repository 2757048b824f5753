#include "cli/import/rsync_jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "cli/import/tables.h"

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

bool is_rsync_of(const std::vector<std::string>& words, const std::string& folder) {
  const auto program = std::ranges::find_if(words, [](const std::string& word) {
    return word.starts_with('#') || fs::path(word).filename() == "rsync";
  });
  return program != words.end() && !program->starts_with('#') &&
         std::any_of(program + 1, words.end(),
                     [&](const auto& word) { return overlaps(word, folder); });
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
      if (is_rsync_of(split_words(lines[i]), folder))
        jobs.push_back(fmt::format("{}:{}", table.string(), i + 1));
  }
  const fs::path conf = root / "etc/rsyncd.conf";
  for (const ImportFolder& module : read_conf(text_of(conf), conf).folders)
    if (overlaps(module.path, folder))
      jobs.push_back(fmt::format("{} [{}]", conf.string(), module.name));
  for (const fs::path& process : entries_of(root / "proc")) {
    std::error_code error;
    if (fs::read_symlink(process / "exe", error).filename() == "rsync" &&
        is_rsync_of(split_at(text_of(process / "cmdline"), '\0'), folder))
      jobs.push_back("process " + process.filename().string());
  }
  return jobs;
}

}  // namespace syncline
