#include "tests/sim/elastic_farm.h"

#include <fmt/format.h>

#include <algorithm>

#include "tests/sim/node.h"

namespace syncline::sim {

constexpr std::uint64_t kDiscoverUs = 5 * kSecondUs, kDiscoverAloneUs = kSecondUs;
constexpr std::uint64_t kBecomeOneUs = 300 * kSecondUs;
constexpr std::size_t kOldestFiles = 3, kMaxFiles = 12;

Token elastic_key() {
  Token key;
  key.cluster = folder_identity().cluster;
  key.seed.bytes.fill(0xee);
  key.secrets = {key.seed, key.seed, "uploads"};
  return key;
}

ElasticFarm::ElasticFarm(const Schedule& schedule, bool trace)
    : world_(schedule, trace),
      shared_{world_, network_, elastic_key()},
      random_(schedule.seed, 3) {}

// ---- the orchestrator

ElasticServer& ElasticFarm::found(bool ephemeral) {
  ElasticServer& first = *add({.ephemeral = ephemeral, .bootstraps = true});
  for (std::size_t i = 0; i < kOldestFiles; ++i) {
    const std::string path = oldest_.emplace_back(fmt::format("oldest{}", i));
    first.write(path, path);
  }
  return first;
}

ElasticServer* ElasticFarm::add() { return add({}); }

ElasticServer* ElasticFarm::add(ElasticServer::Role role) {
  std::vector<std::size_t> free;
  for (std::size_t slot = 0; slot < kSlots; ++slot)
    if (!slots_[slot]) free.push_back(slot);
  if (free.empty()) return nullptr;
  const std::size_t slot = random_.pick(free);
  ElasticServer& server =
      *(slots_[slot] = std::make_unique<ElasticServer>(shared_, servers_++, slot, role));
  server.on_end = [this, &server](ElasticServer::End how) { on_end(server, how); };
  server.on_ready = [this, &server] {
    for (const std::string& path : oldest_)
      if (!server.bytes(path))
        world_.violation("no empty folder is served", server.name + " is ready without " + path);
  };
  server.start();
  world_.queue.after(random_.below(kDiscoverAloneUs),
                     [this, slot, number = server.number] { discover(slot, number); });
  return &server;
}

void ElasticFarm::on_end(ElasticServer& server, ElasticServer::End how) {
  if (how == ElasticServer::End::handed_over) {
    for (const auto& [path, bytes] : files_)
      if (has(server, path) && !is_kept_beyond(server, path))
        world_.violation("a hand-over is whole", server.name + " has gone with " + path);
  }
  if (returning_.erase(server.number) == 0) return slots_[server.slot].reset();
  world_.queue.after(random_.between(kSecondUs, 5 * kSecondUs), [&server] { server.start(); });
}

void ElasticFarm::split(std::uint64_t slots) {
  world_.trace(fmt::format("==== split {:012b}", slots));
  split_ = slots;
  network_.heal();
  for (std::size_t a = 0; a < kSlots; ++a)
    for (std::size_t b = 0; b < kSlots; ++b)
      if ((slots >> a & 1) != (slots >> b & 1)) network_.block(a, b);
}

bool ElasticFarm::are_together(const ElasticServer& a, const ElasticServer& b) const {
  return (split_ >> a.slot & 1) == (split_ >> b.slot & 1);
}

ElasticFarm::Servers ElasticFarm::running() const {
  Servers all;
  for (const auto& server : slots_)
    if (server && server->running()) all.push_back(server.get());
  std::ranges::sort(all, {}, &ElasticServer::number);
  return all;
}

bool ElasticFarm::run_until(const std::function<bool()>& condition, std::uint64_t limit_us) {
  for (const std::uint64_t end = world_.queue.now_us() + limit_us; !condition();) {
    if (world_.queue.now_us() >= end) return false;
    run_for(kSecondUs / 10);
  }
  return true;
}

// ---- the name server and the transport

// The name lists every server that runs, also across a partition.
void ElasticFarm::discover(std::size_t slot, std::size_t number) {
  if (!slots_[slot] || slots_[slot]->number != number) return;
  ElasticServer& server = *slots_[slot];
  bool is_alone = true;
  if (server.running()) {
    Discovered found;
    for (ElasticServer* other : running()) {
      found.addresses.push_back(other->address);
      is_alone = is_alone && !server.has_link(other->slot);
      if (other == &server || server.has_link(other->slot) || !are_together(server, *other))
        continue;
      const Status met = server.request_join_at(*other);
      if (!met && met.error().message.find("only just started") == std::string::npos)
        world_.violation("joins work", server.name + ": " + met.error().message);
    }
    server.tell(found);
    network_.node_up(slot);  // dials again
  }
  world_.queue.after(is_alone ? kDiscoverAloneUs : kDiscoverUs,
                     [this, slot, number] { discover(slot, number); });
}

bool ElasticFarm::may_link(std::size_t a, std::size_t b) const {
  return slots_[a]->members().find(slots_[b]->id) && slots_[b]->members().find(slots_[a]->id);
}

void ElasticFarm::link_up(std::size_t slot, std::size_t peer) {
  slots_[slot]->link_up(peer, slots_[peer]->id);
}

void ElasticFarm::link_down(std::size_t slot, std::size_t peer) {
  if (linkable(slot)) slots_[slot]->link_down(peer);
}

void ElasticFarm::received(std::size_t slot, std::size_t peer, Lane, Bytes message) {
  world_.mix(message);
  slots_[slot]->received(peer, std::move(message));
}

void ElasticFarm::writable(std::size_t slot, std::size_t peer, Lane lane) {
  slots_[slot]->writable(peer, lane);
}

// ---- the site

bool ElasticFarm::has(ElasticServer& server, const std::string& path) const {
  const auto bytes = server.bytes(path);
  return bytes && *bytes == files_.at(path);
}

bool ElasticFarm::is_kept_beyond(const ElasticServer& server, const std::string& path) const {
  return std::ranges::any_of(slots_, [&](const auto& other) {
    return other && other.get() != &server && other->has_stayed() && has(*other, path);
  });
}

void ElasticFarm::upload(ElasticServer& server, std::size_t size) {
  if (files_.size() >= kMaxFiles) {
    const std::string old = files_.begin()->first;
    if (has(server, old)) server.remove(old);
    files_.erase(old);
    confirmed_.erase(old);
  }
  const std::string path = fmt::format("u{:06}", uploads_++);
  world_.trace(fmt::format("==== {} uploads {}, {} bytes", server.name, path, size));
  server.write(path, files_[path] = path + std::string(size, static_cast<char>(uploads_)));
  server.wait(path, [this, &server, path](bool done) {
    if (!done || !files_.contains(path)) return;
    world_.trace(path + " is confirmed");
    confirmed_.insert(path);
    if (server.role.ephemeral && !is_kept_beyond(server, path))
      world_.violation("a second copy", fmt::format("only {} has {}", server.name, path));
  });
}

// ---- the end

std::string ElasticFarm::why_not_one() const {
  const Servers all = running();
  if (all.empty()) return "no server runs";
  if (std::ranges::any_of(slots_, [](const auto& server) { return server && !server->running(); }))
    return "a server has not started again";
  for (const ElasticServer* server : all) {
    const Readiness& readiness = server->replica().readiness();
    if (readiness.state != Readiness::State::ready) return server->name + ": " + readiness.reason;
    if (server->is_leaving()) return server->name + " is leaving";
    std::set<NodeId> counted{server->id}, expected;
    for (const NodeId& peer : server->members().peers()) counted.insert(peer);
    for (const ElasticServer* other : all) expected.insert(other->id);
    if (counted != expected)
      return fmt::format("{} counts {} of {}", server->name, counted.size(), all.size());
    if (server->index().vector() != all.front()->index().vector())
      return server->name + " has other records";
  }
  return {};
}

Outcome ElasticFarm::judge() {
  split(0);
  const auto is_one = [this] { return why_not_one().empty(); };
  if (run_until(is_one, kBecomeOneUs)) run_for(20 * kSecondUs);  // for the last bytes
  if (!run_until(is_one, kBecomeOneUs)) world_.violation("one cluster", why_not_one());
  for (ElasticServer* server : running()) {
    for (const std::string& path : confirmed_)
      if (!has(*server, path))
        world_.violation("no confirmed upload is lost", server->name + " lacks " + path);
    if (server->members().all().size() > kSlots + Absences::kMaxAbsent)
      world_.violation("members are forgotten", server->name + " knows too many");
  }
  return world_.take_outcome();
}

}  // namespace syncline::sim
