// SELinux labels on a real disk. Root can set them on a system that does not run SELinux.
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/xattr.h>

#include <filesystem>

#include "storage/folder/names.h"
#include "storage/posix/fd.h"
#include "tests/unit/needs.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::label_cases {
namespace {

using Outcome = ApplyResult::Outcome;
const std::string kReadOnly = "system_u:object_r:httpd_sys_content_t:s0";
const std::string kWritable = "system_u:object_r:httpd_sys_rw_content_t:s0";
const std::string kOwn = "system_u:object_r:etc_t:s0";

// The top of the folder is read-only, and uploads/ is writable.
class FolderLabels : public ::testing::Test, public Bench {
 protected:
  FolderLabels() : Bench(Disk::real) {}
  ~FolderLabels() override { folder.reset(); }
  void SetUp() override {
    SKIP_UNLESS(!std::filesystem::exists("/sys/fs/selinux/enforce") && set_label("", kReadOnly),
                "root, on a system without SELinux");
    world->make_directory("uploads");
    set_label("uploads", kWritable);
    fs_ = open_file_system(world->where()).value();
    restart();
  }
  void restart() {
    folder.reset();
    folder = Folder::open(*fs_, key, identity).value();
  }

  std::string at(const std::string& path) const { return world->where() + '/' + path; }
  bool set_label(const std::string& path, const std::string& label) const {
    return ::lsetxattr(at(path).c_str(), "security.selinux", label.data(), label.size(), 0) == 0;
  }
  std::string label(const std::string& path) const {
    char text[100];
    const ssize_t size = ::lgetxattr(at(path).c_str(), "security.selinux", text, sizeof text);
    return size > 0 ? std::string(text, static_cast<std::size_t>(size)) : "none";
  }
  bool set_immutable(const std::string& path, bool is_on) const {
    const posix::Fd fd(::open(at(path).c_str(), O_RDONLY | O_CLOEXEC));
    int flags = 0;
    if (::ioctl(fd.get(), FS_IOC_GETFLAGS, &flags) != 0) return false;
    flags = is_on ? flags | FS_IMMUTABLE_FL : flags & ~FS_IMMUTABLE_FL;
    return ::ioctl(fd.get(), FS_IOC_SETFLAGS, &flags) == 0;
  }

  DiskState write_own(const std::string& path) {
    world->write(path, "bytes");
    set_label(path, kOwn);
    return known(path);
  }
  Outcome move_file(const KnownFile& from, const std::string& to) {
    const ApplyRequest request{
        .path = to, .content = from.disk.content, .expect = {}, .source = MovedFile{from}};
    return folder->apply(request).outcome;
  }
  Outcome move_empty_directory(const std::string& from, const std::string& to) {
    const MovedDirectory moved{{from, known(from)}, std::make_shared<std::vector<KnownFile>>()};
    return folder->apply({.path = to, .content = directory(), .expect = {}, .source = moved})
        .outcome;
  }

  std::unique_ptr<FileSystem> fs_;
};

TEST_F(FolderLabels, EveryKindOfNewEntryGetsTheLabelOfItsDirectory) {
  for (const std::string in : {"", "uploads/"}) {
    put(in + "file", "bytes");
    put(in + "directory", directory());
    put(in + "link", symlink("nowhere"));
    put(in + "made/too/file", "bytes");
    for (const char* name : {"file", "directory", "link", "made", "made/too", "made/too/file"})
      EXPECT_EQ(label(in + name), in.empty() ? kReadOnly : kWritable) << in << name;
  }
}

TEST_F(FolderLabels, ANewVersionGetsTheLabelThatItsDirectoryHasByThen) {
  put("uploads/file", "first");
  set_label("uploads", kOwn);
  ASSERT_EQ(put("uploads/file", "second", known("uploads/file")).outcome, Outcome::applied);
  EXPECT_EQ(label("uploads/file"), kOwn);
}

TEST_F(FolderLabels, ARenamedFileGetsTheLabelOfItsNewDirectory) {
  ASSERT_EQ(move_file({"old", write_own("old")}, "uploads/new"), Outcome::applied);
  EXPECT_EQ(label("uploads/new"), kWritable);
}

TEST_F(FolderLabels, ADirectoryMovesAsAWholeOnlyBetweenEqualLabels) {
  put("uploads/old", directory());
  EXPECT_EQ(move_empty_directory("uploads/old", "new"), Outcome::no_content);
  EXPECT_EQ(move_empty_directory("uploads/old", "uploads/new"), Outcome::applied);
  set_label("", "unconfined_u:object_r:httpd_sys_rw_content_t:s0");
  EXPECT_EQ(move_empty_directory("uploads/new", "new"), Outcome::applied);
}

TEST_F(FolderLabels, AFileWhoseRenameFailsGoesBackWithItsLabel) {
  const DiskState old = write_own("old");
  SKIP_UNLESS(set_immutable("uploads", true), "a disk with immutable directories");
  EXPECT_NE(move_file({"old", old}, "uploads/new"), Outcome::applied);
  set_immutable("uploads", false);
  EXPECT_EQ(label("old"), kOwn);
}

TEST_F(FolderLabels, AFileThatIsPutBackKeepsItsLabel) {
  // The application has changed the file, and only its hash shows that, after the exchange.
  ApplyRequest request{.path = "file", .content = symlink("new"), .expect = write_own("file")};
  request.expect.content.hash = key.hash("other");
  request.expect.fingerprint.make_racy();
  request.yields = true;
  EXPECT_EQ(folder->apply(request).outcome, Outcome::changed);
  EXPECT_EQ(label("file"), kOwn);
}

TEST_F(FolderLabels, ADirectoryThatIsPutBackAfterACrashKeepsItsLabel) {
  folder_names::Swap swap;
  swap.path = "uploads/directory";
  const std::string left = folder_names::swap(swap);
  world->make_directory(left);
  world->write(left + "/file", "bytes");
  set_label(left, kOwn);
  restart();
  folder->clean_staging([](const Hash128&) { return false; });
  EXPECT_EQ(label(swap.path), kOwn);
}

TEST_F(FolderLabels, AFileWhoseRenameIsUndoneAfterAPowerLossLosesTheNewLabel) {
  folder_names::Swap swap;
  swap.path = "index.php";
  swap.new_inode = write_own(swap.path).fingerprint.inode;
  swap.undoable = true;
  set_label(swap.path, kWritable);
  std::filesystem::rename(at(swap.path), at(folder_names::swap(swap)));
  restart();
  EXPECT_EQ(folder->undo_forgotten([&](const std::string&) { return swap.new_inode; }), 1u);
  EXPECT_EQ(label(swap.path), kReadOnly);
}

TEST_F(FolderLabels, TheTargetOfASymlinkKeepsItsLabel) {
  write_own("prize");
  ASSERT_EQ(put("uploads/link", symlink(at("prize"))).outcome, Outcome::applied);
  EXPECT_EQ(label("uploads/link"), kWritable);
  EXPECT_EQ(label("prize"), kOwn);
}

TEST_F(FolderLabels, OnlyTheExpectedWorkingFileWithOneNameIsRelabelled) {
  const std::uint64_t inode = write_own("prize").fingerprint.inode;
  fs_->relabel("prize", inode, kWritable);
  EXPECT_EQ(label("prize"), kOwn);
  world->link("prize", ".syncline/staging/planted");
  fs_->relabel(".syncline/staging/planted", inode, kWritable);
  EXPECT_EQ(label("prize"), kOwn);
  world->remove("prize");
  EXPECT_EQ(fs_->relabel(".syncline/staging/planted", inode + 1, kWritable), "");
  EXPECT_EQ(fs_->relabel(".syncline/staging/planted", inode, kWritable), kOwn);
}

}  // namespace
}  // namespace syncline::testing::label_cases
