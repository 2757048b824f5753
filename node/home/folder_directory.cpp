#include "node/home/folder_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/disk/accounts.h"
#include "storage/folder/marker.h"

namespace syncline {
namespace {

// The owner in a record that was made from an index without the root's attributes. No file has it.
constexpr std::uint32_t kUnrecordedOwner = UINT32_MAX;

// The contents of HOME/directory-ID; see FORMAT.md.
struct DirectoryRecord {
  std::uint32_t uid = 0, gid = 0, mode = 0;
  std::uint64_t inode = 0;
  std::int64_t birth_ns = 0;  // 0 if unknown
  bool was_shared = false;    // it is root's, and others have been able to write to it since it is
  std::string user;           // a copied machine may have another number for it
  std::string safe_location;  // "" if another user could replace a name in the path
  // The fields above describe the folder. These are what its directory had when it was last seen,
  // which differs while an empty directory has not been given the folder's attributes yet.
  std::uint32_t seen_uid = uid, seen_gid = gid, seen_mode = mode;
};

std::string record_text(const DirectoryRecord& r) {
  return fmt::format("{} {} {:o} {} {} {:d} {}\n{}\n{} {} {:o}\n", r.uid, r.gid, r.mode, r.inode,
                     r.birth_ns, r.was_shared, r.user, r.safe_location, r.seen_uid, r.seen_gid,
                     r.seen_mode);
}

Result<DirectoryRecord> read_directory_record(const std::string& file) {
  const auto text = read_private(file, limits::home_file_bytes);
  if (!text) return std::unexpected(text.error());
  std::istringstream in(*text);
  DirectoryRecord r;
  in >> r.uid >> r.gid >> std::oct >> r.mode >> std::dec >> r.inode >> r.birth_ns >> r.was_shared;
  std::getline(in >> std::ws, r.user);
  std::getline(in, r.safe_location);
  if (!in)
    return fail(Error::Code::refused,
                file + ": is damaged; check that the folder's path is right, and remove this file");
  // The third line may be missing.
  if (!(in >> r.seen_uid >> r.seen_gid >> std::oct >> r.seen_mode))
    std::tie(r.seen_uid, r.seen_gid, r.seen_mode) = std::tie(r.uid, r.gid, r.mode);
  return r;
}

DirectoryRecord record_of(const RootDirectory& directory) {
  const FileStat& stat = directory.stat;
  return {stat.uid,
          stat.gid,
          stat.mode,
          stat.fingerprint.inode,
          directory.birth_ns,
          stat.uid == 0 && (!only_root_writes(stat) || directory.has_acl),
          user_name(stat.uid),
          directory.replaceable.empty() ? printable(directory.location) : ""};
}

RootDirectory directory_in_index(const DiskState& root) {
  RootDirectory directory;
  directory.stat.fingerprint = root.fingerprint;
  directory.stat.uid = root.local ? root.local->uid : kUnrecordedOwner;
  if (!root.local) return directory;
  directory.stat.gid = root.local->gid;
  directory.stat.mode = root.local->mode;
  // The digest also covers a default ACL, which grants nothing on this directory. An access ACL
  // lets others write only if its mask does, and the mode's group bits show that mask (acl(5)).
  directory.has_acl = root.local->acls != 0 && (root.local->mode & 020) != 0;
  return directory;
}

bool is_same_directory(const DirectoryRecord& known, const DirectoryRecord& found) {
  return known.inode == found.inode && (known.birth_ns == 0 || known.birth_ns == found.birth_ns);
}

bool has_same_owner(const DirectoryRecord& known, const DirectoryRecord& found) {
  return known.uid == found.uid || known.user == found.user;
}

// Only a chown or chmod of the recorded directory changes what the folder's attributes are. The
// site could otherwise offer another user's empty directory first, and then that user's private
// one.
DirectoryRecord updated_record(const DirectoryRecord& known, DirectoryRecord found) {
  if (known.uid == kUnrecordedOwner) return found;
  const bool is_same = is_same_directory(known, found);
  if (!has_same_owner(known, found) && (!is_same || found.uid == known.seen_uid)) {
    found.uid = known.uid;
    found.user = known.user;
  }
  if (!is_same || found.gid == known.seen_gid) found.gid = known.gid;
  if (!is_same || found.mode == known.seen_mode) found.mode = known.mode;
  // The accepted directory may stay root's although the folder is not, if owners are not copied.
  const bool is_roots = found.uid == 0 || found.seen_uid == 0;
  found.was_shared = is_roots && (found.was_shared || known.was_shared);
  return found;
}

// Names the directory for a message. Only root's symlinks in root's directories lead there.
std::string located_text(const std::string& path, const RootDirectory& directory) {
  if (directory.location == path) return printable(path);
  return fmt::format("{}, which leads to {},", printable(path), printable(directory.location));
}

// Judges another directory than the recorded one, where both belong to root.
Status check_roots_directory(FileSystem& fs, const RootDirectory& directory,
                             const DirectoryRecord& known, const HomeFolder& folder,
                             const Folder::Identity& identity, const Consent& consent) {
  const std::string safe_location = record_of(directory).safe_location;
  const bool is_roots_doing = !known.safe_location.empty() && !safe_location.empty();
  // A tmpfs, for example, is mounted anew at every boot.
  if (is_roots_doing && known.safe_location == safe_location) return {};
  if (user_id(consent.owner) == 0u) return {};
  // The site can plant a marker wherever it may write. So the marker counts only if the directory
  // has the folder's own permissions, or if it is closed to the site.
  const FileStat& stat = directory.stat;
  const bool is_copy =
      read_marker(fs, identity) && ((only_root_writes(stat) && !directory.has_acl) ||
                                    (stat.gid == known.gid && stat.mode == known.mode));
  // A deploy points root's symlink at a copy. Other targets need a command, because a `chown -R`
  // may have made the site's symlink root's.
  if (is_copy && (consent.is_command || is_roots_doing)) return {};
  return fail(Error::Code::refused,
              fmt::format("{} is another directory of root's than before, and a hacked site may "
                          "have put it there; if you have checked that it holds this folder's "
                          "files, run `syncline folder resume {}{}`",
                          located_text(folder.settings.path, directory), shell_word(folder.name),
                          is_copy ? "" : " --restored --owner root"));
}

Status refuse_other_owner(const RootDirectory& directory, const DirectoryRecord& known,
                          const std::string& path) {
  // A restore without owners affects every entry. But the site may have moved somebody's private
  // directory here, before the backup or after the restore. So the command leaves out other owners,
  // and entries that admit only their owner, unless the top is one of those, too.
  const bool is_top_closed = (directory.stat.mode & 077) == 0;
  const std::string chown =
      fmt::format("find . -xdev ! -user {} -prune -o {} -prune -o -execdir chown -h {} {{}} +",
                  shell_word(user_name(directory.stat.uid)),
                  is_top_closed ? "-path ./lost+found" : "! -perm /077",
                  shell_word(known.user + ':' + group_name(known.gid)));
  // A symlink may have been the site's until a `chown -R root`, so its target gets no command.
  const std::string cure = directory.location == path
                               ? fmt::format("run `{}`", command_for(directory, chown))
                               : "give it and its files to " + known.user;
  return fail(
      Error::Code::refused,
      fmt::format("{} belongs to {}, but the folder belongs to {}; either its disk is not "
                  "mounted, or a hacked site may have put another directory there; mount "
                  "the disk or put the folder back, or, if you have checked that this "
                  "directory holds the folder's files, {}",
                  located_text(path, directory), user_name(directory.stat.uid), known.user, cure));
}

// Judges another directory than the recorded one, where the folder's owner is not known. A site
// gains nothing by putting a directory of its own at the path.
Status check_without_owner(const RootDirectory& directory, const HomeFolder& folder,
                           const Consent& consent) {
  const std::uint32_t uid = directory.stat.uid;
  const auto is_owners = [&](const PathDirectory& above) { return above.stat.uid == uid; };
  if (directory.replaceable.empty() || user_id(consent.owner) == uid ||
      (uid != 0 && std::ranges::all_of(directory.replaceable, is_owners)))
    return {};
  return fail(Error::Code::refused,
              fmt::format("{} may be another directory than before, and a hacked site may have put "
                          "it there; if you have checked that it holds this folder's files, run "
                          "`syncline folder resume {} --restored --owner {}`",
                          located_text(folder.settings.path, directory), shell_word(folder.name),
                          shell_word(user_name(uid))));
}

Status check_directory(FileSystem& fs, const RootDirectory& directory, const DirectoryRecord& known,
                       const HomeFolder& folder, const Folder::Identity& identity,
                       const Consent& consent) {
  const DirectoryRecord found = record_of(directory);
  const bool is_same_owner = has_same_owner(known, found);
  if (is_same_directory(known, found) || (is_same_owner && found.uid != 0)) return {};
  if (known.uid == kUnrecordedOwner) return check_without_owner(directory, folder, consent);
  const bool is_empty = has_no_files(fs);
  // A directory for session files is made anew at every boot. It has no files, and the site can
  // write to it anyway.
  const bool is_made_anew =
      is_same_owner && found.gid == known.gid && found.mode == known.mode && found.was_shared;
  if (is_empty && (consent.is_command || is_made_anew)) return {};
  const Status accepted =
      is_same_owner ? check_roots_directory(fs, directory, known, folder, identity, consent)
                    : refuse_other_owner(directory, known, folder.settings.path);
  if (accepted || !is_empty) return accepted;
  // The usual cause is a disk that is not mounted, and the missing marker says that better.
  const auto marker = read_marker(fs, identity);
  return marker ? accepted : std::unexpected(marker.error());
}

// True if those who may write to `parent` are kept out of `directory`, which is below it, and are
// not its owners either. A directory with an ACL counts as open to everybody whom that may name.
bool is_private_from(const PathDirectory& parent, const PathDirectory& directory,
                     std::uint32_t rights) {
  constexpr int kOthersToGroup = 3;
  const FileStat &above = parent.stat, &stat = directory.stat;
  const bool admits_group = (stat.mode >> kOthersToGroup & rights) == rights;
  if (only_root_writes(above) && !parent.has_acl) return false;
  if ((stat.mode & rights) == rights) return false;
  if (admits_group && (directory.has_acl || (stat.gid != 0 && stat.gid == above.gid))) return false;
  if (above.uid != 0 && account_of(above.uid).may(rights, stat)) return false;
  return stat.uid == 0 || !account_of(stat.uid).may(Account::kWrite, above);
}

bool is_hidden_from_parents(const RootDirectory& root) {
  const auto& path = root.replaceable;
  for (auto parent = path.begin(); parent != path.end(); ++parent) {
    const auto blocks = [&](const PathDirectory& below) {
      return is_private_from(*parent, below, Account::kSearch);
    };
    if (std::any_of(parent + 1, path.end(), blocks) ||
        is_private_from(*parent, root, Account::kRead | Account::kSearch))
      return true;
  }
  return false;
}

// In a folder that only root can write to, the node does enter root's private directories.
bool contains_private_directory(FileSystem& fs) {
  for (std::vector<std::string> unlisted{""}; !unlisted.empty();) {
    const std::string directory = std::move(unlisted.back());
    unlisted.pop_back();
    for (const DirectoryItem& item : fs.list(directory).value_or(std::vector<DirectoryItem>{})) {
      const std::string path = directory.empty() ? item.name : directory + '/' + item.name;
      if (item.type != FileType::directory || is_own_name(item.name) || path == "lost+found" ||
          !is_canonical_path(path))
        continue;
      const auto stat = fs.stat(path);
      if (stat && stat->uid == 0 && (stat->mode & (stat->gid == 0 ? 001 : 011)) == 0) return true;
      unlisted.push_back(path);
    }
  }
  return false;
}

// The target of a symlink that a deploy switches must not be configured, because the uploads to the
// next release would not be replicated. Only the usual names show for certain that it is one.
std::string cure_for_symlink(const std::string& path, const std::string& location) {
  constexpr const char* kMove =
      "move the folder to a directory that all releases share, such as shared/uploads (see "
      "folders.md in the manual)";
  const auto has_name = [](const std::string& in, const std::string& name) {
    return (in + '/').find('/' + name + '/') != in.npos;
  };
  const bool is_release = (has_name(path, "current") && !has_name(location, "current")) ||
                          (has_name(location, "releases") && !has_name(path, "releases"));
  const std::string configure = fmt::format(
      "change the folder's path to {} in config.toml, or in SYNCLINE_FOLDER if that sets it, and "
      "restart Syncline",
      printable(location));
  if (has_name(location, "shared") && !has_name(path, "shared") && !has_name(location, "releases"))
    return configure;
  if (is_release) return kMove;
  return fmt::format("if a deploy switches that symlink, {}; otherwise {}", kMove, configure);
}

// Windows has no owners to check, which is no error.
Status without_owners(const Error& error) {
  return error.code == Error::Code::unsupported ? Status{} : std::unexpected(error);
}

}  // namespace

std::string directory_file(const std::string& home, FolderId folder) {
  return fmt::format("{}/directory-{:08x}", home, folder);
}

std::string unsafe_path_warning(const FileSystem& fs, const std::string& path) {
  const std::string location = location_behind_unsafe_path(fs);
  if (location.empty()) return "";
  // If the symlink is new, the site may have chosen its target, so that is not named.
  const std::string cure = location == path ? "remove the symlink, and put the directory back"
                                            : cure_for_symlink(path, location);
  return fmt::format(
      "{} now leads through another user's symlink, or one that another user can replace, so the "
      "next start of Syncline will refuse it, and so will `folder resume` after a pause; {}",
      printable(path), cure);
}

std::string command_for(const RootDirectory& directory, std::string_view command) {
  return command_in(directory.location, fmt::format("test $(stat -c %i .) = {} && {}",
                                                    directory.stat.fingerprint.inode, command));
}

bool only_root_writes(const FileStat& directory) {
  return directory.uid == 0 && (directory.mode & (directory.gid == 0 ? 002 : 022)) == 0;
}

bool has_no_files(FileSystem& fs) {
  const auto items = fs.list("");
  return items && std::ranges::all_of(*items, [](const DirectoryItem& item) {
           return item.name == kOwnDirectory || item.name == "lost+found";
         });
}

Status check_new_directory(FileSystem& fs, const std::string& owner) {
  const auto root = describe_root(fs);
  if (!root) return without_owners(root.error());
  const std::string shown = printable(root->location), user = user_name(root->stat.uid);
  if (!owner.empty() && user_id(owner) != root->stat.uid)
    return fail(Error::Code::refused,
                fmt::format("folder {} belongs to {}, not to {}; check the path and --owner", shown,
                            user, printable(owner)));
  if (!owner.empty() || root->replaceable.empty() || has_no_files(fs)) return {};
  if (!is_hidden_from_parents(*root) &&
      !(only_root_writes(root->stat) && contains_private_directory(fs)))
    return {};
  return fail(Error::Code::refused,
              fmt::format("folder {0} belongs to {1} and has private files, but another user can "
                          "write above it, and may have renamed it to this path; if you have "
                          "checked that these are the files to sync, add --owner {2}, or set "
                          "SYNCLINE_OWNER={2} if the server starts with a key",
                          shown, user, shell_word(user)));
}

std::string owner_from_environment(const std::string& path) {
  const auto root =
      open_file_system(path).and_then([](const auto& fs) { return describe_root(*fs); });
  std::istringstream users(process_variable("SYNCLINE_OWNER"));
  for (std::string user; root && std::getline(users >> std::ws, user, ',');) {
    if (user_id(user) == root->stat.uid) return user;
  }
  return "";
}

Status record_directory(const std::string& home, FolderId folder, FileSystem& fs,
                        Recording recording) {
  const auto root = describe_root(fs);
  if (!root) return without_owners(root.error());
  const std::string file = directory_file(home, folder);
  const auto known = read_directory_record(file);
  const DirectoryRecord record = known && recording == Recording::update
                                     ? updated_record(*known, record_of(*root))
                                     : record_of(*root);
  set_shared_with_site(fs, record.was_shared);
  if (known && record_text(*known) == record_text(record)) return {};
  return write_private(file, record_text(record));
}

Status confirm_roots_folder(const std::string& home, FolderId folder, FileSystem& fs) {
  const auto root = describe_root(fs);
  if (!root) return without_owners(root.error());
  if (root->stat.uid == 0 && !record_of(*root).was_shared)
    return record_directory(home, folder, fs, Recording::anew);
  return fail(Error::Code::refused,
              fmt::format("other users than root can still write to {}; give it to root, remove "
                          "its ACL and the others' right to write, and try again",
                          printable(root->location)));
}

Status rebuild_missing_record(const std::string& home, const HomeFolder& folder,
                              const DiskState& root) {
  const std::string file = directory_file(home, folder.id);
  const auto known = read_directory_record(file);
  if (known || known.error().code != Error::Code::not_found) return {};
  RootDirectory directory = directory_in_index(root);
  directory.location = folder.settings.path;
  return write_private(file, record_text(record_of(directory)));
}

Status record_if_shared(const std::string& home, FolderId folder, FileSystem& fs,
                        const DiskState& root) {
  if (!root.local || !record_of(directory_in_index(root)).was_shared) return {};
  set_shared_with_site(fs, true);
  const std::string file = directory_file(home, folder);
  auto record = read_directory_record(file);
  if (!record) return std::unexpected(record.error());
  return std::exchange(record->was_shared, true) ? Status{}
                                                 : write_private(file, record_text(*record));
}

Result<std::unique_ptr<FileSystem>> open_folder_directory(const Home& home,
                                                          const HomeFolder& folder,
                                                          const Consent& consent) {
  auto fs = open_file_system(folder.settings.path);
  if (!fs) return fs;
  const auto check = [&]() -> Status {
    const auto root = describe_root(**fs);
    if (!root) return without_owners(root.error());
    const auto known = read_directory_record(directory_file(home.path, folder.id));
    if (!known && known.error().code == Error::Code::not_found) return {};
    if (!known) return std::unexpected(known.error());
    set_shared_with_site(**fs, known->was_shared);
    return check_directory(**fs, *root, *known, folder, {home.cluster.cluster, folder.id}, consent);
  };
  if (const Status accepted = check(); !accepted) return std::unexpected(accepted.error());
  return fs;
}

}  // namespace syncline
