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

// True for a revival, and for a later change of its attributes. No application has made such a
// directory anew. See PROTOCOL.md, "Revived directory".
bool is_revived(const Record& record);
// Call it for a directory that is no revival itself, before the record is signed.
void set_revived(Record& record, bool revived);

}  // namespace syncline
