#include "node/check/probes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sodium.h>

#include <filesystem>
#include <fstream>

namespace syncline {
namespace {

TEST(Probes, RemoveTheirOwnEntriesAndNoOthers) {
  ASSERT_GE(sodium_init(), 0);
  std::string root = (std::filesystem::temp_directory_path() / "syncline-probes-XXXXXX").string();
  root = ::mkdtemp(root.data());
  std::filesystem::create_directories(root + "/.syncline/backups");
  std::ofstream(root + "/.syncline/backups/dump.sql") << "secret";
  std::ofstream(root + "/link") << "has the name of an experiment's entry";
  EXPECT_FALSE(run_probes(*open_file_system(root).value(), root).empty());
  std::vector<std::string> left;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root))
    left.push_back(entry.path().filename());
  EXPECT_THAT(left, ::testing::UnorderedElementsAre(".syncline", "backups", "dump.sql", "link"));
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace syncline
