#pragma once
#include "storage/disk/file_system.h"

namespace syncline {

// Like File::write_at(). With `holes`, aligned blocks of zeros become holes, as with `rsync -S`.
Status write_sparsely(File& file, std::uint64_t offset, BytesView data, bool holes);

}  // namespace syncline
