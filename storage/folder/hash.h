#pragma once
#include <functional>
#include <memory>

#include "protocol/content_hash.h"
#include "protocol/delta/signature.h"
#include "storage/disk/file_system.h"

namespace syncline {

// The result of reading a whole file.
struct HashedFile {
  Hash128 hash;
  // The file's bytes, if it has at most limits::inline_content_bytes.
  std::optional<SharedBytes> content;
  // The block signature for deltas, if the caller needs one (see SignatureFor) and the file has at
  // least limits::signature_min_file_bytes.
  std::shared_ptr<const Signature> signature;
};

// Passes the bytes [from, to) to `take`, at most limits::range_bytes at a time. Stops at the first
// error of `take`. Fails with Error::busy if the file is shorter.
Status read_pieces(File& file, std::uint64_t from, std::uint64_t to,
                   const std::function<Status(BytesView)>& take);

// Reads `size` bytes at `offset`, or fewer at the end of the file.
Result<SharedBytes> read_part(File& file, std::uint64_t offset, std::size_t size);

// Hashes the first `size` bytes. Fails with Error::busy if the file is shorter. Calls `between`
// after each MiB, and stops at its first error.
Result<HashedFile> hash_file(File& file, std::uint64_t size, const HashKey& key,
                             SignatureFor use = SignatureFor::nothing,
                             const std::function<Status()>& between = {});

// Like hash_file(), for a file on `fs` that a hostile application may have created. A huge sparse
// file costs the application nothing, but would keep a worker hashing for hours. So this fails with
// Error::unsupported if the file is larger than both its disk and 64 GiB, and with Error::busy soon
// after the file has been deleted.
Result<HashedFile> hash_untrusted(FileSystem& fs, File& file, std::uint64_t size,
                                  const HashKey& key, SignatureFor use = SignatureFor::nothing,
                                  const std::function<Status()>& between = {});

}  // namespace syncline
