// Tests GET /v1/barrier, keep-alive and the limits on connections, over real sockets.
#include "node/server/http_barrier.h"

#include <gmock/gmock.h>
#include <sys/resource.h>
#include <xxhash.h>

#include <filesystem>
#include <list>

#include "node/server/http_budget.h"
#include "node/server/http_server.h"
#include "tests/unit/node/loop/loop_support.h"
#include "tests/unit/node/server/raw_client.h"

namespace syncline::http_barrier_cases {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using Outcome = BarrierResult::Outcome;

const std::string kBarrier = "GET /v1/barrier HTTP/1.1\r\n\r\n";
const std::string kLongBarrier = "GET /v1/barrier?long=1 HTTP/1.1\r\n\r\n";
const std::string kUpload = "Syncline-Method: PUT\r\nSyncline-Length: chunked\r\n";
const std::string kToken = "Authorization: Bearer s3cret\r\n";

auto has_status(int status) { return StartsWith("HTTP/1.1 " + std::to_string(status) + " "); }
auto has_header(const std::string& line) { return HasSubstr("\r\n" + line + "\r\n"); }

Visit visit_with(std::map<std::string, std::string> headers) {
  http::Request request;
  request.headers = std::move(headers);
  return visit_of(request);
}

TEST(HttpVisit, TheMethodAndTheBodyDetermineTheKindOfRequest) {
  const auto kind = [](const char* method, const char* type, const char* length) {
    return visit_with(
               {{"syncline-method", method}, {"syncline-type", type}, {"syncline-length", length}})
        .kind;
  };
  for (const char* method : {"", "GET", "HEAD", "OPTIONS"})
    EXPECT_EQ(kind(method, "multipart/form-data", "chunked"), Visit::Kind::read) << method;
  for (const char* length : {"", "0", "65535"})
    EXPECT_EQ(kind("POST", "application/json", length), Visit::Kind::write) << length;
  for (const char* length : {"65536", "chunked", "-1", "1x", "99999999999999999999999"})
    EXPECT_EQ(kind("DELETE", "", length), Visit::Kind::upload) << length;
  for (const char* type :
       {"Multipart/Form-Data; boundary=a", "application/offset+octet-stream", "video/mp4"})
    EXPECT_EQ(kind("PATCH", type, "1"), Visit::Kind::write) << type;
}

TEST(HttpVisit, TheFirstAddressAndTheUserAgentIdentifyTheClient) {
  const std::string_view named = "192.0.2.7\nFirefox";
  for (const char* chain : {"192.0.2.7", "192.0.2.7, 10.0.0.1", "192.0.2.7 ,::1", ", 192.0.2.7",
                            "192.0.2.7:51234, ::1", "::ffff:192.0.2.7"})
    EXPECT_EQ(visit_with({{"syncline-client", chain}, {"syncline-agent", "Firefox"}}).client,
              XXH3_64bits(named.data(), named.size()))
        << chain;
}

TEST(HttpVisit, AForgedAddressChangesTheClientButAnotherEdgeProxyDoesNot) {
  const auto client = [](const std::string& forwarded) {
    return visit_with({{"syncline-client", forwarded + ", 10.0.0.1"}}).client;
  };
  EXPECT_NE(client("192.0.2.7"), client("192.0.2.7, 198.51.100.9"));
  EXPECT_EQ(client("192.0.2.7, 203.0.113.1"), client("192.0.2.7, 203.0.113.2"));
  EXPECT_NE(client("192.0.2.7, 203.0.113.1"), client("192.0.2.7, 198.51.100.9, 203.0.113.1"));
}

TEST(HttpVisit, TheBalancersHeaderRestoresATruncatedAddressChain) {
  const auto client = [](const char* chain, const char* at_balancer) {
    return visit_with({{"syncline-client", chain}, {"syncline-forwarded-for", at_balancer}}).client;
  };
  const auto behind_cdn = client("192.0.2.7, 203.0.113.1, 10.0.0.1", "");
  EXPECT_EQ(behind_cdn, client("203.0.113.2, 10.0.0.1", "192.0.2.7:80, 203.0.113.2"));
  EXPECT_EQ(behind_cdn, client("10.0.0.1, 10.0.0.1", "192.0.2.7, 203.0.113.3")) << "Caddy and PHP";
  EXPECT_EQ(client("192.0.2.7, 10.0.0.1", ""), client("10.0.0.1, 10.0.0.1", ",192.0.2.7"));
  // A cloud's balancer passes on what the client has written.
  for (const char* chain : {"198.51.100.9, 10.0.0.1", "198.51.100.9, 203.0.113.1, 10.0.0.1"})
    for (const char* forged : {"192.0.2.7", "192.0.2.7, 203.0.113.1"})
      EXPECT_EQ(client(chain, ""), client(chain, forged)) << chain << " with " << forged;
}

TEST(HttpVisit, TheCombinedHeaderEqualsTheSeparateHeaders) {
  for (const std::string& agent :
       {std::string("a|b"), std::string(300, 'a'), std::string("a\xe4")}) {
    const Visit one =
        visit_with({{"syncline-request", "POST|65536|a/b|192.0.2.7, ::2|::2,10.0.0.1|" + agent}});
    const Visit several =
        visit_with({{"syncline-client", "192.0.2.7, ::3, 10.0.0.1"},
                    {"syncline-agent", agent.substr(0, agent.find('\xe4')).substr(0, 200)}});
    EXPECT_EQ(one.client, several.client) << agent;
    EXPECT_EQ(one.kind, Visit::Kind::upload);
  }
  const auto kind = [](const char* told) { return visit_with({{"syncline-request", told}}).kind; };
  EXPECT_EQ(kind("PUT||||::1|"), Visit::Kind::upload) << "it may be chunked";
  EXPECT_EQ(kind("PUT|0|||::1|"), Visit::Kind::write);
  EXPECT_EQ(kind("DELETE||||::1|"), Visit::Kind::write);
  EXPECT_EQ(kind(""), Visit::Kind::read);
  // A hook that sends several headers may pass this one on from a client.
  EXPECT_EQ(visit_with({{"syncline-request", "PUT||||::1|"}, {"syncline-client", "::2"}}).client,
            visit_with({{"syncline-client", "::2"}}).client);
}

TEST(HttpVisit, AClientCannotImpersonateAnotherByInjectingSeparators) {
  const std::string agent(200, 'a');
  const std::string victim = "|192.0.2.7, 10.0.0.1|" + agent;
  const std::string own = "|198.51.100.9, 10.0.0.1|curl";
  EXPECT_NE(visit_with({{"syncline-request", "GET|||" + victim}}).client,
            visit_with({{"syncline-request", "GET|||" + victim + "|" + own}}).client);
}

TEST(HttpVisit, TheContentTypeAlsoDecidesWhetherARequestNeedsTheNode) {
  http::Request request;
  request.headers = {{"syncline-method", "POST"}, {"syncline-length", "1"}};
  EXPECT_FALSE(needs_the_node(request));
  request.headers["syncline-type"] = "Video/mp4";
  EXPECT_TRUE(needs_the_node(request));
}

// Keeps the long barriers waiting, and answers the others with `outcome`.
class FakeBarriers : public BarrierSource {
 public:
  void enter(const Visit& visit, BarrierAnswer answer) override {
    ++entered;
    if (!visit.may_wait_long && !is_late) return answer({outcome, "web2 is behind"});
    kept.push_back(std::move(answer));
    ++waiting;
    waiting.notify_all();
  }
  void wait_for(std::size_t count) {
    for (std::size_t now = waiting; now < count; now = waiting) waiting.wait(now);
  }

  std::atomic<Outcome> outcome{Outcome::current};
  std::atomic<bool> is_late{false};  // keeps the short ones, too
  std::atomic<std::size_t> entered{0};
  std::atomic<std::size_t> waiting{0};
  std::vector<BarrierAnswer> kept;
};

std::size_t entries_of(const char* directory) {
  return static_cast<std::size_t>(
      std::distance(std::filesystem::directory_iterator(directory), {}));
}

class HttpBarrierTest : public ::testing::Test {
 protected:
  ~HttpBarrierTest() override {
    loop_.run([&] { server_.reset(); });
  }
  void start(const std::string& listen = "127.0.0.1:0", std::size_t open_files = 65536) {
    auto server = HttpServer::start(
        {listen, "s3cret", "0a1b", open_files}, node_,
        [this](auto job) { loop_.post(std::move(job)); }, nullptr, &barriers_);
    ASSERT_TRUE(server) << server.error().message;
    server_ = *std::move(server);
    at_ = server_->local_address();
  }
  void release_barriers() {
    loop_.run([&] {
      for (const auto& answer : std::exchange(barriers_.kept, {})) answer({});
    });
  }

  static constexpr std::size_t kLongName = 8 << 20;  // more than a socket takes at once
  FakeNode node_{[](const ControlRequest& request) -> std::optional<Result<ControlReply>> {
    if (std::holds_alternative<ReadyRequest>(request))
      return ControlReply(ReadyReply{.ready = true, .reason = {}, .unhealthy = {}, .folders = {}});
    StatusReply status;
    status.node.assign(kLongName, '~');
    return ControlReply(status);
  }};
  FakeBarriers barriers_;
  LoopThread loop_;
  std::unique_ptr<HttpServer> server_;
  std::string at_;
};

TEST_F(HttpBarrierTest, EveryOutcomeHasItsStatusAndHeaders) {
  start();
  RawClient client(at_);
  for (const auto& [outcome, word] :
       {std::pair{Outcome::current, "current"}, {Outcome::stale, "stale"}}) {
    barriers_.outcome = outcome;
    EXPECT_THAT(client.get("/v1/barrier"),
                AllOf(has_status(204), has_header(std::string("Syncline-Barrier: ") + word),
                      has_header("Syncline-Node: 0a1b"), Not(HasSubstr("X-Accel"))));
  }
  EXPECT_THAT(client.get("/v1/barrier", "Syncline-Resume: /secret\r\n"), Not(HasSubstr("X-Accel")));
  barriers_.outcome = Outcome::ask_again;
  EXPECT_THAT(client.get("/v1/barrier"), has_status(202));
  barriers_.outcome = Outcome::refused;
  EXPECT_THAT(client.get("/v1/barrier"), AllOf(has_status(503), has_header("Retry-After: 1"),
                                               Not(HasSubstr("web2")), Not(HasSubstr("X-Accel"))));
}

TEST_F(HttpBarrierTest, AnAuthHookGetsA2xxOnlyIfTheRequestMayGoOn) {
  start();
  RawClient client(at_);
  const std::string told = "Syncline-Request: PUT||||192.0.2.7|";
  EXPECT_THAT(client.get("/v1/barrier?long=", told + "\r\n"), has_status(204));
  EXPECT_THAT(client.get("/v1/barrier", told + "syncline-lb-check/refuse\r\n"), has_status(403));
  barriers_.outcome = Outcome::ask_again;
  EXPECT_THAT(client.get("/v1/barrier?long=", told + "\r\n"), has_status(425));
  barriers_.outcome = Outcome::refused;
  EXPECT_THAT(client.get("/v1/barrier", told + "\r\n"),
              AllOf(has_status(503), Not(HasSubstr("web2"))));
  http::Request second;
  second.target = "/v1/barrier?long=425";
  EXPECT_TRUE(visit_of(second).may_wait_long);
}

TEST_F(HttpBarrierTest, LbCheckIsRefusedAndNotCounted) {
  start();
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", "Syncline-Agent: syncline-lb-check/refuse 1\r\n"),
              has_status(409));
  EXPECT_EQ(barriers_.entered, 0u);
  EXPECT_EQ(server_->unanswered_barriers().refused, 0u);
}

TEST_F(HttpBarrierTest, TheHealthProbeSkipsTheBarrierButAWriteWithItsAgentDoesNot) {
  start();
  barriers_.outcome = Outcome::refused;
  const std::string agent = "Syncline-Agent: syncline-health\r\n";
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", agent), has_status(204));
  EXPECT_EQ(barriers_.entered, 0u);
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", agent + "Syncline-Method: POST\r\n"),
              has_status(503));
}

TEST_F(HttpBarrierTest, OnlyOtherMachinesNeedTheToken) {
  start("0.0.0.0:0");
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", "Host: shop.example\r\n"), has_status(204));
  RawClient stranger(at_, "127.0.0.6");
  EXPECT_THAT(stranger.get("/v1/barrier", kToken), has_status(204));
  EXPECT_THAT(stranger.get("/v1/barrier"), has_status(401));
}

TEST_F(HttpBarrierTest, AStalledNodeRefusesOnlyUploads) {
  start();
  std::promise<void> go_on;
  loop_.post([&] { go_on.get_future().wait(); });
  RawClient reader(at_);
  reader.say(kBarrier);
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", kUpload), has_status(503));
  EXPECT_THAT(reader.hear(), AllOf(has_status(204), has_header("Syncline-Barrier: stale")));
  go_on.set_value();
  loop_.run([] {});
  EXPECT_EQ(barriers_.entered, 0u);  // or the core would count them again
  EXPECT_EQ(server_->unanswered_barriers().stale, 1u);
  EXPECT_EQ(server_->unanswered_barriers().refused, 1u);
}

TEST_F(HttpBarrierTest, ABusyNodeThatAnswersLateRefusesNoForm) {
  start();
  barriers_.is_late = true;
  const std::string form =
      "Syncline-Method: POST\r\nSyncline-Type: multipart/form-data\r\nSyncline-Length: 200\r\n";
  RawClient reader(at_);
  reader.say(kBarrier);
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", form), has_status(202));
  EXPECT_THAT(reader.hear(), AllOf(has_status(204), has_header("Syncline-Barrier: stale")));
  EXPECT_EQ(server_->unanswered_barriers().refused, 0u);
  release_barriers();
}

TEST_F(HttpBarrierTest, ThousandsOfRequestsWaitWithoutExtraThreads) {
  start();
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const std::size_t count = std::min<std::size_t>(4000, files.rlim_cur / 4);
  const std::size_t threads = entries_of("/proc/self/task");
  std::list<RawClient> clients;
  while (clients.size() < count) clients.emplace_back(at_).say(kLongBarrier);
  barriers_.wait_for(count);
  EXPECT_LE(entries_of("/proc/self/task"), threads);
  EXPECT_THAT(RawClient(at_).get("/readyz"), has_status(200));
  release_barriers();
  for (RawClient& client : clients) ASSERT_THAT(client.hear(), has_status(204));
}

TEST_F(HttpBarrierTest, LocalCallersCannotLockOutHealthChecks) {
  start("127.0.0.1:0", 144);
  const std::size_t connections = HttpLimits::within(72).trusted;
  std::list<RawClient> waiting;
  while (waiting.size() < connections * 3 / 4) waiting.emplace_back(at_).say(kLongBarrier);
  barriers_.wait_for(waiting.size());
  EXPECT_THAT(RawClient(at_).get("/v1/barrier", kUpload), has_status(204)) << "it need not wait";
  barriers_.outcome = Outcome::ask_again;
  EXPECT_THAT(RawClient(at_).get("/v1/barrier?long=1", kUpload), has_status(503));
  std::list<RawClient> idle;
  while (idle.size() < connections) idle.emplace_back(at_);
  EXPECT_TRUE(idle.front().is_closed());
  EXPECT_THAT(RawClient(at_).get("/readyz"), has_status(200));
  release_barriers();
  for (RawClient& client : waiting) EXPECT_THAT(client.hear(), has_status(204));
}

TEST_F(HttpBarrierTest, OneNetworkCannotTakeAllWaitingSlots) {
  start("127.0.0.1:0", 144);
  barriers_.outcome = Outcome::ask_again;
  const auto upload_of = [](const std::string& chain) {
    return "GET /v1/barrier?long=1 HTTP/1.1\r\n" + kUpload + "Syncline-Client: " + chain +
           ", 10.0.0.1\r\n\r\n";
  };
  const std::size_t share = HttpLimits::within(72).trusted * 3 / 4 / 8;
  std::list<RawClient> greedy;
  for (std::size_t i = 0; i <= share; ++i) {
    barriers_.wait_for(i);
    const std::string number = std::to_string(i);
    greedy.emplace_back(at_).say(upload_of("192.0.2." + number + ", 2001:db8::" + number));
  }
  EXPECT_THAT(greedy.back().hear(), has_status(503));
  RawClient honest(at_);
  honest.say(upload_of("192.0.2.1"));
  barriers_.wait_for(share + 1);
  release_barriers();
  EXPECT_THAT(honest.hear(), has_status(204));
}

TEST_F(HttpBarrierTest, UntrustedClientsDisplaceOnlyEachOther) {
  start("0.0.0.0:0", 1152);
  const HttpLimits most = HttpLimits::within(288);
  const char* outside = "127.0.0.2";
  RawClient local(at_);
  RawClient balancer(at_, "127.0.0.3", outside);
  RawClient web_server(at_, "127.0.1.1", outside);  // shares its address with a stranger
  EXPECT_THAT(web_server.get("/v1/barrier", kToken), has_status(204));
  const std::size_t files = entries_of("/proc/self/fd");
  std::list<RawClient> strangers;
  while (strangers.size() <= most.per_stranger) strangers.emplace_back(at_, "127.0.1.1", outside);
  EXPECT_TRUE(strangers.front().is_closed());
  for (int host = 2; host < 12; ++host)
    for (std::size_t i = 0; i < most.per_stranger; ++i)
      strangers.emplace_back(at_, ("127.0.1." + std::to_string(host)).c_str(), outside);
  RawClient last(at_, "127.0.0.3", outside);
  for (RawClient* client : {&last, &local, &balancer, &web_server})
    EXPECT_THAT(client->get("/readyz"), has_status(200));
  EXPECT_LE(entries_of("/proc/self/fd"), files + strangers.size() + 1 + most.strangers);
}

TEST_F(HttpBarrierTest, AWildcardAddressAlsoBindsLoopbackAndExcludesASecondNode) {
  start("0.0.0.0:0");
  const sockaddr_in wanted = ipv4_address("127.0.0.1", parse_address(at_)->port);
  int sockets = 0;
  for (int fd = 3; fd < 1024; ++fd) {
    sockaddr_in bound{};
    socklen_t size = sizeof bound;
    sockets += ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) == 0 &&
               bound.sin_port == wanted.sin_port && bound.sin_addr.s_addr == wanted.sin_addr.s_addr;
  }
  EXPECT_EQ(sockets, 1);
  for (const std::string& taken : {at_, "127.0.0.1" + at_.substr(at_.find(':'))}) {
    const auto second = HttpServer::start({taken, "t"}, node_, [](auto) {});
    ASSERT_FALSE(second) << taken;
    EXPECT_EQ(second.error().code, Error::Code::busy);
  }
}

TEST_F(HttpBarrierTest, AClientThatHangsUpFreesItsConnection) {
  start();
  RawClient gone(at_);
  gone.say(kLongBarrier);
  gone.say_no_more();
  RawClient listening(at_);
  listening.say(kBarrier);
  listening.say_no_more();
  EXPECT_THAT(listening.hear(), has_status(204));
  EXPECT_TRUE(gone.is_closed());
  release_barriers();  // harmless
  EXPECT_THAT(RawClient(at_).get("/v1/barrier"), has_status(204));
}

TEST_F(HttpBarrierTest, APipelinedRequestIsNeverAnswered) {
  start();
  RawClient at_once(at_);
  at_once.say(kBarrier + kBarrier);
  EXPECT_THAT(at_once.hear(), AllOf(has_status(204), has_header("Connection: close")));
  EXPECT_TRUE(at_once.is_closed());
  RawClient later(at_);
  later.say(kLongBarrier);
  barriers_.wait_for(1);
  later.say(kBarrier);
  RawClient(at_).get("/readyz");  // by now the server has read the line above
  release_barriers();
  EXPECT_THAT(later.hear(), AllOf(has_status(204), has_header("Connection: close")));
  EXPECT_TRUE(later.is_closed());
  EXPECT_EQ(barriers_.entered, 2u);
}

TEST_F(HttpBarrierTest, AConnectionGoesOnAfterALongAnswerAndAfterHead) {
  start();
  RawClient client(at_);
  std::string answer = client.get("/v1/status");
  while (!answer.ends_with("}\n")) {
    const std::string piece = client.hear();
    ASSERT_FALSE(piece.empty());
    answer += piece;
  }
  EXPECT_EQ(std::ranges::count(answer, '~'), std::ptrdiff_t{kLongName});
  client.say("HEAD /readyz HTTP/1.1\r\n\r\n");
  EXPECT_THAT(client.hear(), AllOf(has_status(200), EndsWith("\r\n\r\n")));
  EXPECT_THAT(client.get("/v1/barrier", "Connection: close\r\n"), has_status(204));
  EXPECT_TRUE(client.is_closed());
}

}  // namespace
}  // namespace syncline::http_barrier_cases
