#pragma once
#include <map>
#include <set>

#include "node/replica/api/history.h"
#include "node/replica/base/rename_targets.h"
#include "protocol/ignore.h"
#include "storage/index/index.h"

namespace syncline {

// What an administrator wants to purge.
struct PurgeTarget {
  FolderId folder = 0;
  std::string path{};  // "" for the whole folder
  // If not empty, selects only the paths at and below `path` that purge_matches().
  std::string pattern{};
  // False if a rename may be an attacker's, who wants the purge to erase the original, too.
  bool trusts_renames = true;
  // What an earlier purge of this target has found related; at most limits::history_listed.
  std::set<std::string> named_before{};
  std::set<std::string> left_before{};  // those of them that it has left over
  bool never_renamed = false;           // as in PurgeRequest
};

// True if a purge's pattern, which `rules` exclude, selects the file. Only a pattern that ends in a
// slash takes whole directories.
inline bool purge_matches(const IgnoreRules& rules, std::string_view pattern,
                          std::string_view file) {
  return pattern.ends_with('/') ? rules.ignores(file, false) : rules.excludes(file, false);
}

// Finds the paths that a purge must cover, in this node's index and all members' histories. It
// works a page at a time, and does no I/O. `index` must outlive it.
//
// A file that was renamed into a purged one is included. Whatever is less certain is only
// *related*, because erasing another file's past cannot be undone.
class PurgeSelection {
 public:
  // The most matches of a pattern, and the most earlier names. Each is recorded for ever.
  static constexpr std::size_t kMaxPaths = 10'000;
  // Why a path that is not purged may have some of the contents. The surest comes first.
  enum class Relation : std::uint8_t {
    renamed,         // an earlier name that cannot be purged safely
    shared_name,     // an earlier name that other files have had before
    current_copy,    // a file that exists has the same contents
    past_copy,       // a past version has the same contents
    deleted_beside,  // a file that is not larger was deleted as the purged one was written
    named_before,    // see PurgeTarget
  };

  PurgeSelection(const Index& index, PurgeTarget target);

  // Reads the next page of the index. Returns true after the last, and on all later calls.
  bool read_index(std::uint64_t wall_ms);
  // After that: returns the page of the histories to take() next, or nullopt if all is found.
  std::optional<HistoryOrder> next_page() const;
  void take(const HistoryView& page);
  // Fails if nothing, or too much, is selected. Call it at the end.
  Status check() const;

  const PurgeTarget& target() const { return target_; }
  // The target's path, or the matches of its pattern.
  const std::set<std::string>& paths() const { return paths_; }
  // Each with the time before which its versions belong to a purged file.
  const std::map<std::string, Hlc>& earlier_names() const { return earlier_names_; }
  // The first limits::history_listed.
  const std::set<std::pair<Relation, std::string>>& related() const { return related_; }
  // The related paths whose old versions have, for certain, some of the contents; as many at most.
  const std::set<std::string>& left_over() const { return left_over_; }
  std::uint64_t related_count() const { return related_count_; }
  // The selected files that are not deleted. Ignored ones do not count: only the disks know that.
  std::uint64_t current() const { return current_; }
  // True if a limit has ended the search for earlier names.
  bool is_untraced() const { return is_untraced_; }
  std::uint64_t examined() const { return examined_; }  // entries and versions

 private:
  enum class Step : std::uint8_t { index, own_past, other_paths, done };
  // A moment at which a server has written a version of a purged file.
  struct Arrival {
    Content content;
    ActorId writer;
    std::uint64_t ms = 0;
  };
  // What the versions of one other path have shown so far. They come the newest first.
  struct Candidate {
    std::string path{};
    std::optional<Hlc> renamed{};  // of the latest version that was renamed into a purged file
    std::vector<Arrival> arrivals{};
    std::optional<Relation> relation{};
    bool is_shared = false, was_deleted_beside = false;
    // Whether a server keeps an old version with the same contents, and one from before the rename.
    bool keeps_copy = false, keeps_earlier_contents = false;
    bool may_be_victim = false;  // an old file that was renamed, and then overwritten
  };
  bool is_selected(const std::string& path) const;
  void select(const std::string& path);
  void take_entry(const std::string& path, const PathEntry& entry, std::uint64_t wall_ms);
  void take_own(const FoundVersion& version);
  void take_other(const FoundVersion& version);
  void add_arrival(const Arrival& arrival);
  bool was_deleted_beside(const PastVersion& version) const;
  void close_candidate();
  void add_related(Relation relation, const std::string& path);
  void add_named_before();
  void end_pass();

  const Index& index_;
  const PurgeTarget target_;
  const IgnoreRules pattern_;
  Step step_ = Step::index;
  Bytes after_;  // a path in Step::index, and later a history position
  std::set<std::string> paths_;
  std::map<std::string, Hlc> earlier_names_;
  std::set<std::pair<Relation, std::string>> related_;
  std::set<std::string> left_over_;
  std::set<std::string> current_copies_;  // at most limits::history_listed
  std::set<std::string> still_kept_;      // of PurgeTarget::named_before, with a past version
  // The arrivals by their contents, and the size of the largest one at each moment.
  RenameTargets arrivals_;
  std::map<std::pair<ActorId, std::uint64_t>, std::uint64_t> sizes_;
  std::set<Hash128> past_contents_, overwritten_contents_;
  Candidate candidate_;
  std::uint64_t related_count_ = 0, current_ = 0, examined_ = 0, passes_ = 0;
  bool has_new_arrivals_ = false, is_untraced_ = false, is_known_ = false;
};

// A purge erases the versions that have shown which paths are related, but is often run a second
// time. These save the paths of a finished selection, and put them into the same target again.
void save_related_paths(Index& index, const PurgeSelection& selection);
void load_related_paths(const Index& index, PurgeTarget& target);

}  // namespace syncline
