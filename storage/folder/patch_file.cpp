#include "storage/folder/patch_file.h"

#include "protocol/delta/patch.h"
#include "storage/folder/hash.h"
#include "storage/folder/holes.h"
#include "storage/folder/piece_pipeline.h"

namespace syncline {
namespace {

// A smaller file is written anew, because making a reflink waits until the base is on the disk.
constexpr std::uint64_t kReflinkBytesMin = 1 << 20;

// True if the delta leaves at least half of the base at the same offsets. Otherwise a reflink would
// cost more than it saves: it has to be read from the disk, because it does not share the base's
// page cache, and on Btrfs a few shared blocks keep their whole extent allocated.
bool is_worth_a_reflink(const PatchRequest& request) {
  if (request.header.target_bytes < kReflinkBytesMin) return false;
  std::uint64_t position = 0, in_place = 0;
  const auto pretend_to_read = [&](std::uint64_t offset, std::span<char> into) {
    if (offset == position) in_place += into.size();
    return Result<std::size_t>(into.size());
  };
  const auto skip = [&](BytesView piece) {
    position += piece.size();
    return Status{};
  };
  DeltaPatcher dry_run(request.header, pretend_to_read, skip, nullptr);
  return dry_run.update(request.delta) && in_place >= request.header.base_bytes / 2;
}

// Like write_sparsely(), but reads the range first, and writes only the blocks that differ.
Status write_changed_blocks(File& file, std::uint64_t offset, BytesView data, bool holes) {
  constexpr std::size_t kBlockBytes = Footprint::kBlockBytes;
  const auto read = read_part(file, offset, data.size());
  if (!read) return std::unexpected(read.error());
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

// `reflink` is a second handle of `target` if that starts with the base's contents, or else null.
// What stays in its place is read through it, so that the comparison finds it in the page cache.
Status write_patched(const PatchRequest& request, File& base, File& target, File* reflink,
                     SignatureBuilder& builder) {
  const auto write = reflink ? write_changed_blocks : write_sparsely;
  std::uint64_t produced = 0, written = 0;  // the second belongs to the pipeline's thread
  PiecePipeline writing(request.header.target_bytes, [&](BytesView piece) {
    auto done = write(target, written, piece, request.holes);
    written += piece.size();
    return done;
  });
  const auto read_base = [&](std::uint64_t offset, std::span<char> into) {
    return (reflink && offset == produced ? *reflink : base).read_at(offset, into);
  };
  const auto put = [&](BytesView piece) {
    produced += piece.size();
    builder.update(piece);
    return writing.add(piece);
  };
  // The patcher gets no hash key, because the builder hashes in the pass that sums the blocks.
  DeltaPatcher patcher(request.header, read_base, put, nullptr, [&] { return writing.space(); });
  return patcher.update(request.delta)
      .and_then([&] { return patcher.finish(); })
      .and_then([&] { return writing.end(); })
      .and_then([&] { return reflink ? target.truncate(produced) : Status{}; });
}

}  // namespace

Status patch_file(FileSystem& fs, const PatchRequest& request, SignatureBuilder& builder) {
  const auto base = fs.open(request.base_path);
  if (!base) return std::unexpected(base.error());
  // Without a reflink the whole file is written, so the reason for a failure does not matter.
  const bool is_reflink =
      is_worth_a_reflink(request) && fs.reflink(request.base_path, request.target_path);
  const auto target = fs.open_write(request.target_path);
  if (!target) return std::unexpected(target.error());
  const auto reflink = is_reflink ? fs.open_write(request.target_path) : std::unique_ptr<File>();
  if (!reflink) return std::unexpected(reflink.error());
  return write_patched(request, **base, **target, reflink->get(), builder);
}

}  // namespace syncline
