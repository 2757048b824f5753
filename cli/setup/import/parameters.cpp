#include <algorithm>
#include <array>

#include "cli/setup/import/tables.h"
#include "protocol/text/ascii.h"

namespace syncline {
namespace {

constexpr const char* kIgnoreRules =
    "becomes rules in the folder's .synclineignore, which all servers share";
constexpr const char* kUnit = "the systemd unit synclined.service limits what Syncline may do";
constexpr const char* kJournal = "the log goes to the journal: journalctl -u synclined";
constexpr const char* kMembers =
    "only servers of the cluster get an answer, and a new server needs a token (syncline invite)";
constexpr const char* kModes =
    "file modes are copied unchanged; set the application's umask instead";
constexpr const char* kScripts =
    "nothing is run before a change; [hook] in config.toml runs a program after it";
constexpr const char* kOwnersTravel =
    "file owners are copied; to inherit the directory's owner instead, run: syncline config set "
    "owners off";
constexpr const char* kOwnLinks = "Syncline uses its own UDP connections";

// name, shows its value, verdict, text
constexpr std::array kParameters = std::to_array<ConfParameter>({
    {"path", true, kTaken, "becomes the folder's path in syncline init or join"},
    {"hosts allow", true, kDiffers,
     "only servers of the cluster get an answer; you can also restrict UDP port 7440 with a "
     "firewall"},
    {"hosts deny", true, kNot, kMembers},
    {"address", true, kNot,
     "Syncline listens on all addresses, unless you give --listen to init or join"},
    {"port", true, kNot,
     "Syncline uses UDP port 7440; close the old port when you have removed the job"},
    {"exclude", true, kTaken, kIgnoreRules},
    {"exclude from", true, kTaken, kIgnoreRules},
    {"include", true, kTaken, kIgnoreRules},
    {"include from", true, kTaken, kIgnoreRules},
    {"filter", true, kTaken, kIgnoreRules},
    {"comment", true, kNot, "this is only a description"},
    {"read only", true, kDiffers,
     "every server reads and writes; to make one send-only, set mode under [folders.NAME] in "
     "config.toml"},
    {"write only", true, kDiffers,
     "every server reads and writes; to make one receive-only, set mode under [folders.NAME] in "
     "config.toml"},
    {"list", true, kNot, kMembers},
    {"auth users", false, kNot, "servers authenticate with keys, not with users and passwords"},
    {"secrets file", true, kNot,
     "servers authenticate with keys. The secrets file was not read; remove it together with the "
     "old job"},
    {"strict modes", true, kNot, "Syncline's state directory always has mode 0700"},
    {"max connections", true, kNot, "Syncline keeps one connection to each server"},
    {"lock file", true, kNot, "only one Syncline process runs, so there is nothing to lock"},
    {"timeout", true, kNot, "Syncline detects a lost connection, and reconnects automatically"},
    {"use chroot", true, kNot, kUnit},
    {"daemon chroot", true, kNot, kUnit},
    {"uid", true, kDiffers, kOwnersTravel},
    {"gid", true, kDiffers, kOwnersTravel},
    {"daemon uid", true, kNot, kUnit},
    {"daemon gid", true, kNot, kUnit},
    {"fake super", true, kNot, "Syncline runs as root, and sets owners itself"},
    {"numeric ids", true, kDiffers,
     "file owners are copied by name; to copy numeric IDs, run: syncline config set owners number"},
    {"name converter", false, kNot, "user names are looked up through the operating system"},
    {"incoming chmod", true, kDiffers, kModes},
    {"outgoing chmod", true, kDiffers, kModes},
    {"munge symlinks", true, kDiffers,
     "symlink targets are never changed; see: syncline config set safe_links true"},
    {"charset", true, kNo, "file names are copied byte for byte"},
    {"ignore errors", true, kNot,
     "a read error never deletes a file on any server; syncline status reports the error"},
    {"ignore nonreadable", true, kNot,
     "Syncline reads every file; syncline status reports those that it cannot read"},
    {"temp dir", true, kNot,
     "incomplete files are kept in Syncline's history directory, on the same file system"},
    {"open noatime", true, kNot, "a file is read once, when it changes"},
    {"dont compress", true, kNot, "small files and deltas are compressed when that helps"},
    {"refuse options", true, kNot, "servers can request only files of the folder"},
    {"max verbosity", true, kNot, kJournal},
    {"log file", true, kNot, kJournal},
    {"log format", false, kNot, kJournal},
    {"transfer logging", true, kNot, kJournal},
    {"syslog facility", true, kNot, kJournal},
    {"syslog tag", true, kNot, kJournal},
    {"motd file", true, kNot, "nobody logs in, so there is no greeting"},
    {"pid file", true, kNot, "systemd tracks the process"},
    {"socket options", true, kNot, kOwnLinks},
    {"listen backlog", true, kNot, kOwnLinks},
    {"proxy protocol", true, kNot, kOwnLinks},
    {"forward lookup", true, kNot, kMembers},
    {"reverse lookup", true, kNot, kMembers},
    {"haproxy protocol", true, kNot, kOwnLinks},
    {"early exec", false, kDiffers, kScripts},
    {"pre-xfer exec", false, kDiffers, kScripts},
    {"post-xfer exec", false, kDiffers, "[hook] in config.toml runs a program for each event"},
});

}  // namespace

std::string squeezed(std::string_view name) {
  std::string out;
  for (const char c : name)
    if (c != ' ' && c != '\t') out += ascii_lower(c);
  return out;
}

std::span<const ConfParameter> conf_parameters() { return kParameters; }

const ConfParameter* conf_parameter(std::string_view name) {
  const auto at = std::ranges::find_if(
      kParameters,
      [wanted = squeezed(name)](const ConfParameter& p) { return wanted == squeezed(p.name); });
  return at == kParameters.end() ? nullptr : &*at;
}

}  // namespace syncline
