#include "node/folder/own_changes.h"

#include <gtest/gtest.h>

namespace syncline::own_changes_cases {
namespace {

Look look_at(const std::string& path, bool force = false) {
  Look look;
  look.path = path;
  look.force = force;
  return look;
}

TEST(OwnChangesTest, OthersPathsAreNobodysBusiness) {
  OwnChanges own;
  own.begin("a");
  EXPECT_FALSE(own.puts_off(look_at("b")));
  EXPECT_FALSE(own.take_recent("b"));
}

TEST(OwnChangesTest, ALookDuringAnApplyComesAtItsEnd) {
  OwnChanges own;
  own.begin("a");
  EXPECT_TRUE(own.puts_off(look_at("a", true)));
  EXPECT_TRUE(own.puts_off(look_at("a")));
  const auto look = own.end("a");
  ASSERT_TRUE(look);
  EXPECT_EQ(look->path, "a");
  EXPECT_TRUE(look->force) << "a file that was closed after writing is read whatever came later";
  EXPECT_FALSE(own.puts_off(look_at("a")));
}

TEST(OwnChangesTest, WhatIsSaidOfARenamedDirectoryIsPassedOverOnce) {
  OwnChanges own;
  own.begin_rename("a", "b");
  EXPECT_FALSE(own.end_rename("b", "a")) << "an application's";
  EXPECT_TRUE(own.end_rename("a", "b"));
  EXPECT_FALSE(own.end_rename("a", "b")) << "an application's";
}

TEST(OwnChangesTest, OfTwoAppliesTheSecondEnds) {
  OwnChanges own;
  own.begin("a");
  own.begin("a");
  EXPECT_TRUE(own.puts_off(look_at("a")));
  EXPECT_FALSE(own.end("a"));
  EXPECT_TRUE(own.end("a"));
}

TEST(OwnChangesTest, WhatWasChangedIsRememberedForOneLook) {
  OwnChanges own;
  own.begin("a");
  EXPECT_FALSE(own.end("a"));
  EXPECT_TRUE(own.take_recent("a"));
  EXPECT_FALSE(own.take_recent("a"));
}

TEST(OwnChangesTest, WhatIsUnderWayBelowADirectoryIsKnown) {
  OwnChanges own;
  for (const char* path : {"a", "a/b/c", "ab"}) own.begin(path);
  EXPECT_EQ(own.below("a"), std::vector<std::string>{"a/b/c"});
  EXPECT_FALSE(own.end("a/b/c"));
  EXPECT_TRUE(own.below("a").empty());
}

}  // namespace
}  // namespace syncline::own_changes_cases
