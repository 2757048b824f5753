#pragma once
#include <optional>
#include <string_view>

#include "protocol/content_hash.h"
#include "protocol/hlc.h"
#include "protocol/record.h"

namespace syncline {

// Says which version an apply wrote to a file or directory (FORMAT.md, "Marks"). Read only after a
// power loss, when the index may have forgotten the apply.
struct VersionMark {
  Dot dot;  // zero for an implicit directory
  Hlc hlc;
  bool whole = false;      // the bytes are those of that version
  bool as_long = false;    // the file is at least as long as that version
  bool untouched = false;  // the attributes are those of that version
};

// Returns 57 bytes, which fit into an ext4 inode.
Bytes encode_mark(const HashKey& key, std::string_view path, const Dot& dot, Hlc hlc,
                  const Content& content);
// Compares the mark with the content `found` on disk. Returns nullopt if the mark is malformed, or
// was made for another path and copied here.
std::optional<VersionMark> decode_mark(const HashKey& key, std::string_view path, BytesView mark,
                                       const Content& found);

// The mark of a conflict's loser in versions/. It lets a node list the conflict again after a power
// loss.
Bytes encode_loser(const HashKey& key, const Record& loser);
std::optional<Record> decode_loser(const HashKey& key, BytesView mark);

}  // namespace syncline
