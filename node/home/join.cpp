#include "node/home/join.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

#include "node/home/folder_owner.h"
#include "node/home/folder_preview.h"
#include "node/home/join_wait.h"
#include "node/link/datagram_address.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/messages.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

std::unexpected<Error> refused(std::string why) {
  return fail(Error::Code::refused, std::move(why));
}

WallTime wall_clock() {
  using namespace std::chrono;
  return {static_cast<std::uint64_t>(
      duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count())};
}

// The newcomer's end of a join link: sends the request once the link is up, keeps the answer.
// Members cannot reach it: it has no peers.
class Newcomer final : public TransportHandler {
 public:
  explicit Newcomer(Bytes request) : request_(std::move(request)) {}

  void link_up(const NodeId&) override {}
  void link_down(const NodeId&, const std::string&) override {}
  void received(const NodeId&, Lane, SharedBytes) override {}
  void writable(const NodeId&, Lane) override {}
  std::optional<Key32> token_secret(const TokenId&) override { return std::nullopt; }
  void join_opened(JoinLinkId link, const Key32&, const TokenId&, const std::string&) override {
    if (!transport_->join_send(link, request_))
      outcome_ = refused("the inviting server closed the connection");
  }
  void join_received(JoinLinkId, BytesView message) override {
    if (!outcome_) outcome_ = Bytes(message);
  }
  void join_closed(JoinLinkId, const std::string& reason) override {
    if (!outcome_)
      outcome_ = refused("the inviting server did not accept the connection: " + printable(reason));
  }

  // nullopt: no answer in time.
  std::optional<Result<Bytes>> run(Transport& transport, const JoinTarget& target,
                                   Clock::time_point until) {
    transport_ = &transport;
    const JoinLinkId link = transport.join(target);
    for (auto now = Clock::now(); !outcome_ && now < until; now = Clock::now()) {
      const auto next = transport.service(now);
      if (!outcome_) wait_readable(transport.fd(), std::min(next, until));
    }
    if (outcome_ && *outcome_) transport.join_close(link);
    transport.flush();
    return std::move(outcome_);
  }

 private:
  Bytes request_;
  Transport* transport_ = nullptr;
  std::optional<Result<Bytes>> outcome_;
};

// Keeps a wildcard address. The inviter replaces it with the source address that it sees.
std::vector<std::string> claimed_addresses(const Config& config) {
  return config.advertise.empty() ? std::vector{config.listen} : config.advertise;
}

// Returns whether the inviter has seen this node at an address that it cannot find out by itself.
bool is_behind_nat(const Config& config, const Member& admitted) {
  if (!parse_address(config.listen)->is_wildcard() || admitted.addresses.empty()) return false;
  const auto seen = parse_address(admitted.addresses.front());
  return seen && !seen->is_loopback() && !seen->is_wildcard() &&
         std::ranges::count(interface_addresses(true, true), seen->host) == 0;
}

Result<Bytes> ask(const Token& token, const Identity& identity, Bytes request, const Config& config,
                  const TransportFactory& factory, const JoinTimes& times) {
  Transport::Options options;
  // Uses the same interface, on any port, so that the inviter sees the right source address.
  auto local = *parse_address(config.listen);
  local.port = 0;
  options.listen = local.text();
  options.cluster = token.cluster;
  options.keys = identity.link;
  Newcomer newcomer(std::move(request));
  auto transport = factory(options, newcomer);
  if (!transport) return std::unexpected(transport.error());
  const ClusterKey key = key_of(token);
  JoinTarget target{token.join_key, key.id(), key.secret, token.addresses};
  put_public_last(target.addresses);
  auto outcome = newcomer.run(**transport, target, Clock::now() + times.total);
  if (outcome) return *std::move(outcome);
  return refused(fmt::format(
      "no answer from {} in {} s; check that a server of the cluster is running there, and that "
      "its UDP port is reachable",
      fmt::join(token.addresses, ", "), static_cast<double>(times.total.count()) / 1000));
}

Result<Token> unexpired_token(const std::string& text) {
  auto token = parse_token(text);
  if (token && !token->is_invitation())
    return refused(
        "this key is for SYNCLINE_KEY_FILE and `syncline run`; get a token for `join` on a server "
        "of the cluster with: syncline invite");
  if (const WallTime now = wall_clock(); token && token->expires <= now)
    return refused(
        fmt::format("the token has expired: it was valid until {}, and it is {} here; get a new "
                    "one on a server of the cluster with: syncline invite",
                    local_time(token->expires), local_time(now)));
  return token;
}

Result<PreviewAnswer> read_preview_answer(BytesView bytes, std::size_t paths) {
  if (const auto reply = decode_join_reply(bytes))
    return refused("the inviting server refused: " + printable(reply->refusal));
  auto answer = decode_preview_answer(bytes);
  if (answer && answer->versions.size() != paths)
    return fail(Error::Code::invalid,
                "bad answer from the inviting server: it is about other files");
  return answer;
}

bool is_index_unfinished(const Result<Bytes>& answer) {
  const auto reply = answer.and_then(decode_join_reply);
  return reply && reply->is_busy;
}

}  // namespace

Result<PreviewReply> preview_join(const std::string& text, const SetupOptions& options,
                                  const TransportFactory& factory, const JoinTimes& times,
                                  bool adopts_times) {
  const auto token = unexpired_token(text);
  if (!token) return std::unexpected(token.error());
  const auto setup = HomeSetup::begin(options, HomeSetup::MissingFolder::create);  // never finished
  if (!setup) return std::unexpected(setup.error());
  auto preview = FolderPreview::open(setup->folder());
  if (!preview) return std::unexpected(preview.error());
  while (!preview->done()) {
    const auto paths = preview->next_paths();
    if (!paths)
      return fail(paths.error().code,
                  paths.error().message + "; to join without a preview, add --yes");
    const Bytes query = encode_preview_query(
        {.node = setup->config().name, .paths = *paths, .wants_hashes = true, .reads_busy = true});
    const auto ask_inviter = [&] {
      return ask(*token, make_identity(), query, setup->config(), factory, times);
    };
    const bool needs_answer = !adopts_times || !preview->has_only_directories();
    const auto bytes = ask_until_index_is_finished(
        ask_inviter, [&](const auto& each) { return needs_answer && is_index_unfinished(each); });
    if (!needs_answer && is_index_unfinished(bytes)) continue;
    if (!bytes) return std::unexpected(bytes.error());
    const auto answer = read_preview_answer(*bytes, paths->size());
    if (!answer) return std::unexpected(answer.error());
    while (!preview->compare(*answer)) continue;
  }
  if (adopts_times) preview->adopt_times();
  return preview->result();
}

Result<Home> join_cluster(const std::string& text, const SetupOptions& options,
                          const TransportFactory& factory, const JoinTimes& times,
                          std::vector<FolderPlace>* more_folders) {
  const auto token = unexpired_token(text);
  if (!token) return std::unexpected(token.error());
  // Runs all local checks before the token is used up.
  auto setup = HomeSetup::begin(options, HomeSetup::MissingFolder::create);
  if (!setup) return std::unexpected(setup.error());
  // A refusal after the admission would leave a member that never comes.
  if (const Status usable = setup->probe_disk(); !usable) return std::unexpected(usable.error());
  const Identity identity = make_identity();
  Member self = make_member(identity, token->cluster, setup->config().name,
                            claimed_addresses(setup->config()), NodeId{});
  self.ephemeral = setup->config().ephemeral;
  self = with_admission(std::move(self), *token);
  auto reply = ask(*token, identity, encode_join_request({kProtocolVersion, self}), setup->config(),
                   factory, times)
                   .and_then(decode_join_reply);
  if (!reply) return std::unexpected(reply.error());
  const auto members = accept_admission(*reply, *token, self);
  if (!members) return std::unexpected(members.error());

  const ClusterSecrets cluster{reply->cluster, reply->hash_key, reply->psk, reply->folders};
  if (is_behind_nat(setup->config(), reply->you)) setup->advertise(reply->you.addresses);
  if (const Status done = setup->finish(identity, cluster, *members); !done)
    return std::unexpected(done.error());
  if (more_folders) *more_folders = reply->more_folders;
  auto home = load_home(options.home);
  if (home) adopt_folder_owner(*home, home->folders.front(), reply->owner);
  return home;
}

}  // namespace syncline
