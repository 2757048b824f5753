#include "storage/folder/marker.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::attributes_cases {
namespace {

using Outcome = ApplyResult::Outcome;
using State = Observation::State;

class FolderAttributesTest : public ::testing::TestWithParam<Disk>, public Bench {
 protected:
  FolderAttributesTest() : Bench(GetParam()) {}
};

INSTANTIATE_TEST_SUITE_P(Disks, FolderAttributesTest,
                         ::testing::Values(Disk::real, Disk::memory, Disk::memory_without_exchange,
                                           Disk::memory_without_leases),
                         disk_name);

TEST_P(FolderAttributesTest, OnlyAttributesChange) {
  world->write("a", "same");
  const DiskState before = known("a");
  const ApplyResult changed = put("a", file("same", 0600), before);
  ASSERT_EQ(changed.outcome, Outcome::applied) << changed.problem;
  if (world->fs().restricts_hard_links()) {
    EXPECT_EQ(changed.disk.fingerprint.inode, before.fingerprint.inode) << "no bytes were written";
  }
  EXPECT_EQ(folder->observe("a", {}).disk.content, file("same", 0600));
  const ApplyResult again = put("a", file("same", 0600), changed.disk);
  EXPECT_EQ(again.outcome, Outcome::applied);
  EXPECT_EQ(again.disk, changed.disk) << "nothing to do";
}

// Its owner is another one elsewhere, perhaps root.
TEST_P(FolderAttributesTest, SetUserIdAndSetGroupIdBitsOfFilesAreNotReplicated) {
  world->write("a", "program");
  world->chmod("a", 06755);
  const DiskState seen = known("a");
  EXPECT_EQ(seen.content.mode, 0755u);
  EXPECT_TRUE(folder->are_unchanged({{"a", seen}}).front());
  EXPECT_EQ(folder->observe("a", seen).state, State::unchanged) << "not told anew for ever";

  ApplyRequest program;
  program.path = "b";
  program.content = file("program", 06755);
  program.source = SharedBytes("program");
  const ApplyResult made = folder->apply(program);
  ASSERT_EQ(made.outcome, Outcome::applied) << made.problem;
  EXPECT_EQ(made.disk.content.mode, 0755u);
  EXPECT_EQ(world->fs().stat("b")->mode, 0755u);
  EXPECT_EQ(put("b", file("program", 04711), known("b")).outcome, Outcome::applied);
  EXPECT_EQ(world->fs().stat("b")->mode, 0711u);
  EXPECT_EQ(put("c", directory(02775)).outcome, Outcome::applied);
  EXPECT_EQ(world->fs().stat("c")->mode, 02775u) << "of a directory it says whose its files are";
}

// Nothing makes a marker where it is gone: that says that the folder is not what it was.
TEST_P(FolderAttributesTest, OnlyAnExistingMarkerIsRenewed) {
  const Fingerprint before = read_marker(world->fs(), identity)->fingerprint;
  const std::int64_t later_ns = before.mtime_ns + 2'000'000'000;
  ASSERT_TRUE(set_marker_mtime(world->fs(), identity, later_ns));
  const Fingerprint after = read_marker(world->fs(), identity)->fingerprint;
  EXPECT_GT(after.mtime_ns, before.mtime_ns);
  EXPECT_EQ(after.inode, before.inode);
  ASSERT_TRUE(world->fs().remove_file(".syncline/folder"));
  EXPECT_FALSE(set_marker_mtime(world->fs(), identity, later_ns));
  EXPECT_EQ(world->fs().stat(".syncline/folder").error().code, Error::Code::not_found);
}

}  // namespace
}  // namespace syncline::testing::attributes_cases
