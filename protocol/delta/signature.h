#pragma once
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/bytes.h"
#include "protocol/content_hash.h"
#include "protocol/error.h"
#include "protocol/ids.h"
#include "protocol/limits.h"

namespace syncline {

// Two checksums (20 bytes) for each block of a file. With the signature of the previous version a
// node can make a delta without the old bytes. Block i starts at i * block_bytes.
struct Signature {
  std::uint32_t block_bytes = limits::delta_block_bytes;  // a power of two within the limits
  std::uint64_t file_bytes = 0;
  Hash128 file_hash;                // of the whole file
  std::vector<std::uint32_t> weak;  // weak_sum() of each block
  std::vector<Hash128> strong;      // HashKey::checksum() of each block
  bool operator==(const Signature&) const = default;

  std::size_t blocks() const { return strong.size(); }
  // Returns block_bytes, or less for the last block.
  std::uint32_t block_length(std::size_t block) const;
};

// Returns the smallest block size, from limits::delta_block_bytes on, that keeps the signature
// within limits::signature_bytes. That is 4 KiB for files of up to about 200 GiB.
std::uint32_t signature_block_bytes(std::uint64_t file_bytes);
// As above, but halved for a smaller file whose beginning compresses well. Such a file is likely to
// be text, which changes in many places. Nodes need not agree on the block size.
std::uint32_t signature_block_bytes(std::uint64_t file_bytes, BytesView beginning);

// Decides whether a file's signature is worth computing and storing; it takes 0.5 % of the file's
// size. Most files are photos, which are never edited in place. So an incompressible file of a
// photo's size gets a signature only after it has been overwritten once. `block_bytes` comes from
// signature_block_bytes().
bool is_delta_likely(std::uint64_t file_bytes, std::uint32_t block_bytes, bool is_overwrite);

// Says what the caller of a SignatureBuilder needs besides the content hash.
enum class SignatureFor : std::uint8_t {
  nothing,    // only the hash is needed
  new_file,   // the path has no file yet, so is_delta_likely() decides
  overwrite,  // the contents may replace a file, so the signature is always computed
};

// Computes a signature and the content hash piece by piece. Not thread-safe; must not outlive the
// key.
class SignatureBuilder {
 public:
  explicit SignatureBuilder(const HashKey& key,
                            std::uint32_t block_bytes = limits::delta_block_bytes);

  // Makes the builder choose from the file's size and its first piece whether to sum blocks, and of
  // which size. Call it before update().
  void expect(std::uint64_t file_bytes, SignatureFor use = SignatureFor::overwrite);
  void update(BytesView piece);
  // Returns the hash of the pieces so far, even if finish() fails.
  Hash128 file_hash() const { return file_.digest(); }
  // Returns the signature; call it once. Fails with Error::full beyond limits::signature_bytes, and
  // with Error::not_found if expect() has led to no block sums.
  Result<Signature> finish();

 private:
  void add_blocks(BytesView piece);
  void add_block(BytesView block);

  const HashKey& key_;
  ContentHasher file_;
  Signature out_;
  Bytes partial_;  // the beginning of a block, shorter than block_bytes
  bool over_limit_ = false;
  std::optional<std::uint64_t> expected_bytes_;  // set from expect() until the first piece
  SignatureFor use_ = SignatureFor::overwrite;
};

// Returns the stored form (PROTOCOL.md, "Signature"), of at most limits::signature_bytes.
Bytes encode_signature(const Signature& signature);
// Parses the stored form. Fails with Error::invalid. Allocates at most encoded.size() bytes.
Result<Signature> decode_signature(BytesView encoded);

}  // namespace syncline
