#pragma once
#include <optional>

#include "protocol/record.h"

// A tombstone, file or symlink remembers the directory that it has replaced. A concurrent upload
// into that directory brings it back, and a private directory must come back private.
// See PROTOCOL.md, "Former directory". Thread-safe.
namespace syncline {

// Returns the record's content if it is a directory, or else the directory that the record
// remembers. A malformed field counts as none.
std::optional<Content> last_directory(const Record& record);

// Makes `record` remember `directory`, in place of an earlier one. Removes the record's signature.
// If the metadata of both exceed limits::metadata_bytes, only the owner's mode bits are remembered.
void remember_directory(Record& record, Content directory);

}  // namespace syncline
