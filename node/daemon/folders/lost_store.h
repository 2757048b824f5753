#pragma once
#include "node/daemon/drivers/replica_driver.h"
#include "node/folder/folder_runner.h"

namespace syncline {

// Carries a folder's past versions over to its new store, after the folder has moved to another
// path or disk, and reports them if they are missing. No `cp` of an administrator could do that
// safely, because the site may have written to both stores. So the node copies only the files that
// its index lists, and only if they have the right hash. Use it on the loop thread.
class LostStore {
 public:
  // All four must outlive this object.
  LostStore(const ChangeDetector& folder, ReplicaDriver& driver, Loop& loop, Executor& executor)
      : folder_(folder), driver_(driver), scheduler_(loop, executor) {}
  ~LostStore() { cancel(); }

  // Call whenever the folder has been opened. The caller commits the index.
  void on_opened(const OpenFolder& open);
  // Starts to copy from the store at the absolute path `former`. Fails if that has no history, or
  // if the folder is not open.
  Status copy_from(const std::string& former);
  // Returns a line for `status`, or "" once the files are there or have expired.
  std::string problem() const;
  // Ends the problem for good, unless a copy is running. The caller commits the index.
  void give_up();
  // Returns where the folder's store was last seen, or "" if this node has never had the folder.
  static std::string last_place(const Index& index, FolderId id);
  // Returns the stores from which the folder's versions were copied. The node never deletes those.
  static std::vector<std::string> former_places(const Index& index, FolderId id);

 private:
  struct Copy;

  void start(const std::string& former);
  void cancel();
  void copy_next();
  void on_copied(const std::vector<Content>& batch);
  void finish(const Status& written);
  bool lacks_all(const OpenFolder& open) const;
  void save(std::uint64_t since_ms);

  const ChangeDetector& folder_;
  ReplicaDriver& driver_;
  LoopScheduler scheduler_;
  std::string store_;
  std::string former_store_;      // where the versions are expected, if they are not in `store_`
  std::uint64_t since_ms_ = 0;    // versions that were stored before this time are given up
  std::vector<Content> missing_;  // a sample; empty unless the versions may be missing
  std::shared_ptr<Copy> copy_;    // null unless a copy is running
  std::string failure_;           // why the last copy could not be written, or ""
};

}  // namespace syncline
