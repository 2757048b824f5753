#include "protocol/problem_kind.h"

#include <algorithm>

namespace syncline {

constexpr ProblemTraits kProblemKinds[] = {
    {ProblemKind::cloned_server, "cloned_server", Severity::bad, false,
     "Stop the clone, and reset it as servers.md in the manual describes."},
    {ProblemKind::readable_key, "readable_key", Severity::bad, false,
     "Restrict the key file with chmod, and consider replacing the key."},
    {ProblemKind::revocation_flood, "revocation_flood", Severity::bad, false,
     "A server has been compromised. Follow the steps in SECURITY.md."},
    {ProblemKind::folder_stopped, "folder_stopped", Severity::bad, true,
     "Fix the cause, then run: syncline folder resume"},
    {ProblemKind::disk_full, "disk_full", Severity::bad, true,
     "Enlarge the disk, or free space outside the folder."},
    {ProblemKind::read_only_disk, "read_only_disk", Severity::bad, true,
     "Check dmesg for disk errors, and mount the disk read-write."},
    {ProblemKind::damaged_file, "damaged_file", Severity::bad, true,
     "Check the disk, then run: syncline verify --repair"},
    {ProblemKind::restored_backup, "restored_backup", Severity::bad, false,
     "Undo the restore with the command in the message, or run: syncline folder resume"},
    {ProblemKind::watch_limit, "watch_limit", Severity::bad, false,
     "Raise the sysctl fs.inotify.max_user_watches."},
    {ProblemKind::mass_change, "mass_change", Severity::warning, false,
     "Find out what changed the files, then run syncline reject or syncline approve."},
    {ProblemKind::wrong_clock, "wrong_clock", Severity::warning, false,
     "Run chrony or ntpd on all servers."},
    {ProblemKind::disk_error, "disk_error", Severity::warning, true,
     "Check dmesg for disk errors, and test the disk."},
    {ProblemKind::disk_quota, "disk_quota", Severity::warning, true,
     "Raise the quota of the file's owner or group, or delete some of that user's files."},
    {ProblemKind::stalled, "stalled", Severity::warning, true,
     "Check dmesg and any virus scanner, then restart Syncline."},
    {ProblemKind::backlog, "backlog", Severity::warning, false,
     "Check the network between the servers, their load, and the setting upload."},
    {ProblemKind::missing_folder, "missing_folder", Severity::warning, false,
     "Run syncline folder add, or syncline folder remove if the server does not need the folder."},
    {ProblemKind::permission_denied, "permission_denied", Severity::warning, true,
     "Let Syncline's user read and write the path, and check lsattr."},
    {ProblemKind::missing_content, "missing_content", Severity::warning, true,
     "Start the server that wrote the file, or upload it again."},
    {ProblemKind::refused_changes, "refused_changes", Severity::warning, false,
     "Check the clock and the release of the named server."},
    {ProblemKind::refused_uploads, "refused_uploads", Severity::warning, false,
     "Look for a server that is down, paused or behind."},
    {ProblemKind::health_port, "health_port", Severity::warning, false,
     "Start the web server or the application, or free the TCP port, as the message says."},
    {ProblemKind::membership, "membership", Severity::warning, false, "See: syncline members"},
    {ProblemKind::discovery, "discovery", Severity::warning, false,
     "Check the setting discover, the UDP port and the key."},
    {ProblemKind::start_limit, "start_limit", Severity::warning, false, "Plan a new cluster."},
    {ProblemKind::index_space, "index_space", Severity::warning, false,
     "Enlarge the disk of the state directory, or free space on it."},
    {ProblemKind::history_space, "history_space", Severity::warning, true,
     "Free some disk space outside the folder."},
    {ProblemKind::lost_history, "lost_history", Severity::warning, false,
     "Keep the old history directory until Syncline has copied it, as the message says."},
    {ProblemKind::unwatched, "unwatched", Severity::warning, false,
     "Put the folder on a local disk, fix the named cause, and restart."},
    {ProblemKind::folder_owner, "folder_owner", Severity::warning, false,
     "Make the site's user the owner of the folder."},
    {ProblemKind::unsafe_path, "unsafe_path", Severity::warning, false,
     "Before the next restart, configure a path without the symlink, and outside any release."},
    {ProblemKind::hook, "hook", Severity::warning, false,
     "Fix the hook's program. Its error output is in Syncline's log."},
    {ProblemKind::ignore_rules, "ignore_rules", Severity::warning, true,
     "To see the rules that are in force, run: syncline ignore list"},
    {ProblemKind::unknown_owner, "unknown_owner", Severity::warning, true,
     "Create that user or group, and run Syncline as root."},
    {ProblemKind::private_directory, "private_directory", Severity::warning, false,
     "Give the directory to the site's user, or leave it out with `syncline ignore add`."},
    {ProblemKind::folder_paused, "folder_paused", Severity::warning, true,
     "To continue syncing, run: syncline folder resume"},
    {ProblemKind::one_way, "one_way", Severity::warning, true, "See: syncline folder list"},
    {ProblemKind::old_release, "old_release", Severity::warning, false,
     "Upgrade the older server, one release at a time."},
    {ProblemKind::useless_rule, "useless_rule", Severity::note, false,
     "Replace that rule, with `syncline ignore remove --line` and `syncline ignore add`."},
    {ProblemKind::old_file, "old_file", Severity::note, false,
     "Remove the file from the server and its image, or replicate it, as the message says."},
    {ProblemKind::repeated_conflicts, "repeated_conflicts", Severity::note, false,
     "Leave the file out with `syncline ignore add`, or let only one server write to it."},
    {ProblemKind::other_mount, "other_mount", Severity::note, true,
     "Mount it elsewhere, and add it as a folder."},
    {ProblemKind::unread_file, "unread_file", Severity::note, true,
     "Wait until the program closes the file, or leave it out with `syncline ignore add`."},
    {ProblemKind::unsupported_file, "unsupported_file", Severity::note, true,
     "As the site's user, rename or remove the file. Or leave it out with `syncline ignore add`."},
    {ProblemKind::stuck_path, "stuck_path", Severity::note, true, "See: syncline explain PATH"},
    {ProblemKind::unknown, "unknown", Severity::note, true,
     "That server runs another release. Run on that server: syncline doctor"},
};
static_assert(std::size(kProblemKinds) == static_cast<std::size_t>(ProblemKind::unknown) + 1);
static_assert(std::ranges::is_sorted(kProblemKinds, {}, &ProblemTraits::kind));

std::string_view severity_name(Severity severity) {
  constexpr std::string_view kSeverities[] = {"note", "warning", "bad"};
  return kSeverities[static_cast<std::size_t>(severity)];
}

std::span<const ProblemTraits> problem_kinds() { return kProblemKinds; }

const ProblemTraits& traits_of(ProblemKind kind) {
  return kProblemKinds[static_cast<std::size_t>(kind)];
}

ProblemKind problem_kind_named(std::string_view name) {
  const auto* found = std::ranges::find(kProblemKinds, name, &ProblemTraits::name);
  return found == std::end(kProblemKinds) ? ProblemKind::unknown : found->kind;
}

ProblemKind problem_kind_of(const Error& error) {
  switch (error.cause) {
    case Error::Cause::read_only:
      return ProblemKind::read_only_disk;
    case Error::Cause::permission:
      return ProblemKind::permission_denied;
    case Error::Cause::device:
      return ProblemKind::disk_error;
    case Error::Cause::private_directory:
      return ProblemKind::private_directory;
    case Error::Cause::quota:
      return ProblemKind::disk_quota;
    case Error::Cause::other:
      break;
  }
  if (error.code == Error::Code::full) return ProblemKind::disk_full;
  const bool is_unsupported =
      error.code == Error::Code::unsupported || error.code == Error::Code::refused;
  return is_unsupported ? ProblemKind::unsupported_file : ProblemKind::stuck_path;
}

}  // namespace syncline
