#pragma once
#include "node/home/home.h"
#include "storage/disk/root_access.h"

// Decides which directory may be a folder. A hacked site can make the folder's path lead to another
// directory, for example by renaming one, and can put a marker and the known files there. So those
// prove nothing. The node goes by the directory's owner, which it records in HOME/directory-ID:
//
// - The recorded directory itself is always accepted. A chown of it changes the record.
// - Another directory with the recorded owner is accepted, unless that owner is root. Every
//   directory of the system is root's, so it then also needs the marker, and a command unless
//   only root can have put it there.
// - Another directory with another owner is accepted only if it is empty, and only by a command.
//   The recorded owner stays.
//
// On Windows, every directory is accepted. The functions block on the disk, and may look up users.
// Only one thread may use them for one folder.
namespace syncline {

// What an administrator has said about the directory at a folder's path.
struct Consent {
  bool is_command = false;  // the directory is opened for a command, not by the node's own decision
  std::string owner{};      // the argument of --owner, or ""
};

// For a folder that is being set up, whose owner nobody knows yet. Fails with Error::refused if
// another user may have renamed somebody's private directory to the folder's path, unless `owner`
// names the directory's owner.
Status check_new_directory(FileSystem& fs, const std::string& owner);
// Returns the user in the list SYNCLINE_OWNER who owns the directory at `path`, or "". Another
// owner is no error, because the variable also applies to further folders, and to new, empty
// servers.
std::string owner_from_environment(const std::string& path);

// Returns the path of the folder's record in the state directory `home`.
std::string directory_file(const std::string& home, FolderId folder);
enum class Recording : std::uint8_t {
  update,  // follows the rules above
  anew,    // forgets the earlier record, as a set-up does
};
// Records the directory of `fs` as that of the folder. Writes only if something has changed.
Status record_directory(const std::string& home, FolderId folder, FileSystem& fs,
                        Recording recording = Recording::update);
// Remembers it if `root`, the index's state of the open directory, is root's and lets others write.
// Unlike record_directory(), this also works while the folder's path leads elsewhere.
Status record_if_shared(const std::string& home, FolderId folder, FileSystem& fs,
                        const DiskState& root);
// Forgets that other users could once write to the folder, so that root's private directories in it
// are synced. Fails with Error::refused if they still can.
Status confirm_roots_folder(const std::string& home, FolderId folder, FileSystem& fs);
// Makes a missing record, as after the removal of a damaged one, from what the index says about the
// folder's root. Without the root's attributes, open_folder_directory() then refuses any other
// directory that a site could have chosen.
Status rebuild_missing_record(const std::string& home, const HomeFolder& folder,
                              const DiskState& root);

// Opens the directory of a folder that has been set up. Fails like open_file_system(), with
// Error::refused if the rules above do not accept it, and like read_marker() for an empty mount
// point. Records nothing. Without a record, every directory is accepted.
Result<std::unique_ptr<FileSystem>> open_folder_directory(const Home& home,
                                                          const HomeFolder& folder,
                                                          const Consent& consent = {});

// Returns one line with the cure if the next start would refuse `path`, by which `fs` was opened.
// Otherwise returns "". Does not block.
std::string unsafe_path_warning(const FileSystem& fs, const std::string& path);

// Returns an advised command for sh that runs `command` in the directory. It runs nothing if the
// site has put another directory in its place before the command is pasted.
std::string command_for(const RootDirectory& directory, std::string_view command);

// True if the directory has nothing but what Syncline and mkfs put there.
bool has_no_files(FileSystem& fs);
// Goes by the owner and the mode alone.
bool only_root_writes(const FileStat& directory);

}  // namespace syncline
