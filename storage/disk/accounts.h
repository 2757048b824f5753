#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/file_system.h"

// The users and groups of this machine. Thread-safe. A lookup may wait for a directory service.
namespace syncline {

struct Account {
  static constexpr std::uint32_t kRead = 4, kWrite = 2, kSearch = 1;
  std::uint32_t uid = 0;
  std::vector<std::uint32_t> groups;  // empty for a user without a name

  // Returns whether the mode bits give this user all of `rights`. ACLs are not read.
  bool may(std::uint32_t rights, const FileStat& file) const;
};
Account account_of(std::uint32_t uid);

// Return the name, or the decimal number where there is no name.
std::string user_name(std::uint32_t uid);
std::string group_name(std::uint32_t gid);
// Take a name or a decimal number. Return nullopt for an unknown name.
std::optional<std::uint32_t> user_id(const std::string& name);
std::optional<std::uint32_t> group_id(const std::string& name);

// Like the four above, but fail with Error::io if the system cannot answer now. Error::not_found is
// ambiguous: some sources report a missing account that way, and nslcd an outage of its server.
Result<std::string> find_account_name(std::uint32_t id, bool is_group);
Result<std::optional<std::uint32_t>> find_account_id(const std::string& name, bool is_group);

}  // namespace syncline
