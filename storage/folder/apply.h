#pragma once
#include <optional>
#include <string>

#include "storage/disk/attributes.h"
#include "storage/folder/impl.h"
#include "storage/folder/names.h"

namespace syncline {

// Returns the hash that identifies the content in the name of a staging file (folder_names::Swap).
// For a symlink, that is the hash of its target.
Hash128 hash_for_name(const Content& content, const HashKey& key);

// Carries out one *apply*: a call of Folder::apply(), which changes one path in the *tree*, the
// part of the folder that is visible to applications. It builds the new entry (a file, directory or
// symlink) in the node's private directory *staging*, exchanges it with the visible one in one
// system call, and then inspects the old entry. Just before the exchange, guard() checks the
// visible file and starts to watch it for writers. No write of an application is lost, whenever it
// happens:
//
// - A write before guard() changes the file's fingerprint (inode, size and timestamps), so the
//   apply ends as `changed` or `busy`.
// - If a writer opens the file between guard() and the exchange, the exchange is undone (`busy`).
// - A file that is renamed over the path before the exchange is kept, and reported as `displaced`.
// - A write to the path after the exchange is an ordinary edit of the new version.
// - A later write through a descriptor of the old file is found by RetiredFiles.
//
// A file system without an atomic exchange needs two renames, neither of which overwrites anything.
// The node does not read a path during its apply, so only applications can find the path empty in
// between.
//
// The methods are defined in apply.cpp, build.cpp, parents.cpp, swap.cpp, move.cpp, dispose.cpp
// and directory_rules.cpp.
class PathWriter {
 public:
  // All arguments must outlive the PathWriter.
  PathWriter(Folder::Impl& folder, const ApplyRequest& request, FileSystem::Hold& hold)
      : folder_(folder), request_(made_safe(request)), hold_(hold) {}
  PathWriter(const PathWriter&) = delete;  // `request_` may refer to a member
  ApplyResult run();

 private:
  using Outcome = ApplyResult::Outcome;

  const ApplyRequest& made_safe(const ApplyRequest& request);

  // The visible entry as it was found. `file` is null unless it is a readable file.
  struct Current {
    FileStat stat;
    std::unique_ptr<File> file;
    // True if the system will tell us when an application opens `file` for writing.
    bool guarded = false;
  };
  // The new entry while it is in staging.
  struct Built {
    std::string at;
    std::unique_ptr<File> file;  // open until the file is complete
    Fingerprint fingerprint;
    std::optional<LocalAttributes> local;
    // It is a downloaded file, which gets its name in staging back if the apply fails.
    bool was_staged = false;
    // It was moved here from the old path of a rename, and goes back there if the apply fails.
    bool was_taken = false;
    bool needs_sync = false;  // it must be fsynced before it becomes visible
    Bytes former_label;       // from before label(), for a taken file that goes back
  };

  void apply_present();
  void apply_with_rules();
  void remove_unneeded_rule();
  void apply_absent();
  void remove_directory();
  void change_attributes();
  Result<LocalAttributes> change_directory_metadata(const FileStat& stat);
  Result<LocalAttributes> change_metadata(File& file, FileStat stat);
  std::optional<FileOwner> fallback_owner(const FileStat& current);
  Result<AttributePlan> plan_in_place(const FileStat& current);
  void change_file_attributes();
  bool may_have_other_names(const FileStat& stat) const;
  bool may_tear(const FileStat& replaced) const;
  void replace(Current& current);

  // When one of the following steps fails, it sets the outcome in `out_` and returns false.
  bool stat_current(Current& current);
  bool guard(Current& current);
  bool build(Built& built, const std::optional<Folder::Impl::Owner>& owner);
  bool build_file(Built& built);
  bool copy_visible_file(Built& built);
  bool take_file(Built& built);
  void give_back(Built& built);
  void note_given_back(const Built& built);
  void move_directory();
  bool is_all_known();
  bool has_hash(const KnownFile& known);
  Result<FileStat> set_metadata(Built& built, const AttributePlan& plan);
  Result<LocalAttributes> set_metadata(const std::string& at, Kind kind, const AttributePlan& plan);
  bool finish_file(Built& built, const AttributePlan& plan);
  bool finish_other(Built& built, const AttributePlan& plan);
  void discard(Built& built);
  Status label(Built& built);
  void create(Built& built);
  void create_directory_in_tree();
  // Calls `make` to put something at the vacant path, and makes missing parents for it.
  bool occupy(const std::function<Status()>& make);
  bool make_parents();
  bool make_parent(const std::string& directory);
  Status make_implicit_directory(const std::string& directory);
  void set_narrow_mode();
  void record_applied(Built& built);  // fills in the result once the entry is visible

  void swap_in(Built& built, Current& current);
  void swap_by_steps(Built& built, Current& current);
  void remove_visible(Current& current);
  // The two halves of remove_visible(). The first returns the entry's name in staging, or "".
  std::string take_out(Current& current);
  void finish_removal(const std::string& at, const Current& current);
  bool is_old_entry_expected(const std::string& at, FileStat& old_stat);
  bool has_writer(const Current& current, const FileStat& old_stat);

  // Removes or keeps the old entry, which has left the tree and is now at `at` in staging.
  // `old_stat` is its stat, and `expected` says whether it matches the index. `built` is the entry
  // that it was exchanged with, or null if there was no exchange.
  void dispose(const std::string& at, const FileStat& old_stat, bool expected,
               const Current& current, Built* built);
  void dispose_of_file(const std::string& at, const FileStat& old_stat, const Current& current);
  Content displaced_content(const FileStat& stat, File* file, const Hash128& hash,
                            std::string target = {});
  Fingerprint fingerprint_after_move(const std::string& at, const FileStat& old_stat);
  void dispose_of_displaced_file(const std::string& at, const Current& current);
  void dispose_of_symlink(const std::string& at, const FileStat& old_stat, bool expected,
                          Built* built);
  bool put_back(const std::string& at, Built* built);
  bool exchange_back(const std::string& at, Built& built);
  void retire(std::string at, const Hash128& known, const Fingerprint& fingerprint, bool unguarded,
              bool keep = false);
  std::string swap_name(std::uint64_t new_inode);

  void set(Outcome outcome, std::string problem = {});
  void fail_with(const Error& error);
  // These two set the outcome and return false, for a step that cannot go on.
  bool give_up(Outcome outcome, std::string problem = {});
  bool give_up(const Error& error);

  Folder::Impl& folder_;
  std::optional<ApplyRequest> safe_request_;  // declared before request_, which may refer to it
  const ApplyRequest& request_;
  ApplyResult out_;
  FileSystem::Hold& hold_;
};

// Returns whether `stat` matches the index. With `moved`, ignores ctime, which a rename changes.
bool is_as_expected(const FileStat& stat, const DiskState& expect, bool moved);
// True if another write in the same clock tick would leave these timestamps unchanged.
bool hides_a_write(const Fingerprint& fingerprint);

}  // namespace syncline
