#include "storage/folder/changed_blocks.h"

#include "storage/folder/hash.h"
#include "storage/folder/holes.h"

namespace syncline {

Status write_changed_blocks(File& file, std::uint64_t offset, BytesView data, bool holes) {
  constexpr std::size_t kBlockBytes = Footprint::kBlockBytes;
  const auto read = read_part(file, offset, data.size());
  if (!read) return tl::unexpected(read.error());
  const BytesView old = *read;
  const auto differs = [&](std::size_t at) {
    return at >= old.size() || old.substr(at, kBlockBytes) != data.substr(at, kBlockBytes);
  };
  for (std::size_t begin = 0; begin < data.size(); begin += kBlockBytes) {
    std::size_t end = begin;
    while (end < data.size() && differs(end)) end += kBlockBytes;
    if (end == begin) continue;
    const BytesView run = data.substr(begin, end - begin);
    if (const Status written = write_sparsely(file, offset + begin, run, holes); !written)
      return written;
    begin = end;  // that block is known to be unchanged
  }
  return {};
}

}  // namespace syncline
