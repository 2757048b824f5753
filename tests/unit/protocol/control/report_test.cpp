#include "protocol/control/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syncline::report_cases {
namespace {

TEST(PeerReport, AProblemIsSentByItsName) {
  for (const ProblemKind kind : {ProblemKind::history_space, ProblemKind::start_limit}) {
    Report report;
    report.problems.push_back({"uploads", "", "text", {}, kind});
    const Bytes message = encode_report(report);
    EXPECT_THAT(message, ::testing::HasSubstr(std::string(traits_of(kind).name)));
    EXPECT_EQ(decode_report(message).value().problems.at(0).kind, kind);
  }
}

}  // namespace
}  // namespace syncline::report_cases
