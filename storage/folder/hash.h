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
  std::optional<SharedBytes> content;          // up to limits::inline_content_bytes
  std::shared_ptr<const Signature> signature;  // from limits::signature_min_file_bytes on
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
                             const std::function<Status()>& between = {});

// Like hash_file(), for a file on `fs` whose size an application has chosen. Holes cost it nothing,
// but take as long to read as data. So this fails with Error::unsupported if the file is larger
// than its disk and than 64 GiB, and with Error::busy soon after the file has lost its last name.
Result<HashedFile> hash_untrusted(FileSystem& fs, File& file, std::uint64_t size,
                                  const HashKey& key, const std::function<Status()>& between = {});

}  // namespace syncline
