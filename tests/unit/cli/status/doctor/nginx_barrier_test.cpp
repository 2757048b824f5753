#include "cli/status/doctor/nginx_barrier.h"

#include <gmock/gmock.h>

#include <map>

#include "cli/setup/lb/lb.h"

namespace syncline::nginx_barrier_cases {
namespace {

using ::testing::StartsWith;

const std::string kFirst = "include snippets/syncline-barrier-server.conf;";
const std::string kAsk = "include snippets/syncline-barrier.conf;";

// Returns "GRADE TEXT" for a file "site" that may include the generated parts and itself, or "".
std::string verdict(const std::string& site) {
  LbPlan plan{{}, {{.name = "web1", .host = "web1", .node = "127.0.0.1:7441"}}};
  plan.options.app_server = LbProgram::nginx;
  plan.options.barrier = true;
  std::map<std::string, std::string> files{{"/etc/nginx/site", site}};
  for (const LbPart& part : make_lb_parts(plan)) files[part.file] = part.text;
  const auto includes = [&](const std::string& pattern, const std::string&) {
    return std::vector<NginxFile>{{pattern, files["/etc/nginx/" + pattern]}};
  };
  const auto found = check_nginx_barrier({"nginx.conf", "http { include site; }"}, includes);
  if (!found) return "";
  return (found->grade == Diagnostic::Grade::bad ? "bad " : "note ") + found->text;
}

std::string in_server(const std::string& lines) { return "server { " + kFirst + lines + " }"; }

TEST(NginxBarrier, LocationsBesideTheApplicationMayHaveAnyRules) {
  EXPECT_EQ(verdict(in_server("set $a 1; location / { " + kAsk + R"( location /a { deny all; } }
      location /b { satisfy any; auth_request /check; })")),
            "");
}

TEST(NginxBarrier, SatisfyAnyInsideTheApplicationIsReported) {
  const std::string inner = "location / { " + kAsk + " location /a { location /a/b {\nsatisfy any;";
  EXPECT_THAT(verdict(in_server(inner + "} } }")), StartsWith("bad site:2: this `satisfy any`"));
  EXPECT_EQ(verdict(in_server(inner + "auth_request off; } } }")), "") << "the advice works";
}

TEST(NginxBarrier, TheRulesAroundTheApplicationMustNotBeOverridden) {
  const std::string inner = " location ~ [.]py$ { " + kAsk + " } }";
  EXPECT_THAT(verdict(in_server("location / {\nauth_request /check;" + inner)),
              StartsWith("bad site:2: the barrier replaces"));
  EXPECT_THAT(verdict(in_server("location / { location ~ a { " + kAsk + " }\n\nsatisfy 'any'; }")),
              StartsWith("bad site:3: the barrier overrides"));
  EXPECT_EQ(verdict(in_server("location / { auth_request off;" + inner)), "");
}

TEST(NginxBarrier, AnAuthRequestInsideTheApplicationSkipsTheBarrier) {
  EXPECT_THAT(verdict(in_server("location / { " + kAsk + " location /a { auth_request /b; } }")),
              StartsWith("note site:1: this auth_request replaces the barrier"));
}

TEST(NginxBarrier, EachServerBlockNeedsBothIncludesInTheirPlaces) {
  const std::string application = " location / { " + kAsk + " }";
  EXPECT_THAT(verdict(in_server(application) + "\nserver {" + application + "}"),
              StartsWith("bad site:2: this server block has only one"));
  EXPECT_THAT(verdict("server { listen 80;\nrewrite ^ /a last;" + kFirst + application + "}"),
              StartsWith("bad site:2: this line also runs"));
  EXPECT_THAT(verdict(in_server("")), StartsWith("note site:1: no location"));
}

TEST(NginxBarrier, BracesInQuotesCommentsAndVariablesEndNoBlock) {
  for (const std::string odd :
       {"add_header A \"}\";", "add_header A 'b\\'}';", "# }\n", "set $a ${b}c;", "set $a b#c;"}) {
    EXPECT_THAT(verdict(in_server("location / { " + kAsk + odd + "location /a { satisfy any; } }")),
                StartsWith("bad "))
        << odd;
  }
}

TEST(NginxBarrier, EndlessNestingIsReportedAndNotFollowed) {
  for (const std::string& text : {std::string("include site;"), std::string(100'000, '{')})
    EXPECT_THAT(verdict(text), StartsWith("note nginx.conf: too large"));
}

}  // namespace
}  // namespace syncline::nginx_barrier_cases
