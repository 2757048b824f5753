// Tests GET /v1/fetch over real sockets, with a fake file source.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <list>
#include <thread>

#include "node/server/file_source.h"
#include "node/server/http_server.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "tests/memory_disk/file_system_memory.h"
#include "tests/unit/node/loop/loop_support.h"
#include "tests/unit/node/server/raw_client.h"

namespace syncline::http_fetch_cases {
namespace {

using ::testing::HasSubstr;
using Where = FoundFile::Where;

constexpr std::int64_t kMtimeNs = 784'111'777'250'000'000;

class FakeSource : public FileSource {
 public:
  void put(const std::string& path, const std::string& bytes) { disk.app_replace(path, bytes); }
  Result<Bytes> read_kept(const std::string&, const Hash128&, std::uint64_t, std::size_t) override {
    return fail(Error::Code::not_found, "nothing is kept");
  }
  Result<std::unique_ptr<File>> open(const std::string& folder, std::string& path) override {
    if (folder != "media") return fail(Error::Code::refused, "no such folder");
    if (path.starts_with(".") || !is_canonical_path(path)) return fail(Error::Code::refused, "no");
    if (path == "stuck") {
      disk_is_stuck.set_value();
      disk_goes_on.get_future().wait();
    }
    if (path == "throws") throw std::runtime_error("out of order");
    return disk.open(path);
  }
  void find(const std::string&, const std::string& path, FindAnswer answer) override {
    if (path == "slow") {
      const std::lock_guard lock(mutex);
      kept.push_back(std::move(answer));
      return changed.notify_all();
    }
    if (path == "away") return answer({Where::unavailable});
    if (path == "silent") return answer({Where::unavailable, true});
    if (path != "elsewhere") return answer({Where::nowhere});
    put("elsewhere", "fetched");
    answer({Where::here});
  }
  void wait_for_kept(std::size_t n) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return kept.size() >= n; });
  }

  MemoryFileSystem disk{[] { return kMtimeNs; }};
  std::promise<void> disk_is_stuck;
  std::promise<void> disk_goes_on;
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<FindAnswer> kept;
};

class HttpFetchTest : public ::testing::Test {
 protected:
  HttpFetchTest() { start("127.0.0.1:0"); }
  ~HttpFetchTest() override {
    loop_.run([&] { server_.reset(); });
  }
  void start(const std::string& listen) {
    if (server_) loop_.run([&] { server_.reset(); });
    auto server = HttpServer::start(
        {listen, "s3cret-token-of-the-node"}, node_,
        [this](auto job) { loop_.post(std::move(job)); }, &source_);
    ASSERT_TRUE(server) << server.error().message;
    server_ = *std::move(server);
  }
  httplib::Client client() const {
    httplib::Client c("127.0.0.1", parse_address(server_->local_address())->port);
    c.set_read_timeout(30, 0);
    c.set_url_encode(false);
    return c;
  }
  httplib::Result get(const std::string& path) const {
    return client().Get("/v1/fetch/media/" + path);
  }

  FakeNode node_{[](const ControlRequest& request) -> std::optional<Result<ControlReply>> {
    if (std::holds_alternative<ReadyRequest>(request))
      return ControlReply(ReadyReply{.ready = true, .reason = {}, .unhealthy = {}, .folders = {}});
    return ControlReply(StatusReply{});
  }};
  FakeSource source_;
  LoopThread loop_;
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpFetchTest, FetchesAMissingFileAndRevealsNothingInTheAnswer) {
  source_.put("a b", "secret");
  for (const char* path : {"a%20b", "elsewhere", "nothing", ".syncline/x", "../a", "%zz", ""}) {
    const auto r = get(path);
    EXPECT_EQ(r->status, 204) << path;
    EXPECT_EQ(r->body, "") << path;
  }
  EXPECT_EQ(source_.disk.app_read("elsewhere"), "fetched");
}

TEST_F(HttpFetchTest, UnreachableOrSilentPeersGive503Or504) {
  EXPECT_EQ(get("away")->status, 503);
  EXPECT_EQ(get("silent")->status, 504);
  EXPECT_EQ(get("silent")->get_header_value("Cache-Control"), "no-store");
  EXPECT_EQ(client().Get("/v1/fetch/?path=media%2Fsilent")->status, 504);
}

TEST_F(HttpFetchTest, TheNodeServesNoFiles) {
  source_.put("a", "secret");
  for (const char* path : {"/v1/file/a", "/v1/folder/media/a"})
    EXPECT_EQ(client().Get(path)->status, 404) << path;
}

TEST_F(HttpFetchTest, WaitingReadersDoNotBlockOtherRequests) {
  source_.put("a", "x");
  std::atomic<std::size_t> turned_away{0}, done{0};
  std::vector<std::thread> waiting;
  for (std::size_t i = 0; i < limits::http_finds + 5; ++i)
    waiting.emplace_back([&] {
      const auto r = get("slow");
      turned_away += r && r->status == 503;
      done += r && r->status == 204;
    });
  source_.wait_for_kept(limits::http_finds);
  while (turned_away < 5) std::this_thread::yield();
  EXPECT_EQ(client().Get("/healthz")->status, 200);
  EXPECT_EQ(get("a")->status, 204);
  loop_.run([&] {
    for (const auto& answer : source_.kept) answer({Where::nowhere});
  });
  for (auto& thread : waiting) thread.join();
  EXPECT_EQ(done, limits::http_finds);
}

TEST_F(HttpFetchTest, OneVisitorCannotTakeAllWaitingSlots) {
  const std::string at = server_->local_address();
  const std::string greedy = "X-Forwarded-For: 192.0.2.66, 10.0.0.1\r\n";
  std::list<RawClient> waiting;
  while (waiting.size() < limits::http_finds * 3 / 4)
    waiting.emplace_back(at).say("GET /v1/fetch/media/slow HTTP/1.1\r\n" + greedy + "\r\n");
  source_.wait_for_kept(waiting.size());
  EXPECT_THAT(RawClient(at).get("/v1/fetch/media/nothing", greedy), HasSubstr(" 503 "));
  const std::string forged = "Syncline-Client: 192.0.2.7, 192.0.2.66, 10.0.0.1\r\n";
  EXPECT_THAT(RawClient(at).get("/v1/fetch/media/nothing", forged), HasSubstr(" 503 "));
  EXPECT_THAT(RawClient(at).get("/v1/fetch/media/nothing", "X-Forwarded-For: 192.0.2.7\r\n"),
              HasSubstr(" 204 "));
}

TEST_F(HttpFetchTest, ASlowDiskDelaysNoHealthCheck) {
  RawClient reader(server_->local_address());
  reader.say("GET /v1/fetch/media/stuck HTTP/1.1\r\n\r\n");
  source_.disk_is_stuck.get_future().wait();
  EXPECT_THAT(RawClient(server_->local_address()).get("/readyz"), HasSubstr(" 200 "));
  source_.disk_goes_on.set_value();
  EXPECT_THAT(reader.hear(), HasSubstr(" 204 "));
}

TEST_F(HttpFetchTest, AnExceptionEndsOnlyItsRequest) {
  EXPECT_EQ(get("throws")->status, 500);
  EXPECT_EQ(get("nothing")->status, 204);
}

TEST_F(HttpFetchTest, RequestsAreCounted) {
  source_.put("a", "x");
  get("a");
  get("a");
  get("elsewhere");
  get("nothing");
  get("away");
  get(".syncline/x");
  const std::string metrics = client().Get("/metrics")->body;
  for (const char* line : {"{result=\"served\"} 2\n", "{result=\"fetched\"} 1\n",
                           "{result=\"missed\"} 2\n", "{result=\"unavailable\"} 1\n"})
    EXPECT_THAT(metrics, HasSubstr(std::string("syncline_file_requests_total") + line));
}

}  // namespace
}  // namespace syncline::http_fetch_cases
