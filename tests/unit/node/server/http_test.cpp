#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <nlohmann/json.hpp>

#include "node/server/http_server.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "tests/unit/node/loop/loop_support.h"
#include "tests/unit/node/server/raw_client.h"

namespace syncline::http_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// accept() fails there from now on, as it does now and then when the system is short of something.
void break_listener(const std::string& address) {
  const sockaddr_in wanted = ipv4_address("127.0.0.1", parse_address(address)->port);
  for (int fd = 3; fd < 1024; ++fd) {
    sockaddr_in bound{};
    int listens = 0;
    socklen_t size = sizeof bound, int_size = sizeof listens;
    if (::getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &int_size) == 0 && listens &&
        ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) == 0 &&
        bound.sin_port == wanted.sin_port)
      ::shutdown(fd, SHUT_RDWR);
  }
}

// Keeps a TCP port free on every address for as long as it lives, although other tests run at the
// same time. Linux gives a bound port neither to connect() nor to a bind() to port 0. A server that
// names the port can still listen there, because this socket does not listen (socket(7)).
class ReservedPort {
 public:
  ReservedPort() {
    const int yes = 1;
    socklen_t size = sizeof bound_;
    EXPECT_EQ(::setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&bound_), size), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&bound_), &size), 0);
  }
  ~ReservedPort() { ::close(fd_); }
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  std::string on(const std::string& host) const {
    return Address{host, ntohs(bound_.sin_port)}.text();
  }

 private:
  const int fd_ = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in bound_ = ipv4_address("0.0.0.0", 0);
};

class HttpServerTest : public ::testing::Test {
 protected:
  ~HttpServerTest() override { stop(); }

  void start(const std::string& listen = "127.0.0.1:0") {
    auto server = HttpServer::start({listen, "s3cret-token-of-the-node"}, node_,
                                    [this](auto job) { loop_.post(std::move(job)); });
    ASSERT_TRUE(server) << server.error().message;
    server_ = *std::move(server);
  }
  void stop() {
    loop_.run([&] { server_.reset(); });
  }
  httplib::Client client() const {
    const auto address = parse_address(server_->local_address());
    httplib::Client c("127.0.0.1", address->port);
    c.set_read_timeout(30, 0);
    c.set_interface(caller_);
    return c;
  }
  static nlohmann::json json(const httplib::Result& r) { return nlohmann::json::parse(r->body); }
  httplib::Result wait(const std::string& body) const {
    return client().Post("/v1/wait", body, "application/json");
  }

  std::string caller_ = "127.0.0.1";
  std::atomic<bool> ready_{false}, healthy_{true};
  FakeNode node_{[this](const ControlRequest& request) -> std::optional<Result<ControlReply>> {
    if (std::holds_alternative<ReadyRequest>(request)) {
      if (ready_)
        return ControlReply(ReadyReply{
            true, "", NodeState::ready, healthy_, healthy_ ? "" : "the disk is full", 0, {}});
      return ControlReply(ReadyReply{false,
                                     "catching up with web2",
                                     NodeState::catching_up,
                                     true,
                                     "",
                                     7,
                                     {{"uploads", 12, 34}}});
    }
    if (std::holds_alternative<ConflictsRequest>(request)) return ControlReply(ConflictsReply{});
    if (const auto* wait = std::get_if<WaitRequest>(&request)) {
      if (wait->path == "missing") return fail(Error::Code::not_found, "no such path: missing");
      if (wait->path == "slow") return std::nullopt;
      return ControlReply(WaitReply{wait->path == "have", {"web1"}, {"web2"}, {"web3"}});
    }
    StatusReply status;
    status.node = "web1";
    status.peers.push_back({"we\"b\n2", {}, "", true, true, 3, 1500, 10, 20, 1});
    status.folders.push_back({"uploads", "/srv/uploads", FolderState::ok, "", 7, 8, 1, 0, 2});
    return ControlReply(status);
  }};
  LoopThread loop_;
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, ReportsHealthAndReadiness) {
  start();
  EXPECT_EQ(client().Get("/healthz")->status, 200);
  const auto not_ready = client().Get("/readyz");
  EXPECT_EQ(not_ready->status, 503);
  EXPECT_EQ(not_ready->body,
            "not ready: catching up: catching up with web2\nuploads: 12 changes, 34 s behind\n7 "
            "changes still to be received\n");
  ready_ = true;
  EXPECT_EQ(client().Get("/readyz")->status, 200);
  EXPECT_THAT(client().Get("/readyz")->body, ::testing::StartsWith("ready\n"));
  EXPECT_EQ(client().Head("/readyz")->status, 200);
  healthy_ = false;
  EXPECT_EQ(client().Get("/healthz")->status, 503);
  EXPECT_THAT(client().Get("/healthz")->body, Not(HasSubstr("the disk is full")));
  EXPECT_THAT(
      client().Get("/healthz", {{"Authorization", "Bearer s3cret-token-of-the-node"}})->body,
      HasSubstr("the disk is full"));
}

TEST_F(HttpServerTest, ServesStatusAndWithTheTokenConflictsAsJson) {
  start();
  EXPECT_EQ(json(client().Get("/v1/status"))["node"], "web1");
  EXPECT_EQ(client().Get("/v1/conflicts")->status, 401);  // they name private files
  const auto conflicts =
      client().Get("/v1/conflicts", {{"Authorization", "Bearer s3cret-token-of-the-node"}});
  EXPECT_EQ(conflicts->status, 200);
  EXPECT_EQ(conflicts->get_header_value("Content-Type"), "application/json");
  EXPECT_TRUE(json(conflicts).is_array());
}

TEST_F(HttpServerTest, MetricsArePrometheusText) {
  start();
  const auto metrics = client().Get("/metrics");
  EXPECT_THAT(metrics->get_header_value("Content-Type"), HasSubstr("version=0.0.4"));
  EXPECT_THAT(metrics->body, HasSubstr("syncline_ready 0\n"));
  EXPECT_THAT(metrics->body,
              HasSubstr("syncline_peer_linked{peer=\"we\\\"b\\n2\",id=\"0000000000000000\"} 1\n"));
  EXPECT_THAT(
      metrics->body,
      HasSubstr(
          "syncline_peer_rtt_seconds{peer=\"we\\\"b\\n2\",id=\"0000000000000000\"} 0.0015\n"));
  EXPECT_THAT(metrics->body, HasSubstr("syncline_folder_conflicts{folder=\"uploads\"} 2\n"));
  std::istringstream lines(metrics->body);
  for (std::string line; std::getline(lines, line);) {  // every sample's family was introduced
    if (line.starts_with('#')) continue;
    const std::string name = line.substr(0, line.find_first_of("{ "));
    const std::string histogram = name.substr(0, name.rfind('_'));  // without _bucket, _sum, _count
    EXPECT_THAT(metrics->body, ::testing::AnyOf(HasSubstr("# TYPE " + name + " "),
                                                HasSubstr("# TYPE " + histogram + " histogram")));
  }
}

TEST_F(HttpServerTest, WaitAnswersWithTheDocumentedStatusCodes) {
  start();
  const auto done = wait(R"({"path":"have","nodes":"all","durable":false,"timeout_ms":2000})");
  EXPECT_EQ(done->status, 200);
  EXPECT_EQ(json(done)["have"][0], "web1");
  const auto over = wait(R"({"path":"late"})");
  EXPECT_EQ(over->status, 504);
  EXPECT_EQ(json(over)["lacking"][0], "web2");
  EXPECT_EQ(json(over)["absent"][0], "web3");
  EXPECT_EQ(wait(R"({"path":"missing"})")->status, 404);
  EXPECT_EQ(wait(R"({"nodes":"all"})")->status, 400);
  EXPECT_EQ(wait("path=x")->status, 400);
  EXPECT_EQ(wait("{\"path\":\"" + std::string(limits::control_request_bytes, 'x') + "\"}")->status,
            413);
}

TEST_F(HttpServerTest, UnknownPathsAndMethodsGet404) {
  start();
  EXPECT_EQ(client().Get("/nothing")->status, 404);
  EXPECT_EQ(client().Get("/v1/wait")->status, 404);
  EXPECT_EQ(client().Get("/v1/barrier")->status, 404);  // this server has no BarrierSource
  EXPECT_EQ(client().Get("/v1/file/a")->status, 404);
  EXPECT_EQ(client().Post("/v1/status", "", "text/plain")->status, 404);
}

// Uploads that wait must not make a balancer believe that the node is dead.
TEST_F(HttpServerTest, WaitsDoNotBlockHealthChecks) {
  start();
  std::vector<std::thread> waiting;
  std::atomic<std::size_t> turned_away{0}, done{0};
  for (std::size_t i = 0; i < limits::http_waits + 5; ++i)
    waiting.emplace_back([&] {
      const auto r = wait(R"({"path":"slow","timeout_ms":60000})");
      if (!r) return;
      if (r->status == 503 && r->get_header_value("Retry-After") == "1") ++turned_away;
      if (r->status == 200) ++done;
    });
  node_.wait_for_kept(limits::http_waits);
  while (turned_away < 5) std::this_thread::yield();
  EXPECT_EQ(client().Get("/healthz")->status, 200);
  loop_.run([&] { node_.answer_kept(ControlReply(WaitReply{true, {"web1"}, {}, {}})); });
  for (auto& thread : waiting) thread.join();
  EXPECT_EQ(done, limits::http_waits);
}

TEST_F(HttpServerTest, StoppingEndsPendingWaits) {
  start();
  const auto began = std::chrono::steady_clock::now();
  std::thread waiting([&] {
    const auto r = wait(R"({"path":"slow","timeout_ms":3600000})");
    EXPECT_TRUE(!r || r->status == 503);
  });
  node_.wait_for_kept(1);
  stop();
  waiting.join();
  EXPECT_LT(std::chrono::steady_clock::now() - began,
            std::chrono::seconds(60));  // not the hour that was asked for
  loop_.run([&] { node_.answer_kept(ControlReply(WaitReply{})); });  // harmless
}

TEST_F(HttpServerTest, LoopbackIsServedBesideAnotherAddress) {
  const ReservedPort port;  // a port that is free on 127.0.0.2 may be in use on 127.0.0.1
  for (const std::string& listen : {std::string("0.0.0.0:0"), port.on("127.0.0.2")}) {
    start(listen);
    const auto waited = wait(R"({"path":"have"})");
    ASSERT_TRUE(waited) << listen;
    EXPECT_EQ(waited->status, 200) << listen;
    EXPECT_EQ(client().Get("/v1/conflicts")->status, 401) << listen;
    stop();
  }
}

TEST_F(HttpServerTest, RemoteClientsWithoutTheTokenGetOnlyHealthChecks) {
  start("0.0.0.0:0");
  caller_ = "127.0.0.6";
  EXPECT_EQ(client().Get("/healthz")->status, 200);
  const auto ready = client().Get("/readyz");
  EXPECT_EQ(ready->status, 503);
  EXPECT_THAT(ready->body, Not(HasSubstr("web2")));  // why is none of a stranger's business
  for (const char* path : {"/metrics", "/v1/status", "/v1/conflicts", "/v1/", "/nothing",
                           "/healthz/../v1/status", "//v1/status"}) {
    const auto r = client().Get(path);
    EXPECT_EQ(r->status, 401) << path;
    EXPECT_EQ(r->get_header_value("WWW-Authenticate"), "Bearer");
  }
  EXPECT_EQ(wait(R"({"path":"have"})")->status, 401);
  const auto with = [&](const std::string& value) {
    return client().Get("/v1/status", {{"Authorization", value}})->status;
  };
  EXPECT_EQ(with("Bearer s3cret-token-of-the-node"), 200);
  EXPECT_EQ(with("Bearer s3cret-token-of-the-nodf"), 401);
  EXPECT_EQ(with("Bearer s3cret-token-of-the-nod"), 401);
  EXPECT_EQ(with("Bearer "), 401);
  EXPECT_EQ(with("Basic s3cret-token-of-the-node"), 401);
}

TEST_F(HttpServerTest, APortInUseIsAnErrorThatNamesIt) {
  start();
  const std::string taken = server_->local_address();
  const auto second = HttpServer::start({taken, "t"}, node_, [](auto) {});
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, Error::Code::busy);
  EXPECT_THAT(second.error().message, HasSubstr(taken + " is in use"));
  EXPECT_FALSE(HttpServer::start({"192.0.2.1:1", "t"}, node_, [](auto) {}));
  EXPECT_FALSE(HttpServer::start({"nonsense", "t"}, node_, [](auto) {}));
}

TEST_F(HttpServerTest, KeepsServingAfterAFailedAccept) {
  const ReservedPort port;  // the server closes its socket for a moment
  const std::string address = port.on("127.0.0.1");
  start(address);  // a port that was asked for by its number stays the socket's own
  break_listener(address);
  int refused = 0;
  while (!client().Get("/healthz") && ++refused < 500)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  EXPECT_LT(refused, 500);
}

TEST_F(HttpServerTest, EndlessRequestsAreCutOff) {
  start("0.0.0.0:0");
  const std::string piece(1 << 20, 'a');
  for (const char* endless :
       {"GET /healthz HTTP/1.1\r\nX: ",
        "POST /healthz HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n7fffffff\r\n",
        "POST /healthz HTTP/1.1\r\nTransfer-Encoding: other\r\n\r\n",
        "POST /healthz HTTP/1.1\r\nContent-Length: 2000000000\r\n\r\n"}) {
    RawClient client(server_->local_address());
    client.say(endless);
    EXPECT_TRUE(client.repeat_until_cut(piece, 100)) << endless;
  }
  RawClient without_length(server_->local_address());
  without_length.say("POST /healthz HTTP/1.1\r\n\r\n");
  EXPECT_THAT(without_length.hear(), HasSubstr(" 200 "));
}

TEST_F(HttpServerTest, RangeHeadersAreIgnored) {
  start("0.0.0.0:0");
  for (const char* path : {"/healthz", "/readyz", "/v1/status"}) {
    const auto whole = client().Get(path),
               parts = client().Get(path, {{"Range", "bytes=0-,0-,0-"}});
    EXPECT_EQ(parts->status, whole->status) << path;
    EXPECT_EQ(parts->body, whole->body) << path;
  }
}

TEST_F(HttpServerTest, ACompressedRequestIsRefused) {
  start();
  auto packing = client();
  packing.set_compress(true);
  EXPECT_EQ(packing.Post("/v1/wait", R"({"path":"have"})", "application/json")->status, 400);
}

// .NET sends the body only after this answer, or after a delay.
TEST_F(HttpServerTest, AnswersExpect100Continue) {
  start();
  RawClient client(server_->local_address());
  client.say("POST /v1/wait HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 15\r\n\r\n");
  EXPECT_EQ(client.hear(), "HTTP/1.1 100 Continue\r\n\r\n");
  client.say(R"({"path":"have"})");
  EXPECT_THAT(client.hear(), ::testing::StartsWith("HTTP/1.1 200 OK\r\n"));
}

TEST_F(HttpServerTest, ASlowClientDoesNotBlockTheShutdown) {
  start();
  RawClient client(server_->local_address());
  client.say("GET /healthz HTTP/1.1\r\nX: ");
  std::atomic<bool> cut{false};
  std::thread trickle(
      [&] { cut = client.repeat_until_cut("a", 1000, std::chrono::milliseconds(10)); });
  stop();
  trickle.join();
  EXPECT_TRUE(cut);
}

TEST_F(HttpServerTest, AnUnresponsiveEventLoopIsUnhealthy) {
  auto server = HttpServer::start({"127.0.0.1:0", "t"}, node_, [](auto) {});  // posts into the void
  ASSERT_TRUE(server);
  server_ = *std::move(server);
  // Has as long for all of its request: the same seconds serve both.
  RawClient slow(server_->local_address());
  slow.say("GET /healthz HTTP/1.1\r\nX: ");
  std::thread trickle(
      [&] { EXPECT_TRUE(slow.repeat_until_cut("a", 1000, std::chrono::milliseconds(10))); });
  EXPECT_EQ(client().Get("/healthz")->status, 503);
  trickle.join();
}

}  // namespace
}  // namespace syncline::http_cases
