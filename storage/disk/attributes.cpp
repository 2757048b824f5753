#include "storage/disk/attributes.h"

#include "protocol/codec.h"

namespace syncline {

Content content_of(const FileStat& stat, const Hash128& hash, std::string target) {
  Content content{.hash = hash,
                  .mode = stat.mode,
                  .mtime_ns = stat.fingerprint.mtime_ns,
                  .target = std::move(target)};
  if (stat.type == FileType::file) {
    content.kind = Kind::file;
    content.size = stat.fingerprint.size;
  }
  if (stat.type == FileType::directory) content.kind = Kind::directory;
  if (stat.type == FileType::symlink) content.kind = Kind::symlink;
  return with_safe_attributes(std::move(content));
}

LocalAttributes local_attributes(const FileStat& stat) {
  return {content_of(stat).mode, stat.uid, stat.gid};
}

bool has_attributes(const FileStat& stat, const DiskState& known) {
  const Content found = content_of(stat);
  if (stat.type == FileType::other || found.kind != known.content.kind) return false;
  if (!known.local) return found.mode == known.content.mode;
  return found.mode == known.local->mode && stat.uid == known.local->uid &&
         stat.gid == known.local->gid;
}

Content inherit_attributes(const DiskState& found, const DiskState& before,
                           const DiskTraits& traits) {
  Content out = found.content;
  const Content& old = before.content;
  // A web server may trust a link for its owner, so a new target inherits none.
  if (out.kind != old.kind || out.target != old.target) return out;
  if (out.mtime_ns == traits.rounded(old.mtime_ns)) out.mtime_ns = old.mtime_ns;
  if (out.mode == old.mode && out.metadata == old.metadata) return out;

  Metadata now = metadata_of(out), then = metadata_of(old);
  const auto unchanged = [&](auto field) {
    return found.local && before.local && *found.local.*field == *before.local.*field;
  };
  // An owner that no writer has named is published with the next edit or chown.
  const auto inherits = [&](const std::string& name, auto field) {
    if (traits.owners == Owners::off) return true;
    return name.empty() ? same_data(out, old) && (!before.local || unchanged(field))
                        : unchanged(field);
  };
  const bool same_group = inherits(then.group, &LocalAttributes::gid);
  const bool same_acls = !traits.acls || unchanged(&LocalAttributes::acls);
  const bool same_mode =
      unchanged(&LocalAttributes::mode) ||
      (!before.local && !traits.acls && out.mode == mode_without_acl(old.mode, then.acl));
  if (!traits.modes || (same_mode && same_group && same_acls)) out.mode = old.mode;
  if (out.mode == old.mode) now.mode_assumed = then.mode_assumed;
  if (inherits(then.user, &LocalAttributes::uid)) now.user = std::move(then.user);
  if (same_group) now.group = std::move(then.group);
  if (same_acls) {
    now.acl = std::move(then.acl);
    now.default_acl = std::move(then.default_acl);
  }
  if (!traits.xattrs || unchanged(&LocalAttributes::xattrs)) now.xattrs = std::move(then.xattrs);
  if (now == metadata_of(old))
    out.metadata = old.metadata;  // with the fields of later releases
  else
    set_metadata(out, std::move(now));
  return out;
}

// A set-ID program would let whoever can write on one node run as its owner on all others. A
// directory keeps its set-group-ID bit, which only chooses the group of new entries.
Content with_safe_attributes(Content content) {
  content.mode &= content.kind == Kind::file        ? 01777u
                  : content.kind == Kind::directory ? 03777u
                                                    : 0u;
  if (content.kind == Kind::directory) content.mtime_ns = 0;  // changes with every upload
  return content;
}

}  // namespace syncline
