#include "node/home/folder_owner.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "node/home/folder_directory.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/disk/accounts.h"
#include "storage/disk/attributes.h"

namespace syncline {
namespace {

std::string owner_file(const std::string& home, const HomeFolder& folder) {
  return fmt::format("{}/owner-{:08x}", home, folder.id);
}

Result<FileStat> stat_root(const Result<std::unique_ptr<FileSystem>>& folder) {
  return folder.and_then([](const auto& files) { return files->stat(""); });
}

bool site_can_write(const FileStat& here, const FolderOwner& there) {
  const auto uid = user_id(there.user);
  if (uid && *uid != 0) return account_of(*uid).may(Account::kWrite | Account::kSearch, here);
  // The site's user has another name here, or writes through a group. Trust any choice but root.
  FileStat other;
  other.uid = uid.value_or(UINT32_MAX);
  other.gid = group_id(there.group).value_or(UINT32_MAX);
  other.mode = there.mode;
  return only_root_writes(other) || !only_root_writes(here);
}

}  // namespace

FolderOwner read_folder_owner(const Home& home, const HomeFolder& folder) {
  const auto root = stat_root(open_folder_directory(home, folder));
  if (!root) return {};
  return {user_name(root->uid).substr(0, limits::name_bytes),
          group_name(root->gid).substr(0, limits::name_bytes), content_of(*root).mode};
}

void adopt_folder_owner(const Home& home, const HomeFolder& folder, const FolderOwner& wanted) {
  std::error_code ignored;
  std::filesystem::remove(owner_file(home.path, folder), ignored);
  const auto opened = open_folder_directory(home, folder);
  if (!opened || wanted.user.empty() || !(*opened)->traits().modes) return;
  FileSystem& files = **opened;
  const std::uint32_t mode =
      with_safe_attributes({.kind = Kind::directory, .mode = wanted.mode}).mode;
  const auto uid = user_id(wanted.user), gid = group_id(wanted.group);
  const auto before = files.stat("");
  if (uid && gid && before && only_root_writes(*before) && has_no_files(files) &&
      files.set_owner("", *uid, *gid)) {
    (void)files.set_attributes("", mode, std::nullopt);
    (void)record_directory(home.path, folder.id, files);  // after an error, the first start does it
  }
  if (const auto after = files.stat(""); after && site_can_write(*after, wanted)) return;
  (void)write_private(
      owner_file(home.path, folder),
      fmt::format("{}\n{}\n{:o}\n", printable(wanted.user), printable(wanted.group), mode));
}

std::string folder_owner_warning(const Home& home, const HomeFolder& folder) {
  const auto text = read_private(owner_file(home.path, folder), limits::home_file_bytes);
  if (!text) return "";
  std::istringstream lines(*text);
  FolderOwner wanted;
  std::getline(lines, wanted.user);
  std::getline(lines, wanted.group);
  lines >> std::oct >> wanted.mode;
  const auto root = open_folder_directory(home, folder).and_then([](const auto& files) {
    return describe_root(*files);
  });
  if (!lines || !root) return "";
  if (site_can_write(root->stat, wanted)) {
    // The site could otherwise have this advice printed again, after it has filled the folder.
    std::error_code ignored;
    std::filesystem::remove(owner_file(home.path, folder), ignored);
    return "";
  }
  const bool exists = user_id(wanted.user) && group_id(wanted.group);
  // chmod follows a symlink that the site puts in the folder's place, so root must not run it.
  const bool is_sites = exists && user_id(wanted.user) != 0u;
  const std::string owner = shell_word(wanted.user + ":" + wanted.group);
  const std::string& path = root->location;
  return fmt::format(
      "the site may not be able to write to {6}, because on the other server it belongs to {1}{2}; "
      "run: {3} && runuser -u {4} -- chmod {5:o} {0}",
      shell_word(path), printable(wanted.user + ":" + wanted.group), exists ? "" : ", unknown here",
      command_for(*root, fmt::format("chown -hR {} .", is_sites ? owner : "USER:GROUP")),
      is_sites ? shell_word(wanted.user) : "USER", wanted.mode, printable(path));
}

}  // namespace syncline
