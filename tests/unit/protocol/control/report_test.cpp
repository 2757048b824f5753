#include "protocol/control/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syncline::report_cases {
namespace {

TEST(PeerReport, AProblemIsSentByItsNameAndAlsoReadByThatOfRelease171) {
  for (const auto& [kind, name] : {std::pair{ProblemKind::history_space, "history_room"},
                                   {ProblemKind::start_limit, "worn_cluster"},
                                   {ProblemKind::revocation_flood, "flooded_trust"}}) {
    Report report;
    report.problems.push_back({"uploads", "", "text", {}, kind});
    const Bytes message = encode_report(report);
    EXPECT_THAT(message, ::testing::HasSubstr(std::string(traits_of(kind).name)));
    EXPECT_EQ(decode_report(message).value().problems.at(0).kind, kind);
    EXPECT_EQ(problem_kind_named(name), kind);
  }
}

}  // namespace
}  // namespace syncline::report_cases
