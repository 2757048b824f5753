#include <gmock/gmock.h>

#include <sstream>

#include "cli/setup/lb/check.h"
#include "cli/setup/lb/parts.h"

namespace syncline::web_server_parts_cases {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

constexpr LbProgram kWebServers[] = {LbProgram::nginx, LbProgram::apache, LbProgram::caddy,
                                     LbProgram::iis};

LbPlan plan_for(LbProgram web_server, bool barrier, bool fetch_on_miss) {
  LbPlan plan;
  for (const char* name : {"web1", "web2", "web3"})
    plan.servers.push_back({.name = name, .host = name, .node = "127.0.0.1:7441"});
  plan.options.app_server = web_server;
  plan.options.checks = LbChecks::node;
  plan.options.barrier = barrier;
  plan.options.fetch_on_miss = fetch_on_miss;
  plan.options.folders = {{"uploads", "/uploads/", "/srv/uploads"}};
  return plan;
}

std::string text_of(const LbPlan& plan) { return render(web_server_parts(plan)); }

std::vector<std::string> names_of(const LbPlan& plan) {
  std::vector<std::string> names;
  for (const LbPart& part : web_server_parts(plan)) names.push_back(part.name);
  return names;
}

// Counts the web server's own lines, with closing braces, but without comments and blank lines.
std::size_t lines_of(const LbPlan& plan) {
  std::size_t count = 0;
  for (const LbPart& part : web_server_parts(plan)) {
    std::istringstream lines(part.name == "php" ? "" : part.text);
    for (std::string line; std::getline(lines >> std::ws, line);) {
      if (line.starts_with('#')) continue;
      EXPECT_LE(std::ranges::count(line, ';'), 1) << "one directive a line: " << line;
      ++count;
    }
  }
  return count;
}

TEST(WebServerParts, ByDefaultAWebServerNeedsNoConfiguration) {
  for (const LbProgram program : kWebServers) {
    LbPlan plan = plan_for(program, false, false);
    EXPECT_THAT(names_of(plan), IsEmpty());
    plan.options.checks = LbChecks::app;
    EXPECT_THAT(names_of(plan), ElementsAre("checks"));
    if (program != LbProgram::nginx && program != LbProgram::apache) continue;
    EXPECT_LE(lines_of(plan), program == LbProgram::nginx ? 18u : 22u);
  }
}

TEST(WebServerParts, TheOptionalStepsStayShortEnoughToRead) {
  EXPECT_LE(lines_of(plan_for(LbProgram::nginx, true, false)), 30u);
  EXPECT_LE(lines_of(plan_for(LbProgram::caddy, true, false)), 30u);
  EXPECT_LE(lines_of(plan_for(LbProgram::nginx, false, true)), 100u);
}

TEST(WebServerParts, IisTellsMvcToLeaveBothChecksToArr) {
  LbPlan plan = plan_for(LbProgram::iis, false, false);
  plan.options.checks = LbChecks::app;
  const std::vector<std::string> notes = web_server_parts(plan).at(0).notes;
  for (const std::string path : {kLbReadyPath, kLbHealthyPath})
    EXPECT_THAT(notes, Contains("    routes.IgnoreRoute(\"" + path.substr(1) + "\");"));
}

TEST(WebServerParts, BarrierAndFetchOnMissAreIndependent) {
  for (const LbProgram program : {LbProgram::nginx, LbProgram::apache, LbProgram::caddy}) {
    EXPECT_THAT(text_of(plan_for(program, true, false)), Not(HasSubstr("/v1/fetch")));
    EXPECT_THAT(text_of(plan_for(program, false, true)), Not(HasSubstr("barrier")));
  }
  EXPECT_THAT(names_of(plan_for(LbProgram::apache, true, false)),
              UnorderedElementsAre("php", "barrier", "snippet"));
  EXPECT_THAT(text_of(plan_for(LbProgram::iis, true, false)), Not(HasSubstr("/v1/fetch")));
  EXPECT_THAT(text_of(plan_for(LbProgram::iis, false, true)), HasSubstr("UsesBarrier = false;"));
}

TEST(WebServerParts, ServersShareTheirPartsUnlessTheirNodesDiffer) {
  LbPlan plan = plan_for(LbProgram::nginx, false, true);
  EXPECT_THAT(text_of(plan), HasSubstr("For every app server: web1, web2, web3 (nginx)"));
  plan.servers[1].node = "localhost:7555";
  EXPECT_THAT(text_of(plan), HasSubstr("For app server: web1, web3 (nginx)"));
  EXPECT_THAT(text_of(plan), HasSubstr("proxy_pass http://127.0.0.1:7555$syncline_fetch;"));
}

TEST(WebServerParts, FetchOnMissNamesEachFolderAndEverythingIsFilledIn) {
  for (const LbProgram program : kWebServers) {
    LbPlan plan = plan_for(program, true, true);
    plan.options.folders.push_back({"avatars", "/avatars/", "/srv/avatars", true});
    plan.options.app_backend = "127.0.0.1:8080";
    const std::string all = text_of(plan);
    SCOPED_TRACE(all);
    for (const std::string name : {"uploads", "avatars"}) {
      EXPECT_THAT(all, ::testing::ContainsRegex("/v1/fetch/([?]path=)?" + name));
      EXPECT_THAT(all, HasSubstr("Only for servers that have /srv/" + name + "."));
    }
    EXPECT_THAT(all, HasSubstr("Assumed: the site serves /srv/avatars/a.jpg as /avatars/a.jpg"));
    EXPECT_THAT(all, Not(HasSubstr("Assumed: the site serves /srv/uploads")));
    EXPECT_THAT(all, Not(HasSubstr("{{")));
  }
}

}  // namespace
}  // namespace syncline::web_server_parts_cases
