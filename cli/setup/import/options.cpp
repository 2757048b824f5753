#include <algorithm>
#include <array>

#include "cli/setup/import/tables.h"

namespace syncline {
namespace {

constexpr const char* kRules = "a rule of .synclineignore in the folder, which all servers share";
constexpr const char* kNoSizes = "no rules by size: .synclineignore knows names";
constexpr const char* kOwner = "owners travel by name, unless: syncline config set owners off";
constexpr const char* kOtherOwner =
    "no mapping; after `syncline config set owners off` a new file takes its directory's owner";
constexpr const char* kHistory =
    "old versions are kept for 7 days, outside the folder: syncline history, restore and rewind";
constexpr const char* kDevices =
    "refused: Syncline runs as root, so a device would let the site reach beyond the folder; "
    "syncline status names them";
constexpr const char* kSymlinks =
    "refused: Syncline runs as root, so following a link would let the site reach beyond the "
    "folder";
constexpr const char* kOutput =
    "output for people: syncline status and journalctl -u synclined tell what happens";
constexpr const char* kDeletes =
    "what is deleted on any server is deleted on all; what only a copy has spreads to all";
constexpr const char* kDelta = "deltas are made where they are worth it; nothing to choose";
constexpr const char* kCompression =
    "small files and deltas are compressed where it pays (zstd); large files travel as they are";
constexpr const char* kResume =
    "always: parts wait in Syncline's store and transfers go on where they were";
constexpr const char* kCompare =
    "versions are known by their contents' hashes and logical clocks, not by time and size";
constexpr const char* kLinks = "UDP links of its own: listen and advertise in config.toml";
constexpr const char* kBatch = "no batch files: a server that was away fetches what it missed";
constexpr const char* kOnce = "Syncline runs all the time; there is no single run to shape";
constexpr const char* kNames = "names are bytes and travel as they are";
constexpr const char* kReference =
    "contents that a server has already are never sent, under whatever name";

// name, letter, takes a value, shows it, verdict, text
constexpr std::array kOptions = std::to_array<RsyncOption>({
    {"verbose", 'v', false, false, kNot, kOutput},
    {"quiet", 'q', false, false, kNot, kOutput},
    {"info", 0, true, true, kNot, kOutput},
    {"debug", 0, true, true, kNot, kOutput},
    {"stderr", 0, true, true, kNot, kOutput},
    {"no-motd", 0, false, false, kNot, kOutput},
    {"progress", 0, false, false, kNot, kOutput},
    {"stats", 0, false, false, kNot, kOutput},
    {"human-readable", 'h', false, false, kNot, kOutput},
    {"itemize-changes", 'i', false, false, kNot, kOutput},
    {"8-bit-output", '8', false, false, kNot, kOutput},
    {"out-format", 0, true, false, kNot, kOutput},
    {"log-format", 0, true, false, kNot, kOutput},
    {"log-file", 0, true, true, kNot, "the log goes to the journal: journalctl -u synclined"},
    {"log-file-format", 0, true, false, kNot,
     "the log goes to the journal: journalctl -u synclined"},
    {"list-only", 0, false, false, kNo, "this job copies nothing"},
    {"msgs2stderr", 0, false, false, kNot, kOutput},
    {"outbuf", 0, true, true, kNot, kOutput},
    {"archive", 'a', false, false, kDiffers,
     "directories, symlinks, modes, times and owners travel; devices (-D), set-ID bits of files "
     "and times of directories do not"},
    {"recursive", 'r', false, false, kTaken, "the whole folder is synced"},
    {"dirs", 'd', false, false, kDiffers,
     "directories travel, empty ones too; always with what is in them"},
    {"relative", 'R', false, false, kNo,
     "write the two directories that are to be equal, each with / at its end"},
    {"no-implied-dirs", 0, false, false, kNot, "paths are always those below the folder"},
    {"mkpath", 0, false, false, kNot, "make the folder once, before init or join"},
    {"checksum", 'c', false, false, kNot,
     "every content is hashed and verified before it becomes visible"},
    {"checksum-choice", 0, true, true, kNot, "keyed BLAKE3; nothing to choose"},
    {"checksum-seed", 0, true, false, kNot, "keyed by a secret of the cluster"},
    {"size-only", 0, false, false, kNot, kCompare},
    {"ignore-times", 'I', false, false, kNot, kCompare},
    {"modify-window", '@', true, true, kNot, kCompare},
    {"update", 'u', false, false, kDiffers,
     "the later write wins by logical clock; the earlier of two that did not know each other is "
     "kept: "
     "syncline conflicts"},
    {"backup", 'b', false, false, kDiffers, kHistory},
    {"backup-dir", 0, true, true, kDiffers, kHistory},
    {"suffix", 0, true, true, kNot, kHistory},
    {"inplace", 0, false, false, kNot,
     "a file is replaced as a whole, so that no reader sees half of one"},
    {"append", 0, false, false, kNot, kDelta},
    {"append-verify", 0, false, false, kNot, kDelta},
    {"delay-updates", 0, false, false, kDiffers, "each file is shown when it is whole, at once"},
    {"links", 'l', false, false, kTaken, "symlinks travel as symlinks"},
    {"copy-links", 'L', false, false, kNo, kSymlinks},
    {"copy-unsafe-links", 0, false, false, kNo, kSymlinks},
    {"safe-links", 0, false, false, kNo,
     "such links are synced until `syncline config set safe_links true`; remove them first"},
    {"munge-links", 0, false, false, kNo,
     "targets are never changed; see: syncline config set safe_links true"},
    {"copy-dirlinks", 'k', false, false, kNo, kSymlinks},
    {"keep-dirlinks", 'K', false, false, kNo, kSymlinks},
    {"hard-links", 'H', false, false, kDiffers,
     "always: all names of a file follow a change; on the other servers they are separate files"},
    {"perms", 'p', false, false, kTaken, "modes travel"},
    {"executability", 'E', false, false, kDiffers, "the whole mode travels, the x bits with it"},
    {"chmod", 0, true, true, kDiffers,
     "modes travel as they are: set the umask of the application instead"},
    {"acls", 'A', false, false, kTaken, "ACLs travel, unless: syncline config set acls false"},
    {"xattrs", 'X', false, false, kDiffers,
     "only user.* travels, because other names can grant privileges"},
    {"owner", 'o', false, false, kTaken, kOwner},
    {"group", 'g', false, false, kTaken, kOwner},
    {"chown", 0, true, true, kDiffers, kOtherOwner},
    {"usermap", 0, true, true, kDiffers, kOtherOwner},
    {"groupmap", 0, true, true, kDiffers, kOtherOwner},
    {"numeric-ids", 0, false, false, kDiffers,
     "owners travel by name; see: syncline config set owners number"},
    {"copy-as", 0, true, true, kDiffers, kOtherOwner},
    {"fake-super", 0, false, false, kNot,
     "as root, Syncline sets owners; otherwise it passes them on unchanged"},
    {"super", 0, false, false, kNot,
     "as root, Syncline sets owners; otherwise it passes them on unchanged"},
    {"devices", 0, false, false, kDiffers, kDevices},
    {"specials", 0, false, false, kDiffers,
     "sockets and FIFOs are named in syncline status and left alone"},
    {"D", 'D', false, false, kDiffers, kDevices},
    {"copy-devices", 0, false, false, kNo, kDevices},
    {"write-devices", 0, false, false, kNo, kDevices},
    {"times", 't', false, false, kTaken, "modification times travel, to the nanosecond"},
    {"atimes", 'U', false, false, kDiffers, "access times are not synced"},
    {"open-noatime", 0, false, false, kNot, "a file is read once, when it changes"},
    {"crtimes", 'N', false, false, kDiffers, "creation times are not synced"},
    {"omit-dir-times", 'O', false, false, kTaken, "times of directories are never synced"},
    {"omit-link-times", 'J', false, false, kDiffers,
     "symlinks' times travel; they cannot be left out"},
    {"sparse", 'S', false, false, kTaken, "holes travel, unless: syncline config set holes false"},
    {"preallocate", 0, false, false, kDiffers, "see: syncline config set holes false"},
    {"dry-run", 'n', false, false, kNo, "this job copies nothing; give the real one"},
    {"whole-file", 'W', false, false, kNot, kDelta},
    {"block-size", 'B', true, true, kNot, kDelta},
    {"fuzzy", 'y', false, false, kNot, kReference},
    {"compare-dest", 0, true, true, kNo, "all servers have whole trees"},
    {"copy-dest", 0, true, true, kNot, kReference},
    {"link-dest", 0, true, true, kNo,
     "no snapshot directories; syncline rewind goes back in time, but go on making backups"},
    {"one-file-system", 'x', false, false, kTaken,
     "always: mounts inside the folder are left alone"},
    {"rsh", 'e', true, false, kNot, "encrypted links of its own; no ssh, no keys to hand out"},
    {"rsync-path", 0, true, false, kNot, "both sides run Syncline"},
    {"remote-option", 'M', true, false, kNo, "give that option in its plain form, or leave it out"},
    {"blocking-io", 0, false, false, kNot, kLinks},
    {"protocol", 0, true, true, kNot, "the servers agree on a version by themselves"},
    {"cvs-exclude", 'C', false, false, kNo,
     ".cvsignore files are not read; write what is to be left out with --exclude"},
    {"exclude", 0, true, true, kTaken, kRules},
    {"exclude-from", 0, true, true, kTaken, kRules},
    {"include", 0, true, true, kTaken, kRules},
    {"include-from", 0, true, true, kTaken, kRules},
    {"filter", 'f', true, true, kTaken, kRules},
    {"F", 'F', false, false, kNo,
     "one list of rules for the folder: put those of the .rsync-filter files into .synclineignore, "
     "with their directories' paths in front"},
    {"files-from", 0, true, true, kNo, "the whole folder is synced"},
    {"from0", '0', false, false, kNot, "there are no lists of files"},
    {"max-size", 0, true, true, kNo, kNoSizes},
    {"min-size", 0, true, true, kNo, kNoSizes},
    {"max-alloc", 0, true, true, kNot, "memory is bounded"},
    {"prune-empty-dirs", 'm', false, false, kDiffers, "empty directories travel, too"},
    {"existing", 0, false, false, kNo,
     "refused: all servers have equal trees, so new files always travel"},
    {"ignore-existing", 0, false, false, kNo,
     "refused: all servers have equal trees, so changes always travel"},
    {"remove-source-files", 0, false, false, kNo,
     "the folders are kept equal; moving files out is no sync"},
    {"delete", 0, false, false, kDiffers, kDeletes},
    {"del", 0, false, false, kDiffers, kDeletes},
    {"delete-before", 0, false, false, kDiffers, kDeletes},
    {"delete-during", 0, false, false, kDiffers, kDeletes},
    {"delete-delay", 0, false, false, kDiffers, kDeletes},
    {"delete-after", 0, false, false, kDiffers, kDeletes},
    {"delete-excluded", 0, false, false, kDiffers,
     "refused: an ignore rule must be harmless, so what is ignored stays on each server"},
    {"delete-missing-args", 0, false, false, kNot, kDeletes},
    {"ignore-missing-args", 0, false, false, kNot, kDeletes},
    {"ignore-errors", 0, false, false, kNot,
     "an error reading a file never deletes it anywhere; it is a line in syncline status"},
    {"max-delete", 0, true, true, kDiffers,
     "a mass deletion raises an alarm; to hold it as well: syncline config set mass_change hold"},
    {"force", 0, false, false, kNot, "a directory gives way only when nothing in it is live"},
    {"partial", 0, false, false, kNot, kResume},
    {"partial-dir", 0, true, true, kNot, kResume},
    {"P", 'P', false, false, kNot, kResume},
    {"temp-dir", 'T', true, true, kNot,
     "files on their way wait in Syncline's store, on the same file system"},
    {"fsync", 0, false, false, kDiffers,
     "files are synced to disk in groups; see durability in config.toml"},
    {"timeout", 0, true, true, kNot,
     "links notice by themselves when a peer is gone, and come back"},
    {"contimeout", 0, true, true, kNot,
     "links notice by themselves when a peer is gone, and come back"},
    {"stop-after", 0, true, true, kNot, kOnce},
    {"time-limit", 0, true, true, kNot, kOnce},
    {"stop-at", 0, true, true, kNot, kOnce},
    {"bwlimit", 0, true, true, kDiffers,
     "no limit, unless: syncline config set upload \"20 MiB/s\""},
    {"compress", 'z', false, false, kNot, kCompression},
    {"compress-level", 0, true, true, kNot, kCompression},
    {"zl", 0, true, true, kNot, kCompression},
    {"compress-choice", 0, true, true, kNot, kCompression},
    {"zc", 0, true, true, kNot, kCompression},
    {"skip-compress", 0, true, true, kNot, kCompression},
    {"password-file", 0, true, true, kNot,
     "no passwords: servers prove themselves by keys; a newcomer needs one token (syncline cluster "
     "invite). The file was not read"},
    {"early-input", 0, true, false, kNot, "servers prove themselves by keys"},
    {"port", 0, true, true, kNot, kLinks},
    {"address", 0, true, true, kNot, kLinks},
    {"sockopts", 0, true, true, kNot, kLinks},
    {"ipv4", '4', false, false, kNot, kLinks},
    {"ipv6", '6', false, false, kNot, kLinks},
    {"iconv", 0, true, true, kNo, kNames},
    {"protect-args", 's', false, false, kNot, kNames},
    {"secluded-args", 0, false, false, kNot, kNames},
    {"old-args", 0, false, false, kNot, kNames},
    {"trust-sender", 0, false, false, kNot, "servers of a cluster trust each other's records"},
    {"write-batch", 0, true, true, kNo, kBatch},
    {"only-write-batch", 0, true, true, kNo, kBatch},
    {"read-batch", 0, true, true, kNo, kBatch},
    {"inc-recursive", 0, false, false, kNot, "the index knows the tree; nothing is listed anew"},
    {"daemon", 0, false, false, kNo, "this is the daemon; give its rsyncd.conf as FILE"},
    {"config", 0, true, true, kNot, "give that file to syncline import as well"},
    {"dparam", 0, true, false, kNot, "give the daemon's rsyncd.conf to syncline import"},
    {"detach", 0, false, false, kNot, "systemd runs Syncline"},
    {"version", 'V', false, false, kNot, kOutput},
    {"help", 0, false, false, kNot, kOutput},
});

}  // namespace

std::span<const RsyncOption> rsync_options() { return kOptions; }

const RsyncOption* rsync_option(std::string_view name) {
  const auto at =
      std::ranges::find_if(kOptions, [&](const RsyncOption& o) { return name == o.name; });
  return at == kOptions.end() ? nullptr : &*at;
}

const RsyncOption* rsync_option(char letter) {
  const auto at =
      std::ranges::find_if(kOptions, [&](const RsyncOption& o) { return letter == o.letter; });
  return at == kOptions.end() ? nullptr : &*at;
}

}  // namespace syncline
