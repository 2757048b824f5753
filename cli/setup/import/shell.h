#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"

// Reads a line of a crontab, of a POSIX shell or of cmd.exe as far as that needs no running.
namespace syncline {

inline constexpr const char* kNotUtf8 =
    "is not UTF-8, but probably in a code page of Windows; save a copy of the file as UTF-8";

enum class Shell : std::uint8_t {
  sh,   // a POSIX shell, or cron
  cmd,  // cmd.exe, and then Cygwin, which splits the arguments of cwRsync
};

struct ShellWord {
  std::string text;            // without quotes and escapes
  const char* flaw = nullptr;  // why the program may get another text, and what to write instead
  bool operator==(const ShellWord&) const = default;
};
using ShellCommand = std::vector<ShellWord>;

// Returns the simple commands of `line`, without comments and redirections. Fails if a quote is not
// closed, or if sh would drop the backslashes of a Windows path.
Result<std::vector<ShellCommand>> split_commands(std::string_view line, Shell shell);

// Returns the arguments of each rsync that `line` runs: also after cron's fields, and through
// nice, flock, sh -c and the like. Fails if there is none, or if another program starts one. An
// error never quotes the line, which may hold a password.
Result<std::vector<ShellCommand>> rsync_commands(std::string_view line, Shell shell);

// True if `text` has the word rsync anywhere, in any case.
bool mentions_rsync(std::string_view text);

// True for the program's name or path, also as Windows may spell it.
bool is_rsync(const ShellWord& word);
// Returns how many of the words, which must not be empty, are cron's time fields.
std::size_t cron_fields(const ShellCommand& words);

// Returns the words of all simple commands in one list; none if the line is malformed.
std::vector<std::string> split_words(std::string_view line, Shell shell = Shell::sh);

}  // namespace syncline
