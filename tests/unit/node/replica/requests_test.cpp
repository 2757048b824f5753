// Each request ends once: by its own answer, its time-out or the end of its link.
#include "node/replica/peers/requests.h"

#include "tests/unit/node/replica/farm.h"

namespace syncline::requests_cases {
namespace {

using ::std::string_literals::operator""s;

class RequestsTest : public ::testing::Test {
 protected:
  core::Request ping(const NodeId& peer, std::uint64_t timeout_ms = core::kNever) {
    return requests_.ask(peer, Ping{}, timeout_ms, [this](const Result<Pong>& answer) {
      outcomes_.push_back(answer ? "answered" : answer.error().message);
    });
  }
  void pass(std::uint64_t ms) {
    env_.now.mono_ms += ms;
    requests_.tick();
  }

  const NodeId a_{{1}}, b_{{2}};
  const std::unique_ptr<Kv> kv_ = make_memory_kv();
  const std::unique_ptr<Index> index_ = *Index::open(*kv_);
  core::Env env_{*index_, {}};
  core::Requests requests_{env_};
  std::vector<std::string> outcomes_;
};

TEST_F(RequestsTest, OnlyTheAskedPeerCanAnswerAndOnlyOnce) {
  const core::Request request = ping(a_, 100);
  requests_.on_answer(b_, Pong{request.id()});
  requests_.on_answer(a_, Settled{request.id()});
  requests_.on_answer(a_, Pong{request.id() + 1});
  EXPECT_TRUE(request.is_open());
  requests_.on_answer(a_, Pong{request.id()});
  requests_.on_answer(a_, Pong{request.id()});
  pass(100);
  EXPECT_EQ(outcomes_, std::vector{"answered"s});
  EXPECT_FALSE(request.is_open());
}

TEST_F(RequestsTest, ALateAnswerFindsTheRequestFailed) {
  const core::Request request = ping(a_, 100);
  EXPECT_EQ(requests_.next_tick_ms(), 100u);
  pass(99);
  EXPECT_TRUE(request.is_open());
  pass(1);
  requests_.on_answer(a_, Pong{request.id()});
  EXPECT_EQ(outcomes_, std::vector{"no answer in time"s});
}

TEST_F(RequestsTest, ALostConnectionFailsOnlyItsOwnRequests) {
  const core::Request lost = ping(a_);
  const core::Request other = ping(b_);
  requests_.on_link_down(a_);
  EXPECT_EQ(outcomes_, std::vector{"the connection was lost"s});
  EXPECT_TRUE(other.is_open());
}

TEST_F(RequestsTest, AHandlerMayCancelARequestThatWasToFailWithIt) {
  core::Request second;
  const core::Request first =
      requests_.ask(a_, Ping{}, core::kNever, [&](const Result<Pong>&) { second = {}; });
  second = ping(a_, 100);
  requests_.on_link_down(a_);
  EXPECT_TRUE(outcomes_.empty());
  EXPECT_EQ(requests_.next_tick_ms(), core::kNever);
}

}  // namespace
}  // namespace syncline::requests_cases
