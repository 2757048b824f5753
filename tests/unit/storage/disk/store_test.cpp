#include <gtest/gtest.h>

#include <filesystem>

#include "storage/disk/file_system.h"

namespace syncline {
namespace {

TEST(Store, IsNamedAfterThePathByWhichTheFolderWasOpened) {
  std::string top = "/tmp/syncline-store-XXXXXX";
  top = std::filesystem::canonical(::mkdtemp(top.data()));
  std::filesystem::create_directories(top + "/a/uploads");
  const auto folder = open_file_system(top + "/a/uploads").value();
  std::filesystem::rename(top + "/a", top + "/b");
  EXPECT_TRUE(folder->open_store(top + "/no-home/work/1"));
  EXPECT_EQ(folder->store_path(), top + "/.syncline/work2-a-uploads");
  std::filesystem::remove_all(top);
}

}  // namespace
}  // namespace syncline
