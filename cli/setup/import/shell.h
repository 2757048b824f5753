#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"

// Reads a line of a crontab, of a POSIX shell or of cmd.exe as far as that needs no running.
namespace syncline {

struct ShellWord {
  std::string text;            // without quotes and escapes
  const char* flaw = nullptr;  // why the program may get another text, and what to write instead
  bool operator==(const ShellWord&) const = default;
};
using ShellCommand = std::vector<ShellWord>;

// Returns the simple commands of `line`, without comments and redirections. A line that names an
// .exe file or a Windows path is read as by cmd.exe and Cygwin. Fails if a quote is not closed.
Result<std::vector<ShellCommand>> split_commands(std::string_view line);

// Returns the arguments of each rsync that `line` runs: also after cron's fields, and through
// nice, flock, sh -c and the like. Fails if there is none, or if another program starts one. An
// error never quotes the line, which may hold a password.
Result<std::vector<ShellCommand>> rsync_commands(std::string_view line);

// Returns the words of all simple commands in one list; none if the line is malformed.
std::vector<std::string> split_words(std::string_view line);

}  // namespace syncline
