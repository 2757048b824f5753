#include "node/daemon/drivers/replica_driver.h"

#include <sodium.h>
#include <spdlog/spdlog.h>

#include "node/daemon/drivers/read_clocks.h"
#include "node/loop/clock.h"
#include "node/replica/event_batch.h"
#include "node/server/public_view.h"
#include "protocol/log_head.h"

namespace syncline {

Now current_time() {
  const auto ms = [](auto time) {
    return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::milliseconds(1));
  };
  return read_clocks([&] { return ms(Clock::now()); },
                     [&] { return ms(std::chrono::system_clock::now()); });
}

Status ReplicaDriver::open_index(const KvOptions& options) {
  auto kv = open_lmdb_kv(options);
  if (!kv) return std::unexpected(kv.error());
  auto index = Index::open(**kv);
  if (!index) return std::unexpected(index.error());
  kv_ = std::move(*kv);
  index_ = std::move(*index);
  return {};
}

static ReplicaOptions replica_options(const Home& home) {
  ReplicaOptions replica;
  replica.self = home.identity.node;
  replica.name = home.config.name;
  replica.cluster = home.cluster.cluster;
  randombytes_buf(replica.actor_secret.bytes.data(), Key32::size);
  replica.actor = LogSigner(replica.self, replica.actor_secret).actor();
  Actor actor{replica.actor, home.identity.node, {}, home.config.name};
  sign(actor, home.cluster.cluster, home.identity.signing);
  replica.actor_certificate = encode_actor(actor);
  for (const Member& member : home.members)
    if (member.state == MemberState::joined) replica.members.push_back(member.node);
  for (const HomeFolder& folder : home.folders)
    if (!folder.removing) replica.folders[folder.id] = folder.settings;
  randombytes_buf(&replica.random_seed, sizeof replica.random_seed);
  replica.founder = home.founder;
  // An invitation brings the list of members along.
  replica.joins_by_key = !home.founder && home.members.size() == 1;
  replica.bootstraps = home.config.bootstrap;
  replica.ephemeral = home.config.ephemeral;
  replica.archive = home.config.archive;
  replica.limits = {home.config.balancer.seconds_behind * 1000, home.config.ready_without_majority};
  return replica;
}

Status ReplicaDriver::open(const Home& home, const KvOptions& options) {
  Status opened = open_index(options);
  if (!opened && opened.error().code == Error::Code::invalid) {
    const auto name = set_aside(options.directory);
    if (!name) return std::unexpected(name.error());
    spdlog::warn("{}; the index was moved to {} and is rebuilt from the folder and other servers",
                 opened.error().message, *name);
    opened = open_index(options);
  }
  if (!opened && opened.error().code == Error::Code::unsupported)
    opened.error().message += fmt::format(
        "; reinstall that version, or move {} away so that Syncline rebuilds its index from the "
        "folder and the other servers",
        options.directory);
  if (!opened) return opened;
  ReplicaOptions settings = replica_options(home);
  actor_ = settings.actor;
  replica_ = std::make_unique<Replica>(*index_, std::move(settings));
  return {};
}

// Events wait for as long as the index cannot be written. A change must not win against what other
// servers write meanwhile.
void ReplicaDriver::post(Event event) {
  if (auto* changed = std::get_if<PathsChanged>(&event))
    changed->reported = replica_->read_clock(current_time());
  events_.push_back(std::move(event));
}

void ReplicaDriver::run_next_deferred() {
  const auto fn = std::move(deferred_.front());
  deferred_.pop_front();
  fn();
}

void ReplicaDriver::step() {
  auto effects = step_batch(*replica_, *index_, events_, current_time);
  std::ranges::move(effects, std::back_inserter(effects_));
}

Result<std::vector<Effect>> ReplicaDriver::commit() {
  const auto batch = index_->commit();
  stalled_ = !batch;
  if (batch) {
    if (!std::exchange(problem_, {}).empty()) spdlog::info("the index can be written again");
    replica_->committed(*batch);
    return std::exchange(effects_, {});
  }
  const Error& why = batch.error();
  if (why.code == Error::Code::busy) return std::unexpected(why);
  if (problem_.empty() && why.code != Error::Code::invalid)
    spdlog::error("{}; syncing pauses until the index can be written", why.message);
  problem_ = why.code == Error::Code::full ? kNoSpaceForIndex : why.message;
  return std::unexpected(why);
}

}  // namespace syncline
