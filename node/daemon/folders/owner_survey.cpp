#include "node/daemon/folders/owner_survey.h"

#include "protocol/metadata.h"

namespace syncline {

constexpr std::size_t kSurveyPage = 1000;  // entries

std::optional<Ownership> ownership_of(const PathEntry& entry) {
  if (!entry.disk || !entry.disk->state.local || entry.disk->dot.seq == 0) return std::nullopt;
  std::string user = metadata_of(entry.disk->state.content).user;
  if (user.empty()) return std::nullopt;
  return Ownership{std::move(user), entry.disk->state.local->uid};
}

Result<std::optional<Remedy>> find_remedy(const Ownership& ownership, const DiskTraits& traits) {
  const bool can_set = traits.owners != Owners::off;
  // A node that cannot set owners has made only the entries that belong to its own user.
  if (!can_set && (traits.named_owners == Owners::off || ownership.uid != traits.own_uid))
    return std::nullopt;
  const auto uid = find_account_id(ownership.user, false);
  if (!uid) return tl::unexpected(uid.error());
  if (*uid == ownership.uid) return std::nullopt;
  if (!*uid) return Remedy{Remedy::Kind::needs_user};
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
  if (remedy.kind == Remedy::Kind::needs_user)
    return stat.uid == 0 && (stat.mode & (stat.gid == 0 ? 002 : 022)) == 0;
  return remedy.uid != 0 && !Account{remedy.uid, remedy.groups}.may(kCreate, stat);
}

OwnerSurvey survey_owners(const IndexReader& index, FolderId folder, const Remedies& remedies,
                          std::string after) {
  OwnerSurvey survey;
  for (;;) {
    const auto page = index.below(folder, "", after, kSurveyPage);
    if (page.empty()) return survey;
    for (const auto& [path, entry] : page) {
      const auto ownership = ownership_of(entry);
      const auto found = ownership ? remedies.find(*ownership) : remedies.end();
      if (found == remedies.end() || path == kRootPath) continue;  // see folder_owner.h
      survey.in_use.insert(*found);
      if (found->second.kind == Remedy::Kind::possible) {
        survey.fixable.push_back(path);
      } else if (is_closed(entry.disk->state, found->second) && ++survey.closed == 1) {
        survey.first_closed = path;
        survey.first_ownership = *ownership;
      }
      if (survey.fixable.size() == OwnerSurvey::kMaxFixable) return survey;
    }
    after = page.back().first;
  }
}

}  // namespace syncline
