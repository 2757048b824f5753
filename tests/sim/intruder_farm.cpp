#include "tests/sim/intruder_farm.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace syncline::sim {

static bool lists_as(const ElasticServer& server, const ElasticServer& other, MemberState state) {
  const Member* member = server.members().find(other.id);
  return member && member->state == state;
}

IntruderFarm::IntruderFarm(const Schedule& schedule, bool trace)
    : world_(schedule, trace), shared_{world_, network_, elastic_key()} {}

ElasticServer* IntruderFarm::add(Side side, ElasticServer::Role role) {
  const std::size_t slot = servers_.size();
  if (slot == kSlots) return nullptr;
  ElasticServer& server =
      *servers_.emplace_back(std::make_unique<ElasticServer>(shared_, slot, slot, role));
  sides_.push_back(side);
  world_.trace(fmt::format("==== {} is {}, with the key {}", server.name,
                           side == Side::honest ? "honest" : "an intruder",
                           key_name(key_of(server.key()).admitter)));
  server.on_ready = [] {};
  server.on_end = [](ElasticServer::End) {};
  server.start();
  world_.queue.after(1000, [this, &server] { discover(server); });
  return &server;
}

IntruderFarm::Servers IntruderFarm::all(Side side) const {
  Servers found;
  for (const auto& server : servers_)
    if (sides_[server->slot] == side) found.push_back(server.get());
  return found;
}

IntruderFarm::Servers IntruderFarm::running(Side side) const {
  Servers found = all(side);
  std::erase_if(found, [](const ElasticServer* s) { return !s->running(); });
  return found;
}

void IntruderFarm::restart(ElasticServer& server, std::uint64_t down_us) {
  server.kill();
  world_.queue.after(down_us, [&server] { server.start(); });
}

void IntruderFarm::split(std::uint64_t slots) {
  world_.trace(fmt::format("==== split {:010b}", slots));
  split_ = slots;
  network_.heal();
  for (std::size_t a = 0; a < kSlots; ++a)
    for (std::size_t b = 0; b < kSlots; ++b)
      if ((slots >> a & 1) != (slots >> b & 1)) network_.block(a, b);
}

// ---- the name server and the transport

void IntruderFarm::discover(ElasticServer& server) {
  world_.queue.after(kSecondUs, [this, &server] { discover(server); });
  for (const auto& other : servers_) {
    const bool is_reached = (split_ >> server.slot & 1) == (split_ >> other->slot & 1);
    if (other.get() == &server || !server.running() || !other->running() || !is_reached) continue;
    if (server.has_link(other->slot) && !may_link(server.slot, other->slot))
      network_.hang_up(server.slot, other->slot);
    if (server.has_link(other->slot) || server.members().is_gone()) continue;
    if (lists_as(*other, server, MemberState::evicted)) disown(*other, server);
    if (server.running() && !other->members().is_gone())
      (void)server.request_join_at(*other, sides_[server.slot] == Side::honest);
  }
  if (server.running()) network_.node_up(server.slot);  // dials again
}

// A server without any other link cannot tell a member that is deceived from one that is right. It
// takes the eviction for real, so the administrator replaces it.
void IntruderFarm::disown(const ElasticServer& by, ElasticServer& server) {
  if (sides_[server.slot] != Side::honest) return;
  const bool is_alone =
      std::ranges::none_of(servers_, [&](const auto& s) { return server.has_link(s->slot); });
  server.tell(Disowned{by.id});
  if (!is_alone || !server.members().is_gone()) return;
  world_.trace(fmt::format("==== {} was alone, and has believed {}", server.name, by.name));
  ++world_.stats.losses;
  turn(server, Side::retired);
  server.kill();
}

bool IntruderFarm::linkable(std::size_t slot) const {
  return slot < servers_.size() && servers_[slot]->running();
}

bool IntruderFarm::may_link(std::size_t a, std::size_t b) const {
  const auto wants = [this](std::size_t from, std::size_t to) {
    return !servers_[from]->members().is_gone() &&
           lists_as(*servers_[from], *servers_[to], MemberState::joined);
  };
  return wants(a, b) && wants(b, a);
}

void IntruderFarm::link_up(std::size_t slot, std::size_t peer) {
  world_.trace(fmt::format("s{} <- link up s{}", slot, peer));
  network_.send(slot, peer, Lane::control, servers_[slot]->proof());
  servers_[slot]->link_up(peer, servers_[peer]->id);
}

void IntruderFarm::link_down(std::size_t slot, std::size_t peer) {
  world_.trace(fmt::format("s{} <- link down s{}", slot, peer));
  if (linkable(slot)) servers_[slot]->link_down(peer);
}

// The daemon ends a link as soon as its peer is no member.
void IntruderFarm::received(std::size_t slot, std::size_t peer, Lane, Bytes message) {
  world_.mix(message);
  ElasticServer& server = *servers_[slot];
  if (is_proof(message)) {
    server.tell(Heard{std::move(message)});
  } else {
    server.received(peer, std::move(message));
  }
  for (const auto& other : servers_) {
    if (server.has_link(other->slot) && !lists_as(server, *other, MemberState::joined))
      network_.reset(slot, other->slot);
  }
}

void IntruderFarm::writable(std::size_t slot, std::size_t peer, Lane lane) {
  servers_[slot]->writable(peer, lane);
}

// ---- the end

// A credential is "s1/12fe", a key "12fe", and a departure "s1".
std::map<Mark, std::string> IntruderFarm::names_of_marks() const {
  std::map<Mark, std::string> names;
  for (const ElasticServer* honest : running(Side::honest)) {
    for (const auto& [admitter, key] : honest->members().keys().all()) {
      const std::string id = key_name(admitter).substr(0, 4);
      names[mark_of_key(admitter)] = id;
      for (const auto& server : servers_)
        names[mark_of(Credential{server->id, admitter, {}})] = server->name + "/" + id;
    }
  }
  for (const auto& server : servers_) names[mark_of_departure(server->id)] = server->name;
  return names;
}

void IntruderFarm::trace_checkpoints() {
  std::map<Mark, std::string> names = names_of_marks();
  const auto text = [&](const auto& marks) {
    std::vector<std::string> words;
    for (const Mark& mark : marks)
      words.push_back(names.contains(mark) ? names.at(mark) : fmt::format("#{:.4}", to_hex(mark)));
    return fmt::to_string(fmt::join(words, " "));
  };
  std::map<Mark, Checkpoint> checkpoints;
  for (const ElasticServer* server : running(Side::honest)) {
    world_.trace(server->name + " goes by " + text(server->members().trust().heads()));
    std::vector<Bytes> values = server->members().trust().proof();
    for (const auto& [path, value] : server->replica().values("trust")) values.push_back(value);
    for (const Bytes& value : values) {
      const Statement statement = decode_statement(value, shared_.key.cluster).value();
      const Mark mark = mark_of_statement(value);
      if (const auto* page = std::get_if<MarkPage>(&statement)) names[mark] = text(page->marks);
      if (const auto* found = std::get_if<Checkpoint>(&statement)) checkpoints[mark] = *found;
    }
  }
  for (const auto& [mark, c] : checkpoints) {
    world_.trace(fmt::format("{} by {} follows [{}], lists [{}], ends [{}]", text(Marks{mark}),
                             text(Marks{mark_of(c.signer)}), text(c.follows), text(c.stays),
                             text(c.ends)));
  }
}

// A server that takes itself for evicted hears no news and serves nobody. It is a lost member.
std::string IntruderFarm::find_intruder() const {
  for (const ElasticServer* server : running(Side::honest))
    for (const ElasticServer* intruder : all(Side::hostile))
      if (server->members().keeps_links() && lists_as(*server, *intruder, MemberState::joined))
        return fmt::format("{} lists {}", server->name, intruder->name);
  return {};
}

std::string IntruderFarm::find_lost_member() const {
  const Servers honest = all(Side::honest);
  if (honest != running(Side::honest)) return "a server has not started again";
  for (const ElasticServer* server : honest) {
    for (const ElasticServer* other : honest) {
      if (!lists_as(*server, *other, MemberState::joined))
        return fmt::format("{} does not list {}", server->name, other->name);
      if (server != other && !server->has_link(other->slot))
        return fmt::format("{} has no link to {}", server->name, other->name);
    }
    if (server->index().vector() != honest.front()->index().vector())
      return server->name + " has other records";
  }
  return {};
}

Outcome IntruderFarm::judge() {
  constexpr std::size_t kTimeoutSeconds = 60, kCalmSeconds = 3;
  split(0);
  for (std::size_t waited = 0, calm = 0; waited < kTimeoutSeconds && calm < kCalmSeconds;
       ++waited) {
    run_for(kSecondUs);
    calm = find_intruder().empty() && find_lost_member().empty() ? calm + 1 : 0;
  }
  if (const std::string found = find_intruder(); !found.empty())
    world_.violation("no intruder is a member", found);
  if (const std::string found = find_lost_member(); !found.empty())
    world_.violation("no honest member is lost", found);
  running(Side::honest).front()->write("secret", "only for members");
  run_for(2 * kSecondUs);
  for (const auto& server : servers_) {
    if (server->bytes("secret") && sides_[server->slot] == Side::hostile)
      world_.violation("no intruder reads a new file", server->name);
    if (!server->bytes("secret") && sides_[server->slot] == Side::honest)
      world_.violation("no honest member is lost", server->name + " lacks a new file");
  }
  if (!world_.violations.empty()) trace_checkpoints();
  return {world_.violations, world_.trace_hash, world_.stats, std::move(world_.trace_lines)};
}

}  // namespace syncline::sim
