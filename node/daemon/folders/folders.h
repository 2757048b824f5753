#pragma once
#include "node/daemon/drivers/replica_driver.h"
#include "node/daemon/folders/lost_store.h"
#include "node/folder/folder_runner.h"
#include "node/replica/base/path_table.h"
#include "node/server/control_server.h"

namespace syncline {

inline constexpr std::uint32_t kMaxFolderGenerations = 256;  // of one name

// One synced folder of this node.
struct LocalFolder {
  HomeFolder home;
  std::unique_ptr<FolderRunner> runner;   // null in the last phase of a removal
  std::string removal_cursor;             // the index has forgotten the paths up to this one
  ControlAnswer removal_answer;           // empty if the removal began before a restart
  std::unique_ptr<LostStore> lost_store;  // null whenever `runner` is
  FolderId id() const { return home.id; }
  const std::string& path() const { return home.settings.path; }
};

// Owns this node's folders and their runners, and carries out `syncline folder`.
class Folders final : private IndexListener {
 public:
  struct Location {
    LocalFolder* folder = nullptr;
    std::string path;  // canonical, relative to the folder
  };
  Folders(const Home& home, Loop& loop, Executor& executor, ReplicaDriver& driver)
      : home_(home), loop_(loop), executor_(executor), driver_(driver) {}

  void load();  // creates the runners; call after ReplicaDriver::open()
  void poll();  // continues scans and removals; call every turn, when no event is queued
  void stop();  // commits the trees' markers and destroys the runners
  // Syncs the open folders, after stop() and after the workers have ended. Records a failure in the
  // index, because the kernel would not report it to the next run.
  Status sync_for_last_time();

  // Lookups. Pointers are null for unknown folders, and valid until poll().
  const std::vector<std::unique_ptr<LocalFolder>>& all() const { return folders_; }
  LocalFolder* find(FolderId id) const;
  FolderRunner* runner(FolderId id) const;
  // True while a read, a scan or a closed file may lead to a new version.
  bool is_reading(const LocalFolder& folder) const;
  std::string name_of(FolderId id) const;  // empty if unknown
  // An empty name means the first folder. A folder that is being removed is Error::not_found.
  Result<LocalFolder*> named(const std::string& name) const;
  // Like named(), but the name may be left out only if there is a single folder.
  Result<LocalFolder*> named_or_only(const std::string& name) const;
  // Resolves a path from the command line: absolute, or relative to the named folder.
  Result<Location> locate(const std::string& name, const std::string& given) const;
  // Returns the folders that any member has added. The one that the cluster was founded with is
  // among them only once a member has removed it.
  std::vector<ClusterFolder> cluster_folders() const;
  // Returns those of them that this node is not meant to sync: the folders that an administrator
  // has removed here, and on an archive all that it does not have.
  std::vector<FolderId> declined() const;
  // These two are thread-safe. The slots may outlive this object.
  std::optional<FolderId> id_of(const std::string& name) const;
  const std::shared_ptr<FolderSlots>& slots() const { return slots_; }

  // Opens the folder's directory for an administrator's command, whose --owner is `owner`. Fails
  // like open_folder_directory().
  Result<std::shared_ptr<FileSystem>> open_for_command(const LocalFolder& folder,
                                                       const std::string& owner = "") const;

  // A name can be used again after every member has removed its folder. The new folder is the
  // name's next *generation*. It has another id, so that it inherits no versions and no settings.
  ClusterFolder generation_of(const std::string& name, std::uint32_t generation) const;
  // Returns the latest generation that has a record, or the first if none has.
  ClusterFolder latest_generation(const std::string& name) const;
  bool has_record(FolderId id) const;

  // Returns the generation of a name that is to be added, or why there is none.
  using ChooseGeneration = std::function<Result<ClusterFolder>(const std::string& name)>;
  // Returns the folder that add() would make, or why it would refuse. Changes nothing.
  Result<HomeFolder> validate(const FolderAddRequest& request,
                              const ChooseGeneration& choose) const;
  // Calls `before_start` once the new folder is in all().
  Result<ControlReply> add(const FolderAddRequest& request, const ChooseGeneration& choose,
                           const std::function<void()>& before_start);
  Result<ControlReply> pause(const FolderPauseRequest& request);
  Result<ControlReply> resume(const FolderResumeRequest& request);
  // Answers once all work in the folder has ended and the index has forgotten its files.
  // Error::refused: it is the only folder.
  void remove(const FolderRemoveRequest& request, ControlAnswer answer);
  // Records that this node is not meant to sync a folder that it does not have.
  void decline(FolderId id);
  bool has_several() const;  // not counting those that are being removed

 private:
  void on_entry(FolderId id, std::string_view path, const PathEntry& was,
                const PathEntry& is) override;
  LocalFolder& open_folder(HomeFolder home);
  Result<LocalFolder*> set_paused(const std::string& name, bool paused);
  void on_opened(FolderId id);
  void on_root_changed(FolderId id, const DiskState& root);
  void record_open_directory(FolderId id);
  Status prepare_resume(const LocalFolder& folder, const FolderResumeRequest& request);
  Status save(const HomeFolder* added = nullptr) const;
  void continue_removal();
  void continue_forgetting();

  const Home& home_;
  Loop& loop_;
  Executor& executor_;
  ReplicaDriver& driver_;
  const HashKey hash_key_{home_.cluster.hash_key};
  const std::shared_ptr<FolderSlots> slots_ = std::make_shared<FolderSlots>();
  std::vector<std::unique_ptr<LocalFolder>> folders_;  // the first is not being removed
  // The folders that this node does not sync, and of which the index may still have files on the
  // disk, each with the last path that has been forgotten.
  std::map<FolderId, std::string> forgetting_;
  DiskChanges disk_changes_{[this](FolderId id) {
    if (FolderRunner* changed = runner(id)) changed->on_disk_change();
  }};
  mutable std::mutex names_mutex_;
  std::map<std::string, FolderId> names_;  // "" is the first folder
};

}  // namespace syncline
