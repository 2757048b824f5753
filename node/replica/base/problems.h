#pragma once
#include <map>
#include <set>
#include <string>

#include "node/replica/api/views.h"
#include "node/replica/base/path_timers.h"

namespace syncline::core {

inline constexpr const char* kNoSpace =
    "no space left on this server for this file; free some disk space";

inline constexpr const char* kPrivateDirectory =
    "only root may enter this directory, so nothing in it is synced; if you did not put it there, "
    "move it out; otherwise give it to the site's user, or use `syncline ignore add`; if the "
    "application runs as root, give the whole folder to root (see folders.md in the manual)";

// The problems that `syncline status` shows for the paths of one folder. The path "" stands for the
// whole node. The class also tracks two kinds of path that need further attention:
//
// - An *unreadable* path could not be read or published, and is read again by a timer.
// - A *stuck* path has a *pending* version (one that is not on the disk yet) that cannot be
//   applied.
//
// Each collection has its own size limit, so such a path is not necessarily in the shown list.
class Problems {
 public:
  Problems(Env& env, FolderId folder) : env_(env), folder_(folder) {}

  // What a problem is about: the path itself, or the losing version of a conflict at that path.
  enum class Subject : std::uint8_t { path, conflict_loser };

  // Lists and logs a problem, unless it is known or the list is full.
  void report(const std::string& path, std::string text, ProblemKind kind,
              Subject subject = Subject::path);
  // Forgets the path's problem and its next read. Call it after the path was read or written.
  void clear(const std::string& path);
  // Like clear(), for a caller that has not seen the path on the disk. If a read of the path has
  // failed, it is read again, because it may have a write that nothing else would publish.
  void withdraw(const std::string& path);
  // True if the path has a listed problem with this subject.
  bool is_about(const std::string& path, Subject subject) const;
  // True if the path has a listed problem, or is unreadable and did not fit into the list.
  bool has_problem(const std::string& path) const {
    return listed_.contains(path) || is_unreadable(path);
  }
  // Returns "" if the path has no listed problem.
  std::string_view text(const std::string& path) const;
  // Returns ProblemKind::stuck_path if the path has no problem.
  ProblemKind kind(const std::string& path) const;
  // Returns the wall-clock time of the path's report, or 0.
  std::uint64_t since_ms(const std::string& path) const;
  // Returns a path below the directory that has a problem, or "".
  std::string first_below(const std::string& directory) const;
  void append_to(std::vector<ProblemView>& views) const;
  // Clears the problems of paths that are ignored now, because no later read would clear them.
  void clear_ignored(const IgnoreRules& rules);

  // Reports a failed read and schedules another one. `known`: the index has the path on disk.
  void report_unreadable(const std::string& path, std::string why, ProblemKind kind, bool known);
  bool is_unreadable(const std::string& path) const { return unreadable_.contains(path); }
  // The paths that report_unreadable() has named, until mark_read(). See Replica::unread_paths().
  const std::set<std::string>& unread() const { return unread_; }
  void mark_read(const std::string& path) { unread_.erase(path); }
  // Reports a private directory of root's (see FileSystem) as unreadable. It stands for all paths
  // in it, whose names may be secrets. `cp -a` and `tar` keep each directory private while root
  // fills it, so it is listed only if it is still private at its next read.
  void report_private(const std::string& directory);
  // Returns such a directory at or above the path, or "".
  std::string private_directory_at(std::string_view path) const;
  // Returns those at or below `directory`.
  std::vector<std::string> private_directories_in(const std::string& directory) const;
  // Forgets the directory, and that the paths in it are stuck.
  void clear_private(const std::string& directory);
  // Returns the unreadable paths that are to be read again now.
  std::vector<std::string> take_due_rereads();
  std::uint64_t next_tick_ms() const { return unreadable_.next_ms(); }

  // Reports that the path is stuck. Stuck paths do not count as replication lag, so that one bad
  // file does not take the node out of service.
  void report_stuck(const std::string& path, std::string why, ProblemKind kind,
                    bool lacks_space = false);
  // Like report_stuck(), for a version that this disk cannot represent, such as "a:b" on Windows.
  // Posts PathChanged, so that requests stop waiting for the version.
  void report_unsupported(const Record& version, std::string why, bool name_taken = false);
  // True if report_unsupported() was called for the version that is now pending at the path.
  bool is_unsupported(const std::string& path) const;
  // True if the path is unsupported only because another spelling of its name exists on a
  // case-insensitive disk.
  bool is_name_taken(const std::string& path) const;
  std::size_t unsupported_count() const { return unsupported_.size(); }
  // Returns up to `limit` unsupported paths. Successive calls cycle through all of them.
  std::vector<std::string> next_unsupported(std::size_t limit);
  // How the last search for a version's contents has ended.
  enum class Search : std::uint8_t {
    incomplete,  // a connected peer has not answered, or has not been asked
    postponed,   // all have answered, and one has said "not now", because its file has changed
    denied,      // all have said that they do not have the contents
  };
  // Like report_stuck(), for a version whose contents no peer has sent.
  void report_unavailable(const std::string& path, Search search);
  bool is_unavailable(const std::string& path) const { return unavailable_.contains(path); }
  bool is_denied(const std::string& path) const;
  // True if a new node should wait for the unavailable paths, because a connected peer may still
  // send their contents.
  bool may_find_source() const;
  // Makes all searches count as incomplete, so that the peers are asked again. Returns the paths
  // that were denied.
  std::vector<std::string> expire_denials();
  // Records that a path is stuck because the node lacks the permission to write to its directory.
  // The next report_stuck() of the path clears this.
  void mark_locked_out(const std::string& path);
  const std::set<std::string>& locked_out() const { return locked_out_; }
  // The paths that are stuck because their owner is at the disk quota.
  const std::set<std::string>& over_quota() const { return over_quota_; }
  void clear_stuck(const std::string& path);
  bool is_stuck(const std::string& path) const { return stuck_.contains(path); }
  bool lacks_space(const std::string& path) const { return is_stuck(path) && stuck_.at(path); }
  std::size_t stuck_count() const { return stuck_.size(); }
  std::size_t lacking_space_count() const;
  // Checks the next slice of the stuck paths, and clears those that are not pending any more.
  void prune_stuck();

  void check_invariants(InvariantReport& report) const;

 private:
  struct Listed : ProblemView {
    Subject subject = Subject::path;
  };
  struct Unsupported {
    Dot version;
    bool name_taken = false;
  };

  void list(const std::string& path, std::string text, ProblemKind kind, Subject subject);
  std::uint64_t reread_ms() const;

  Env& env_;
  FolderId folder_;
  std::map<std::string, Listed> listed_;
  PathTimers unreadable_;  // when to read each unreadable path again
  std::set<std::string> unread_;
  // The private directories among `unread_`, and the monotonic time from which each is listed.
  std::map<std::string, std::uint64_t, std::less<>> private_;
  std::map<std::string, bool> stuck_;  // the value is true if the path waits for disk space
  // The paths in these four collections are all in `stuck_`, too.
  std::map<std::string, Unsupported> unsupported_;
  std::map<std::string, Search> unavailable_;
  std::set<std::string> locked_out_, over_quota_;
  std::string prune_cursor_, unsupported_cursor_;
};

}  // namespace syncline::core
