#include "cli/status/status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/exit_status.h"
#include "cli/status/status_check.h"
#include "cli/system.h"

namespace syncline::status_cases {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

// web1 and web2 are ready, and sync two folders.
class StatusTest : public ::testing::Test {
 protected:
  StatusTest() {
    status_.node = "web1";
    status_.ready = true;
    status_.state = NodeState::ready;
    for (const char* name : {"uploads", "media"}) status_.folders.emplace_back().name = name;
    PeerStatus& web2 = status_.peers.emplace_back();
    web2.name = "web2";
    web2.state = "ready";
    web2.linked = web2.ready = true;
  }

  PeerStatus& peer() { return status_.peers.front(); }
  int verdict() const { return judge_status(status_).exit_status; }

  void add_own(const ProblemStatus& problem) {
    status_.problems.push_back(problem);
    ++status_.totals.problems;
  }
  void add_to_peer(const ProblemStatus& problem) {
    peer().problems.push_back(problem);
    ++peer().problem_count;
  }

  StatusReply status_;
};

TEST_F(StatusTest, AScanHasAnEstimateOnceItsTotalIsKnown) {
  EXPECT_THAT(render_status(status_, false), Not(HasSubstr(" read at ")));
  ScanStatus& scan = status_.folders.front().scan;
  scan = {.read_bytes = 100 << 20, .rate_bytes_s = 10 << 20};
  EXPECT_THAT(render_status(status_, false), HasSubstr("uploads: 100 MiB read at 10 MiB/s\n"));
  scan.total_bytes = 895 << 20;
  EXPECT_EQ(render_scan(scan), "100 MiB of 895 MiB read at 10 MiB/s, about 1m 20s left");
}

TEST_F(StatusTest, TheBacklogIsUnknownWhileAnyServerIsStalled) {
  const ProblemStatus stall{"media", "a.jpg", "stalled", {}, ProblemKind::stalled};
  peer().behind.emplace();
  EXPECT_THAT(summary_of(status_), HasSubstr("nothing behind"));
  add_to_peer(stall);
  EXPECT_THAT(summary_of(status_), HasSubstr("? behind"));
  peer().problems.clear();
  add_own(stall);
  EXPECT_THAT(summary_of(status_), HasSubstr("? behind"));
}

TEST_F(StatusTest, AProblemOfTwoServersIsPrintedOnce) {
  const ProblemStatus full{"media", "a.jpg", "no space", {}, ProblemKind::disk_full};
  add_own(full);
  add_to_peer(full);
  EXPECT_THAT(render_status(status_, false),
              EndsWith("\n\n! on web1, web2: media: a.jpg: no space\n"));
}

TEST_F(StatusTest, TheReasonOfAStoppedFolderIsPrintedOnce) {
  status_.state = NodeState::stopped;
  status_.reason = "stopped: no marker";
  status_.folders[0].state = FolderState::stopped;
  status_.folders[0].reason = "no marker";
  add_own({"uploads", "", "no marker", {}, ProblemKind::folder_stopped});
  const std::string text = render_status(status_, false);
  EXPECT_THAT(text, HasSubstr("! on web1: uploads: no marker\n"));
  EXPECT_EQ(text.find("no marker"), text.rfind("no marker")) << text;
}

TEST_F(StatusTest, AColumnAppearsOnlyIfItHasANonZeroValue) {
  EXPECT_THAT(render_status(status_, false), Not(HasSubstr("pending")));
  status_.folders[1].pending = 3;
  EXPECT_THAT(render_status(status_, false), HasSubstr("size  pending  path\n"));
}

TEST_F(StatusTest, OnlyARecentConflictIsAWarning) {
  status_.totals.conflicts = 2;
  status_.totals.old_conflicts = 1;
  EXPECT_EQ(verdict(), kCheckWarning);
  status_.totals.old_conflicts = 2;
  EXPECT_EQ(verdict(), kCheckOk);
  EXPECT_THAT(judge_status(status_).line, EndsWith(", 2 conflicts\n"));
}

TEST_F(StatusTest, OnlyProblemsOfTheLocalServerAreCritical) {
  EXPECT_EQ(verdict(), kCheckOk);
  status_.totals.conflicts = 1;
  EXPECT_EQ(verdict(), kCheckWarning);
  status_.totals.conflicts = 0;
  const ProblemStatus damaged{"media", "a|b=1", "damaged", {}, ProblemKind::damaged_file};
  add_to_peer(damaged);
  EXPECT_EQ(verdict(), kCheckWarning);
  add_own(damaged);
  EXPECT_EQ(verdict(), kCheckCritical);
  EXPECT_THAT(judge_status(status_).line, EndsWith("; on web1: media: a?b=1: damaged\n"));
  EXPECT_EQ(judge_status(only_folder(status_, "uploads")).exit_status, kCheckOk);
}

TEST_F(StatusTest, MissingPermissionIsUnknownAndATimeoutIsCritical) {
  EXPECT_EQ(judge_status(no_permission("use sudo")).exit_status, kCheckUnknown);
  EXPECT_EQ(judge_status(fail(Error::Code::timed_out, "silent")).exit_status, kCheckCritical);
}

}  // namespace
}  // namespace syncline::status_cases
