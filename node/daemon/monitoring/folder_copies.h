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

// Returns the folder with the path that the first peer has reported for it, if any.
FolderPlace place_on_peers(const std::string& name, const Members& members, const Links& links);

// Returns those of this node's folders that one of the peers in `status` is missing.
std::vector<FolderPlace> places_for_peers(const StatusReply& status, const Folders& folders,
                                          const Links& links);

// Returns the folders that a server must add after it has joined through this one.
std::vector<FolderPlace> folders_after_the_first(const Folders& folders, const Members& members,
                                                 const Links& links);

// Sets `fully_synced_copies` and `persistent_copies` to those of the folder that has the fewest.
// The peers of `status` must be filled in.
void count_copies(StatusReply& status, const Folders& folders, const Links& links);

}  // namespace syncline
