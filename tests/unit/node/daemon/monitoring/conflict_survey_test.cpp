#include "node/daemon/monitoring/conflict_survey.h"

#include <gmock/gmock.h>

#include "storage/kv/kv.h"

namespace syncline::conflict_survey_cases {
namespace {

TEST(ConflictSurveyTest, ReadsOnePageInACallAndCountsAPathAcrossPages) {
  constexpr std::uint64_t kOldPaths = 4094, kLimit = 3, kMonthMs = 30 * 86'400'000ULL;
  const auto kv = make_memory_kv();
  const auto index = Index::open(*kv).value();
  std::uint64_t seq = 0;
  const auto add = [&](const std::string& path, std::uint64_t detected_ms) {
    Conflict conflict;
    conflict.loser.folder = 1;
    conflict.loser.path = path;
    conflict.loser.dot.seq = ++seq;
    conflict.dot.seq = ++seq;
    conflict.detected = Hlc::at_ms(detected_ms);
    index->put_conflict(conflict);
  };
  for (std::uint64_t n = 0; n < kOldPaths; ++n) add(std::to_string(n), 1);
  for (std::uint64_t n = 0; n <= kLimit; ++n) add("log", kMonthMs);
  for (std::uint64_t n = 0; n < 9 * (kLimit + 1); ++n) add("m" + std::to_string(n % 9), kMonthMs);
  ASSERT_TRUE(index->commit());

  ConflictSurvey survey;
  const Now now{1, kMonthMs};
  EXPECT_EQ(survey.findings(*index, 1, kLimit, now).old, 0U);
  const ConflictSurvey::Findings& found = survey.findings(*index, 1, kLimit, now);
  EXPECT_EQ(found.old, kOldPaths);
  EXPECT_THAT(found.repeated,
              ::testing::ElementsAre("log", "m0", "m1", "m2", "m3", "m4", "m5", "m6"));
  EXPECT_EQ(found.more_repeated, 2U);
}

TEST(ConflictSurvey, AFileThatMayBeAnUploadGetsNoAdviceToIgnoreIt) {
  using ::testing::HasSubstr;
  using ::testing::Not;
  const auto advice = [](const char* path) { return repeated_conflicts_text("up", "/up", path); };
  EXPECT_THAT(advice("debug.log.1"), HasSubstr("ignore add"));
  EXPECT_THAT(advice("cache/page.html"), HasSubstr("cache add"));
  EXPECT_THAT(advice("2027/image.jpg"), Not(HasSubstr(" add ")));
}

}  // namespace
}  // namespace syncline::conflict_survey_cases
