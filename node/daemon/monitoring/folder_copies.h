#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/folders/folders.h"

// Which members sync which folder, according to their latest reports. Loop thread.
namespace syncline {

// False also for a peer that has not reported yet.
bool syncs_folder(const Links& links, const NodeId& peer, FolderId folder);

// Returns the peers that have reported, and do not sync the folder, for whatever reason.
std::vector<NodeId> members_without(FolderId folder, const Members& members, const Links& links);

// Returns the name of a connected peer whose files in the folder this node may not all know yet,
// because the peer is in its first scan, or this node is new and still receives the log. Else "".
std::string peer_with_unknown_files(FolderId folder, const Replica& replica, const Links& links);

// Returns the peers that are not meant to sync the folder.
std::vector<NodeId> members_declining(FolderId folder, const Members& members, const Links& links);

// Returns the names of the folders that another member syncs and this node does not, although no
// administrator has chosen that (see Folders::declined()).
std::vector<std::string> missing_folders(const Folders& folders, const Members& members,
                                         const Links& links);

// Sets `fully_synced_copies` and `persistent_copies` to those of the folder that has the fewest.
// The peers of `status` must be filled in.
void count_copies(StatusReply& status, const Folders& folders, const Links& links);

}  // namespace syncline
