#include "cli/setup/lb/check.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <random>

#include "cli/site_files.h"

namespace syncline::check_cases {
namespace {

using ::testing::HasSubstr;

// Three servers, n probes taken in turn, read back in turn, everywhere at once.
LbObservation healthy(std::size_t n = 6) {
  LbObservation seen;
  for (const char* name : {"web1", "web2", "web3"})
    seen.servers.push_back({std::string("http://") + name, name, 200});
  for (std::size_t i = 0; i < n; ++i) {
    LbProbe p;
    p.name = "p" + std::to_string(i);
    p.upload_status = 201;
    p.taken_by = seen.servers[i % 3].name;
    p.first_read = 200;
    p.first_right = true;
    p.read_from = seen.servers[(i + 1) % 3].name;
    p.at_once = p.in_the_end = {true, true, true};
    p.removed = true;
    seen.probes.push_back(p);
  }
  seen.readers = {"web1", "web2", "web3"};
  return seen;
}

std::string bad_lines(const LbObservation& seen) {
  std::string out;
  for (const LbDiagnostic& f : judge({}, seen))
    if (f.grade == LbDiagnostic::Grade::bad) out += f.text + "\n";
  return out;
}

TEST(LbCheck, AGoodBalancerHasNoProblemAndUnclearChecksAreReported) {
  EXPECT_EQ(bad_lines(healthy()), "");
  const std::string text = render(judge({}, healthy()));
  EXPECT_THAT(text, HasSubstr("no method pinning: POST went to web1 2, web2 2, web3 2"));
  EXPECT_THAT(text,
              HasSubstr("unclear  health checks: cannot tell from here; run this check as root"));
}

TEST(LbCheck, DetectsThatAllPostsArePinnedToOneServer) {
  LbObservation seen = healthy();
  for (LbProbe& p : seen.probes) p.taken_by = "web1";
  EXPECT_THAT(bad_lines(seen), HasSubstr("method pinning: every POST went to web1 (6 times)"));
  LbObservation few = seen;
  few.probes.resize(5);
  EXPECT_EQ(bad_lines(few), "") << "too few to tell";
  EXPECT_THAT(
      render(judge({}, few)),
      HasSubstr(
          "unclear  method pinning: POST went to web1 every time, but 5 uploads are too few"));
  seen.servers.clear();
  for (LbProbe& p : seen.probes) {
    p.at_once.clear();
    p.in_the_end.clear();
  }
  EXPECT_THAT(bad_lines(seen), HasSubstr("method pinning")) << "told from the readers alone";
  seen.readers = {"web1"};
  EXPECT_EQ(bad_lines(seen), "") << "one server may be all there is";
  for (LbProbe& p : seen.probes) p.taken_by = "";
  EXPECT_THAT(render(judge({}, seen)),
              HasSubstr("unclear  method pinning: cannot tell which server handles a POST"));
}

TEST(LbCheck, MissingAndStaleReadsAreProblems) {
  LbObservation seen = healthy();
  seen.probes[1].first_right = false;
  seen.probes[1].first_read = 404;
  EXPECT_THAT(bad_lines(seen), HasSubstr("1 of 6 uploads were not there"));
  seen = healthy();
  seen.probes[1].first_right = false;
  EXPECT_THAT(bad_lines(seen), HasSubstr("1 of 6 uploads came back with different content"));
  seen = healthy();
  seen.probes[2].at_once[1] = false;
  EXPECT_EQ(bad_lines(seen), "") << "a moment later is good enough";
  seen.probes[2].in_the_end[1] = false;
  EXPECT_THAT(bad_lines(seen), HasSubstr("web2 was still missing 1 of 6 uploads"));
}

TEST(LbCheck, AServerThatIsNotReadyMustGetNothing) {
  LbObservation seen = healthy();
  seen.servers[2].ready = 503;
  EXPECT_THAT(bad_lines(seen),
              HasSubstr("web3 is not ready (503), and the load balancer sent it 4 requests"));
  for (LbProbe& p : seen.probes) {
    p.taken_by = "web1";
    p.read_from = "web2";
  }
  seen.probes[0].taken_by = "web2";
  EXPECT_EQ(bad_lines(seen), "");
  seen.servers[0].ready = 404;
  EXPECT_EQ(bad_lines(seen), "") << "a web server need not pass health checks on";
}

TEST(LbCheck, TheAdviceNamesThePrefixUnderWhichUploadsAreRead) {
  LbObservation seen = healthy();
  seen.probes[1].first_right = false;
  seen.probes[1].first_read = 404;
  LbCheckOptions options;
  options.url = "http://example.com/data/media/";
  EXPECT_THAT(render(judge(options, seen)), HasSubstr("--uri /data/media/,"));
  options.read_path = "/lib/exe/fetch.php?media=a/{name}";
  EXPECT_THAT(render(judge(options, seen)), HasSubstr("--uri /lib/exe/fetch.php,"));
  options.read_path = "/download.php?file={name}";
  seen.missing_status = 200;
  EXPECT_THAT(render(judge(options, seen)), HasSubstr("--uri /download.php,"));
  EXPECT_THAT(render(judge(options, seen)), ::testing::Not(HasSubstr("--fetch-on-miss")));
  options.read_path = "2026/{name}";
  EXPECT_THAT(render(judge(options, seen)), HasSubstr("--uri /data/media/2026/,"));
}

TEST(LbCheck, OnANonMemberEveryNamedServerMustGetRequests) {
  LbObservation seen = healthy();
  seen.readers = {"web1", "web2"};
  EXPECT_THAT(bad_lines(seen), HasSubstr("requests reached only 2 of the 3 ready servers"));
  LbCheckOptions options;
  options.not_web_servers = {"web3"};
  EXPECT_THAT(render(judge(options, seen)), ::testing::Not(HasSubstr("reached only")));
}

TEST(LbCheck, FailedUploadsAreCountedByTheirStatusAndLeftoversNamed) {
  LbObservation seen = healthy();
  seen.probes[0].upload_status = 502;
  seen.probes[1].upload_status = -1;
  seen.probes[2].removed = false;
  const std::string text = render(judge({}, seen));
  EXPECT_THAT(text, HasSubstr("problem  uploads (POST) failed: no answer: 1, status 502: 1"));
  EXPECT_THAT(text, HasSubstr("1 test file could not be removed: p2"));
}

// The check runs on web1, and everything is as it should be.
class LbCheckOnAMember : public ::testing::Test {
 protected:
  LbCheckOnAMember() {
    StatusReply& status = options.member.emplace().status;
    status.node = "web1";
    status.ready = true;
    PeerStatus& peer = status.peers.emplace_back();
    peer.name = "web2";
    peer.linked = peer.ready = true;
    seen.rotation.gets.nodes = seen.rotation.posts.nodes = {{"web1", 12}, {"web2", 12}};
    seen.rotation.drained = LbTurns{{{"web2", 24}}, {}};
    seen.written_locally = true;
    seen.misses_reach_node = true;
  }
  std::string report() const { return render(judge(options, seen)); }

  LbCheckOptions options;
  LbObservation seen;
};

TEST_F(LbCheckOnAMember, ACorrectFarmLeavesNothingUnclear) {
  EXPECT_THAT(report(), HasSubstr("ok       health checks: web1 got no request while it was dra"));
  EXPECT_THAT(report(), ::testing::Not(::testing::ContainsRegex("unclear|problem")));
}

TEST_F(LbCheckOnAMember, ADrainMustTakeTheServerOutAndTheSiteMustStayUp) {
  seen.rotation.drained->others[503] = 2;
  EXPECT_THAT(report(),
              HasSubstr("problem  health checks: requests failed while web1 was drained"));
  seen.rotation.drained->nodes["web1"] = 1;
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web1 got requests while it was dra"));
  seen.rotation.resume_error = "no answer";
  EXPECT_THAT(report(), HasSubstr("problem  web1 is still drained (no answer); run: syncline res"));
}

TEST_F(LbCheckOnAMember, AnAlreadyUnreadyServerTestsHealthChecksWithoutADrain) {
  options.member->status.ready = false;
  seen.rotation.drained.reset();
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web1 got requests while it was not"));
  seen.rotation.gets.nodes.erase("web1");
  EXPECT_THAT(report(), HasSubstr("ok       health checks: web1 got no request while it was not"));
}

TEST_F(LbCheckOnAMember, AnUnusedReadyServerIsTheOnlyDiagnosis) {
  seen.misses_reach_node = false;
  seen.rotation.gets.nodes.erase("web1");
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web1 is ready, but all requests went"));
  EXPECT_THAT(report(), ::testing::Not(HasSubstr("fetch on miss")));
  seen.rotation.gets.others[200] = 12;
  EXPECT_THAT(report(), HasSubstr("answers for /syncline-healthz did not name their server"));
}

TEST_F(LbCheckOnAMember, AnotherReadyServerWithoutRequestsIsAProblem) {
  seen.rotation.gets.nodes.erase("web2");
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web2 is ready, but all requests went"));
  options.not_web_servers = {"web2"};
  EXPECT_THAT(report(), ::testing::Not(HasSubstr("web2 is ready")));
}

TEST_F(LbCheckOnAMember, AMissingUploadMustGet404UnlessItIsFetched) {
  seen.missing_status = 301;
  EXPECT_THAT(report(), ::testing::Not(HasSubstr("a missing upload")));
  seen.misses_reach_node = false;
  EXPECT_THAT(report(), HasSubstr("unclear  a missing upload gets status 301"));
}

TEST_F(LbCheckOnAMember, AnswersWithoutAServerNameAreAProblemOnlyIfTheyFail) {
  seen.rotation.gets = seen.rotation.posts = LbTurns{{}, {{401, 24}}};
  seen.misses_reach_node = false;
  seen.barriers = {{"", 401, {{401, 24}}}};
  EXPECT_THAT(report(), ::testing::Not(::testing::ContainsRegex("ok  |problem")));
  seen.rotation.gets.others[502] = 1;
  EXPECT_THAT(report(), HasSubstr("problem  requests for /syncline-healthz failed"));
}

TEST_F(LbCheckOnAMember, FilesThatAreNotServedAreAProblemOnlyWithFurtherEvidence) {
  seen.is_served = false;
  seen.servers = {{"http://web1", "web1", 200}};
  LbProbe& probe = seen.probes.emplace_back();
  probe.upload_status = 201;
  probe.first_read = 404;
  probe.at_once = probe.in_the_end = {false};
  EXPECT_THAT(report(), HasSubstr("unclear  reading uploads: cannot tell"));
  EXPECT_THAT(report(), ::testing::Not(HasSubstr("problem")));
  probe.first_read = 503;
  EXPECT_THAT(report(), HasSubstr("problem"));
  probe.first_read = 404;
  probe.in_the_end = {true};
  EXPECT_THAT(report(), HasSubstr("although a web server does"));
}

TEST_F(LbCheckOnAMember, OpaqueCookiesAreCounted) {
  seen.rotation.gets.nodes = {{"5f3a", 12}, {"77c1", 12}};
  seen.rotation.drained->nodes = {{"77c1", 24}};
  EXPECT_THAT(report(), ::testing::Not(::testing::ContainsRegex("unclear|problem")));
  seen.rotation.drained = seen.rotation.gets;
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web1 got requests while it was dra"));
  seen.rotation.gets.nodes.erase("5f3a");
  EXPECT_THAT(report(), HasSubstr("problem  health checks: web1, web2 are ready, but all"));
}

TEST_F(LbCheckOnAMember, TheOptionalStepsMayBeMissingButNotHalfInstalled) {
  seen.misses_reach_node = false;
  seen.barriers = {{"", 200, {{200, 24}}}};
  EXPECT_THAT(report(), ::testing::Not(::testing::ContainsRegex("unclear|problem")));
  seen.barriers = {{"", 200, {{200, 12}, {403, 12}}}};
  EXPECT_THAT(report(), HasSubstr("problem  barrier: 12 of 24 requests"));
  seen.barriers = {{"", 200, {{200, 24}}}};
  options.needs_barrier = options.needs_fetch_on_miss = true;
  EXPECT_THAT(report(), HasSubstr("problem  barrier: 24 of 24 requests"));
  EXPECT_THAT(report(), HasSubstr("problem  fetch on miss: no request"));
}

TEST_F(LbCheckOnAMember, ABarrierIsMentionedOnlyIfItIsThereOrAskedFor) {
  for (const int status : {200, 301, 401, 404, 502}) {
    seen.barriers = {{"", status, {{status, 24}}}};
    options.needs_barrier = false;
    EXPECT_THAT(report(), ::testing::Not(HasSubstr("barrier"))) << status;
    options.needs_barrier = true;
    EXPECT_THAT(report(), HasSubstr("barrier")) << status;
  }
  options.needs_barrier = false;
  seen.barriers = {{"", 200, {{403, 24}}}};
  EXPECT_THAT(report(), HasSubstr("ok       barrier"));
}

TEST(LbCheck, OnANonMemberARenamedUploadIsNoProblem) {
  LbObservation seen;
  seen.renamed.emplace().upload_status = 200;
  EXPECT_EQ(bad_lines(seen), "");
  EXPECT_THAT(render(judge({}, seen)), HasSubstr("may have stored it under another name"));
}

TEST(LbCheck, AReadOrRemovalFollowsNoSymlinkOutOfTheFolder) {
  namespace fs = std::filesystem;
  const fs::path top =
      fs::path(::testing::TempDir()) / fmt::format("lb-{}", std::random_device{}());
  for (const char* directory : {"folder/a", "outside"}) {
    fs::create_directories(top / directory);
    ASSERT_TRUE(create_public_file((top / directory).string(), "file", "bytes"));
  }
  std::error_code no_links;  // Windows may refuse one
  fs::create_directory_symlink(top / "outside", top / "folder/link", no_links);
  EXPECT_FALSE(remove_file_below((top / "folder").string(), "link/file"));
  EXPECT_TRUE(fs::exists(top / "outside/file"));
  EXPECT_EQ(read_file_below((top / "folder").string(), "link/file", 9), std::nullopt);
  EXPECT_EQ(read_file_below((top / "folder").string(), "a/file", 4), "byte");
  EXPECT_TRUE(remove_file_below((top / "folder").string(), "a/file"));
  EXPECT_FALSE(fs::exists(top / "folder/a/file"));
  fs::remove_all(top);
}

TEST(LbCheck, UrlsAreCheckedBeforeAnythingIsSent) {
  for (const char* url : {"ftp://x/", "http://", "http://a b/", "http://x/?q"}) {
    LbCheckOptions o;
    o.url = url;
    const auto seen = observe(o, [](const LbObservation&, LbStage) {});
    ASSERT_FALSE(seen) << url;
    EXPECT_EQ(seen.error().code, Error::Code::invalid) << url;
  }
}

}  // namespace
}  // namespace syncline::check_cases
