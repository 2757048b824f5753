#include "storage/disk/attributes.h"

#include "protocol/codec.h"

namespace syncline {

Content content_of(const FileStat& stat, const Hash128& hash, std::string target) {
  Content content{.hash = hash,
                  .mode = stat.mode,
                  .mtime_ns = stat.print.mtime_ns,
                  .target = std::move(target)};
  if (stat.type == FileType::file) content.kind = Kind::file, content.size = stat.print.size;
  if (stat.type == FileType::directory) content.kind = Kind::directory;
  if (stat.type == FileType::symlink) content.kind = Kind::symlink;
  return with_safe_attributes(std::move(content));
}

bool has_attributes(const FileStat& stat, const Content& content) {
  const Content found = content_of(stat);
  return stat.type != FileType::other && found.kind == content.kind &&
         same_attributes(found, content);
}

// Owners are not synced, so a set-ID program would run as somebody else on another node. A
// directory keeps its set-group-ID bit, which only chooses the group of new entries.
Content with_safe_attributes(Content content) {
  content.mode &= content.kind == Kind::file        ? 01777u
                  : content.kind == Kind::directory ? 03777u
                                                    : 0u;
  return content;
}

static std::optional<std::int64_t> mtime_to_set(const Content& content, Mtime mtime) {
  return mtime == Mtime::set ? std::optional(content.mtime_ns) : std::nullopt;
}

Status write_attributes(File& file, const Content& content, Mtime mtime) {
  return file.set_attributes(content.mode, mtime_to_set(content, mtime));
}

Status write_attributes(FileSystem& fs, std::string_view path, const Content& content,
                        Mtime mtime) {
  const auto mode = content.kind == Kind::directory ? std::optional(content.mode) : std::nullopt;
  return fs.set_attributes(path, mode, mtime_to_set(content, mtime));
}

Bytes attribute_bytes(const Content& content) {
  Writer w;
  w.u32(content.mode), w.u64(static_cast<std::uint64_t>(content.mtime_ns));
  return w.take();
}

}  // namespace syncline
