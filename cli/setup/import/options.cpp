#include <algorithm>
#include <array>

#include "cli/setup/import/tables.h"

namespace syncline {
namespace {

constexpr const char* kRules =
    "becomes a rule in the folder's .synclineignore, which all servers share";
constexpr const char* kNoSizes = ".synclineignore matches names only, not sizes";
constexpr const char* kOwner =
    "file owners are copied by name; to turn that off, run: syncline config set owners off";
constexpr const char* kOtherOwner =
    "owners cannot be mapped; after `syncline config set owners off`, a new file inherits its "
    "directory's owner";
constexpr const char* kHistory =
    "old versions are kept for 7 days, outside the folder; see syncline history, restore and "
    "rewind";
constexpr const char* kDevices =
    "devices are not copied: Syncline runs as root, so a device would give the site access beyond "
    "the folder; syncline status lists them";
constexpr const char* kSymlinks =
    "symlinks are not followed: Syncline runs as root, so that would give the site access beyond "
    "the folder";
constexpr const char* kOutput =
    "this only changes rsync's output; use syncline status and journalctl -u synclined instead";
constexpr const char* kDeletes =
    "a file that is deleted on any server is deleted on all; a file that exists only in a copy is "
    "copied to all";
constexpr const char* kDelta = "Syncline sends deltas automatically when they save traffic";
constexpr const char* kCompression =
    "small files and deltas are compressed with zstd when that helps; large files are sent "
    "uncompressed";
constexpr const char* kResume = "always on: an interrupted transfer continues where it stopped";
constexpr const char* kCompare =
    "Syncline compares content hashes and logical clocks, not times and sizes";
constexpr const char* kLinks =
    "Syncline uses its own UDP connections; see listen and advertise in config.toml";
constexpr const char* kBatch =
    "a server that was offline fetches what it has missed, without batch files";
constexpr const char* kOnce = "Syncline runs continuously, so there is no single run to limit";
constexpr const char* kNames = "file names are copied byte for byte";
constexpr const char* kReference =
    "content that a server already has is never sent again, even under another name";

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
     "directories, symlinks, modes, times and owners are copied; devices (-D), set-ID bits of "
     "files and times of directories are not"},
    {"recursive", 'r', false, false, kTaken, "the whole folder is synced"},
    {"dirs", 'd', false, false, kDiffers,
     "directories are always copied with their contents, and so are empty ones"},
    {"relative", 'R', false, false, kNo,
     "name the two directories that you want to keep in sync, each with / at its end"},
    {"no-implied-dirs", 0, false, false, kNot, "paths are always relative to the folder"},
    {"mkpath", 0, false, false, kNot, "create the folder once, before init or join"},
    {"checksum", 'c', false, false, kNot,
     "every file is verified by its hash before it becomes visible"},
    {"checksum-choice", 0, true, true, kNot, "Syncline always uses keyed BLAKE3"},
    {"checksum-seed", 0, true, false, kNot, "the hash is keyed with a secret of the cluster"},
    {"size-only", 0, false, false, kNot, kCompare},
    {"ignore-times", 'I', false, false, kNot, kCompare},
    {"modify-window", '@', true, true, kNot, kCompare},
    {"update", 'u', false, false, kDiffers,
     "the later write wins; if two servers change a file at the same time, the other version is "
     "kept (see syncline conflicts)"},
    {"backup", 'b', false, false, kDiffers, kHistory},
    {"backup-dir", 0, true, true, kDiffers, kHistory},
    {"suffix", 0, true, true, kNot, kHistory},
    {"inplace", 0, false, false, kNot,
     "a file is replaced atomically, so that nobody reads a partial file"},
    {"append", 0, false, false, kNot, kDelta},
    {"append-verify", 0, false, false, kNot, kDelta},
    {"delay-updates", 0, false, false, kDiffers,
     "each file becomes visible as soon as it is complete"},
    {"links", 'l', false, false, kTaken, "symlinks are copied as symlinks"},
    {"copy-links", 'L', false, false, kNo, kSymlinks},
    {"copy-unsafe-links", 0, false, false, kNo, kSymlinks},
    {"safe-links", 0, false, false, kNo,
     "such links are synced until `syncline config set safe_links true`; remove them first"},
    {"munge-links", 0, false, false, kNo,
     "symlink targets are never changed; see: syncline config set safe_links true"},
    {"copy-dirlinks", 'k', false, false, kNo, kSymlinks},
    {"keep-dirlinks", 'K', false, false, kNo, kSymlinks},
    {"hard-links", 'H', false, false, kDiffers,
     "a change is copied for all names of a hard-linked file, but on the other servers they are "
     "separate files"},
    {"perms", 'p', false, false, kTaken, "file modes are copied"},
    {"executability", 'E', false, false, kDiffers,
     "the whole mode is copied, including the execute bits"},
    {"chmod", 0, true, true, kDiffers,
     "file modes are copied unchanged; set the application's umask instead"},
    {"acls", 'A', false, false, kTaken,
     "ACLs are copied; to turn that off, run: syncline config set acls false"},
    {"xattrs", 'X', false, false, kDiffers,
     "only user.* attributes are copied, because the others can grant privileges"},
    {"owner", 'o', false, false, kTaken, kOwner},
    {"group", 'g', false, false, kTaken, kOwner},
    {"chown", 0, true, true, kDiffers, kOtherOwner},
    {"usermap", 0, true, true, kDiffers, kOtherOwner},
    {"groupmap", 0, true, true, kDiffers, kOtherOwner},
    {"numeric-ids", 0, false, false, kDiffers,
     "file owners are copied by name; to copy numeric IDs, run: syncline config set owners number"},
    {"copy-as", 0, true, true, kDiffers, kOtherOwner},
    {"fake-super", 0, false, false, kNot,
     "as root, Syncline sets owners; otherwise it passes them on unchanged"},
    {"super", 0, false, false, kNot,
     "as root, Syncline sets owners; otherwise it passes them on unchanged"},
    {"devices", 0, false, false, kDiffers, kDevices},
    {"specials", 0, false, false, kDiffers,
     "sockets and FIFOs are not copied; syncline status lists them"},
    {"D", 'D', false, false, kDiffers, kDevices},
    {"copy-devices", 0, false, false, kNo, kDevices},
    {"write-devices", 0, false, false, kNo, kDevices},
    {"times", 't', false, false, kTaken, "modification times are copied, to the nanosecond"},
    {"atimes", 'U', false, false, kDiffers, "access times are not synced"},
    {"open-noatime", 0, false, false, kNot, "a file is read once, when it changes"},
    {"crtimes", 'N', false, false, kDiffers, "creation times are not synced"},
    {"omit-dir-times", 'O', false, false, kTaken, "times of directories are never synced"},
    {"omit-link-times", 'J', false, false, kDiffers, "the times of symlinks are always copied"},
    {"sparse", 'S', false, false, kTaken,
     "sparse files stay sparse; to turn that off, run: syncline config set holes false"},
    {"preallocate", 0, false, false, kDiffers, "see: syncline config set holes false"},
    {"dry-run", 'n', false, false, kNo, "this job copies nothing; give the real one"},
    {"whole-file", 'W', false, false, kNot, kDelta},
    {"block-size", 'B', true, true, kNot, kDelta},
    {"fuzzy", 'y', false, false, kNot, kReference},
    {"compare-dest", 0, true, true, kNo, "every server has a complete copy of the folder"},
    {"copy-dest", 0, true, true, kNot, kReference},
    {"link-dest", 0, true, true, kNo,
     "there are no snapshot directories; syncline rewind restores an earlier state, but keep "
     "making backups"},
    {"one-file-system", 'x', false, false, kTaken,
     "always on: file systems that are mounted inside the folder are not synced"},
    {"rsh", 'e', true, false, kNot,
     "Syncline encrypts its own connections, so it needs neither ssh nor ssh keys"},
    {"rsync-path", 0, true, false, kNot, "both sides run Syncline"},
    {"remote-option", 'M', true, false, kNo, "give that option in its plain form, or leave it out"},
    {"blocking-io", 0, false, false, kNot, kLinks},
    {"protocol", 0, true, true, kNot, "the servers negotiate the protocol version automatically"},
    {"cvs-exclude", 'C', false, false, kNo,
     ".cvsignore files are not read; name the excluded files with --exclude"},
    {"exclude", 0, true, true, kTaken, kRules},
    {"exclude-from", 0, true, true, kTaken, kRules},
    {"include", 0, true, true, kTaken, kRules},
    {"include-from", 0, true, true, kTaken, kRules},
    {"filter", 'f', true, true, kTaken, kRules},
    {"F", 'F', false, false, kNo,
     "a folder has one list of rules; move the rules of the .rsync-filter files into "
     ".synclineignore, and prefix each with its directory's path"},
    {"files-from", 0, true, true, kNo, "the whole folder is synced"},
    {"from0", '0', false, false, kNot, "Syncline cannot sync a list of files"},
    {"max-size", 0, true, true, kNo, kNoSizes},
    {"min-size", 0, true, true, kNo, kNoSizes},
    {"max-alloc", 0, true, true, kNot, "Syncline limits its memory use automatically"},
    {"prune-empty-dirs", 'm', false, false, kDiffers, "empty directories are always copied"},
    {"existing", 0, false, false, kNo,
     "all servers have the same files, so new files are always copied"},
    {"ignore-existing", 0, false, false, kNo,
     "all servers have the same files, so changes are always copied"},
    {"remove-source-files", 0, false, false, kNo,
     "all servers have the same files, so Syncline cannot remove them from the source"},
    {"delete", 0, false, false, kDiffers, kDeletes},
    {"del", 0, false, false, kDiffers, kDeletes},
    {"delete-before", 0, false, false, kDiffers, kDeletes},
    {"delete-during", 0, false, false, kDiffers, kDeletes},
    {"delete-delay", 0, false, false, kDiffers, kDeletes},
    {"delete-after", 0, false, false, kDiffers, kDeletes},
    {"delete-excluded", 0, false, false, kDiffers,
     "ignored files are never deleted, so that a wrong rule cannot destroy anything"},
    {"delete-missing-args", 0, false, false, kNot, kDeletes},
    {"ignore-missing-args", 0, false, false, kNot, kDeletes},
    {"ignore-errors", 0, false, false, kNot,
     "a read error never deletes a file on any server; syncline status reports the error"},
    {"max-delete", 0, true, true, kDiffers,
     "a mass deletion raises an alarm; to also hold it back, run: syncline config set mass_change "
     "hold"},
    {"force", 0, false, false, kNot,
     "a directory is replaced only when it contains no current files"},
    {"partial", 0, false, false, kNot, kResume},
    {"partial-dir", 0, true, true, kNot, kResume},
    {"P", 'P', false, false, kNot, kResume},
    {"temp-dir", 'T', true, true, kNot,
     "incomplete files are kept in Syncline's history directory, on the same file system"},
    {"fsync", 0, false, false, kDiffers,
     "files are synced to disk in groups; see durability in config.toml"},
    {"timeout", 0, true, true, kNot,
     "Syncline detects a lost connection, and reconnects automatically"},
    {"contimeout", 0, true, true, kNot,
     "Syncline detects a lost connection, and reconnects automatically"},
    {"stop-after", 0, true, true, kNot, kOnce},
    {"time-limit", 0, true, true, kNot, kOnce},
    {"stop-at", 0, true, true, kNot, kOnce},
    {"bwlimit", 0, true, true, kDiffers,
     "there is no limit by default; to set one, run: syncline config set upload \"20 MiB/s\""},
    {"compress", 'z', false, false, kNot, kCompression},
    {"compress-level", 0, true, true, kNot, kCompression},
    {"zl", 0, true, true, kNot, kCompression},
    {"compress-choice", 0, true, true, kNot, kCompression},
    {"zc", 0, true, true, kNot, kCompression},
    {"skip-compress", 0, true, true, kNot, kCompression},
    {"password-file", 0, true, true, kNot,
     "servers authenticate with keys, and a new server needs a token (syncline invite). The "
     "password file was not read"},
    {"early-input", 0, true, false, kNot, "servers authenticate with keys"},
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
    {"inc-recursive", 0, false, false, kNot,
     "Syncline keeps an index, so it does not list the files again for each transfer"},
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
