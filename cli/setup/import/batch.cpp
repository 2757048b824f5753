#include "cli/setup/import/batch.h"

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "cli/setup/import/tables.h"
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
  for (std::size_t at = 0; at < line.size() && out.size() < limits::import_line_bytes; ++at) {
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

// Takes NAME=VALUE or "NAME=VALUE".
void set_variable(std::string text, BatchVariables& variables) {
  if (text.starts_with('"')) text = text.substr(1, text.rfind('"') - 1);
  const std::size_t equals = text.find('=');
  if (equals != text.npos && variables.size() < kBatchVariablesMax)
    variables[ascii_lower(text.substr(0, equals))] = text.substr(equals + 1);
}

// `cd C:\rsync` and `echo rsync` are no rsync commands: those have a source and a destination.
bool runs_rsync(const std::string& lower_line) {
  const auto words = split_words(lower_line);
  const auto program = std::ranges::find_if(words, [](const std::string& word) {
    const std::string name = word.substr(word.find_last_of("/\\") + 1);
    return name == "rsync" || name == "rsync.exe";
  });
  return words.end() - program > 2 && words[0] != "rem" && words[0] != "echo" &&
         !words[0].starts_with(':');
}

}  // namespace

std::vector<std::string> rsync_lines_of_batch(std::string_view text) {
  std::vector<std::string> commands;
  BatchVariables variables;
  std::istringstream lines{std::string(text)};
  for (std::string piece, joined;
       commands.size() <= limits::import_clients && std::getline(lines, piece);) {
    joined += piece.substr(0, piece.find('\r'));
    if (joined.ends_with('^')) {
      joined.pop_back();
      continue;
    }
    std::string line = fill_variables(std::exchange(joined, ""), variables);
    line.erase(0, line.find_first_not_of("@ \t"));
    if (const std::string lower = ascii_lower(line); runs_rsync(lower))
      commands.push_back(std::move(line));
    else if (lower.starts_with("set "))
      set_variable(line.substr(4), variables);
  }
  return commands;
}

Result<std::vector<std::string>> expand_batch_files(const std::vector<std::string>& clients) {
  std::vector<std::string> out;
  for (const std::string& client : clients) {
    const std::string lower = ascii_lower(client);
    if (runs_rsync(lower) || !(lower.ends_with(".bat") || lower.ends_with(".cmd"))) {
      out.push_back(client);
      continue;
    }
    const auto lines = read_import_file(client).map(rsync_lines_of_batch);
    if (!lines) return lines;
    if (lines->empty())
      return fail(Error::Code::invalid,
                  client + " has no rsync command; give the command itself to --client");
    out.insert(out.end(), lines->begin(), lines->end());
  }
  return out;
}

std::string cmd_word(std::string_view path) {
  std::string word = printable(path);
  std::erase(word, '"');                  // no path has one
  if (word.ends_with('\\')) word += '.';  // a backslash would escape the quote
  return '"' + word + '"';
}

void cmd_append_lines(const std::string& file, const std::vector<std::string>& lines,
                      std::vector<std::string>& commands) {
  const auto is_ascii = [](const std::string& line) {
    return std::ranges::all_of(line, [](unsigned char c) { return c < 0x80; });
  };
  if (!std::ranges::all_of(lines, is_ascii)) commands.push_back("chcp 65001");  // UTF-8
  for (const std::string& line : lines) {
    std::string command = ">>" + cmd_word(file) + " echo ";
    for (const char c : printable(line)) {
      if (std::string_view("^&|<>\"").find(c) != std::string_view::npos) command += '^';
      command += c;
    }
    commands.push_back(std::move(command));
  }
}

}  // namespace syncline
