#pragma once
#include <vector>

#include "node/folder/context/folder_context.h"
#include "protocol/ignore.h"
#include "storage/watch/watcher.h"

namespace syncline {

// True if the folder has the lost+found of mkfs, which only root may enter, and to which no site
// writes. Blocks on the disk.
bool has_private_lost_and_found(FileSystem& fs);

// What is not synced in a folder: the paths that its ignore file names, a private lost+found, and
// other file systems mounted in it. Mounts are excluded because unmounting one would look like the
// deletion of its files. Use it on the loop thread.
class Exclusions {
 public:
  explicit Exclusions(const FolderContext& context) : context_(context) {}

  // This and the next two methods send the new rules to the replica as IgnoreChanged. The caller
  // must then scan the folder, because the replica waits for a ScanFinished.
  void set_file_rules(IgnoreRules rules);
  // Both return whether anything has changed.
  bool add_mounts(const std::vector<std::string>& directories);
  bool update(const std::vector<std::string>& unmounted, bool has_lost_and_found);
  // Takes effect with the next set_file_rules().
  void set_lost_and_found(bool exists) { has_lost_and_found_ = exists; }

  const IgnoreRules& file_rules() const { return file_rules_; }
  const std::vector<std::string>& mounts() const { return mounts_; }
  // Returns all of these as one set of rules, which any thread may read.
  std::shared_ptr<const IgnoreRules> rules() const { return rules_; }
  // Returns false for an event about excluded paths only. Turns a rename between an excluded path
  // and a synced one into an arrival or a removal.
  bool filter(WatchEvent& event) const;
  // If the event takes an ignored entry away that was in the way of another node's change, returns
  // an event that has the held path read again.
  std::optional<WatchEvent> freed_by(const WatchEvent& event) const;

 private:
  void publish();

  const FolderContext& context_;
  IgnoreRules file_rules_;
  std::vector<std::string> mounts_;
  bool has_lost_and_found_ = false;
  std::shared_ptr<const IgnoreRules> rules_ = std::make_shared<IgnoreRules>();
};

}  // namespace syncline
