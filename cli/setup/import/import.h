#pragma once
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/setup/import/shell.h"
#include "protocol/error.h"

// `syncline import`: translates an rsyncd.conf and its clients' command lines into a Syncline
// set-up. The translation is exact, or there is none. tests/e2e/import_test.py holds it against
// the real rsync. Only read_import_file() and read_rule_list() do IO.
namespace syncline {

enum class Verdict : std::uint8_t {
  taken,        // Syncline does the same, no more and no less
  not_needed,   // has no effect on the files
  differs,      // the same files are copied, but not in the same way
  unsupported,  // Syncline would copy other files
  unknown,
};
std::string_view verdict_name(Verdict verdict);

// One option of the old set-up and what becomes of it.
struct ImportAnswer {
  std::string where;   // "rsyncd.conf:7 [uploads]" or "client 1"
  std::string option;  // "path", "-a", "--max-delete": never with a value that may be a secret
  std::string value;   // empty if there is none, or if it may be a secret
  Verdict verdict = Verdict::unknown;
  std::string text;
};

// Directories that rsync keeps equal. Paths are absolute; a Windows one is C:\...
struct ImportFolder {
  std::string name;
  std::string path;                   // on the server that has the files
  std::vector<std::string> copies{};  // the paths on the other servers; at least one
  std::vector<std::string> rules{};   // lines of its .synclineignore
  std::vector<std::string> allow{};   // addresses and networks that may reach the daemon
};

struct ImportResult {
  std::vector<ImportAnswer> answers;
  std::vector<std::string> ambiguities;  // what was not understood, and what to do about it
  std::vector<ImportFolder> folders;     // empty if anything is ambiguous
  std::vector<std::string> notes;
};

// Returns what messages call this file.
inline std::string import_file_name(const std::string& name) {
  return name == "-" ? "standard input" : name;
}
// "-" is standard input. Error: it cannot be read, or is larger than limits::import_file_bytes, or
// has too many lines.
Result<std::string> read_import_file(const std::string& name);
// Reads a list that a job names, as with --exclude-from. Its lines end up where the site can read
// them, so this also fails for a path through another user's link, and for a FIFO or a device.
Result<std::string> read_rule_list(const std::string& path);
using ImportFiles = std::function<Result<std::string>(const std::string& name)>;

// A line that runs rsync. Its source decides which shell reads it, and never its text.
struct ClientLine {
  std::string text;
  Shell shell = Shell::sh;
  std::string where{};        // "pull.bat:7"; empty for a line that was typed
  bool is_other_job = false;  // it seems to run no rsync, but is named because it may hide one
  bool is_backup = false;     // a crontab runs it less than hourly, so it keeps no farm in step

  bool is_left_out() const { return is_other_job || is_backup; }
};

// `conf` is the text of the file named `file`. `lists` reads the lists of rules that a job names.
ImportResult import_rsync(std::string_view conf, const std::string& file,
                          const std::vector<ClientLine>& clients,
                          const ImportFiles& lists = read_rule_list);

std::string render(const ImportResult& result);
std::string import_json(const ImportResult& result);
// Returns the shell lines that set the cluster up, comments included.
std::vector<std::string> import_commands(const ImportResult& result);

}  // namespace syncline
