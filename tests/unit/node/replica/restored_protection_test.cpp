// A returning file gets its protection first.
#include "storage/folder/names.h"
#include "tests/unit/node/replica/kept_rule_fixture.h"

namespace syncline::testing::kept_rule_cases {
namespace {

class RestoredProtectionTest : public KeptRuleTest {
 protected:
  static HistoryOrder undelete(const std::string& path, const std::string& pattern = "") {
    return {.what = What::undelete, .path = path, .targets = {{path, pattern}}};
  }
  std::uint64_t mark() {
    settle(20);
    const std::uint64_t now_ms = farm_.now().wall_ms;
    settle(20);
    return now_ms;
  }
};

TEST_F(RestoredProtectionTest, ARuleComesBackBeforeTheFile) {
  disk(0).app_chmod("d", 0750);
  farm_.observe(0, "d");
  remove_tree(0);
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  const HistoryView plan = run(1, order);
  EXPECT_EQ(plan.returning_rules.at(0).path, "d/.htaccess");
  EXPECT_TRUE(plan.exposures.empty());
  EXPECT_EQ(run(1, undelete("d/old.pdf")).restored, plan.restored);
  expect_everywhere("d/old.pdf", "old");
  EXPECT_EQ(disk(2).app_stat("d")->mode, 0750u);
}

TEST_F(RestoredProtectionTest, ARuleThatWentLongBeforeTheFileStaysDeleted) {
  is_private_ = false;
  remove(0, "d/.htaccess");
  mark();
  remove_tree(0);
  EXPECT_TRUE(run(1, undelete("d/old.pdf")).returning_rules.empty());
  expect_everywhere("d/.htaccess", kNothing);
}

TEST_F(RestoredProtectionTest, AWiderDirectoryIsReported) {
  disk(0).app_chmod("d", 0700);
  farm_.observe(0, "d");
  remove_tree(0);
  make_directory(0, "d");
  const HistoryView done = run(1, undelete("d/old.pdf"));
  EXPECT_EQ(done.exposures.at(0).what, "has mode 755 now, but had mode 700");
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(RestoredProtectionTest, ANewRuleWithOtherContentsIsReported) {
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  const std::uint64_t before = mark();
  remove_tree(0);
  make_directory(0, "d");
  upload(0, "d/.htaccess", "deny");
  EXPECT_TRUE(run(1, order).exposures.empty());
  upload(0, "d/.htaccess", "no listings");
  EXPECT_EQ(run(1, order).exposures.at(0).path, "d/.htaccess");
  EXPECT_TRUE(run(1, {.what = What::rewind, .path = "d", .at_ms = before}).exposures.empty());
  expect_everywhere("d/.htaccess", "deny");
}

TEST_F(RestoredProtectionTest, ALaterEditOfTheRuleIsNotReported) {
  remove(0, "d/old.pdf");
  mark();
  upload(0, "d/.htaccess", "deny, and no listings");
  EXPECT_TRUE(run(1, undelete("d/old.pdf")).exposures.empty());
  expect_everywhere("d/old.pdf", "old");
}

TEST_F(RestoredProtectionTest, AnExposureThatThePlanDidNotHaveStopsTheRestore) {
  disk(0).app_chmod("d", 0700);
  farm_.observe(0, "d");
  upload(0, "a.jpg", "public");
  remove(0, "a.jpg");
  remove_tree(0);
  make_directory(0, "d");
  HistoryOrder order{.what = What::undelete, .targets = {{"a.jpg"}, {"d/old.pdf"}}};
  order.stops_at_exposure = true;
  EXPECT_GT(run(1, order).failed, 0u);
  expect_everywhere("a.jpg", "public");
  expect_everywhere("d/old.pdf", kNothing);
}

TEST_F(RestoredProtectionTest, NoFileReturnsIntoADirectoryThatHasGoneSinceThePlan) {
  remove(0, "d/old.pdf");
  mark();
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  order.began = run(1, order).began;
  remove_tree(0);
  order.dry_run = false;
  EXPECT_GT(run(1, order).failed, 0u);
  expect_no_directory();
}

TEST_F(RestoredProtectionTest, ARuleWithoutContentsIsReported) {
  remove_tree(0);
  const std::string rule = folder_names::past(HashKey(Key32{}).hash("deny"));
  for (std::size_t n = 1; n < 3; ++n) {
    farm_.machines[n].folder->settle_retired(true);
    disk(n).app_remove(rule);
  }
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_EQ(run(1, order).exposures.at(0).path, "d/.htaccess");
}

TEST_F(RestoredProtectionTest, ACopyOutsideTheDirectoryIsReported) {
  HistoryOrder order{.what = What::rewind, .path = "d/old.pdf", .at_ms = mark(), .as = "d/copy"};
  EXPECT_TRUE(run(1, order).exposures.empty());
  order.as = "copy";
  EXPECT_EQ(run(1, order).exposures.at(0).path, "d/.htaccess");
}

TEST_F(RestoredProtectionTest, OnlyTheSameRuleProtectsACopy) {
  make_directory(0, "other");
  upload(0, "other/.htaccess", "no listings");
  HistoryOrder order{.what = What::rewind, .path = "d/old.pdf", .at_ms = mark(), .as = "other/a"};
  order.dry_run = true;
  EXPECT_EQ(run(1, order).exposures.size(), 1u);
  upload(0, "other/.htaccess", "deny");
  EXPECT_TRUE(run(1, order).exposures.empty());
}

TEST_F(RestoredProtectionTest, ADeliberateDeletionIsNamedInTheRootAndInADeletedDirectory) {
  is_private_ = false;
  upload(0, ".htaccess", "redirect");
  upload(0, "a.jpg", "picture");
  mark();
  for (const char* path : {"a.jpg", "d/old.pdf"}) remove(0, path);
  mark();
  remove(0, ".htaccess");
  settle();
  HistoryOrder order = undelete("a.jpg");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
  upload(0, ".htaccess", "redirect");
  remove(0, "d/.htaccess");
  mark();
  remove(0, "d");
  settle();
  order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
}

TEST_F(RestoredProtectionTest, ARuleThatWasDeletedJustBeforeTheFileNeedsConsent) {
  is_private_ = false;
  mark();
  remove(0, "d/.htaccess");
  settle(5);
  remove(0, "d/old.pdf");
  settle();
  HistoryOrder order = undelete("d/old.pdf");
  order.dry_run = true;
  EXPECT_TRUE(run(1, order).undoes_rule_deletion);
}

TEST_F(RestoredProtectionTest, APatternRestoresAFileThatWasRenamedAndThenDestroyed) {
  upload(0, "public.pdf", "public");
  mark();
  for (const std::string path : {"public.pdf", "d/old.pdf"}) {
    disk(0).app_rename(path, path + ".locked");
    for (const std::string& name : {path + ".locked", path}) farm_.observe(0, name);
  }
  settle(5);
  upload(0, "d/old.pdf.locked", "encrypted");
  remove(0, "public.pdf.locked");
  settle();
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 0u);
  expect_everywhere("public.pdf", "public");
  expect_everywhere("d/old.pdf", "old");
}

TEST_F(RestoredProtectionTest, NeitherARenamedRuleNorAPrivateCopyMakesAPatternSkipAFile) {
  is_private_ = false;
  make_directory(0, "backup", 0700);
  upload(0, "backup/copy", "old");
  mark();
  disk(0).app_rename("d", "locked");
  for (const char* path : {"locked", "locked/.htaccess", "locked/old.pdf"}) farm_.observe(0, path);
  farm_.observe(0, "d");
  settle(5);
  upload(0, "locked/old.pdf", "encrypted");
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 0u);
  expect_everywhere("d/old.pdf", "old");
}

TEST_F(RestoredProtectionTest, ANodeThatHasMissedAMoveIntoAPrivateDirectorySkipsTheFileToo) {
  upload(0, "moved.pdf", "moved");
  mark();
  cut_off(2);
  for (const auto& [from, to] : {std::pair{"moved.pdf", "draft"}, {"draft", "d/moved.pdf"}}) {
    disk(0).app_rename(from, to);
    for (const char* path : {to, from}) farm_.observe(0, path);
    mark();
  }
  upload(0, "d/moved.pdf", "edited");
  connect(2);
  EXPECT_EQ(run(2, undelete("", "*.pdf")).renamed, 1u);
  expect_everywhere("moved.pdf", kNothing);
}

TEST_F(RestoredProtectionTest, APatternThatMatchesOnlyRenamedFilesSaysSo) {
  upload(0, "moved.pdf", "moved");
  mark();
  disk(0).app_rename("moved.pdf", "d/moved.pdf");
  for (const char* path : {"d/moved.pdf", "moved.pdf"}) farm_.observe(0, path);
  settle();
  EXPECT_TRUE(run(1, undelete("", "*.pdf")).targets.at(0).miss.contains("renamed"));
}

TEST_F(RestoredProtectionTest, ARewindRemovesANewRuleOnlyWithAllItsFiles) {
  make_directory(0, "open");
  upload(0, "open/a", "stays");
  const std::uint64_t before = mark();
  upload(0, "open/.htaccess", "deny");
  make_directory(0, "new");
  upload(0, "new/.htaccess", "deny");
  upload(0, "new/a", "goes");
  const HistoryView done = run(1, {.what = What::rewind, .at_ms = before, .remove_new = true});
  EXPECT_EQ(done.kept_rules, std::vector<std::string>{"open/.htaccess"});
  expect_everywhere("open/.htaccess", "deny");
  EXPECT_FALSE(disk(0).app_stat("new"));
  run(1, {.what = What::rewind, .path = "open/.htaccess", .at_ms = before, .remove_new = true});
  expect_everywhere("open/.htaccess", kNothing);
}

TEST_F(RestoredProtectionTest, APatternSkipsAFileThatWasOnlyRenamed) {
  for (const char* path : {"moved.pdf", "deleted.pdf"}) upload(0, path, path);
  mark();
  disk(0).app_rename("moved.pdf", "d/moved.pdf");
  for (const char* path : {"d/moved.pdf", "moved.pdf"}) farm_.observe(0, path);
  remove(0, "deleted.pdf");
  mark();
  remove(0, "d/moved.pdf");
  settle();
  EXPECT_EQ(run(1, undelete("", "*.pdf")).renamed, 1u);
  expect_everywhere("deleted.pdf", "deleted.pdf");
  expect_everywhere("d/moved.pdf", "moved.pdf");
  expect_everywhere("moved.pdf", kNothing);
}

}  // namespace
}  // namespace syncline::testing::kept_rule_cases
