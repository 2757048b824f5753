#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include "storage/disk/accounts.h"

namespace syncline {
namespace {

constexpr std::size_t kAccountEntryBytes = 16 << 10, kAccountEntryBytesMax = 16 << 20;
constexpr int kGroupsMax = 1024;  // of one user; further groups give no rights here

// One call of getpwuid_r() or its kin, with the buffer that the result points into.
template <class Entry>
struct AccountLookup {
  template <class Function, class Key>
  AccountLookup(Function function, Key key) : buffer(kAccountEntryBytes) {
    while ((error = function(key, &entry, buffer.data(), buffer.size(), &found)) == ERANGE &&
           buffer.size() < kAccountEntryBytesMax)
      buffer.resize(4 * buffer.size());
  }
  // Returns a field of the entry, or `otherwise` if there is none.
  template <class Field, class Value>
  Result<Value> get(Field field, Value otherwise) const {
    if (found) return Value(entry.*field);
    if (error == 0) return otherwise;
    const bool may_be_missing =
        error == ENOENT || error == ESRCH || error == EBADF || error == EPERM;
    return fail(may_be_missing ? Error::Code::not_found : Error::Code::io,
                std::string("cannot look up its owner or ACL: ") + std::strerror(error) +
                    "; see: getent passwd");
  }
  int error = 0;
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

Result<std::string> find_account_name(std::uint32_t id, bool is_group) {
  if (is_group)
    return AccountLookup<group>(::getgrgid_r, id).get(&group::gr_name, std::to_string(id));
  return AccountLookup<passwd>(::getpwuid_r, id).get(&passwd::pw_name, std::to_string(id));
}

Result<std::optional<std::uint32_t>> find_account_id(const std::string& name, bool is_group) {
  const auto number = numeric_id(name);
  if (number) return number;
  if (is_group) return AccountLookup<group>(::getgrnam_r, name.c_str()).get(&group::gr_gid, number);
  return AccountLookup<passwd>(::getpwnam_r, name.c_str()).get(&passwd::pw_uid, number);
}

std::string user_name(std::uint32_t uid) {
  return find_account_name(uid, false).value_or(std::to_string(uid));
}

std::string group_name(std::uint32_t gid) {
  return find_account_name(gid, true).value_or(std::to_string(gid));
}

std::optional<std::uint32_t> user_id(const std::string& name) {
  return find_account_id(name, false).value_or(std::nullopt);
}

std::optional<std::uint32_t> group_id(const std::string& name) {
  return find_account_id(name, true).value_or(std::nullopt);
}

}  // namespace syncline
