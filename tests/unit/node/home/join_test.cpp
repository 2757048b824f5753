#include "node/home/join.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "protocol/control/replacements.h"
#include "protocol/limits.h"
#include "protocol/messages.h"
#include "protocol/preview.h"
#include "protocol/text/local_time.h"
#include "tests/unit/node/membership/inviter.h"

namespace syncline::join_cases {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

WallTime now() {
  using namespace std::chrono;
  return {static_cast<std::uint64_t>(
      duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count())};
}

// A link that needs no network: what the newcomer sends is answered by `answer`, at the next
// service().
class FakeTransport final : public Transport {
 public:
  using Answer = std::function<std::optional<Bytes>(const Options&, const JoinTarget&, BytesView)>;
  FakeTransport(const Options& options, TransportHandler& handler, Answer answer)
      : options_(options),
        handler_(handler),
        answer_(std::move(answer)),
        fd_(::eventfd(1, EFD_NONBLOCK)) {}
  ~FakeTransport() override { ::close(fd_); }

  std::string local_address() const override { return options_.listen; }
  void set_peers(const std::vector<LinkPeer>&) override {}
  bool send(const NodeId&, Lane, const SharedParts&) override { return false; }
  void set_upload_rate(std::uint64_t) override {}
  std::size_t queued_bytes(const NodeId&, Lane) const override { return 0; }
  LinkStats stats(const NodeId&) const override { return {}; }
  JoinLinkId join(const JoinTarget& target) override {
    target_ = target;
    return 1;
  }
  bool join_send(JoinLinkId, BytesView message) override {
    sent_ = Bytes(message);
    return true;
  }
  void join_close(JoinLinkId) override {}
  int fd() const override { return fd_; }
  void flush() override {}
  void suspend_heartbeats() override {}
  void set_urgent(bool) override {}

  Clock::time_point service(Clock::time_point at) override {
    if (target_ && !opened_) {
      opened_ = true;
      handler_.join_opened(1, target_->join_key, target_->token_id, "192.0.2.1:7440");
    } else if (sent_) {
      const auto answer = answer_(options_, *target_, *std::exchange(sent_, std::nullopt));
      if (answer && answer->empty()) handler_.join_closed(1, "unknown token");
      if (answer && !answer->empty()) handler_.join_received(1, *answer);
      if (!answer) return at + std::chrono::hours(1);
    }
    return at;
  }

 private:
  Options options_;
  TransportHandler& handler_;
  Answer answer_;
  int fd_;
  std::optional<JoinTarget> target_;
  std::optional<Bytes> sent_;
  bool opened_ = false;
};

class JoinTest : public ::testing::Test {
 protected:
  JoinTest() {
    std::string pattern = fs::temp_directory_path() / "syncline-join-XXXXXX";
    root_ = fs::canonical(::mkdtemp(pattern.data()));
    for (const char* folder : {"a", "b"}) fs::create_directory(root_ / folder);
    founder_ = *init_home(
        {(root_ / "home-a").string(), (root_ / "a").string(), "web1", "192.0.2.1:7440", ""});
    inviter_ = {founder_.cluster, founder_.members, {{}, {}}, now()};
    invite();
  }
  ~JoinTest() override { fs::remove_all(root_); }

  SetupOptions options() const {
    return {(root_ / "home-b").string(), (root_ / "b").string(), "web2", "", ""};
  }
  void invite() { token_ = token_text(inviter_.invite()); }

  // The inviter as the running node has it: the handshake would have checked the token's secret.
  std::optional<Bytes> inviter(const Transport::Options& o, const JoinTarget& target,
                               BytesView request) {
    const ClusterKey* key = inviter_.keys.find(target.token_id);
    if (!key || key->secret != target.token_secret) return Bytes{};
    const Admission admission = inviter_.answer(request, o.keys.public_key, target.token_id);
    admitted_ = admission.admitted;
    return encode_join_reply(admission.reply);
  }
  TransportFactory factory(FakeTransport::Answer answer = nullptr) {
    if (!answer)
      answer = [this](const auto& o, const auto& t, BytesView r) { return inviter(o, t, r); };
    return [answer](const Transport::Options& o,
                    TransportHandler& h) -> Result<std::unique_ptr<Transport>> {
      return std::make_unique<FakeTransport>(o, h, answer);
    };
  }
  void refused(const Result<Home>& result, const std::string& what) {
    ASSERT_FALSE(result) << what;
    EXPECT_THAT(result.error().message, HasSubstr(what));
    EXPECT_NE(result.error().code, Error::Code::timed_out);  // exit status 1, not 3
    EXPECT_FALSE(fs::exists(root_ / "home-b")) << what;
    EXPECT_FALSE(fs::exists(root_ / "b/.syncline")) << what;
  }

  fs::path root_;
  Home founder_;
  Inviter inviter_;
  std::string token_;
  std::optional<Member> admitted_;
};

TEST_F(JoinTest, AsksAboutFilesWhoseDeletionTheClusterMayHaveForgotten) {
  constexpr std::chrono::hours kDay{24};
  for (const char* name : {"b/old.jpg", "b/new.jpg"}) std::ofstream(root_ / name) << name;
  fs::last_write_time(root_ / "b/old.jpg", fs::file_time_type::clock::now() - 45 * kDay);
  const auto preview = [&](std::uint64_t forgotten_before_ms) {
    const auto answer = [&](const auto&, const auto&, BytesView query) -> std::optional<Bytes> {
      const std::vector<PreviewVersion> unknown(decode_preview_query(query).value().paths.size());
      return encode_preview_answer({0, 0, unknown, forgotten_before_ms});
    };
    return preview_join(token_, options(), factory(answer)).value();
  };
  EXPECT_EQ(replacements_text(preview(0)), "") << "a young cluster has forgotten nothing";
  const PreviewReply late = preview(now().ms - 30 * 86'400'000ULL);
  EXPECT_EQ(late.added.paths, std::vector<std::string>{"new.jpg"});
  EXPECT_THAT(replacements_text(late), HasSubstr("more than 30 days ago:\n  old.jpg\nTo keep"));
}

TEST_F(JoinTest, ANewcomerGetsTheStateOfTheSameCluster) {
  const auto joined = join_cluster(token_, options(), factory());
  ASSERT_TRUE(joined) << joined.error().message;
  EXPECT_EQ(joined->cluster.cluster, founder_.cluster.cluster);
  EXPECT_EQ(joined->cluster.psk, founder_.cluster.psk);
  EXPECT_EQ(joined->cluster.hash_key, founder_.cluster.hash_key);
  EXPECT_EQ(joined->cluster.folders, founder_.cluster.folders);
  EXPECT_NE(joined->identity.node, founder_.identity.node);
  ASSERT_EQ(joined->members.size(), 2u);
  EXPECT_EQ(joined->members[0], founder_.members[0]);
  // It listens on every interface: the others are told where the inviter saw it.
  EXPECT_EQ(joined->members[1].addresses, std::vector<std::string>{"198.51.100.9:7440"});
  EXPECT_EQ(joined->config.advertise, joined->members[1].addresses) << "no interface has it: NAT";
  EXPECT_EQ(joined->members[1].admitted_by, key_of(*parse_token(token_)).admitter);
  EXPECT_TRUE(verify_admission(joined->members[1], founder_.cluster.cluster));
  ASSERT_TRUE(admitted_);
  EXPECT_EQ(*admitted_, joined->members[1]);
  EXPECT_TRUE(fs::exists(root_ / "b/.syncline/folder"));
}

TEST_F(JoinTest, ATokenAdmitsOnlyOneNewcomer) {
  ASSERT_TRUE(join_cluster(token_, options(), factory()));
  fs::remove_all(root_ / "home-b");
  fs::remove_all(root_ / "b/.syncline");
  SetupOptions third = options();
  third.name = "web3";
  refused(join_cluster(token_, third, factory()), "used up");
}

TEST_F(JoinTest, BadTokensAreRefusedWithoutConnecting) {
  const TransportFactory none = [](const auto&, auto&) -> Result<std::unique_ptr<Transport>> {
    ADD_FAILURE() << "no transport is wanted";
    return fail(Error::Code::io, "none");
  };
  refused(join_cluster("nonsense", options(), none), "this is not a join token");
  refused(join_cluster(token_.substr(0, token_.size() - 5), options(), none),
          "damaged or truncated");
  refused(join_cluster(token_text(inviter_.issue()), options(), none), "SYNCLINE_KEY_FILE");
  auto old = *parse_token(token_);
  old.expires = {1000};
  refused(join_cluster(token_text(old), options(), none),
          "has expired: it was valid until " + local_time({1000}));
}

TEST_F(JoinTest, ALocalErrorDoesNotUseUpTheToken) {
  SetupOptions o = options();
  o.folder = "/dev/null/missing";
  refused(join_cluster(token_, o, factory()), "is not a directory");
  o = options();
  o.folder = (root_ / "a").string();  // the founder's own
  refused(join_cluster(token_, o, factory()), "already belongs to a cluster");
  EXPECT_EQ(inviter_.members.size(), 1u);
}

TEST_F(JoinTest, FailsIfTheInviterDoesNotAnswer) {
  const auto silent = factory([](const auto&, const auto&, BytesView) { return std::nullopt; });
  refused(join_cluster(token_, options(), silent, {std::chrono::milliseconds(20)}),
          "no answer from 192.0.2.1:7440");
}

TEST_F(JoinTest, ARefusalIsPassedOn) {
  SetupOptions o = options();
  o.name = "web1";
  refused(join_cluster(token_, o, factory()), "a server named web1 already exists");
  EXPECT_EQ(inviter_.members.size(), 1u);
}

TEST_F(JoinTest, APortThatCannotBeBoundIsPassedOn) {
  const TransportFactory busy = [](const auto&, auto&) -> Result<std::unique_ptr<Transport>> {
    return fail(Error::Code::busy, "0.0.0.0:7440 is in use");
  };
  refused(join_cluster(token_, options(), busy), "is in use");
}

TEST_F(JoinTest, AnInvalidAnswerIsRefused) {
  for (const auto& spoil :
       {+[](JoinReply& r) { r.cluster.bytes[0] ^= 1; }, +[](JoinReply& r) { r.psk = {}; },
        +[](JoinReply& r) { r.hash_key = {}; }, +[](JoinReply& r) { r.members.clear(); },
        +[](JoinReply& r) { r.members[0].signature.bytes[0] ^= 1; },
        +[](JoinReply& r) { r.folders.clear(); }, +[](JoinReply& r) { r.folders[0].name = "a/b"; },
        +[](JoinReply& r) { r.you = r.members[0]; }}) {
    const auto answer = [&](const auto& o, const auto& t,
                            BytesView request) -> std::optional<Bytes> {
      const Admission admission =
          admit(request, o.keys.public_key, t.token_id, "198.51.100.9:1", inviter_.context());
      JoinReply reply = admission.reply;
      spoil(reply);
      return encode_join_reply(reply);
    };
    invite();
    refused(join_cluster(token_, options(), factory(answer)),
            "bad answer from the inviting server");
  }
  refused(join_cluster(token_, options(),
                       factory([](const auto&, const auto&, BytesView) { return Bytes("junk"); })),
          "malformed");
}

}  // namespace
}  // namespace syncline::join_cases
