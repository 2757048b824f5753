#pragma once
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"

// `syncline import`: translates an rsyncd.conf and its clients' command lines into a Syncline
// set-up. Only read_import_file() does IO.
namespace syncline {

enum class Verdict : std::uint8_t { taken, not_needed, unsupported, unknown };
std::string_view verdict_name(Verdict verdict);

// One option of the old set-up and what becomes of it.
struct ImportAnswer {
  std::string where;   // "rsyncd.conf:7 [uploads]" or "client 1"
  std::string option;  // "path", "-a", "--max-delete": never with a value that may be a secret
  std::string value;   // empty if there is none, or if it may be a secret
  Verdict verdict = Verdict::unknown;
  std::string text;
};

// The values of a section [folders.NAME] that differ from the defaults, by key.
using ImportSettings = std::map<std::string, std::string>;

// A folder that was synced: a module of the daemon, or the local side of a client.
struct ImportFolder {
  std::string name;
  std::string path;                  // absolute; empty: not known
  std::vector<std::string> allow;    // addresses and networks that may reach the daemon
  std::string listen_host;           // `address`; empty: all interfaces
  bool windows = false;              // one of its paths is a Windows path
  std::string other;                 // its path on the servers that have copies; empty: the same
  std::vector<std::string> rules{};  // lines of its .synclineignore
  ImportSettings settings{};
};

struct ImportResult {
  std::vector<ImportAnswer> answers;
  std::vector<ImportFolder> folders;
  std::vector<std::string> notes;
  bool strict = false;  // --fsync
};

// `conf` is the text of the file named `file`. Never fails: a malformed line gets Verdict::unknown.
ImportResult import_rsync(std::string_view conf, const std::string& file,
                          const std::vector<std::string>& clients);

std::string render(const ImportResult& result);
std::string import_json(const ImportResult& result);

// Returns the .synclineignore for result.folders[folder]; empty if it needs none.
std::string import_ignore(const ImportResult& result, std::size_t folder);
// Returns the node's config.toml. Requires at least one folder.
std::string import_config(const ImportResult& result);
// Returns the shell lines that set the cluster up, comments included.
std::vector<std::string> import_commands(const ImportResult& result);

// "-" is standard input. Error: it cannot be read, or is larger than limits::import_file_bytes.
Result<std::string> read_import_file(const std::string& name);

}  // namespace syncline
