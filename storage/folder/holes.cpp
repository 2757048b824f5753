#include "storage/folder/holes.h"

namespace syncline {

Status write_sparsely(File& file, std::uint64_t offset, BytesView data, bool holes) {
  constexpr std::size_t kBlockBytes = 4096;
  static constexpr char kZeros[kBlockBytes] = {};
  if (!holes || offset % kBlockBytes != 0) return file.write_at(offset, data);
  const auto is_hole = [&](std::size_t at) {
    return data.substr(at, kBlockBytes) == BytesView(kZeros, kBlockBytes);
  };
  for (std::size_t begin = 0, end = 0; begin < data.size(); begin = end) {
    const bool hole = is_hole(begin);
    do end += kBlockBytes;
    while (end < data.size() && is_hole(end) == hole);
    const BytesView run = data.substr(begin, end - begin);
    const Status written =
        hole ? file.write_hole(offset + begin, run.size()) : file.write_at(offset + begin, run);
    if (!written) return written;
  }
  return {};
}

}  // namespace syncline
