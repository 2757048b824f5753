#include <algorithm>
#include <iterator>

#include "cli/setup/import/shell.h"
#include "protocol/text/ascii.h"
#include "protocol/text/text.h"

// Finds rsync behind the programs that start it.
namespace syncline {
namespace {

// A program that runs its remaining words, on this server and with the same view of the disk.
struct Wrapper {
  std::string_view name;
  std::string_view letters_with_value = "";
  int operands = 0;        // before the command
  bool has_shell = false;  // -c takes a line for the shell
};
constexpr Wrapper kWrappers[] = {{"nice", "n"},
                                 {"ionice", "cn"},
                                 {"timeout", "sk", 1},
                                 {"sudo", "ug"},
                                 {"env", "u"},
                                 {"sshpass", "pf"},
                                 {"flock", "wE", 1, true},
                                 {"su", "s", 1, true},
                                 {"sh", "", 0, true},
                                 {"bash", "o", 0, true},
                                 {"nohup"},
                                 {"setsid"},
                                 {"chronic"},
                                 {"cronic"},
                                 {"run-one"},
                                 {"time"},
                                 {"exec"},
                                 {"if"},
                                 {"then"},
                                 {"else"},
                                 {"do"},
                                 {"call"}};
constexpr int kMaxShellDepth = 4;

std::string command_name(const std::string& path) {
  return ascii_lower(path.substr(path.find_last_of("/\\") + 1));
}

// `logger rsync failed` does not: a job has options, a source and a destination.
bool may_hide_rsync(const ShellCommand& words) {
  const auto has_job = [](const ShellWord& word) {
    return word.text.find("rsync -") != std::string::npos;
  };
  return words.end() - std::ranges::find_if(words, is_rsync) > 3 ||
         std::ranges::any_of(words, has_job);
}

// Moves `at` past the wrapper's own words. Returns true if it stops at a line for the shell.
bool skip_own_words(const Wrapper& wrapper, const ShellCommand& words, std::size_t& at) {
  for (int operands = wrapper.operands; at < words.size(); ++at) {
    const std::string& word = words[at].text;
    if (!word.starts_with('-') && operands-- == 0) return false;
    if (!word.starts_with('-')) continue;
    const bool is_short = !word.starts_with("--");
    if (wrapper.has_shell && (is_short ? word.ends_with('c') : word == "--command"))
      return ++at < words.size();
    if (word.size() == 2 && wrapper.letters_with_value.find(word[1]) != std::string_view::npos)
      ++at;
  }
  return false;
}

Status find_in_line(std::string_view line, Shell shell, int depth,
                    std::vector<ShellCommand>& found);

Status find_in_command(const ShellCommand& words, int depth, std::vector<ShellCommand>& found) {
  const std::size_t fields = cron_fields(words);
  for (std::size_t at = fields; at < words.size();) {
    const ShellWord& word = words[at++];
    if (is_rsync(word)) {
      found.emplace_back(words.begin() + static_cast<std::ptrdiff_t>(at), words.end());
      return {};
    }
    const auto wrapper = std::ranges::find(kWrappers, command_name(word.text), &Wrapper::name);
    if (wrapper == std::end(kWrappers)) {
      const bool may_be_user = fields > 0 && at == fields + 1;  // in /etc/crontab and /etc/cron.d
      if (!may_be_user && word.text.find('=') == std::string::npos) break;
    } else if (skip_own_words(*wrapper, words, at) && depth < kMaxShellDepth) {
      return find_in_line(words[at].text, Shell::sh, depth + 1, found);
    }
  }
  if (!may_hide_rsync(words)) return {};
  return fail(Error::Code::unsupported,
              "another program starts rsync, and may give its paths another meaning; give only the "
              "rsync command, with the paths of the servers");
}

Status find_in_line(std::string_view line, Shell shell, int depth,
                    std::vector<ShellCommand>& found) {
  const auto commands = split_commands(line, shell);
  if (!commands) return std::unexpected(commands.error());
  for (const ShellCommand& words : *commands)
    if (const Status good = find_in_command(words, depth, found); !good) return good;
  return {};
}

}  // namespace

bool is_rsync(const ShellWord& word) {
  const std::string name = command_name(word.text);
  return name == "rsync" || name == "rsync.exe";
}

bool mentions_rsync(std::string_view text) {
  return ascii_lower(std::string(text)).contains("rsync");
}

std::size_t cron_fields(const ShellCommand& words) {
  const auto is_time = [](const ShellWord& word) {
    return word.text.find_first_not_of("0123456789*/,-") == std::string::npos;
  };
  if (words[0].text.starts_with('@')) return 1;
  return words.size() > 5 && is_time(words[0]) && is_time(words[1]) ? 5 : 0;
}

Result<std::vector<ShellCommand>> rsync_commands(std::string_view line, Shell shell) {
  // In an East Asian code page, half a character may even look like | or ^.
  if (!is_utf8(line)) return fail(Error::Code::invalid, std::string("it ") + kNotUtf8);
  // A shell would not take these for quotes or dashes either, so the line cannot be the real job.
  for (const char* mark : {"“", "”", "„", "‘", " ’", " –", " —"}) {
    if (line.find(mark) != line.npos)
      return fail(Error::Code::invalid,
                  "typographic quotes or dashes: copied from a web page? Retype them as \" and -");
  }
  std::vector<ShellCommand> found;
  if (const Status good = find_in_line(line, shell, 0, found); !good)
    return std::unexpected(good.error());
  if (found.empty())
    return fail(Error::Code::invalid,
                "it does not run rsync; if it calls a script, give the script's rsync command");
  return found;
}

}  // namespace syncline
