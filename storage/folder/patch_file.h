#pragma once
#include "protocol/delta/delta.h"
#include "protocol/delta/signature.h"
#include "storage/disk/file_system.h"

namespace syncline {

struct PatchRequest {
  std::string_view base_path;    // the file that the delta refers to
  std::string_view target_path;  // must not exist yet
  DeltaHeader header;
  BytesView delta;     // may be hostile
  bool holes = false;  // writes blocks of zeros as holes
};

// Creates the target file from the base and the delta. If the file system can share blocks, and
// most of the base stays in its place, the target begins as a reflink and only the changes are
// written.
//
// Passes all bytes of the target to `builder`, whose hash the caller must verify. That hash is the
// target's even if an application changes the base meanwhile. Blocks on the disk, and passes on the
// errors of DeltaPatcher and FileSystem. After an error, the caller must remove the target.
Status patch_file(FileSystem& fs, const PatchRequest& request, SignatureBuilder& builder);

}  // namespace syncline
