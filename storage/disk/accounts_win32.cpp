// Windows has no numeric users. Nobody has a name here, and only the bits for "others" count.
#include "storage/disk/accounts.h"

namespace syncline {

bool Account::may(std::uint32_t rights, const FileStat& file) const {
  return (file.mode & rights) == rights;
}

Account account_of(std::uint32_t uid) { return {uid, {}}; }
Result<std::string> find_account_name(std::uint32_t, bool) { return ""; }
Result<std::optional<std::uint32_t>> find_account_id(const std::string&, bool) {
  return std::nullopt;
}
std::string user_name(std::uint32_t) { return ""; }
std::string group_name(std::uint32_t) { return ""; }
std::optional<std::uint32_t> user_id(const std::string&) { return std::nullopt; }
std::optional<std::uint32_t> group_id(const std::string&) { return std::nullopt; }

}  // namespace syncline
