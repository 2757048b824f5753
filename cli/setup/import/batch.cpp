#include "cli/setup/import/batch.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "protocol/limits.h"
#include "protocol/text/ascii.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

using BatchVariables = std::map<std::string, std::string>;  // by name in lower case
constexpr std::size_t kBatchVariablesMax = 256;

// An unknown variable, such as %PROGRAMFILES%, stays as it is.
std::string fill_variables(const std::string& line, const BatchVariables& variables) {
  std::string out;
  for (std::size_t at = 0; at < line.size() && out.size() <= limits::import_line_bytes; ++at) {
    const std::size_t end = line[at] == '%' ? line.find('%', at + 1) : line.npos;
    const auto found = end == line.npos
                           ? variables.end()
                           : variables.find(ascii_lower(line.substr(at + 1, end - at - 1)));
    if (found == variables.end()) {
      out += line[at];
    } else {
      out += found->second;
      at = end;
    }
  }
  return out;
}

// Follows the lines from top to bottom, and forgets each value that may depend on a condition, on a
// jump or on another script.
class BatchState {
 public:
  const BatchVariables& variables() const { return variables_; }

  // Returns true for a line that does nothing but set a variable.
  bool take(const std::string& line) {
    std::string lower = ascii_lower(line);
    std::ranges::replace(lower, '\t', ' ');
    const std::vector<std::string> words = split_words(lower, Shell::cmd);
    const auto has = [&](const char* word) { return std::ranges::count(words, word) > 0; };
    if (lower.starts_with(':') || has("call") || has("endlocal")) variables_.clear();
    if (lower.find_first_of("()") == 0 || has("if") || has("for") || lower.starts_with("if(")) {
      const auto opened = std::ranges::count(lower, '(') - std::ranges::count(lower, ')');
      open_blocks_ =
          std::max(open_blocks_ + static_cast<int>(opened), lower.ends_with('(') ? 1 : 0);
    }
    if (open_blocks_ == 0 && lower.starts_with("set ") && set(line.substr(4))) return true;
    if (lower.find("set ") != lower.npos)
      std::erase_if(variables_, [&](const auto& variable) {
        return lower.find(variable.first + '=') != lower.npos;
      });
    return false;
  }

 private:
  // Takes NAME=VALUE or "NAME=VALUE", if no operator or option goes with it.
  bool set(std::string text) {
    text.erase(0, text.find_first_not_of(" \t"));
    const bool is_quoted = text.starts_with('"');
    const std::size_t end = is_quoted ? text.find('"', 1) : 0;
    if (text.starts_with('/') || text.find_first_of("&|<>^", end) != text.npos) return false;
    if (is_quoted) text = text.substr(1, text.rfind('"') - 1);
    const std::size_t equals = text.find('=');
    const std::string name = ascii_lower(text.substr(0, equals));
    if (equals != text.npos &&
        (variables_.size() < kBatchVariablesMax || variables_.contains(name)))
      variables_[name] = text.substr(equals + 1);
    return true;
  }

  BatchVariables variables_;
  int open_blocks_ = 0;  // as after `if exist x (`
};

bool is_batch_comment(const std::string& line) {
  const std::string first = ascii_lower(line.substr(0, line.find_first_of(" \t")));
  return first == "rem" || first.starts_with("::");
}

// `cd C:\rsync` and `echo rsync` are no rsync commands: those have a source and a destination. A
// program that is an unknown variable may be one, and so may a line that cannot be split.
bool may_run_rsync(const std::string& line) {
  const auto commands = split_commands(line, Shell::cmd);
  if (!commands) return mentions_rsync(line) && !ascii_lower(line).starts_with("echo");
  return std::ranges::any_of(*commands, [](const ShellCommand& words) {
    const std::string first = ascii_lower(words[0].text);
    if (first == "echo" || first == "set") return false;
    const bool is_variable = first.ends_with('%') || first.ends_with('!');
    return is_variable || words.end() - std::ranges::find_if(words, is_rsync) > 2 ||
           (is_rsync(words[0]) && words.size() > 1 && words[1].flaw);
  });
}

}  // namespace

std::vector<ClientLine> rsync_lines_of_batch(std::string_view text, const std::string& file) {
  std::vector<ClientLine> commands;
  BatchState state;
  std::istringstream lines{std::string(text)};
  std::size_t number = 0, jobs = 0;
  for (std::string piece, joined; std::getline(lines, piece);) {
    ++number;
    joined += piece.substr(0, piece.find_last_not_of('\r') + 1);
    joined.erase(0, joined.find_first_not_of("@ \t"));
    const bool is_comment = is_batch_comment(joined);
    if (!is_comment && joined.ends_with('^')) {
      joined.pop_back();
      if (lines.peek() != std::istringstream::traits_type::eof()) continue;
    }
    const std::string written = std::exchange(joined, "");
    const std::string where = fmt::format("{}:{}", printable(file), number);
    std::string line = is_comment ? "" : fill_variables(written, state.variables());
    if (!state.take(line) && may_run_rsync(line)) {
      commands.push_back({std::move(line), Shell::cmd, where});
      if (++jobs > limits::import_clients) break;  // enough for the caller to refuse them
    } else if (mentions_rsync(written)) {
      commands.push_back({"", Shell::cmd, where, true});
    }
  }
  return commands;
}

}  // namespace syncline
