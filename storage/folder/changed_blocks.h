#pragma once
#include "storage/disk/file_system.h"

namespace syncline {

// Like write_sparsely(), but reads the range first, and writes only the blocks of 4 KiB that differ
// from `data`. The others stay shared with the file of which `file` is a reflink. `data` has at
// most limits::range_bytes. Blocks on the disk, and passes on the errors of File.
Status write_changed_blocks(File& file, std::uint64_t offset, BytesView data, bool holes);

}  // namespace syncline
