#include "node/folder/context/folder_slots.h"

#include <gtest/gtest.h>

#include "storage/folder/marker.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::folder_slots_cases {
namespace {

class Disk : public MemoryFileSystem {
 public:
  using MemoryFileSystem::MemoryFileSystem;
  Status sync_all() override {
    ++syncs;
    return dead ? fail(Error::Code::io, "dead") : Status{};
  }
  bool dead = false;
  int syncs = 0;
};

TEST(FolderSlots, NameAFolderThatCannotBeSyncedAndSyncTheOthers) {
  const HashKey key{Key32{}};
  FolderSlots slots;
  std::map<FolderId, Disk*> disks;
  std::map<FolderId, std::shared_ptr<FolderSlot>> all;
  for (const FolderId id : {1U, 2U, 3U}) {
    auto disk = std::make_unique<Disk>([] { return std::int64_t{1'700'000'000'000'000'000}; });
    disks[id] = disk.get();
    ASSERT_TRUE(create_marker(*disk, {}));
    auto open = std::make_shared<OpenFolder>();
    open->folder = *Folder::open(*disk, key, {});
    open->fs = std::move(disk);
    all[id] = std::make_shared<FolderSlot>();
    all[id]->put(std::move(open));
    slots.put(id, all[id]);
  }
  std::vector<FolderId> failed;
  const auto sync = [&] {
    return slots.sync([&](FolderId id, const Error&) { failed.push_back(id); });
  };
  ASSERT_TRUE(sync());
  disks[2]->dead = true;
  const int before = disks[3]->syncs;
  EXPECT_FALSE(sync());
  EXPECT_EQ(disks[3]->syncs, before + 1);
  EXPECT_EQ(failed, std::vector<FolderId>{2});
  all[2]->put(nullptr);
  EXPECT_TRUE(sync());
}

}  // namespace
}  // namespace syncline::folder_slots_cases
