#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <charconv>

#include "storage/disk/accounts.h"

namespace syncline {
namespace {

constexpr std::size_t kAccountEntryBytes = 64 * 1024;
constexpr int kGroupsMax = 1024;  // of one user; further groups give no rights here

// One call of getpwuid_r() or its kin, with the buffer that the result points into.
template <class Entry>
struct AccountLookup {
  template <class Function, class Key>
  AccountLookup(Function function, Key key) : buffer(kAccountEntryBytes) {
    function(key, &entry, buffer.data(), buffer.size(), &found);
  }
  std::vector<char> buffer;
  Entry entry{};
  Entry* found = nullptr;
};

std::optional<std::uint32_t> numeric_id(const std::string& text) {
  std::uint32_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return id;
}

}  // namespace

bool Account::may(std::uint32_t rights, const FileStat& file) const {
  const int shift = uid == file.uid ? 6 : std::ranges::count(groups, file.gid) > 0 ? 3 : 0;
  return uid == 0 || (file.mode >> shift & rights) == rights;
}

Account account_of(std::uint32_t uid) {
  const AccountLookup<passwd> user(::getpwuid_r, uid);
  if (!user.found) return {uid, {}};
  std::vector<gid_t> groups(kGroupsMax, user.entry.pw_gid);
  int count = kGroupsMax;
  ::getgrouplist(user.entry.pw_name, user.entry.pw_gid, groups.data(), &count);
  return {uid, {groups.begin(), groups.begin() + std::min(count, kGroupsMax)}};
}

std::string user_name(std::uint32_t uid) {
  const AccountLookup<passwd> lookup(::getpwuid_r, uid);
  return lookup.found ? lookup.entry.pw_name : std::to_string(uid);
}

std::string group_name(std::uint32_t gid) {
  const AccountLookup<group> lookup(::getgrgid_r, gid);
  return lookup.found ? lookup.entry.gr_name : std::to_string(gid);
}

std::optional<std::uint32_t> user_id(const std::string& name) {
  const AccountLookup<passwd> lookup(::getpwnam_r, name.c_str());
  return lookup.found ? lookup.entry.pw_uid : numeric_id(name);
}

std::optional<std::uint32_t> group_id(const std::string& name) {
  const AccountLookup<group> lookup(::getgrnam_r, name.c_str());
  return lookup.found ? lookup.entry.gr_gid : numeric_id(name);
}

}  // namespace syncline
