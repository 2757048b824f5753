#include "storage/folder/hash.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/limits.h"
#include "storage/folder/buffer_pool.h"

namespace syncline {

Status read_pieces(File& file, std::uint64_t from, std::uint64_t to,
                   const std::function<Status(BytesView)>& take) {
  while (from < to) {
    const auto piece =
        read_part(file, from, std::min<std::uint64_t>(to - from, limits::range_bytes));
    if (!piece) return std::unexpected(piece.error());
    if (piece->empty()) return fail(Error::Code::busy, "the file became shorter while it was read");
    if (auto taken = take(*piece); !taken) return taken;
    from += piece->size();
  }
  return {};
}

Result<SharedBytes> read_part(File& file, std::uint64_t offset, std::size_t size) {
  const auto buffer = pooled_buffer(size);
  return file.read_at(offset, {buffer.get(), size}).transform([&](std::size_t got) {
    return SharedBytes(buffer, got);
  });
}

namespace {

Result<SharedBytes> read_small(File& file, std::uint64_t size) {
  const auto content = std::make_shared_for_overwrite<char[]>(size);
  auto got = size == 0 ? Result<std::size_t>(0) : file.read_at(0, {content.get(), size});
  if (!got) return std::unexpected(got.error());
  if (*got != size) return fail(Error::Code::busy, "the file became shorter while it was read");
  return SharedBytes(content, size);
}

Status hash_large(File& file, std::uint64_t size, SignatureBuilder& builder,
                  const std::function<Status()>& between) {
  constexpr std::uint64_t mib = 1 << 20;
  std::uint64_t done = 0;
  return read_pieces(file, 0, size, [&](BytesView piece) {
    builder.update(piece);
    done += piece.size();
    return between && done % mib == 0 ? between() : Status{};
  });
}

Status check_size(FileSystem& fs, std::uint64_t size) {
  constexpr std::uint64_t on_any_disk = std::uint64_t{64} << 30;
  if (size <= on_any_disk) return {};
  const auto disk = fs.usage();
  if (!disk) return std::unexpected(disk.error());
  const std::uint64_t most = std::clamp(disk->total.bytes, on_any_disk, limits::file_bytes);
  if (size <= most) return {};
  return fail(Error::Code::unsupported,
              fmt::format("with its holes it is larger than {} GiB, the limit on this disk, so it "
                          "is not synced: remove or ignore it",
                          most >> 30));
}

}  // namespace

Result<HashedFile> hash_file(File& file, std::uint64_t size, const HashKey& key, SignatureFor use,
                             const std::function<Status()>& between) {
  HashedFile out;
  const bool wants_signature =
      use != SignatureFor::nothing && size >= limits::signature_min_file_bytes;
  if (size <= limits::inline_content_bytes) {
    auto content = read_small(file, size);
    if (!content) return std::unexpected(content.error());
    out.content = *content;
    if (!wants_signature) {
      out.hash = key.hash(*out.content);
      return out;
    }
  }
  SignatureBuilder builder(key);
  builder.expect(size, use);
  if (out.content) {
    builder.update(*out.content);
  } else if (const Status read = hash_large(file, size, builder, between); !read) {
    return std::unexpected(read.error());
  }
  out.hash = builder.file_hash();
  // A file may need no signature, or be too large for one. That is no error: its next version is
  // then sent whole, and not as a delta.
  if (auto signature = builder.finish())
    out.signature = std::make_shared<const Signature>(*std::move(signature));
  return out;
}

Result<HashedFile> hash_untrusted(FileSystem& fs, File& file, std::uint64_t size,
                                  const HashKey& key, SignatureFor use,
                                  const std::function<Status()>& between) {
  constexpr std::uint64_t mib_per_stat = 64;
  if (const Status fits = check_size(fs, size); !fits) return std::unexpected(fits.error());
  std::uint64_t mib = 0;
  return hash_file(file, size, key, use, [&]() -> Status {
    if (++mib % mib_per_stat == 0) {
      const auto stat = file.stat();
      if (stat && stat->links == 0) return fail(Error::Code::busy, "deleted while it was read");
    }
    return between ? between() : Status{};
  });
}

}  // namespace syncline
