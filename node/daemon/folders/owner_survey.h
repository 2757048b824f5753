#pragma once
#include <map>

#include "storage/disk/accounts.h"
#include "storage/disk/disk_traits.h"
#include "storage/index/index.h"

// Finds the entries of a folder that lack the owner of their version. Reads the index and the user
// database, not the folder. For workers: a call may take seconds.
namespace syncline {

// The user that a version names, and the one that owns its entry on this disk.
struct Ownership {
  std::string user;
  std::uint32_t uid = 0;
  auto operator<=>(const Ownership&) const = default;
};
// Returns nullopt unless the disk shows a version that names a user.
std::optional<Ownership> ownership_of(const PathEntry& entry);

// What can be done about entries whose owner only stands in for their user.
struct Remedy {
  enum class Kind : std::uint8_t { needs_root, needs_user, possible } kind = Kind::possible;
  std::uint32_t uid = 0;  // of the user, unless it is missing
  std::vector<std::uint32_t> groups{};
  bool operator==(const Remedy&) const = default;
};
using Remedies = std::map<Ownership, Remedy>;

// Returns nullopt if the owner is right, or if these traits leave owners alone. Fails with
// Error::io if the user database cannot answer now.
Result<std::optional<Remedy>> find_remedy(const Ownership& ownership, const DiskTraits& traits);

struct OwnerSurvey {
  static constexpr std::size_t kMaxFixable = 1000;

  std::vector<std::string> fixable;  // the survey ends early at kMaxFixable
  Remedies in_use;                   // those that have entries
  std::uint64_t closed = 0;          // directories in which their user cannot create files
  std::string first_closed;
  Ownership first_ownership;
};
// Looks at the entries behind the path `after` ("": all).
OwnerSurvey survey_owners(const IndexReader& index, FolderId folder, const Remedies& remedies,
                          std::string after);

}  // namespace syncline
