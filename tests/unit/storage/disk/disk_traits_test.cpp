#include "storage/disk/disk_traits.h"

#include <gtest/gtest.h>

#include "tests/memory_disk/file_system_memory.h"

namespace syncline::disk_traits_cases {
namespace {

TEST(DiskTraits, RefusesNamesThatWindowsDoesNotSupport) {
  const Content file{.kind = Kind::file};
  for (const char* path : {"a:b", "a\\b", "what?", "tab\t", "dot.", "space /a", "CON",
                           "d/nul.tar.gz", "Com1 .txt", "lpt²", "latin\xe4"})
    EXPECT_NE(kWindowsDisk.refusal(path, file), "") << path;
  for (const char* path : {".", ".htaccess", "console", "com10", "a.nul", " ä b/c", "com"})
    EXPECT_EQ(kWindowsDisk.refusal(path, file), "") << path;
  EXPECT_EQ(kWindowsDisk.refusal("a:b", {}), "") << "a tombstone";
  EXPECT_EQ(DiskTraits{}.refusal("a:b", file), "");
}

TEST(DiskTraits, SafeSymlinksStayInTheFolder) {
  const auto is_safe = [traits = DiskTraits{}.with({.safe_links = true})](const char* target) {
    return traits.refusal("d/link", {.kind = Kind::symlink, .target = target}).empty();
  };
  for (const char* target : {"a", ".", "..", ".//../e/a", "..a"})
    EXPECT_TRUE(is_safe(target)) << target;
  for (const char* target : {"/etc", "../..", "link-to-root/..", "../.syncline/folder"})
    EXPECT_FALSE(is_safe(target)) << target;
}

TEST(DiskTraits, ASymlinkToTheMarkerIsRefused) {
  EXPECT_NE(DiskTraits{}.refusal("d/a", {.kind = Kind::symlink, .target = "../.syncline/folder"}),
            "");
}

TEST(DiskTraits, TimesAreRoundedDown) {
  EXPECT_EQ(kWindowsDisk.rounded(1789), 1700);
  EXPECT_EQ(kWindowsDisk.rounded(-1), -100);
  EXPECT_EQ(kWindowsDisk.rounded(INT64_MIN), INT64_MIN);
}

TEST(DiskTraits, ThePrivateDirectoryIsReservedInEverySpelling) {
  for (const char* path : {".SYNCLINE", "a/.SyncLine/folder", ".syncline. "})
    EXPECT_TRUE(is_own_path(path)) << path;
  for (const char* path : {".synclineignore", "a.syncline", ".syncline.old", ".sync"})
    EXPECT_FALSE(is_own_path(path)) << path;
}

TEST(WindowsInMemory, NamesIgnoreCaseButAreExact) {
  MemoryFileSystem disk([] { return 0; });
  disk.as_windows().app_write("A", "kept");
  disk.app_write("b", "other");
  EXPECT_EQ(disk.remove_file("a").error().code, Error::Code::not_found);
  EXPECT_EQ(disk.replace("b", "a").error().code, Error::Code::unsupported);
  EXPECT_EQ(disk.check_spelling("a/below").error().code, Error::Code::unsupported);
  EXPECT_EQ(disk.app_read("A"), "kept");
}

TEST(WindowsInMemory, AnOpenFileKeepsItsNameAndItsDirectory) {
  MemoryFileSystem disk([] { return 0; });
  disk.as_windows().app_make_directory("d");
  disk.app_write("d/a", "old");
  disk.app_write("new", "new");
  auto lock = disk.app_lock("d/a");
  EXPECT_EQ(disk.replace("new", "d/a").error().code, Error::Code::busy);
  lock.reset();
  const auto shared = disk.open("d/a");
  EXPECT_EQ(disk.rename_new("d", "e").error().code, Error::Code::busy);
  EXPECT_TRUE(disk.replace("new", "d/a"));
}

}  // namespace
}  // namespace syncline::disk_traits_cases
