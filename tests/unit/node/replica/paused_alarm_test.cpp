// A node that cannot apply changes still tells renames from deletions.
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

struct PausedAlarmTest : HistoryTest {
  PausedAlarmTest() { start({.mass_change_files = 4}); }

  void pause() { farm.feed(1, FolderStopped{1, "by an administrator", true}); }
  void write_all(const std::string& prefix) {
    for (const char letter : kLetters) write(prefix + letter, letter);
  }
  void remove_all(const std::string& prefix) {
    for (const char letter : kLetters) remove(prefix + letter);
  }
  void rename_all(const std::string& from, const std::string& to) {
    write_all(to);
    remove_all(from);
  }

  static constexpr std::string_view kLetters = "abcdef";
};

TEST_F(PausedAlarmTest, ARenamedImportRaisesNoAlarmUntilItIsDeleted) {
  pause();
  write_all("p");
  rename_all("p", "q");
  pass(kHourMs);
  rename_all("q", "r");
  EXPECT_TRUE(summary().alarms.empty());
  remove_all("r");
  EXPECT_EQ(summary().alarms.size(), 1u);
}

TEST_F(PausedAlarmTest, ADeletedImportRaisesAnAlarm) {
  pause();
  write_all("p");
  remove_all("p");
  EXPECT_EQ(summary().alarms.size(), 1u);
}

TEST_F(PausedAlarmTest, FilesMayReturnToTheNamesThatTheDiskStillHas) {
  write_all("p");
  pause();
  rename_all("p", "q");
  rename_all("q", "p");
  EXPECT_TRUE(summary().alarms.empty());
}

}  // namespace
}  // namespace syncline::history_cases
