#pragma once
#include <optional>

#include "node/replica/ledger/folder_scope.h"
#include "storage/folder/folder.h"

namespace syncline::core {

inline constexpr const char* kOldFile =
    "this file is not replicated, because this server has joined with it, and the cluster may have "
    "deleted it more than 30 days ago";

// Keeps a server that joins with a key from bringing deleted files back. Its machine image may be
// older than the cluster's tombstones, and unlike with an invitation, nobody is asked.
//
// A file of the first scan is *withheld* if the cluster does not know its path, and may have
// forgotten a deletion since the file was written. It stays on the disk as a placeholder, until an
// application writes, touches or renames it, or publish() is called. A withheld directory gets no
// entry in the index, so it is published like any unknown one with the first path below it.
class OldFiles {
 public:
  OldFiles(FolderScope& folder, const NodeRole& role);

  // Takes the result of a read. Returns true if it must not be published.
  bool withholds(const Observation& seen);
  // True for a withheld file, and for an unpublished directory that has one.
  bool keeps(const std::string& path) const;
  // Returns a withheld file below `directory`, or "" if there is none. Returns nullopt if that is
  // not known yet: call again with the same `cursor`, which is empty at first.
  std::optional<std::string> find_below(const std::string& directory, std::string& cursor) const;
  // Has all withheld paths published as new ones. That goes on after a restart.
  void publish();
  // Names the first withheld files.
  void append_to(std::vector<ProblemView>& views) const;

  void tick();
  std::uint64_t next_tick_ms() const { return cursor_ ? 0 : kNever; }

 private:
  bool is_reading_image() const;
  bool withholds_directory(const Observation& seen);
  bool is_withheld(const std::string& path) const;
  void begin_withholding();
  void begin_sweep();
  std::string key() const { return "old files/" + std::to_string(folder_.id); }

  FolderScope& folder_;
  const NodeRole& role_;
  bool has_joined_by_key_ = false;
  // Nobody can have deleted files in a folder that the cluster has never had.
  bool is_known_to_cluster_ = true, has_checked_cluster_ = false;
  std::uint64_t since_ms_ = 0;  // the wall clock when the first path was withheld, or 0
  bool is_publishing_ = false;
  std::vector<std::string> listed_;  // one more than append_to() names, if there are so many
  // Set during a sweep over the index, which fills `listed_` or publishes: the last path seen.
  std::optional<std::string> cursor_;
};

}  // namespace syncline::core
