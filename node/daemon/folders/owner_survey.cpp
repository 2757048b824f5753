#include "node/daemon/folders/owner_survey.h"

#include "protocol/metadata.h"
#include "storage/disk/attribute_mapper.h"

namespace syncline {

constexpr std::size_t kSurveyPage = 1000;  // entries

std::vector<Ownership> ownerships_of(const PathEntry& entry) {
  using Role = Ownership::Role;
  if (!entry.disk || !entry.disk->state.local || entry.disk->dot.seq == 0) return {};
  const Content& content = entry.disk->state.content;
  const LocalAttributes& local = *entry.disk->state.local;
  const Metadata metadata = metadata_of(content);
  if (metadata.user.empty()) return {};
  std::vector<Ownership> all{{metadata.user, local.uid}};
  const bool is_narrowed = metadata.acl.empty() && (content.mode & ~local.mode & 070) != 0;
  if (!metadata.group.empty())
    all.push_back({metadata.group, local.gid, Role::group, is_narrowed, local.acls});
  for (const Acl* acl : {&metadata.acl, &metadata.default_acl}) {
    for (const AclEntry& line : *acl) {
      const Role role = line.tag == AclEntry::Tag::user ? Role::acl_user : Role::acl_group;
      if (line.is_named()) all.push_back({line.name, local.gid, role, false, local.acls});
    }
  }
  return all;
}

// The site may have another group here. That group has got the entry's rights, unless the entry is
// private, or root's group has got them.
bool may_shut_out(const Ownership& ownership, const PathEntry& entry) {
  const Content& content = entry.disk.value().state.content;
  if (ownership.role == Ownership::Role::owner) return content.kind == Kind::directory;
  if (ownership.role != Ownership::Role::group) return true;
  const bool has_own_rights = (content.mode >> 3 & ~content.mode & 7) != 0;
  return has_own_rights && ((content.mode & Account::kRead) == 0 || ownership.id == 0);
}

// An account that may be missing is reported as missing, because Syncline cannot use it either way.
static Result<std::optional<std::uint32_t>> usable_account_id(const std::string& name,
                                                              bool is_group) {
  auto id = find_account_id(name, is_group);
  if (!id && id.error().code == Error::Code::not_found) return std::nullopt;
  return id;
}

static Result<std::optional<Remedy>> find_access_remedy(const Ownership& ownership,
                                                        const DiskTraits& traits) {
  const bool is_set =
      ownership.role == Ownership::Role::group ? traits.owners != Owners::off : traits.acls;
  if (!is_set) return std::nullopt;
  const auto id = usable_account_id(ownership.name, ownership.is_group());
  if (!id) return std::unexpected(id.error());
  return Remedy{*id ? Remedy::Kind::possible : Remedy::Kind::needs_account};
}

Result<std::optional<Remedy>> find_remedy(const Ownership& ownership, const DiskTraits& traits) {
  if (ownership.role != Ownership::Role::owner) return find_access_remedy(ownership, traits);
  const bool can_set = traits.owners != Owners::off;
  // A node that cannot set owners has made only the entries that belong to its own user.
  if (!can_set && (traits.named_owners == Owners::off || ownership.id != traits.own_uid))
    return std::nullopt;
  const auto uid = usable_account_id(ownership.name, false);
  if (!uid) return std::unexpected(uid.error());
  if (*uid == ownership.id) return std::nullopt;
  if (!*uid) return Remedy{Remedy::Kind::needs_account};
  return Remedy{can_set ? Remedy::Kind::possible : Remedy::Kind::needs_root, **uid,
                account_of(**uid).groups};
}

// Returns whether the entry is a directory to which its user could write, were it the owner.
static bool is_closed(const DiskState& state, const Remedy& remedy) {
  constexpr std::uint32_t kCreate = Account::kWrite | Account::kSearch;
  FileStat stat;
  stat.mode = state.local->mode;
  stat.uid = state.local->uid;
  stat.gid = state.local->gid;
  if (state.content.kind != Kind::directory || (stat.mode >> 6 & kCreate) != kCreate) return false;
  // The site may run as another user here. It has then got the directory, unless root has.
  if (remedy.kind == Remedy::Kind::needs_account)
    return stat.uid == 0 && (stat.mode & (stat.gid == 0 ? 002 : 022)) == 0;
  return remedy.uid != 0 && !Account{remedy.uid, remedy.groups}.may(kCreate, stat);
}

static void count_entry(OwnerSurvey::Entries& entries, const std::string& path,
                        const Ownership& ownership) {
  if (++entries.count == 1) entries = {1, path, ownership};
}

static void survey_entry(OwnerSurvey& survey, const std::string& path, const PathEntry& entry,
                         const Remedies& remedies, AttributeMapper& mapper) {
  const bool is_synced = entry.held != Held::ignored;
  bool is_fixable = false;
  const Ownership* withheld = nullptr;
  for (const Ownership& ownership : ownerships_of(entry)) {
    const auto found = remedies.find(ownership);
    if (found == remedies.end()) continue;
    const DiskState& state = entry.disk->state;
    const bool is_possible = found->second.kind == Remedy::Kind::possible;
    if (ownership.role == Ownership::Role::owner) {
      is_fixable = is_possible;
      if (is_synced && !is_possible && is_closed(state, found->second))
        count_entry(survey.closed, path, ownership);
    } else {
      // An entry that was written while the name was still known is right, and not as planned. If
      // the lookup fails, the apply tries it again.
      const auto is_as_planned = mapper.is_as_planned(state.content, *state.local);
      if (is_possible && is_as_planned.value_or(false)) continue;
      is_fixable |= is_possible;
      if (!is_possible && !withheld && is_as_planned.value_or(ownership.is_narrowed) &&
          may_shut_out(ownership, entry))
        withheld = &found->first;
    }
    survey.in_use.insert(*found);
  }
  if (is_synced && withheld) count_entry(survey.withheld, path, *withheld);
  if (is_fixable) survey.fixable.push_back(path);
}

OwnerSurvey survey_owners(const IndexReader& index, FolderId folder, const Remedies& remedies,
                          const DiskTraits& traits, std::string after) {
  OwnerSurvey survey;
  AttributeMapper mapper;
  mapper.traits = traits;
  for (;;) {
    const auto page = index.below(folder, "", after, kSurveyPage);
    if (page.empty()) return survey;
    for (const auto& [path, entry] : page) {
      if (path == kRootPath) continue;  // see folder_owner.h
      survey_entry(survey, path, entry, remedies, mapper);
      if (survey.fixable.size() == OwnerSurvey::kMaxFixable) return survey;
    }
    after = page.back().first;
  }
}

}  // namespace syncline
