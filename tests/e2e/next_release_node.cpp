// next-release-node HOME: runs a node that speaks like the next release. The linker sends the
// daemon's call of Transport::create here (see CMakeLists.txt), so the product needs no test hook.
// With a second argument --lose-patterns, its peers get no pattern in a purge's query, as if they
// were of release 1.7, which skips that field.
#include <sodium.h>

#include <csignal>

#include "node/daemon/run.h"
#include "node/link/transport.h"
#include "protocol/control/explain.h"
#include "protocol/control/purge_messages.h"
#include "protocol/control/report.h"
#include "protocol/statement.h"
#include "tests/sim/next_release.h"

namespace syncline {
namespace {

std::optional<LogSigner> own_signer;
bool loses_patterns = false;

class NextReleaseTransport final : public Transport {
 public:
  explicit NextReleaseTransport(std::unique_ptr<Transport> real) : real_(std::move(real)) {}

  bool send(const NodeId& peer, Lane lane, const SharedParts& parts) override {
    const auto bytes = syncline::join(parts);
    if (is_report(bytes)) {
      Writer w;
      w.raw(bytes);
      write_extensions(w, next_release::fields_of({}));
      return real_->send(peer, lane, w.take());
    }
    auto purge = loses_patterns ? decode_purge_message(bytes) : std::nullopt;
    if (auto* query = purge ? std::get_if<PurgeQuery>(&*purge) : nullptr) {
      query->pattern.clear();
      return real_->send(peer, lane, encode_purge_message(*query));
    }
    if (is_proof(bytes) || is_explain_message(bytes) || is_purge_message(bytes))
      return real_->send(peer, lane, parts);
    Message message = decode(bytes).value();
    auto* entries = std::get_if<Entries>(&message);
    if (entries && entries->actor == own_signer->actor())
      next_release::add_fields(*entries, *own_signer);
    real_->send(peer, Lane::control, next_release::new_message());
    return real_->send(peer, lane, next_release::encode_extended(std::move(message)));
  }

  std::string local_address() const override { return real_->local_address(); }
  void set_peers(const std::vector<LinkPeer>& peers) override { real_->set_peers(peers); }
  void set_upload_rate(std::uint64_t rate) override { real_->set_upload_rate(rate); }
  void set_urgent(bool urgent) override { real_->set_urgent(urgent); }
  void suspend_heartbeats() override { real_->suspend_heartbeats(); }
  std::size_t queued_bytes(const NodeId& peer, Lane lane) const override {
    return real_->queued_bytes(peer, lane);
  }
  LinkStats stats(const NodeId& peer) const override { return real_->stats(peer); }
  JoinLinkId join(const JoinTarget& target) override { return real_->join(target); }
  bool join_send(JoinLinkId link, BytesView m) override { return real_->join_send(link, m); }
  void join_close(JoinLinkId link) override { real_->join_close(link); }
  int fd() const override { return real_->fd(); }
  Clock::time_point service(Clock::time_point now) override { return real_->service(now); }
  void flush() override { real_->flush(); }

 private:
  std::unique_ptr<Transport> real_;
};

}  // namespace

// The new fields need the actor's signature, so the linker also routes LogSigner::actor() here.
ActorId actor_real(const LogSigner*) asm("__real_" SIGNER_ACTOR);
ActorId actor_wrapped(const LogSigner*) asm("__wrap_" SIGNER_ACTOR);

ActorId actor_wrapped(const LogSigner* signer) {
  if (!own_signer) own_signer = *signer;
  return actor_real(signer);
}

decltype(Transport::create) create_real asm("__real_" TRANSPORT_CREATE);
decltype(Transport::create) create_wrapped asm("__wrap_" TRANSPORT_CREATE);

Result<std::unique_ptr<Transport>> create_wrapped(const Transport::Options& options,
                                                  TransportHandler& handler) {
  auto real = create_real(options, handler);
  if (!real) return real;
  return std::make_unique<NextReleaseTransport>(*std::move(real));
}

}  // namespace syncline

int main(int argc, char** argv) {
  syncline::loses_patterns = argc == 3 && std::string_view(argv[2]) == "--lose-patterns";
  if ((argc != 2 && !syncline::loses_patterns) || sodium_init() < 0) return 2;
  std::signal(SIGPIPE, SIG_IGN);
  return syncline::run_node({argv[1]});
}
