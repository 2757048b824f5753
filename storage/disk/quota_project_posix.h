#pragma once
#include <cstdint>
#include <optional>

// Project quotas of XFS and ext4; see ioctl_xfs_fsgetxattr(2). A directory can pass its project on
// to new entries, and then refuses to have an entry of another project renamed into it. Every owner
// may change a project, so it proves nothing. The functions block on the disk, and are thread-safe.
namespace syncline::posix {

// Returns the project that the open directory passes on, or nullopt if it takes any entry.
std::optional<std::uint32_t> enforced_project(int directory);

// Gives the directory `staging` of the open `store`, and its entries, the project that `folder`
// enforces, so that they can be renamed into the folder. Returns false if that fails.
bool follow_project(int folder, int store);

// Lets `directory`, which may be opened with O_PATH, take entries of any project from now on.
// Returns false if it enforces no project, or if that cannot be changed.
bool stop_enforcing_project(int directory);

}  // namespace syncline::posix
