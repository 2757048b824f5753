#include "cli/setup/import/client_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "cli/setup/import/batch.h"
#include "protocol/text/ascii.h"
#include "protocol/text/decode.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// `fields` begins with a crontab's schedule.
bool runs_less_than_hourly(const ShellCommand& fields) {
  const auto is_number = [](const std::string& field) {
    return field.find_first_not_of("0123456789") == std::string::npos;
  };
  if (fields[0].text.starts_with('@')) return fields[0].text != "@hourly";
  const std::string &minutes = fields[0].text, &hours = fields[1].text;
  const bool skips_hours =
      hours.contains('/') ? !hours.ends_with("/1") : hours != "*" && !hours.contains('-');
  return is_number(hours) || (is_number(minutes) && skips_hours);
}

// Most crontabs also have jobs that do not mention rsync. Those are no reason to refuse.
Result<std::vector<ClientLine>> rsync_lines_of_crontab(const std::string& text,
                                                       const std::string& file) {
  std::vector<ClientLine> jobs;
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    const std::string where = fmt::format("{}:{}", printable(file), ++number);
    ShellCommand fields;
    std::istringstream words(line);
    for (std::string word; words >> word;) fields.push_back({word});
    if (fields.empty()) continue;
    const bool sets_variable =
        fields[0].text.contains('=') || (fields.size() > 1 && fields[1].text.starts_with('='));
    if (sets_variable || fields[0].text.starts_with('#')) {
      if (mentions_rsync(line)) jobs.push_back({"", Shell::sh, where, true});
      continue;
    }
    if (cron_fields(fields) == 0)
      return fail(Error::Code::invalid,
                  where + " is no line of a crontab; of a script, give --client the rsync command");
    jobs.push_back({line, Shell::sh, where, !mentions_rsync(line), runs_less_than_hourly(fields)});
  }
  return jobs;
}

bool has_batch_extension(const std::string& name) {
  const std::string lower = ascii_lower(name);
  return lower.ends_with(".bat") || lower.ends_with(".cmd");
}

// One word is no job, so it can only be meant as a file, even if that is missing. The same goes for
// the path of a batch file or a crontab that has blanks.
bool names_client_file(const std::string& value) {
  std::error_code error;
  if (value.empty()) return false;
  if (value.find_first_of(" \t\n") == std::string::npos || std::filesystem::exists(value, error))
    return true;
  const bool may_be_job = value.contains(" -") || ascii_lower(value).starts_with("rsync ");
  return !may_be_job && (has_batch_extension(value) || is_in_cron_directory(value));
}

std::string why_nothing_is_imported(const std::string& file, const std::vector<ClientLine>& lines) {
  constexpr std::size_t kMaxNamed = 10;
  std::vector<std::string> places;
  for (const ClientLine& line : lines) {
    const bool is_about_rsync = line.text.empty() || mentions_rsync(line.text);
    if (is_about_rsync && places.size() < kMaxNamed) places.push_back(line.where);
  }
  const std::string see = places.empty() ? "" : fmt::format(" (see {})", fmt::join(places, ", "));
  if (std::ranges::all_of(lines, &ClientLine::is_other_job))
    return printable(file) + " has no rsync command" + see +
           "; give the command itself to --client";
  return printable(file) + " runs rsync less often than hourly, as for a backup" + see +
         "; if such a job copies between web servers, give its command to --client";
}

}  // namespace

bool is_in_cron_directory(const std::string& path) {
  const std::filesystem::path directory = std::filesystem::path(path).parent_path().filename();
  return path == "/etc/crontab" || directory == "cron.d" || directory == "crontabs";
}

Result<std::vector<ClientLine>> client_lines(const std::vector<std::string>& values) {
  std::vector<ClientLine> all;
  for (const std::string& value : values) {
    if (!names_client_file(value)) {
      all.push_back({value, kOnWindows ? Shell::cmd : Shell::sh});
      continue;
    }
    const auto text = read_import_file(value).transform(decode_text);
    if (!text) return std::unexpected(text.error());
    const std::string name = import_file_name(value);
    const auto lines = has_batch_extension(value) ? rsync_lines_of_batch(*text, name)
                                                  : rsync_lines_of_crontab(*text, name);
    if (!lines) return std::unexpected(lines.error());
    if (std::ranges::all_of(*lines, &ClientLine::is_left_out))
      return fail(Error::Code::invalid, why_nothing_is_imported(name, *lines));
    all.insert(all.end(), lines->begin(), lines->end());
  }
  return all;
}

}  // namespace syncline
