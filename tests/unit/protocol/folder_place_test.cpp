#include "protocol/folder_place.h"

#include <gtest/gtest.h>

#include "protocol/control/report.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

TEST(FolderPlace, AReportCarriesAsManyAsFitAndMarksTheCut) {
  Report report;
  report.declined.assign(limits::folders, 7);
  report.send_only.assign(limits::folders, 8);
  report.problems.assign(PeerStatus::kMaxProblems,
                         {"", "", "", {}, ProblemKind::repeated_conflicts});
  report.places = places_that_fit(
      std::vector<FolderPlace>(limits::folders, {"media", '/' + std::string(200, 'a')}));
  EXPECT_LT(report.places.size(), limits::folders);
  EXPECT_EQ(report.places.back(), FolderPlace{});
  EXPECT_EQ(decode_report(encode_report(report)), report);
}

TEST(FolderPlace, AShortListIsNotCut) {
  const std::vector<FolderPlace> places(20, {"media", "/var/www/example.com/media"});
  EXPECT_EQ(places_that_fit(places), places);
}

TEST(FolderPlace, ADamagedListIsEmpty) {
  Bytes bytes = encode_folder_places({{"media", "/srv/media"}});
  bytes.pop_back();
  EXPECT_TRUE(decode_folder_places(bytes).empty());
}

TEST(FolderPlace, APathThatIsNoPlainWordBecomesAPlaceholder) {
  for (const char* path : {"", "relative", "--yes", "/srv/$HOME", "/srv/a\nb", "/srv/it's"})
    EXPECT_EQ(folder_add_command({"media", path}), "syncline folder add PATH --name media");
}

TEST(FolderPlace, AdviceGetsTheNameOnce) {
  const std::string advice = with_folder_in_advice(
      "run `syncline folder resume --restored`, or: syncline folder resume", "a b");
  EXPECT_EQ(advice,
            "run `syncline folder resume 'a b' --restored`, or: syncline folder resume 'a b'");
  EXPECT_EQ(with_folder_in_advice(advice, "a b"), advice);
}

}  // namespace
}  // namespace syncline
