#include "storage/disk/attribute_mapper.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/codec.h"
#include "protocol/content_hash.h"
#include "protocol/limits.h"
#include "storage/disk/acl.h"

namespace syncline {
namespace {

std::uint64_t digest_of(const Metadata& part) {
  static const HashKey key{Key32{}};
  const Bytes encoded = encode_metadata(part);
  return encoded.empty() ? 0 : Reader(key.hash(encoded).view()).u64();
}

void set_digests(LocalAttributes& local, const Metadata& extended) {
  local.acls = digest_of({.acl = extended.acl, .default_acl = extended.default_acl});
  local.xattrs = digest_of({.xattrs = extended.xattrs});
}

// Leaves the group of a file that not everybody may read with no more rights than everybody.
void close_to_group(AttributePlan& plan) {
  Acl& defaults = plan.extended.default_acl;  // sorted, so `other` is last
  for (AclEntry& entry : defaults) {
    if (entry.tag == AclEntry::Tag::owning_group && (defaults.back().rights & Account::kRead) == 0)
      entry.rights &= defaults.back().rights;
  }
  const auto others = static_cast<std::uint8_t>(plan.mode & 7);
  if ((others & Account::kRead) != 0) return;
  if (plan.extended.acl.empty()) plan.mode &= ~070u | std::uint32_t{others} << 3;
  for (AclEntry& entry : plan.extended.acl)
    if (entry.tag == AclEntry::Tag::owning_group) entry.rights &= others;
}

// Sets or removes one attribute, and returns whether the file has it now. A file system that
// refuses the value must not keep the file's bytes away.
Result<bool> put_xattr(File& file, const std::string& name, std::optional<BytesView> value) {
  const Status set = file.set_extended_attribute(name, value);
  if (set) return value.has_value();
  if (!value || set.error().code != Error::Code::unsupported) return std::unexpected(set.error());
  return put_xattr(file, name, std::nullopt);
}

// In the next two functions, `shown` is what the file has before and after.
Status put_acl(File& file, const char* name, Acl& shown, const Acl& wanted, const Acl& whole) {
  if (shown == wanted) return {};
  const Bytes value = encode_posix_acl(whole);
  return put_xattr(file, name, wanted.empty() ? std::nullopt : std::optional<BytesView>(value))
      .transform([&](bool has) { shown = has ? wanted : Acl{}; });
}

Status put_xattrs(File& file, Xattrs& shown, const Xattrs& wanted) {
  const Xattrs before = std::exchange(shown, {});
  for (const auto& [name, value] : before) {
    if (wanted.contains(name)) continue;
    if (Status removed = file.set_extended_attribute(name, std::nullopt); !removed) return removed;
  }
  for (const auto& [name, value] : wanted) {
    const bool is_set = before.contains(name) && before.at(name) == value;
    const auto has = is_set ? Result<bool>(true) : put_xattr(file, name, value);
    if (!has) return std::unexpected(has.error());
    if (*has) shown[name] = value;
  }
  return {};
}

}  // namespace

void keep_enterable(AttributePlan& plan, const Content& content) {
  const auto admits_only_owner = [](std::uint32_t mode, bool is_roots_group) {
    return (mode & (is_roots_group ? 001 : 011)) == 0;
  };
  if (content.kind != Kind::directory || !plan.owner || plan.owner->uid != 0 ||
      !plan.extended.acl.empty() || !admits_only_owner(plan.mode, plan.owner->gid == 0))
    return;
  const Metadata wanted = metadata_of(content);
  const auto is_root = [](const std::string& name) { return name == "root" || name == "0"; };
  if (is_root(wanted.user) &&
      admits_only_owner(content.mode, is_root(wanted.group) && wanted.acl.empty()))
    return;
  plan.owner->gid = kPlaceholderGroup;
  plan.mode |= 010;
}

std::string AttributeMapper::name_of(std::uint32_t id, bool is_group, Status& lookups) {
  if (traits.owners == Owners::number || traits.named_owners == Owners::number)
    return std::to_string(id);
  const auto name = names_(id, is_group);
  if (!name && name.error().code != Error::Code::not_found) lookups = std::unexpected(name.error());
  return !name || name->empty() || name->size() > limits::name_bytes ? std::to_string(id) : *name;
}

std::optional<std::uint32_t> AttributeMapper::id_of(const std::string& name, bool is_group,
                                                    Status& lookups) {
  if (name.empty()) return std::nullopt;
  const auto id = ids_(name, is_group);
  if (!id && id.error().code != Error::Code::not_found) lookups = std::unexpected(id.error());
  return !id || *id == UINT32_MAX ? std::nullopt : *id;  // to chown(), that number means "as it is"
}

Acl AttributeMapper::with_names(Acl acl, Status& lookups) {
  for (AclEntry& entry : acl) {
    if (!entry.is_named()) continue;
    const auto id = static_cast<std::uint32_t>(std::stoul(entry.name));
    entry.name = name_of(id, entry.tag == AclEntry::Tag::group, lookups);
  }
  std::ranges::sort(acl);
  return acl;
}

// Leaves out the users and groups that do not exist here.
Acl AttributeMapper::with_numbers(const Acl& acl, Status& lookups) {
  Acl out;
  for (const AclEntry& entry : acl) {
    if (!entry.is_named())
      out.push_back(entry);
    else if (const auto id = id_of(entry.name, entry.tag == AclEntry::Tag::group, lookups))
      out.push_back({entry.tag, std::to_string(*id), entry.rights});
  }
  std::ranges::sort(out);
  return out;
}

Metadata AttributeMapper::synced_of(const Xattrs& all) const {
  Metadata out;
  for (const auto& [name, value] : all) {
    if (traits.acls && name == kAclXattr) out.acl = without_mode_entries(decode_posix_acl(value));
    if (traits.acls && name == kDefaultAclXattr) out.default_acl = decode_posix_acl(value);
    if (traits.xattrs && is_synced_xattr(name)) out.xattrs[name] = value;
  }
  return out;
}

Result<DiskState> AttributeMapper::read(const FileStat& stat, File* file, std::string& problem) {
  DiskState state{content_of(stat), stat.fingerprint, local_attributes(stat)};
  const auto all = file ? file->extended_attributes() : Xattrs{};
  if (!all) return std::unexpected(all.error());
  if (!traits.acls && !all->empty() && all->contains(kAclXattr)) {
    const Acl unsynced = without_mode_entries(decode_posix_acl(all->at(kAclXattr)));
    state.content.mode = mode_without_acl(state.content.mode, unsynced);
  }
  Metadata metadata = synced_of(*all);
  set_digests(*state.local, metadata);
  Status lookups;
  metadata.acl = with_names(std::move(metadata.acl), lookups);
  metadata.default_acl = with_names(std::move(metadata.default_acl), lookups);
  metadata.mode_assumed = !traits.modes;
  if (traits.owners != Owners::off ||
      (traits.named_owners != Owners::off && stat.uid != traits.own_uid)) {
    metadata.user = name_of(stat.uid, false, lookups);
    metadata.group = name_of(stat.gid, true, lookups);
  }
  if (!lookups) return std::unexpected(lookups.error());
  if (!set_metadata(state.content, std::move(metadata)))
    problem = fmt::format(
        "its extended attributes and ACL exceed {} bytes, so it is synced without them; remove "
        "some",
        limits::metadata_bytes);
  return state;
}

Result<AttributePlan> AttributeMapper::plan(const Content& content,
                                            const std::optional<FileOwner>& fallback, bool chosen) {
  if (!traits.modes) return AttributePlan{fallback, default_mode(content.kind)};
  AttributePlan plan{fallback, content.mode};
  Metadata wanted = metadata_of(content);
  Status lookups;
  if (traits.xattrs) plan.extended.xattrs = std::move(wanted.xattrs);
  if (traits.acls) {
    plan.extended.acl = with_numbers(without_mode_entries(std::move(wanted.acl)), lookups);
    if (content.kind == Kind::directory)
      plan.extended.default_acl = with_numbers(wanted.default_acl, lookups);
  } else {
    plan.mode = mode_without_acl(plan.mode, wanted.acl);
  }
  if (traits.keeps_access && content.kind != Kind::symlink)
    plan.mode |= content.kind == Kind::directory ? 0700u : 0400u;
  if (traits.owners != Owners::off) {
    if (!fallback) return fail(Error::Code::io, "cannot look at its directory");
    const auto uid = id_of(wanted.user, false, lookups), gid = id_of(wanted.group, true, lookups);
    plan.owner = {uid.value_or(fallback->uid), gid.value_or(fallback->gid)};
    if (!gid && !wanted.group.empty() && !chosen) close_to_group(plan);
  }
  if (!lookups) return std::unexpected(lookups.error());
  return plan;
}

Result<bool> AttributeMapper::is_as_planned(const Content& content, const LocalAttributes& local) {
  return plan(content, FileOwner{local.uid, local.gid}).transform([&](AttributePlan planned) {
    if (local.gid == kPlaceholderGroup) keep_enterable(planned, content);
    if (planned.owner && planned.owner->gid != local.gid) return false;
    LocalAttributes wanted;
    set_digests(wanted, planned.extended);
    if (wanted.acls != 0 && local.acls == 0) return true;  // the file system has refused the ACL
    return planned.mode == local.mode && (wanted.acls == 0 || wanted.acls == local.acls);
  });
}

// Even a new file is read first: it may have inherited an ACL in staging.
Result<AttributeMapper::Written> AttributeMapper::write(File& file, FileStat& stat,
                                                        const AttributePlan& plan,
                                                        bool visible) const {
  auto shown =
      file.extended_attributes().transform([&](const Xattrs& all) { return synced_of(all); });
  if (!shown) return std::unexpected(shown.error());
  if (plan.keeps_acls) {
    shown->acl.clear();
    shown->default_acl.clear();
  }
  if (plan.keeps_xattrs) shown->xattrs.clear();
  const Metadata& wanted = plan.extended;
  const FileOwner owner = plan.owner.value_or(FileOwner{stat.uid, stat.gid});
  const bool is_owned = stat.uid == owner.uid && stat.gid == owner.gid;
  Written out{{plan.mode, owner.uid, owner.gid}, !is_owned || *shown != wanted};

  // Between the steps, the new group must not have the rights of the old one. A node that is not
  // root needs the right to write in order to set extended attributes.
  std::uint32_t interim = stat.mode;
  if (visible && out.changed) interim &= plan.mode;
  if (shown->xattrs != wanted.xattrs && !plan.owner) interim |= 0200;
  Status done;
  if (std::exchange(stat.mode, interim) != interim) done = file.set_attributes(interim, {});
  if (done && !is_owned) done = file.set_owner(owner.uid, owner.gid);

  if (done)
    done = put_acl(file, kAclXattr, shown->acl, wanted.acl, with_mode_entries(wanted.acl, interim));
  if (done)
    done =
        put_acl(file, kDefaultAclXattr, shown->default_acl, wanted.default_acl, wanted.default_acl);
  if (done) done = put_xattrs(file, shown->xattrs, wanted.xattrs);
  if (!done) return std::unexpected(done.error());
  if (shown->acl != wanted.acl) out.local.mode = mode_without_acl(plan.mode, wanted.acl);
  set_digests(out.local, *shown);
  return out;
}

}  // namespace syncline
