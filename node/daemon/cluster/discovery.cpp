#include "node/daemon/cluster/discovery.h"

#include <spdlog/spdlog.h>

#include "node/home/home_setup.h"
#include "protocol/limits.h"

namespace syncline {

// A node without a link hurries: a name often lists a new server only some seconds after its start.
constexpr std::chrono::seconds kRound{5}, kHurriedRound{1};
constexpr std::chrono::milliseconds kResolverPoll{20};

Discovery::Discovery(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
                     Admissions& admissions, Links& links)
    : home_(home),
      driver_(driver),
      members_(members),
      admissions_(admissions),
      links_(links),
      round_alarm_(loop.alarm([this] { begin_round(); })),
      answer_alarm_(loop.alarm([this] { take_answers(); })),
      lookups_(home.config.discover) {}

void Discovery::start() {
  if (!home_.config.key_file.empty() || !home_.config.discover.empty()) begin_round();
}

std::string Discovery::problem() const {
  if (troubles_.contains(home_.config.key_file)) return troubles_.at(home_.config.key_file);
  // Servers come and go at the addresses of a name. That matters only to a node that finds nobody.
  if (troubles_.empty() || !links_.is_alone()) return "";
  for (const std::string& name : home_.config.discover) {
    if (troubles_.contains(name)) return troubles_.at(name);
  }
  return troubles_.begin()->second;
}

void Discovery::note(const std::string& subject, const std::string& trouble) {
  if (trouble.empty())
    troubles_.erase(subject);
  else if (std::exchange(troubles_[subject], trouble) != trouble)
    spdlog::warn("{}; trying again", trouble);
}

// A node that was evicted holds its key still, but must never come back by itself.
void Discovery::begin_round() {
  if (members_.is_gone()) return troubles_.clear();
  if (!home_.config.key_file.empty()) read_key();
  lookups_.begin_round(current_time().mono_ms);
  const bool awaits_bootstrap = home_.config.bootstrap && !lookups_.has_searched();
  driver_.replica().hold_bootstrap(awaits_bootstrap);
  answer_alarm_.set(Clock::now());
  const bool hurries = links_.is_alone() || awaits_bootstrap;
  round_alarm_.set(Clock::now() + (hurries ? kHurriedRound : kRound));
}

// Reads the file in every round, so that a new key needs no restart.
void Discovery::read_key() {
  const std::string& file = home_.config.key_file;
  check_key_mode();
  const auto key = read_key_file(file);
  if (!key) return note(file, key.error().message);
  has_foreign_key_ =
      key->cluster != home_.cluster.cluster || key->secrets->psk != home_.cluster.psk;
  // This may be the copy of another cluster's server, made for staging.
  links_.set_closed(has_foreign_key_);
  if (has_foreign_key_)
    return note(file, fmt::format("key file {}: the key belongs to a different cluster than the "
                                  "server in {}, which therefore does not connect; give it the "
                                  "right key, or a new state directory and folder",
                                  printable(file), printable(home_.path)));
  const ClusterKey held = key_of(*key);
  if (std::exchange(key_, *key) != *key) members_.handle(HoldKey{*key});
  const bool known = members_.keys().find(held.admitter);
  const std::string closed = known ? key_objection(held.id(), admissions_.context()) : "";
  note(file, closed.empty() ? "" : fmt::format("key file {}: {}", printable(file), closed));
}

void Discovery::check_key_mode() {
  const std::string& file = home_.config.key_file;
  std::string problem;
  if (is_readable_by_all(file))
    problem = fmt::format(
        "key file {0}: every user of this server can read it, and could join the cluster with it; "
        "run: chmod o= {1}",
        printable(file), shell_word(file));
  if (std::exchange(mode_problem_, problem) != problem && !problem.empty()) spdlog::warn(problem);
}

void Discovery::take_answers() {
  for (const std::string& name : lookups_.under_way()) {
    if (const auto answer = resolver_.ask(name)) take_answer(name, *answer);
  }
  if (!lookups_.under_way().empty()) answer_alarm_.set(Clock::now() + kResolverPoll);
}

void Discovery::take_answer(const std::string& name, const Result<std::vector<Endpoint>>& answer) {
  if (!answer) note(name, fmt::format("cannot discover servers: {}", answer.error().message));
  if (!answer && answer.error().code != Error::Code::not_found) {
    lookups_.on_failure(name);
    return driver_.replica().hold_bootstrap(true);
  }
  NameLookups::Addresses found;
  for (const Endpoint& endpoint : answer.value_or(std::vector<Endpoint>{}))
    found.insert(to_string(endpoint));
  lookups_.on_answer(name, found, current_time().mono_ms);
  if (const auto all = lookups_.take_whole_list())
    members_.handle(Discovered{{all->begin(), all->end()}});
  forget_old_troubles();
  // An IP address is its own name, and may have the trouble of its join requests.
  const std::string trouble = self_trouble(name, found);
  if (answer && (!trouble.empty() || !found.contains(name))) note(name, trouble);
  const std::set<std::string> linked = links_.linked_addresses();
  for (const std::string& address : found) {
    if (!linked.contains(address) && !is_own(address)) request_join(address);
  }
}

bool Discovery::is_own(const std::string& address) const {
  return std::ranges::count(members_.all().front().addresses, address) > 0;
}

// A balanced address, such as that of a ClusterIP Service, may send this node's request back to it,
// and keeps that choice. One name among several may well be this server's own.
std::string Discovery::self_trouble(const std::string& name,
                                    const NameLookups::Addresses& found) const {
  const auto is_echo = [this](const std::string& address) { return echoes_.contains(address); };
  const auto is_self = [&](const std::string& a) { return is_echo(a) || is_own(a); };
  if (found.empty() || !std::ranges::all_of(found, is_self)) return "";
  if (std::ranges::none_of(found, is_echo) && home_.config.discover.size() > 1) return "";
  return fmt::format(
      "cannot discover servers: {} resolves only to this server, at {}; if there are other "
      "servers, the name must resolve to the address of each",
      name, *found.begin());
}

void Discovery::forget_old_troubles() {
  const Config& config = home_.config;
  const NameLookups::Addresses listed = lookups_.addresses();
  const std::set<std::string> linked = links_.linked_addresses();
  std::erase_if(echoes_, [&](const std::string& address) { return !listed.contains(address); });
  std::erase_if(troubles_, [&](const auto& trouble) {
    const std::string& subject = trouble.first;
    if (listed.contains(subject)) return linked.contains(subject);
    return subject != config.key_file && std::ranges::count(config.discover, subject) == 0;
  });
}

void Discovery::request_join(const std::string& address) {
  if (members_.is_gone() || has_foreign_key_ || requesting_.contains(address) ||
      requesting_.size() >= limits::members)
    return;
  const auto attempt = make_join_attempt(key_, admissions_.context());
  if (!attempt) return;
  requesting_.insert(address);
  links_.request_join(
      address, *attempt, [this, address, attempt = *attempt](const Result<Bytes>& reply) {
        requesting_.erase(address);
        const Status met =
            reply.and_then([&](const Bytes& b) { return meet(address, attempt, b); });
        if (met && echoes_.contains(address)) return;  // take_answer() reports that
        if (met) return note(address, "");
        note(address, fmt::format("cannot join at {}: {}", address, met.error().message));
      });
}

Status Discovery::meet(const std::string& address, const JoinAttempt& attempt, BytesView reply) {
  const auto member = decode_join_reply(reply).and_then(
      [&](const JoinReply& r) { return accept_join_reply(r, attempt, admissions_.context()); });
  if (!member) return std::unexpected(member.error());
  if (member->node == home_.identity.node) {
    echoes_.insert(address);
    return {};
  }
  echoes_.erase(address);
  if (!members_.find(member->node)) {
    spdlog::info("found {} at {}", member->name, address);
    members_.handle(Introduced{*member});
    // That member is dialing already. A refusal would take it out of service if it is alone.
    members_.update();
    links_.update_peers();
    members_.mark_dirty();
  }
  links_.found_at(member->node, address);
  return {};
}

}  // namespace syncline
