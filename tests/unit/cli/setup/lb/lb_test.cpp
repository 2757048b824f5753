#include "cli/setup/lb/lb.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <regex>

namespace syncline::lb_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

MemberStatus member(const std::string& name, std::vector<std::string> addresses,
                    std::string http = "127.0.0.1:7441", std::string state = "joined") {
  MemberStatus m;
  m.name = name;
  m.addresses = std::move(addresses);
  m.http = std::move(http);
  m.state = std::move(state);
  return m;
}

MembersReply three() {
  return {{member("web2", {"10.0.0.2:7440"}), member("web1", {"127.0.0.1:7440", "10.0.0.1:7440"}),
           member("web3", {"[2001:db8::3]:7440"}), member("gone", {"10.0.0.9:7440"}, "", "left")}};
}

StatusReply status() {
  StatusReply s;
  s.folders.push_back({});
  s.folders.front().name = "uploads";
  s.folders.front().path = "/srv/uploads";
  return s;
}

LbPlan plan(LbOptions options = {}, const MembersReply& members = three()) {
  auto made = make_lb_plan(options, members, status());
  EXPECT_TRUE(made) << made.error().message;
  return made ? *made : LbPlan{};
}

std::string refusal(LbOptions options, const MembersReply& members = three()) {
  const auto made = make_lb_plan(options, members, status());
  EXPECT_FALSE(made);
  return made ? "" : made.error().message;
}

LbOptions with(const std::function<void(LbOptions&)>& change) {
  LbOptions o;
  change(o);
  return o;
}

std::string text(const LbOptions& options) { return render(make_lb_parts(plan(options))); }

TEST(Lb, MembersBecomeServersWithTheirReachableAddresses) {
  const LbPlan p = plan();
  ASSERT_EQ(p.servers.size(), 3u) << "who left is none";
  EXPECT_EQ(p.servers[0].address(), "10.0.0.1:80");
  EXPECT_EQ(p.servers[1].address(), "10.0.0.2:80");
  EXPECT_EQ(p.servers[2].address(), "[2001:db8::3]:80");
  ASSERT_EQ(p.options.folders.size(), 1u);
  EXPECT_EQ(p.options.folders[0].uri, "/uploads/");
  EXPECT_EQ(p.options.folders[0].path, "/srv/uploads");
}

TEST(Lb, AnArchiveIsAServerOnlyIfItIsNamed) {
  MembersReply members = three();
  members.members.push_back(member("vault", {}));
  members.members.back().archive = true;
  EXPECT_EQ(plan({}, members).servers.size(), 3u);
  LbOptions named;
  named.servers = {"vault=10.0.0.4"};
  EXPECT_EQ(plan(named, members).servers.size(), 4u);
}

TEST(Lb, OptionsSetPortsAndServerAddresses) {
  LbOptions o;
  o.app_port = 8080;
  o.http_port = 7000;
  o.servers = {"web1=lb-net1", "web3=[2001:db8::33]:81"};
  const LbPlan p = plan(o);
  EXPECT_EQ(p.servers[0].address(), "lb-net1:8080");
  EXPECT_EQ(p.servers[2].address(), "[2001:db8::33]:81");
  EXPECT_EQ(p.servers[0].node, "127.0.0.1:7000");
}

TEST(Lb, TheNodeIsAskedOnLoopbackAtItsPort) {
  const MembersReply members{{member("a", {"10.0.0.1:7440"}, ""),
                              member("b", {"10.0.0.2:7440"}, "0.0.0.0:7555"),
                              member("c", {"10.0.0.3:7440"}, "10.1.0.3:7441")}};
  const LbPlan p = plan({}, members);
  EXPECT_EQ(p.servers[0].node, "127.0.0.1:7441");
  EXPECT_EQ(p.servers[1].node, "127.0.0.1:7555");
  EXPECT_EQ(p.servers[2].node, "127.0.0.1:7441");
}

TEST(Lb, BadOptionsAreRefusedWithAdvice) {
  EXPECT_THAT(refusal(with([](auto& o) { o.uris = {"uploads"}; })), HasSubstr("/uploads/"));
  EXPECT_THAT(refusal(with([](auto& o) { o.uris = {"/up loads/"}; })), HasSubstr("--uri"));
  EXPECT_THAT(refusal(with([](auto& o) { o.uris = {"/;}/"}; })), HasSubstr("--uri"));
  EXPECT_THAT(refusal(with([](auto& o) { o.uris = {"/"}; })), HasSubstr("prefix of their own"));
  EXPECT_THAT(refusal(with([](auto& o) { o.paths = {"srv"}; })), HasSubstr("--folder"));
  EXPECT_THAT(refusal(with([](auto& o) { o.paths = {"/srv/\"; }"}; })), HasSubstr("--folder"));
  EXPECT_THAT(refusal(with([](auto& o) { o.paths = {"/srv/\n"}; })), HasSubstr("--folder"));
  EXPECT_THAT(refusal(with([](auto& o) { o.site = "a b"; })), HasSubstr("--site"));
  EXPECT_THAT(refusal(with([](auto& o) { o.app_backend = "8080"; })), HasSubstr("--app-backend"));
  EXPECT_THAT(refusal(with([](auto& o) { o.servers = {"web1"}; })), HasSubstr("NAME=HOST"));
  EXPECT_THAT(refusal(with([](auto& o) { o.servers = {"web9=h"}; })), HasSubstr("no such server"));
  EXPECT_THAT(refusal(with([](auto& o) { o.servers = {"web1=10.0.0.2"}; })),
              HasSubstr("both be 10.0.0.2:80"));
  EXPECT_THAT(refusal(with([](auto& o) { o.app_server = LbProgram::haproxy; })),
              HasSubstr("serve no files"));
  EXPECT_THAT(refusal(with([](auto& o) {
                o.checks = LbChecks::node;
                o.balancer = LbProgram::apache;
              })),
              HasSubstr("health checks only to the port"));
  EXPECT_THAT(refusal({}, {{member("web1", {})}}), HasSubstr("--server web1=HOST"));
  EXPECT_THAT(refusal({}, {}), HasSubstr("no server of the cluster runs a site"));
}

StatusReply two_folders() {
  StatusReply s = status();
  s.folders.push_back({});
  s.folders.back().name = "avatars";
  s.folders.back().path = "/srv/avatars";
  return s;
}

std::vector<std::string> shown(const LbOptions& options) {
  const auto made = make_lb_plan(options, three(), two_folders());
  std::vector<std::string> out;
  if (!made) return {made.error().message};
  for (const LbFolder& f : made->options.folders)
    out.push_back(f.name + " " + f.uri + " " + f.path);
  return out;
}

TEST(Lb, EveryFolderHasAPrefixAndAnOptionWithoutANameSelectsTheFirstFolder) {
  using ::testing::ElementsAre;
  EXPECT_THAT(shown({}),
              ElementsAre("uploads /uploads/ /srv/uploads", "avatars /avatars/ /srv/avatars"));
  EXPECT_THAT(shown(with([](auto& o) { o.uris = {"/u/"}; })),
              ElementsAre("uploads /u/ /srv/uploads"));
  EXPECT_THAT(shown(with([](auto& o) {
                o.uris = {"/u/", "avatars=/a/"};
                o.paths = {"avatars=/data/a/"};
              })),
              ElementsAre("uploads /u/ /srv/uploads", "avatars /a/ /data/a"));
  EXPECT_THAT(shown(with([](auto& o) { o.uris = {"avatars=/a/"}; })),
              ElementsAre("uploads /uploads/ /srv/uploads", "avatars /a/ /srv/avatars"));
  EXPECT_THAT(shown(with([](auto& o) { o.uris = {"music=/m/"}; })),
              ElementsAre(HasSubstr("music: this server has no such folder")));
  EXPECT_THAT(shown(with([](auto& o) { o.uris = {"/a/", "/b/"}; })),
              ElementsAre(HasSubstr("NAME=/b/")));
  EXPECT_THAT(shown(with([](auto& o) { o.uris = {"avatars=/uploads/small/"}; })),
              ElementsAre(HasSubstr("would both serve /uploads/small/")));
}

TEST(Lb, NoRepeatedOptionReplacesAnEarlierOne) {
  using ::testing::ElementsAre;
  LbOptions o;
  o.uris = {"/media/", "uploads=/documents/", "uploads=/media/"};
  EXPECT_THAT(shown(o),
              ElementsAre("uploads /media/ /srv/uploads", "uploads /documents/ /srv/uploads"));
  o.uris = {"avatars=/a/", "avatars=/a/small/"};
  EXPECT_THAT(shown(o), ElementsAre(HasSubstr("--uri /a/small/: /a/ covers that already")));
  o.uris = {};
  o.paths = {"/srv/a", "uploads=/srv/b"};
  EXPECT_THAT(shown(o), ElementsAre(HasSubstr("uploads has the path /srv/a already")));
  o.paths = {};
  o.servers = {"web1=10.0.0.7", "web1=10.0.0.8"};
  EXPECT_THAT(shown(o), ElementsAre(HasSubstr("has an address already")));
}

TEST(Lb, OutputPinsNoHttpMethodAndHasNoUnfilledPlaceholder) {
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i) {
    for (const bool has_options : {false, true}) {
      LbOptions o;
      o.balancer = static_cast<LbProgram>(i);
      o.app_backend = has_options ? "127.0.0.1:8080" : "";
      o.barrier = o.fetch_on_miss = has_options;
      o.site = has_options ? "www.example.org" : "";
      const std::string all = text(o);
      SCOPED_TRACE(all);
      EXPECT_THAT(all, Not(HasSubstr("{{")));
      EXPECT_THAT(all, Not(HasSubstr("}}")));
      EXPECT_THAT(all, HasSubstr("10.0.0.1"));
      EXPECT_THAT(all, HasSubstr("2001:db8::3"));
      EXPECT_EQ(all.find("readyz") == all.npos, o.balancer == LbProgram::nginx);
      EXPECT_THAT(all, Not(HasSubstr("/v1/file"))) << "it would bypass the site's rules";
      EXPECT_FALSE(std::regex_search(std::regex_replace(all, std::regex("\n-.*"), ""),
                                     std::regex("METH_POST|method POST|Method\\(`POST|\\bPOST;")));
    }
  }
}

TEST(Lb, ChecksGoToTheHealthPortIfTheBalancerCanAskIt) {
  using enum LbProgram;
  for (const LbProgram program : {nginx, haproxy, apache, caddy, traefik, iis}) {
    LbOptions o;
    o.balancer = program;
    o.subrequest = program == nginx;
    const bool is_direct = program != apache && program != iis;
    EXPECT_EQ(plan(o).servers[0].check.text(), is_direct ? "10.0.0.1:7440" : "10.0.0.1:80");
    EXPECT_EQ(text(o).find("reach TCP port 7440") != std::string::npos, is_direct);
    for (const LbPart& part : make_lb_parts(plan(o)))
      EXPECT_TRUE(part.nodes.empty() || (!is_direct && part.name == "checks")) << part.name;
  }
}

TEST(Lb, ChecksUseTheWebServersIfTheHealthPortsCannotBeUsed) {
  const MembersReply uneven{{member("a", {"10.0.0.1:7440"}), member("b", {"10.0.0.2:7450"})}};
  LbOptions o;
  o.balancer = LbProgram::haproxy;
  EXPECT_EQ(plan(o, uneven).options.checks, LbChecks::app) << "a second check has one port";
  o.listen = 80;
  EXPECT_EQ(plan(o, uneven).options.checks, LbChecks::node);
  o.balancer = LbProgram::traefik;
  EXPECT_EQ(plan(o, uneven).options.checks, LbChecks::app);
  o.servers = {"web1=10.0.0.1:81"};
  EXPECT_EQ(plan(o).options.checks, LbChecks::app) << "no node could check the web server";
  o.balancer = LbProgram::haproxy;
  EXPECT_THAT(text(o), HasSubstr("config set health_port open\n"));
  o.servers = {"web1=gateway:81", "web2=gateway:82"};
  EXPECT_EQ(plan(o).options.checks, LbChecks::app) << "both health ports would be gateway:7440";
}

TEST(Lb, DirectChecksGoToTheHealthPortEvenIfTheHttpPortIsOpen) {
  LbOptions o;
  o.balancer = LbProgram::haproxy;
  o.listen = 80;
  o.checks = LbChecks::node;
  const MembersReply members{{member("a", {"10.0.0.1:7440"}, "0.0.0.0:7441"),
                              member("b", {"10.0.0.2:7450"}, "10.1.0.2:7444")}};
  const std::string all = render(make_lb_parts(plan(o, members)));
  EXPECT_THAT(all, HasSubstr("server a 10.0.0.1:80 cookie a check port 7440"));
  EXPECT_THAT(all, HasSubstr("server b 10.0.0.2:80 cookie b check port 7450"));
  EXPECT_THAT(all, HasSubstr("config set health_port"));
  o.balancer = LbProgram::caddy;
  EXPECT_THAT(refusal(o, members), HasSubstr("checks the same port on every server"));
}

TEST(Lb, AdvisesSettingTheHealthPortOnlyIfTheBalancerNeedsIt) {
  LbOptions o;
  EXPECT_THAT(text(o), Not(HasSubstr("health_port"))) << "nginx asks nobody";
  EXPECT_THAT(text(o), HasSubstr("drained or behind still gets requests"));
  o.balancer = LbProgram::haproxy;
  EXPECT_THAT(text(o), HasSubstr("config set health_port open\n"));
  o.health_port = "open";
  EXPECT_THAT(text(o), Not(HasSubstr("config set")));
  o.balancer = LbProgram::caddy;
  EXPECT_THAT(text(o), Not(HasSubstr("reach TCP port")));
  EXPECT_THAT(text(o), HasSubstr("config set health_port open+web:80\n"));
  o.health_port = "open+web:80";
  EXPECT_THAT(text(o), Not(HasSubstr("config set")));
  EXPECT_THAT(text(o), HasSubstr("a running web server, add: --site HOST"));
  o.site = "www.example.com";
  EXPECT_THAT(text(o), HasSubstr("health_port open+web:http://www.example.com/\n"));
  o.health_port = "open+web:http://www.example.com/ping";
  EXPECT_THAT(text(o), Not(HasSubstr("config set")));
}

TEST(Lb, SeveralFoldersMayShareADownloadScript) {
  LbOptions o;
  o.uris = {"/download.php", "avatars=/download.php"};
  const auto all = render(make_lb_parts(make_lb_plan(o, three(), two_folders()).value()));
  ASSERT_THAT(all, HasSubstr("location /download.php {"));
  EXPECT_EQ(all.find("/download.php {"), all.rfind("/download.php {"))
      << "nginx refuses a second one";
  o.uris.pop_back();
  o.fetch_on_miss = true;
  EXPECT_THAT(refusal(o), HasSubstr("leave out --fetch-on-miss"));
}

TEST(Lb, TheNameOfTheBackendCannotCarryADirective) {
  EXPECT_THAT(refusal(with([](auto& o) { o.backend = "a; }"; })), HasSubstr("--backend"));
}

TEST(Lb, RecommendsTheBarrierOnlyIfItIsOff) {
  EXPECT_THAT(text({}), HasSubstr("can be stored short"));
  const LbOptions in_turn = with([](auto& o) { o.no_affinity = true; });
  EXPECT_TRUE(plan(in_turn).options.barrier);
  EXPECT_THAT(text(in_turn), Not(HasSubstr("Add --barrier")));
}

TEST(Lb, AMissingUploadIsRetriedOnAtMostFiveServers) {
  MembersReply members;
  for (const char last : std::string("1234567"))
    members.members.push_back(
        member(std::string("web") + last, {std::string("10.0.0.") + last + ":7440"}));
  const LbOptions o = with([](auto& options) { options.balancer = LbProgram::haproxy; });
  const std::string all = render(make_lb_parts(plan(o, members)));
  EXPECT_THAT(all, HasSubstr("    retries 5\n"));
  EXPECT_THAT(all, HasSubstr("Only 5 servers are asked"));
}

TEST(Lb, JsonHasEveryPart) {
  const LbPlan p = plan(with([](auto& o) { o.fetch_on_miss = true; }));
  const auto json = nlohmann::json::parse(lb_json(p, make_lb_parts(p)));
  EXPECT_EQ(json["balancer"], "nginx");
  EXPECT_EQ(json["servers"].size(), 3u);
  ASSERT_EQ(json["parts"].size(), 3u);
  EXPECT_EQ(json["parts"][0]["nodes"].size(), 0u);
  EXPECT_EQ(json["parts"][2]["nodes"], (std::vector<std::string>{"web1", "web2", "web3"}));
}

TEST(Lb, GuessesThePrefixFromCommonLayoutsAndPrintsTheGuess) {
  for (const auto& [path, uri] : {std::pair{"/srv/www/wp-content/uploads", "/wp-content/uploads/"},
                                  {"/srv/web/sites/default/files/", "/sites/default/files/"},
                                  {"/srv/shop/storage/app/public", "/storage/"},
                                  {"/var/www/html/wiki/images", "/wiki/images/"},
                                  {"/data/pictures", "/uploads/"}}) {
    LbOptions o;
    o.paths = {path};
    EXPECT_THAT(text(o), HasSubstr(std::string("a.jpg as ") + uri + "a.jpg"));
    o.uris = {"/given/"};
    EXPECT_THAT(text(o), Not(HasSubstr("Assumed: the site")));
  }
}

TEST(Lb, GuessesThePortFromTheHealthCheckAndPrintsTheGuess) {
  for (const auto& [setting, port] : {std::pair{"open", 80},
                                      {"open+web:3000", 3000},
                                      {"open+web:http://site:5000/a:1", 5000},
                                      {"open+web:http://[::1]:5000", 5000},
                                      {"open+web:http://[::1]/", 80},
                                      {"open+web:http://site/a:1", 80}}) {
    LbOptions o;
    o.health_port = setting;
    EXPECT_EQ(plan(o).servers[0].port, port) << setting;
    EXPECT_THAT(text(o), HasSubstr("listen on port " + std::to_string(port)));
    o.app_port = 81;
    EXPECT_EQ(plan(o).servers[0].port, 81);
    EXPECT_THAT(text(o), Not(HasSubstr("--app-port")));
  }
}

TEST(Lb, WarnsThatTraefikCannotCheckASecondApplication) {
  LbOptions o;
  o.balancer = LbProgram::traefik;
  o.health_port = "open+web:http://first:5000/";
  EXPECT_THAT(text(o), Not(HasSubstr("does not notice")));
  o.app_port = 3000;
  EXPECT_THAT(text(o), HasSubstr("does not notice a dead application on 3000"));
}

TEST(Lb, AFolderOfKeysOrSessionsGetsAUrlOnlyOnRequest) {
  for (const std::string path :
       {"/srv/keys", "/srv/DataProtection-Keys", "/var/lib/php/sessions"}) {
    StatusReply folders = two_folders();
    folders.folders.front().name = "first";
    folders.folders.front().path = path;
    const auto text_for = [&](std::vector<std::string> uris) {
      LbOptions o;
      o.uris = std::move(uris);
      return render(make_lb_parts(make_lb_plan(o, three(), folders).value()));
    };
    EXPECT_THAT(text_for({}), HasSubstr("the folder first holds keys or sessions"));
    EXPECT_THAT(text_for({}), Not(HasSubstr("location /first")));
    EXPECT_THAT(text_for({"first=/first/"}), HasSubstr("location /first"));
    EXPECT_EQ(first_upload_folder(folders.folders)->name, "avatars");
  }
}

TEST(Lb, NginxTreats503AsAFailureOnlyForApacheAndIis) {
  using enum LbProgram;
  for (const LbProgram web_server : {nginx, caddy, apache, iis}) {
    LbOptions o;
    o.app_server = web_server;
    EXPECT_EQ(text(o).find("http_503") != std::string::npos,
              web_server == apache || web_server == iis);
  }
}

TEST(Lb, AFolderIsAcceptedAsANodeOnWindowsReportsIt) {
  using enum LbProgram;
  StatusReply on_windows = status();
  on_windows.folders.front().path = "C:/inetpub/my site/uploads";
  for (const LbProgram balancer : {nginx, haproxy, apache, caddy, traefik, iis}) {
    LbOptions o;
    o.balancer = balancer;
    const auto made = make_lb_plan(o, three(), on_windows);
    EXPECT_TRUE(made) << made.error().message;
  }
}

TEST(Lb, OnlyThePartsForIisCanHoldABackslash) {
  LbOptions o;
  o.paths = {"C:\\inetpub\\uploads"};
  o.fetch_on_miss = true;
  EXPECT_THAT(refusal(o), HasSubstr("expected an absolute path"));
  o.app_server = LbProgram::iis;
  EXPECT_THAT(text(o), HasSubstr("@\"C:\\inetpub\\uploads/\""));
}

TEST(Lb, ASkippedSectionLeavesNoBlankLine) {
  EXPECT_THAT(text(with([](auto& o) { o.listen = 80; })),
              HasSubstr("    listen 80;\n    listen [::]:80;\n    client_max_body_size 0;\n"));
}

TEST(Lb, NoPartReplacesAnExistingConfigFileUnlessAWholeFileIsRequested) {
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i) {
    LbOptions o;
    o.balancer = static_cast<LbProgram>(i);
    for (const LbPart& part : make_lb_parts(plan(o))) {
      EXPECT_TRUE(!part.file.starts_with('/') || part.file.find("syncline") != part.file.npos)
          << part.file;
      EXPECT_THAT(part.file, Not(::testing::AnyOf("web.config", "applicationHost.config")));
      EXPECT_THAT(part.text, Not(::testing::AnyOf(HasSubstr("bind :"), HasSubstr("listen "))));
    }
  }
  const LbPlan whole = plan(with([](auto& o) {
    o.balancer = LbProgram::haproxy;
    o.listen = 81;
  }));
  const LbPart file = make_lb_parts(whole).front();
  EXPECT_EQ(file.file, "/etc/haproxy/haproxy.cfg");
  EXPECT_THAT(file.text,
              HasSubstr("    bind :81\n    bind :::81 v6only\n    default_backend syncline\n"));
}

}  // namespace
}  // namespace syncline::lb_cases
