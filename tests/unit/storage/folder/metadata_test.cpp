// Owners, ACLs and extended attributes on the real disk, as a hostile member might send them.
#include <unistd.h>

#include <thread>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/disk/acl.h"
#include "tests/unit/needs.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::metadata_cases {
namespace {

using Tag = AclEntry::Tag;

Content with(Content content, const Metadata& metadata) {
  content.metadata = encode_metadata(metadata);
  return content;
}

class MetadataTest : public ::testing::Test, public Bench {
 protected:
  MetadataTest() : Bench(Disk::real) { folder->configure({}); }
  void SetUp() override {
    SKIP_UNLESS(::geteuid() == 0, "root");
    ASSERT_TRUE(world->fs().set_owner("", 33, 33));
  }
  FileStat apply(const std::string& path, std::uint32_t mode, const Metadata& metadata,
                 const DiskState& expect = {}) {
    const auto result =
        folder->apply({path, with(file("x", mode), metadata), expect, SharedBytes("x")});
    EXPECT_EQ(result.outcome, ApplyResult::Outcome::applied) << result.problem;
    return *world->fs().stat(path);
  }
  Xattrs xattrs(const std::string& path) {
    return *(*world->fs().open(path))->extended_attributes();
  }
};

TEST_F(MetadataTest, AMemberCannotMakeAPrivilegedProgram) {
  const Metadata sent{.user = "root",
                      .xattrs = {{"security.capability", "x"}, {kAclXattr, "x"}, {"user.a", "1"}}};
  EXPECT_EQ(metadata_of(with({}, sent)).xattrs, (Xattrs{{"user.a", "1"}}));
  EXPECT_EQ(apply("a", 06755, sent).mode, 0755u);
  EXPECT_EQ(xattrs("a"), (Xattrs{{"user.a", "1"}}));
}

TEST_F(MetadataTest, AnInvalidOwnerFallsBackToTheDirectorysOwner) {
  int n = 0;
  for (const std::string& name : {Bytes("4294967295"), Bytes("4294967296"), Bytes("root\0x", 6)})
    EXPECT_EQ(apply(std::to_string(++n), 0600, {name, name}).uid, 33u) << name;
}

TEST_F(MetadataTest, ARefusedAclDoesNotTurnItsMaskIntoRights) {
  const Acl invalid{{Tag::owning_group, "", 0}, {Tag::owning_group, "", 4}};
  EXPECT_EQ(apply("a", 0660, {.acl = invalid}).mode, 0600u);
  EXPECT_EQ(mode_without_acl(0644, {{Tag::user, "banned", 0}, {Tag::owning_group, "", 4}}), 0600u);
}

TEST_F(MetadataTest, ADefaultAclInStagingReachesNoFile) {
  const Bytes acl =
      encode_posix_acl(with_mode_entries({{Tag::user, "7", 7}, {Tag::owning_group, "", 0}}, 0770));
  const auto items = world->fs().list(".syncline/staging");
  for (const DirectoryItem& item : *items)
    ASSERT_TRUE((*world->fs().open(".syncline/staging/" + item.name))
                    ->set_extended_attribute(kDefaultAclXattr, acl));
  EXPECT_EQ(apply("d/a", 0640, {}).mode, 0640u);
  EXPECT_EQ(xattrs("d/a"), Xattrs{});
  EXPECT_EQ(xattrs("d"), Xattrs{});
}

TEST_F(MetadataTest, NoOwnerIsChangedThroughAHardLink) {
  world->write("passwd", "x");
  world->link("passwd", "a");
  EXPECT_EQ(apply("a", 0644, {"33", "33"}, known("a")).uid, 33u);
  EXPECT_EQ(world->fs().stat("passwd")->uid, 0u);
}

TEST_F(MetadataTest, ASwappedDirectoryKeepsItsOwner) {
  const DiskState made = put("d", with(directory(), {"33", "33"})).disk;
  ASSERT_TRUE(world->fs().rename_new("d", "aside"));
  world->make_directory("d");
  EXPECT_EQ(put("d", with(directory(), {"34", "34"}), made).outcome, ApplyResult::Outcome::changed);
  EXPECT_EQ(world->fs().stat("d")->uid, 0u);
}

TEST_F(MetadataTest, TooLargeAttributesAreReportedAndStay) {
  world->write("a", "x");
  const auto file = *world->fs().open("a");
  ASSERT_TRUE(file->set_owner(33, 33));
  ASSERT_TRUE(file->set_extended_attribute("user.a", Bytes(limits::metadata_bytes, 'v')));
  const Observation seen = folder->observe("a", {});
  EXPECT_EQ(seen.state, Observation::State::present);
  EXPECT_NE(seen.problem, "");
  apply("a", 0600, metadata_of(seen.disk.content), known("a"));
  EXPECT_EQ(xattrs("a").size(), 1u);
}

Bytes acl_for_user_7() {
  return encode_posix_acl(
      with_mode_entries({{Tag::user, "7", 6}, {Tag::owning_group, "", 0}}, 0660));
}

TEST_F(MetadataTest, WithAclsOffTheMaskIsNotPublished) {
  folder->configure(kOnlyModesAndTimes);
  world->write("a", "x");
  ASSERT_TRUE((*world->fs().open("a"))->set_extended_attribute(kAclXattr, acl_for_user_7()));
  EXPECT_EQ(known("a").content.mode, 0600u);
}

TEST_F(MetadataTest, AnAclMissingFromAnOlderIndexIsFoundAndNotRemoved) {
  world->make_directory("d");
  ASSERT_TRUE((*world->fs().open("d"))->set_extended_attribute(kDefaultAclXattr, acl_for_user_7()));
  DiskState old = known("d");
  old.local.reset();
  old.content.metadata.clear();
  EXPECT_FALSE(metadata_of(folder->observe("d", old).disk.content).default_acl.empty());
  EXPECT_EQ(put("d", directory(0751), old).outcome, ApplyResult::Outcome::applied);
  EXPECT_EQ(xattrs("d").size(), 1u);
}

TEST_F(MetadataTest, SwappingNamesPutsNoAclOnRootsDirectory) {
  FileSystem& fs = world->fs();
  world->make_directory("secret");
  world->make_directory("decoy");
  ASSERT_TRUE(fs.set_owner("decoy", 33, 33));
  ASSERT_TRUE((*fs.open("decoy"))->set_extended_attribute(kAclXattr, acl_for_user_7()));
  const std::jthread attacker([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) (void)fs.exchange("secret", "decoy");
  });
  for (int round = 0; round < 20'000; ++round) {
    const Metadata seen = metadata_of(folder->observe("secret", {}).disk.content);
    ASSERT_TRUE(seen.user != "root" || seen.acl.empty()) << round;
  }
}

TEST(MetadataCodec, ARecordKeepsItsOtherExtensions) {
  const Metadata metadata{
      "u", "g", true, {{Tag::user, "v", 6}}, {{Tag::other, "", 1}}, {{"user.a", ""}}};
  for (const char* others : {"", "\1\1s", "\1\1s\3\1n", "\7malformed"}) {
    const Record record{.folder = 1,
                        .path = "a",
                        .content = with(directory(), metadata),
                        .dot = {{}, 1},
                        .extensions = others};
    Writer w;
    write(w, record), write(w, record.content);
    Reader r(w.data());
    EXPECT_EQ(read_record(r), record);
    EXPECT_EQ(metadata_of(read_content(r)), metadata);
  }
}

}  // namespace
}  // namespace syncline::testing::metadata_cases
