#pragma once
#include <optional>

#include "cli/status/doctor/diagnostic.h"
#include "protocol/control/control.h"
#include "protocol/error.h"

// The checks of `syncline doctor`. They block, and leave the machine as it was. The site's user may
// have written anything into a folder, and may run processes with any name.
namespace syncline {

// These four judge what the node says, without IO.
Diagnostics check_node(const StatusReply& status);
Diagnostics check_links(const StatusReply& status, const MembersReply& members);
Diagnostics check_copies(const StatusReply& status);
Diagnostics check_clocks(const StatusReply& status);

// Advises the barrier for the folders in which uploads are appended in chunks. Does no IO.
Diagnostics check_chunked_uploads(const StatusReply& status, const ChunkedUploadsReply& uploads);

// Returns what to type on this system to let UDP datagrams for `port` through its firewall.
std::string firewall_command(std::uint16_t port);

// Judges the free bytes and inodes of the disk that holds the directory.
Diagnostics check_free_space(const std::string& directory);

// Has synclined try what the folder's disk can do, in a directory that it removes again. Returns a
// diagnostic for each experiment, or an error if it cannot work there.
Result<Diagnostics> try_disk(const std::string& folder);

// Compares the number of synced directories with the limit of inotify. Empty on Windows.
Diagnostics check_watches(const StatusReply& status);

// Asks the system whether the site may write to the folder and the directories in it. If `user` is
// empty, takes the user of the web server's workers, or else the folder's owner.
Diagnostic check_site_user(const std::string& folder, const std::string& user);

// Returns a note if the folder's path leads through a symlink that Syncline does not trust. No
// command but the running node then enters the folder. Returns nullopt on Windows.
std::optional<Diagnostic> check_symlinks(const std::string& folder);

// Notes a directory above the folder to which the site can write. Empty on Windows.
Diagnostics check_parents(const std::string& folder);

// Checks the optional lines of `syncline lb` in the configuration of the web servers and of PHP.
// A server without any is healthy. `port` is the node's HTTP port, if that is known. The sites' own
// settings for PHP are looked for in the paths `folders` and above them.
Diagnostic check_web_server(std::optional<std::uint16_t> port,
                            const std::vector<std::string>& folders);

}  // namespace syncline
