#include <algorithm>
#include <array>

#include "cli/setup/import/tables.h"

namespace syncline {
namespace {

constexpr const char* kIgnoreRules =
    "rules of .synclineignore in the folder, which all servers share";
constexpr const char* kUnit = "the unit synclined.service says what Syncline may do";
constexpr const char* kJournal = "the log goes to the journal: journalctl -u synclined";
constexpr const char* kMembers =
    "only the cluster's servers get an answer, and a newcomer needs a token (syncline cluster "
    "invite)";
constexpr const char* kModes = "modes travel as they are: set the umask of the application instead";
constexpr const char* kScripts =
    "nothing is run before a change; [hook] in config.toml runs a program after it";
constexpr const char* kOwnersTravel =
    "owners travel; after `syncline config set owners off` a new file takes its directory's";
constexpr const char* kOwnLinks = "UDP links of its own";

// name, shows its value, verdict, text
constexpr std::array kParameters = std::to_array<ConfParameter>({
    {"path", true, kTaken,
     "the folder: of syncline init or join, [folders.NAME] path in config.toml"},
    {"hosts allow", true, kDiffers,
     "only the cluster's servers get an answer; a firewall can narrow UDP port 7440 as well"},
    {"hosts deny", true, kNot, kMembers},
    {"address", true, kNot,
     "Syncline listens on all addresses, unless init or join is given --listen"},
    {"port", true, kNot, "UDP port 7440 instead; close the old one when the job is gone"},
    {"exclude", true, kTaken, kIgnoreRules},
    {"exclude from", true, kTaken, kIgnoreRules},
    {"include", true, kTaken, kIgnoreRules},
    {"include from", true, kTaken, kIgnoreRules},
    {"filter", true, kTaken, kIgnoreRules},
    {"comment", true, kNot, "for people only"},
    {"read only", true, kDiffers,
     "every server reads and writes; for one that only sends: mode in config.toml, [folders.NAME]"},
    {"write only", true, kDiffers,
     "every server reads and writes; for one that only receives: mode in config.toml, "
     "[folders.NAME]"},
    {"list", true, kNot, kMembers},
    {"auth users", false, kNot, "no users and passwords: servers prove themselves by keys"},
    {"secrets file", true, kNot,
     "no passwords: servers prove themselves by keys. The file was not read; remove it with the "
     "old job"},
    {"strict modes", true, kNot, "Syncline's home is 0700, always"},
    {"max connections", true, kNot, "a link to each server and no more"},
    {"lock file", true, kNot, "nothing to lock: Syncline runs once"},
    {"timeout", true, kNot, "links notice by themselves when a peer is gone, and come back"},
    {"use chroot", true, kNot, kUnit},
    {"daemon chroot", true, kNot, kUnit},
    {"uid", true, kDiffers, kOwnersTravel},
    {"gid", true, kDiffers, kOwnersTravel},
    {"daemon uid", true, kNot, kUnit},
    {"daemon gid", true, kNot, kUnit},
    {"fake super", true, kNot, "Syncline runs as root, and sets owners itself"},
    {"numeric ids", true, kDiffers,
     "owners travel by name; see: syncline config set owners number"},
    {"name converter", false, kNot, "names are looked up as the system does"},
    {"incoming chmod", true, kDiffers, kModes},
    {"outgoing chmod", true, kDiffers, kModes},
    {"munge symlinks", true, kDiffers,
     "targets are never changed; see: syncline config set safe_links true"},
    {"charset", true, kNo, "names are bytes and travel as they are"},
    {"ignore errors", true, kNot,
     "an error reading a file never deletes it anywhere; it is a line in syncline status"},
    {"ignore nonreadable", true, kNot,
     "Syncline reads everything; what it cannot is a line in syncline status"},
    {"temp dir", true, kNot,
     "files on their way wait in Syncline's store, on the same file system"},
    {"open noatime", true, kNot, "a file is read once, when it changes"},
    {"dont compress", true, kNot, "small files and deltas are compressed where it pays"},
    {"refuse options", true, kNot, "servers ask for nothing but files of the folder"},
    {"max verbosity", true, kNot, kJournal},
    {"log file", true, kNot, kJournal},
    {"log format", false, kNot, kJournal},
    {"transfer logging", true, kNot, kJournal},
    {"syslog facility", true, kNot, kJournal},
    {"syslog tag", true, kNot, kJournal},
    {"motd file", true, kNot, "nobody logs in"},
    {"pid file", true, kNot, "systemd knows the process"},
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

std::string squeezed(std::string_view name) {
  std::string out;
  for (const char c : name)
    if (c != ' ' && c != '\t') out += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return out;
}

}  // namespace

std::span<const ConfParameter> conf_parameters() { return kParameters; }

const ConfParameter* conf_parameter(std::string_view name) {
  const auto at = std::ranges::find_if(
      kParameters,
      [wanted = squeezed(name)](const ConfParameter& p) { return wanted == squeezed(p.name); });
  return at == kParameters.end() ? nullptr : &*at;
}

}  // namespace syncline
