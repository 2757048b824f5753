#pragma once
#include "protocol/attributes.h"
#include "storage/disk/file_system.h"

// The one place that translates between the attributes of a Content and those on a disk.
namespace syncline {

// Describes the entry that has `stat`. The caller supplies a file's hash or a symlink's target.
// FileType::other gives Kind::deleted.
Content content_of(const FileStat& stat, const Hash128& hash = {}, std::string target = {});

// Returns whether the entry has the kind and the attributes of `content`, apart from mtime.
bool has_attributes(const FileStat& stat, const Content& content);

// Returns `content` without the attributes that must never pass from one node to another.
Content with_safe_attributes(Content content);

// Give an open file, or the directory or symlink at `path`, the attributes of `content`. The errors
// are those of set_attributes().
enum class Mtime : std::uint8_t { keep, set };
Status write_attributes(File& file, const Content& content, Mtime mtime);
Status write_attributes(FileSystem& fs, std::string_view path, const Content& content, Mtime mtime);

// Returns the attributes as a version mark hashes them (FORMAT.md, "Marks").
Bytes attribute_bytes(const Content& content);

}  // namespace syncline
