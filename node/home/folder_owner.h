#pragma once
#include <string>

#include "node/home/home.h"
#include "protocol/member.h"

// Lets the site write to a folder on a new server. Where owners are not synced, files get the owner
// of their directory, so the folder's root decides for all of them. These functions read the disk
// and the user database.
namespace syncline {

// Returns the owner and mode of the folder's root, with empty names if it cannot be read.
FolderOwner read_folder_owner(const Home& home, const HomeFolder& folder);

// Gives `folder` the owner and mode that it has on another member, provided that it is empty and
// only root can write to it. If the site cannot write afterwards, saves `wanted` in HOME/owner-ID
// for folder_owner_warning().
void adopt_folder_owner(const Home& home, const HomeFolder& folder, const FolderOwner& wanted);

// Returns one line with the cure while that saved owner cannot write to `folder`, otherwise "".
// Forgets the saved owner once the cure has worked.
std::string folder_owner_warning(const Home& home, const HomeFolder& folder);

}  // namespace syncline
