#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <set>

#include "cli/site_files.h"
#include "cli/status/doctor/checks.h"
#include "cli/status/doctor/web_workers.h"
#include "protocol/ignore.h"
#include "protocol/text/text.h"
#include "storage/posix/trusted_path.h"

namespace syncline {
namespace {

constexpr const char* kSiteUser = "site's user";
constexpr std::size_t kMaxEntries = 100'000, kMaxDirectories = 10'000;

std::string name_of_user(uid_t uid) {
  const passwd* user = ::getpwuid(uid);
  return user ? user->pw_name : std::to_string(uid);
}

// Gives this process the rights of a user while it lives. So the kernel judges, with ACLs and
// mounts, and no link in the folder leads to what that user could not see. The real user stays
// root, which keeps the other from sending signals.
class ActingAs {
 public:
  explicit ActingAs(uid_t uid) : active_(uid == own_uid_) {
    if (active_ || own_uid_ != 0) return;
    own_groups_.resize(static_cast<std::size_t>(::getgroups(0, nullptr)));
    if (::getgroups(static_cast<int>(own_groups_.size()), own_groups_.data()) < 0) return;
    const passwd* user = ::getpwuid(uid);
    const gid_t gid = user ? user->pw_gid : uid;
    changed_ = (user ? ::initgroups(user->pw_name, gid) : ::setgroups(0, nullptr)) == 0;
    active_ = changed_ && ::setegid(gid) == 0 && ::seteuid(uid) == 0;
  }
  ~ActingAs() {
    if (changed_ && (::seteuid(own_uid_) != 0 || ::setegid(own_gid_) != 0 ||
                     ::setgroups(own_groups_.size(), own_groups_.data()) != 0))
      std::abort();
  }
  ActingAs(const ActingAs&) = delete;
  ActingAs& operator=(const ActingAs&) = delete;
  bool is_active() const { return active_; }

 private:
  const uid_t own_uid_ = ::geteuid();
  const gid_t own_gid_ = ::getegid();
  std::vector<gid_t> own_groups_;
  bool active_, changed_ = false;
};

// A directory that has gone meanwhile, or whose path is too long, is not denied.
bool is_denied(const std::string& directory, int rights) {
  return ::faccessat(AT_FDCWD, directory.c_str(), rights, AT_EACCESS) != 0 &&
         (errno == EACCES || errno == EPERM || errno == EROFS);
}

// What keeps one user from writing.
struct Obstacle {
  // From harmless to worst.
  enum class Kind : std::uint8_t { none, below, read_only, folder, above };
  Kind kind = Kind::none;
  std::string directory{};
};

// Goes breadth first, so that the bounds leave out the deepest directories.
Obstacle find_obstacle_below(const std::string& folder) {
  std::deque<std::string> waiting{folder};
  std::size_t entries = 0, directories = 0;
  for (; !waiting.empty(); waiting.pop_front()) {
    std::error_code error;
    for (std::filesystem::directory_iterator it(waiting.front(), error), end; it != end;
         it.increment(error)) {
      if (++entries > kMaxEntries || directories > kMaxDirectories) return {};
      const std::string name = it->path().filename();
      if (it->is_symlink(error) || !it->is_directory(error)) continue;
      if (name.starts_with(kOwnDirectory) || name == "lost+found") continue;
      if (is_mount_below(folder, it->path())) continue;
      if (is_denied(it->path(), W_OK | X_OK)) return {Obstacle::Kind::below, it->path()};
      waiting.push_back(it->path());
      ++directories;
    }
  }
  return {};
}

// Returns nullopt if this process may not act as the user.
std::optional<Obstacle> find_obstacle(const std::string& folder, uid_t uid) {
  const ActingAs user(uid);
  if (!user.is_active()) return std::nullopt;
  std::filesystem::path above;
  for (const auto& name : std::filesystem::path(folder).parent_path()) {
    above /= name;
    if (is_denied(above, X_OK)) return Obstacle{Obstacle::Kind::above, above};
  }
  if (!is_denied(folder, W_OK | X_OK)) return find_obstacle_below(folder);
  // Code that root deploys is meant to be only read.
  struct stat root{};
  const bool is_roots = ::stat(folder.c_str(), &root) == 0 && root.st_uid == 0;
  return Obstacle{
      is_roots && !is_denied(folder, X_OK) ? Obstacle::Kind::read_only : Obstacle::Kind::folder,
      folder};
}

// Where PHP has workers of its own, the web server only reads. nginx never runs the application
// itself, so its user counts only if the application may run as that user, too.
std::set<uid_t> users_of_the_site() {
  std::set<uid_t> php, others;
  for (const WebWorker& worker : find_web_workers())
    (worker.program == "php-fpm" ? php : others).insert(worker.uid);
  std::erase_if(others, [](uid_t uid) { return !may_run_application(uid); });
  return php.empty() ? others : php;
}

// The commands name no path inside the folder: the site could put a link in its place.
Diagnostic describe_obstacle(const Obstacle& obstacle, const std::string& folder,
                             const std::string& user) {
  using enum Diagnostic::Grade;
  if (obstacle.kind == Obstacle::Kind::none)
    return {ok, kSiteUser, fmt::format("{} can write to {}", user, folder)};
  if (obstacle.kind == Obstacle::Kind::above) {
    return {bad,
            kSiteUser,
            fmt::format("{} cannot enter {}", user, obstacle.directory),
            {command_in(obstacle.directory, fmt::format("setfacl -m u:{}:x .", shell_word(user)))}};
  }
  // `chown -R` would also give away a private directory that the site has moved into the folder.
  // The same goes for a bind mount, which -xdev does not recognise.
  const std::string give = fmt::format(
      "find . -xdev -user root '(' ! -perm -o=r -o -type d ! -perm -o=x ')' -prune -o -type d ! "
      "-name . ! -user {0} -execdir mountpoint -q {{}} ';' -prune -o -execdir chown -h {0} {{}} +",
      shell_word(user));
  const std::string allow = fmt::format(
      "runuser -u {0} -- find . ! -user {0} -prune -o ! -type l -exec chmod u+rwX {{}} +",
      shell_word(user));
  return {obstacle.kind == Obstacle::Kind::folder ? bad : note,
          kSiteUser,
          fmt::format("{} cannot write to {}{}", user, obstacle.directory,
                      obstacle.kind == Obstacle::Kind::read_only
                          ? " (which is right for code; change that only if the site uploads there)"
                          : ""),
          {command_in(folder, give + " && " + allow),
           "this leaves out what only root may read, because a hacked site may have moved it "
           "there"}};
}

// Takes the owner and the group of the folder for the site's.
bool is_open_to_the_site(const struct stat& parent, const struct stat& folder) {
  if (!posix::is_roots_or_ours(parent.st_uid) && parent.st_uid == folder.st_uid) return true;
  const bool is_sites_group = parent.st_gid == folder.st_gid && parent.st_gid != ::getegid();
  return (parent.st_mode & S_ISVTX) == 0 &&
         (parent.st_mode & (is_sites_group ? S_IWGRP | S_IWOTH : S_IWOTH)) != 0;
}

Diagnostic ask_for_the_user(std::string why) {
  return {Diagnostic::Grade::note,
          kSiteUser,
          std::move(why),
          {"as root, name the user that the site runs as: syncline doctor --user NAME"}};
}

Diagnostic check_user(const std::string& folder, uid_t uid) {
  const auto obstacle = find_obstacle(folder, uid);
  if (!obstacle) return ask_for_the_user("cannot test the permissions of " + name_of_user(uid));
  return describe_obstacle(*obstacle, folder, name_of_user(uid));
}

}  // namespace

std::optional<Diagnostic> check_symlinks(const std::string& folder) {
  const auto opened = posix::open_trusted_directory(folder);
  if (opened || !posix::is_refusal(opened.error())) return std::nullopt;
  return Diagnostic{Diagnostic::Grade::bad,
                    "path",
                    posix::walk_error_text(folder, opened.error()),
                    {"Syncline does not open a folder through this path; see \"The folder's "
                     "parent\" in SECURITY.md"}};
}

Diagnostics check_parents(const std::string& folder) {
  struct stat root{}, parent{};
  if (::stat(folder.c_str(), &root) != 0) return {};
  for (std::filesystem::path above = folder; above.has_relative_path();) {
    above = above.parent_path();
    if (::stat(above.c_str(), &parent) != 0 || !is_open_to_the_site(parent, root)) continue;
    return {
        {Diagnostic::Grade::note,
         "parent",
         fmt::format("the site can write to {}, so it can put another directory in the place of {}",
                     above.string(), folder),
         {"keep no secrets below that directory, or move the folder to /srv; see \"The folder's "
          "parent\" in SECURITY.md"}}};
  }
  return {};
}

Diagnostic check_site_user(const std::string& path, const std::string& user) {
  // The site may have put a link into the path, and must not choose what chown is advised for.
  const auto location = posix::trusted_location(path);
  if (!location) return {Diagnostic::Grade::note, kSiteUser, location.error().message};
  const std::string& folder = *location;
  if (!user.empty()) {
    const passwd* known = ::getpwnam(user.c_str());
    return known ? check_user(folder, known->pw_uid) : ask_for_the_user("there is no user " + user);
  }
  struct stat root{};
  if (::stat(folder.c_str(), &root) != 0) return ask_for_the_user("cannot see " + folder);
  const std::set<uid_t> users = users_of_the_site();
  if (users.empty() && root.st_uid != 0) return check_user(folder, root.st_uid);
  if (users.empty())
    return ask_for_the_user(folder + " belongs to root, and the site's user could not be found");
  if (users.size() == 1 && (root.st_uid == 0 || users.contains(root.st_uid)))
    return check_user(folder, *users.begin());
  // There are several sites, or an application server. Giving the folder to the wrong one is
  // harmful.
  for (const uid_t uid : users) {
    const auto obstacle = find_obstacle(folder, uid);
    if (!obstacle) return ask_for_the_user("cannot test the permissions of " + name_of_user(uid));
    if (obstacle->kind < Obstacle::Kind::read_only)
      return describe_obstacle(*obstacle, folder, name_of_user(uid));
  }
  return ask_for_the_user(fmt::format("no worker of the web server can write to {}, which {} owns",
                                      folder, name_of_user(root.st_uid)));
}

}  // namespace syncline
