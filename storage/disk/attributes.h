#pragma once
#include "protocol/attributes.h"
#include "storage/disk/file_system.h"

// Compares the attributes of a Content with those on a disk. AttributeMapper reads and writes them.
namespace syncline {

// Describes the entry that has `stat`, without metadata. The caller supplies a file's hash or a
// symlink's target. FileType::other gives Kind::deleted.
Content content_of(const FileStat& stat, const Hash128& hash = {}, std::string target = {});

// Returns the mode and the owner in `stat`.
LocalAttributes local_attributes(const FileStat& stat);

// Returns whether the entry still has the kind, the mode and the owner of `known`.
bool has_attributes(const FileStat& stat, const DiskState& known);

// Returns the content of `found`, in which each attribute is that of `before` if the disk does not
// keep it, or if it has not changed on the disk. So a node never publishes what it could not apply.
Content inherit_attributes(const DiskState& found, const DiskState& before,
                           const DiskTraits& traits);

// Returns `content` without the attributes that never pass from one node to another.
Content with_safe_attributes(Content content);

}  // namespace syncline
