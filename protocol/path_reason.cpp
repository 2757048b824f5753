#include "protocol/path_reason.h"

#include <iterator>

namespace syncline {

// In the order of the enumerators.
constexpr PathReasonText kPathReasons[] = {
    {"synced", "has the latest version", ""},
    {"deleted", "the path was deleted or renamed", "to restore it, run: syncline restore {path}"},
    {"unknown", "has no record of this path", ""},
    {"server_down", "is down or cut off", "start that server; it catches up automatically"},
    {"no_answer", "did not answer", "run on that server: syncline explain {path}"},
    {"no_folder", "does not sync this folder",
     "run on that server: syncline folder add DIR --name {folder}"},
    {"folder_paused", "the folder is paused",
     "run on that server: syncline folder resume {folder}"},
    {"folder_stopped", "the folder has stopped", "run on that server: syncline doctor"},
    {"wrong_clock", "a clock is wrong", "synchronize the clocks of all servers with NTP"},
    {"first_scan", "is still scanning the folder", ""},
    {"open_for_writing", "the file is open for writing; it is synced when it is closed",
     "to find the program, run on that server: fuser -v {path}"},
    {"not_read_yet", "the file has changed and is about to be read", ""},
    {"unreadable", "the file cannot be read",
     "fix the cause on that server; Syncline tries again automatically"},
    {"special_file", "it is a FIFO, a socket or a device, and those are not synced",
     "move it out of the folder, or leave it out with `syncline ignore add`"},
    {"below_symlink", "the path leads through a symlink; only the symlink itself is synced",
     "to sync its target, run on that server: syncline folder add DIR"},
    {"making_delta", "is computing what has changed in the file", ""},
    {"ignored", "the path is ignored",
     "to see why, run on that server: syncline ignore check {path}"},
    {"receive_only", "the path was changed on that server, but its folder is receive-only",
     "to discard the change, run on that server: syncline folder revert {path}"},
    {"send_only", "does not apply the change, because the folder is send-only",
     "run on that server: syncline folder list"},
    {"mass_change", "holds the change back, because its server raised the mass-change alarm",
     "see syncline status, then run syncline approve or syncline reject"},
    {"min_free_space", "holds the file back to keep its minimum free space",
     "free some disk space on that server, or see syncline status"},
    {"directory_not_empty", "keeps the deleted directory, because it has files that are not synced",
     "remove those files on that server"},
    {"old_file", "has the path from before it joined, and does not replicate it",
     "to replicate all such files, run on that server: syncline folder resume {folder} "
     "--accept-changes"},
    {"not_received", "does not know of the latest version yet", "see: syncline status"},
    {"checking", "first checks whether its own copy has changed", ""},
    {"directory", "is waiting for the file's directory", ""},
    {"rule", "is waiting for a .htaccess, web.config or .synclineignore above the file", ""},
    {"deleted_last", "deletes the file after the new files have arrived", ""},
    {"queued", "is waiting for other files that came first", ""},
    {"transfer_queue", "is waiting for other transfers to finish", ""},
    {"rename", "is waiting for a directory to be renamed", ""},
    {"transfer", "the file is being transferred",
     "if that is slow, check the network and: syncline config get upload"},
    {"disk_sync", "is waiting for its disk to flush", ""},
    {"applying", "is writing the file", ""},
    {"retrying", "could not write the file, and tries again shortly", ""},
    {"no_source", "no connected server has the file's content", "start the server that wrote it"},
    {"disk_full", "the disk is full", "free some disk space on that server"},
    {"cannot_hold", "its disk does not support this name or type of file",
     "rename or remove the file on another server"},
    {"stuck", "cannot write the file",
     "fix the cause on that server; Syncline tries again automatically"},
    {"unknown_owner", "has the file, but cannot set its owner",
     "create that user on that server, and run Syncline as root"},
    {"entries_behind", "has the directory, but some paths in it are not synced",
     "to list those paths, run on that server: syncline status"},
};
static_assert(std::size(kPathReasons) == static_cast<std::size_t>(PathReason::entries_behind) + 1);

const PathReasonText& text_of(PathReason reason) {
  return kPathReasons[static_cast<std::size_t>(reason)];
}

std::optional<PathReason> path_reason_named(std::string_view name) {
  for (std::size_t i = 0; i < std::size(kPathReasons); ++i) {
    if (kPathReasons[i].name == name) return static_cast<PathReason>(i);
  }
  return std::nullopt;
}

}  // namespace syncline
