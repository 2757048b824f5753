// What a local user without the token learns from the HTTP port.
#include "node/server/public_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syncline::public_view_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kSecret = "salary";

std::string shown(Result<ControlReply> answer) {
  return encode_reply(public_view(std::move(answer)));
}

TEST(PublicView, TheStatusHasNoPathInAnyField) {
  const ProblemStatus problem{"uploads", kSecret, kSecret, {}, ProblemKind::disk_full};
  StatusReply status;
  status.state = NodeState::stopped;
  status.reason = status.unhealthy = kSecret;
  status.problems = {problem};
  status.barriers.last_failure = status.barriers.last_delay = kSecret;
  status.transfers.push_back({"uploads", kSecret, 9, 1, 1, "web2"});
  for (const FolderState state : {FolderState::stopped, FolderState::paused})
    status.folders.emplace_back(FolderStatus{"uploads", kSecret, state, kSecret}).held = {
        {kSecret}};
  for (const char* state : {"stopped", "paused", "a later release's"}) {
    PeerStatus& peer = status.peers.emplace_back();
    peer.state = state;
    peer.reason = kSecret;
    peer.problems = {problem};
  }
  EXPECT_THAT(shown(status), Not(HasSubstr(kSecret)));
  EXPECT_THAT(shown(status), HasSubstr("disk_full"));
}

TEST(PublicView, AReasonThatCannotNameAFileStays) {
  ReadyReply ready;
  ready.state = NodeState::catching_up;
  ready.reason = "catching up with web2";
  EXPECT_THAT(shown(ready), HasSubstr(ready.reason));
}

TEST(PublicView, AStopThatEndsByItselfAdvisesNoCommand) {
  const auto text_for = [](const std::string& reason) {
    StatusReply status;
    status.problems = {{"uploads", "", reason, {}, ProblemKind::folder_stopped}};
    return std::get<StatusReply>(public_view(status).value()).problems.at(0).problem;
  };
  EXPECT_EQ(text_for(std::string(kNoSpaceForIndex) + "; " + kSecret), kNoSpaceForIndex);
  EXPECT_THAT(text_for(kSecret), HasSubstr("folder resume uploads"));
}

TEST(PublicView, AWaitKeepsOnlyTheFixedPartOfItsReasons) {
  WaitReply wait;
  wait.reasons = {"web2: cannot write the file (salary)", "this server is not ready: salary",
                  "salary"};
  EXPECT_THAT(shown(wait), Not(HasSubstr(kSecret)));
  EXPECT_THAT(shown(wait), HasSubstr("web2: cannot write the file"));
}

TEST(PublicView, AnErrorKeepsOnlyItsCode) {
  const auto answer = public_view(fail(Error::Code::not_found, kSecret));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Error::Code::not_found);
  EXPECT_THAT(answer.error().message, Not(HasSubstr(kSecret)));
}

TEST(PublicView, AnIgnoredPathIsToldFromOtherRefusals) {
  const std::string ignored =
      shown(fail(Error::Code::refused, "salary: is ignored by .synclineignore"));
  EXPECT_THAT(ignored, HasSubstr("is ignored by .synclineignore"));
  EXPECT_THAT(ignored, Not(HasSubstr(kSecret)));
  EXPECT_THAT(shown(fail(Error::Code::refused, "the folder is stopped")),
              Not(HasSubstr("ignored")));
}

TEST(PublicView, AnyOtherReplyIsRefused) { EXPECT_FALSE(public_view(ConflictsReply{})); }

}  // namespace
}  // namespace syncline::public_view_cases
