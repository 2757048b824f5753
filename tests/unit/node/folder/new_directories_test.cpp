// Work below a new directory waits until that exists.
#include "node/folder/new_directories.h"

#include <gtest/gtest.h>

namespace syncline::testing::new_directories_cases {
namespace {

TEST(NewDirectories, WhatIsBelowOneWaitsForIt) {
  NewDirectories directories;
  directories.begin({1, "a"});
  directories.begin({1, "a/b"});
  EXPECT_EQ(directories.strand_above({1, "a/b/c/f"}), "a");
  EXPECT_FALSE(directories.strand_above({1, "ab"}));
  EXPECT_FALSE(directories.strand_above({2, "a/f"})) << "another folder";
  directories.end({1, "a"});
  EXPECT_EQ(directories.strand_above({1, "a/b/f"}), "a") << "its own comes there";
  EXPECT_FALSE(directories.strand_above({1, "a/f"}));
  directories.end({1, "a/b"});
  EXPECT_FALSE(directories.strand_above({1, "a/b/f"}));
}

}  // namespace
}  // namespace syncline::testing::new_directories_cases
