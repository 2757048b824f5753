#include "tests/sim/simulator.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/messages.h"
#include "tests/sim/next_release.h"
#include "tests/sim/purges.h"
#include "tests/sim/rewinds.h"
#include "tests/sim/status.h"
#include "tests/sim/trace.h"
#include "tests/sim/windows_checkers.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kConvergeUs = 300 * kSecondUs;  // from healing to one tree
constexpr std::uint64_t kQuietUs = 12 * kSecondUs;      // longer than any back-off of a replica
constexpr std::uint64_t kChokedUs = 150 * kSecondUs;    // a backlog is reported after a minute
constexpr std::uint64_t kSettleUs = 600 * kSecondUs;
// The time that gossip needs to reach every node.
constexpr std::uint64_t kNewsUs = 30 * kSecondUs;
constexpr unsigned kVerifyRounds = 5;
constexpr unsigned kSearchRounds = 5;  // until nodes give up bytes that nobody has
// The message budget for convergence: per write and pair of nodes, plus gossip per pair.
constexpr std::uint64_t kMessagesPerWrite = 60, kMessagesPerPair = 4000;

bool is_gossip(const Message& m) {
  return std::holds_alternative<Digest>(m) || std::holds_alternative<AskVector>(m) ||
         std::holds_alternative<Announce>(m);
}

// Recognizes log items that only resolve conflicts whose bytes no member has. Also allows actor
// records, which precede the first item of a process.
class EndedSearches {
 public:
  void take(const LogItem& item) {
    if (const auto* conflict = std::get_if<Conflict>(&item)) {
      others_ = others_ || !conflict->resolved;
      ++resolved_;
      return;
    }
    const Record& record = std::get<Record>(item);
    others_ = others_ || record.folder != kClusterFolder ||
              record.path != "actors/" + to_hex(record.dot.actor) || record.dot.seq != 1;
  }
  bool only() const { return !others_ && resolved_ > 0; }

 private:
  bool others_ = false;
  std::size_t resolved_ = 0;
};

bool ends_searches(const Message& m) {
  const auto* entries = std::get_if<Entries>(&m);
  EndedSearches seen;
  if (entries)
    std::ranges::for_each(entries->items,
                          [&](const Entries::Item& item) { seen.take(item.entry); });
  return seen.only();
}

bool only_ended_searches(const Index& index, const VersionVector& since) {
  EndedSearches seen;  // spans all actors: the log keeps only a conflict's last resolution
  for (const auto& e : index.vector().entries())
    std::ranges::for_each(index.log(e.actor, since.get(e.actor), SIZE_MAX, SIZE_MAX),
                          [&](const LogEntry& entry) { seen.take(entry.item); });
  return seen.only();
}

}  // namespace

Simulator::Simulator(const Schedule& schedule, bool trace)
    : world_(schedule, trace),
      network_(world_, schedule.nodes, *this),
      requests_(world_, nodes_),
      membership_(world_, network_, nodes_),
      claims_checked_(schedule.nodes) {
  is_overwritten_ = [this](const Index& index, const LogItem& item) {
    const Record* record = std::get_if<Record>(&item);
    const Record& of = record != nullptr ? *record : std::get<Conflict>(item).loser;
    return std::ranges::any_of(nodes_, [&](const auto& node) {
      if (!node->running()) return false;
      if (record == nullptr) {
        const auto known = node->index().conflict(of.folder, of.path, of.dot);
        return known && !index.vector().covers(known->dot);
      }
      const auto entry = node->index().get(of.folder, of.path);
      return entry && entry->live &&
             std::pair(entry->live->hlc.value, entry->live->dot) >
                 std::pair(of.hlc.value, of.dot) &&
             !index.vector().covers(entry->live->dot);
    });
  };
  for (std::size_t n = 0; n < schedule.nodes; ++n)
    nodes_.push_back(std::make_unique<Node>(world_, n, network_));
  world_.history.has_heard_of = [this](std::size_t node, const std::string& path) {
    return nodes_[node]->has_heard_of(path);
  };
  for (std::size_t n = 0; n < schedule.nodes; ++n) {
    nodes_[n]->answered = [this, n](const Effect& effect) {
      requests_.answered(n, effect);
      if (const auto* over = std::get_if<WaitOver>(&effect)) barriers_.on(n, *over);
    };
    nodes_[n]->barrier_over = [this, n](const BarrierOver& over) { barriers_.on(n, over); };
    nodes_[n]->on_power_loss = [this, n] { requests_.check_durable(n); };
    nodes_[n]->anyone_knows = [this](const Write& write) {
      return std::any_of(nodes_.begin(), nodes_.end(),
                         [&](const auto& node) { return node->knows(write); });
    };
    nodes_[n]->others_know = [this, n](const Write& write) {
      return std::any_of(nodes_.begin(), nodes_.end(),
                         [&](const auto& node) { return node != nodes_[n] && node->knows(write); });
    };
    nodes_[n]->anyone_keeps = [this](const Hash128& content) {
      return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
        return node->running() && !node->gone() && node->keeps(content);
      });
    };
  }
}

void Simulator::link_up(std::size_t node, std::size_t peer) {
  debts_.forget(node, peer);
  barriers_.on_link_changed(node, peer);
  if (nodes_[node]->running()) nodes_[node]->feed(LinkUp{node_id(peer)});
  // Every second schedule leaves the round trip unknown, which gives the largest credit.
  if (nodes_[node]->running() && world_.schedule.seed % 2 == 1)
    nodes_[node]->feed(LinkPath{node_id(peer), 1});
}

void Simulator::link_down(std::size_t node, std::size_t peer) {
  barriers_.on_link_changed(node, peer);
  if (nodes_[node]->running()) nodes_[node]->feed(LinkDown{node_id(peer)});
}

void Simulator::writable(std::size_t node, std::size_t peer, Lane lane) {
  if (nodes_[node]->running()) nodes_[node]->feed(LaneWritable{node_id(peer), lane});
}

// Shows a message in flight to the checkers.
void Simulator::watch(std::size_t from, std::size_t to, const Message& message) {
  if (const auto* entries = std::get_if<Entries>(&message)) {
    for (const auto& item : entries->items) {
      dots_.saw(world_, nodes_[from]->name(), item);
      const auto* record = std::get_if<Record>(&item.entry);
      if (record != nullptr) world_.safeguards.on_version(from, *record);
      if (record != nullptr && world_.rotten.contains(record->content.hash))
        world_.violation("rot is not published",
                         fmt::format("n{} tells of {} as it rotted", from, record->path));
    }
  } else if (const auto* want = std::get_if<Want>(&message)) {
    debts_.asked(world_, from, to, *want);
  } else if (const auto* piece = std::get_if<Piece>(&message)) {
    debts_.answered(to, from, piece->id);
  } else if (const auto* no = std::get_if<Unavailable>(&message)) {
    debts_.answered(to, from, no->id);
  } else if (std::holds_alternative<Hello>(message) && nodes_[from]->running() &&
             claims_checked_[from] != nodes_[from]->starts()) {
    claims_checked_[from] = nodes_[from]->starts();
    dots_.check_claims(world_, nodes_[from]->name(), nodes_[from]->index(), is_overwritten_);
  }
}

void Simulator::received(std::size_t node, std::size_t peer, Lane, Bytes message) {
  if (!nodes_[node]->running()) return;
  ++world_.stats.messages;
  world_.stats.bytes += message.size();
  world_.mix(message);
  if (message == next_release::new_message())
    return nodes_[node]->feed(Received{node_id(peer), std::move(message)});
  const auto decoded = decode(message);
  if (decoded)
    watch(peer, node, *decoded);
  else
    world_.violation("well-formed messages", decoded.error().message);
  if (decoded && is_gossip(*decoded)) {
    ++world_.stats.gossip;
  } else {
    world_.last_activity_us = world_.queue.now_us();
    const bool search = decoded && (std::holds_alternative<Want>(*decoded) ||
                                    std::holds_alternative<Unavailable>(*decoded));
    // Messages about readiness, draining and durability may come late. They imply no change, so
    // they do not break quiescence.
    const bool clock = decoded && std::holds_alternative<Hello>(*decoded) &&
                       world_.conditions.drift_ppm_max > 0;  // a drifting clock is announced again
    const bool handshake =
        decoded &&
        (clock || std::holds_alternative<Lookup>(*decoded) ||
         std::holds_alternative<LookupAnswer>(*decoded) || std::holds_alternative<Ping>(*decoded) ||
         std::holds_alternative<Pong>(*decoded) || std::holds_alternative<Settled>(*decoded) ||
         std::holds_alternative<PositionReply>(*decoded) ||
         std::holds_alternative<Withdrawal>(*decoded) ||
         std::holds_alternative<ProbeAnswer>(*decoded));
    if (quiescent_ && !handshake &&
        !((search || (decoded && ends_searches(*decoded))) && bytes_gone_)) {
      world_.violation("quiescence", fmt::format("n{} told n{} when nothing had changed: {}", peer,
                                                 node, message_text(message)));
    }
  }
  if (decoded && bad_offers_.intercept(node, peer, *decoded)) return;
  nodes_[node]->feed(Received{node_id(peer), std::move(message)});
}

// Hands a node a message that the network has not carried in this form.
void Simulator::deliver(std::size_t node, std::size_t peer, const Message& message) {
  if (nodes_[node]->running()) nodes_[node]->feed(Received{node_id(peer), encode(message)});
}

// ---- the schedule

void Simulator::perform(const Step& step) {
  Node& node = *nodes_[step.node];
  world_.trace("==== " + to_text(step));
  // A chmod or touch close to a verify would make bit rot elsewhere look like an edit (KNOWN.md).
  constexpr std::int64_t together_ms = 1000;
  const bool hides = (step.verb == Verb::chmod || step.verb == Verb::touch) &&
                     std::ranges::any_of(world_.schedule.steps, [&](const Step& s) {
                       return s.verb == Verb::verify &&
                              std::abs(static_cast<std::int64_t>(s.at_ms) -
                                       static_cast<std::int64_t>(step.at_ms)) < together_ms;
                     });
  if (hides &&
      std::ranges::any_of(nodes_, [&](const auto& n) { return n->touches_rot(step.path); }))
    return;
  world_.safeguards.on_step(step);
  if (step.verb == Verb::crash || step.verb == Verb::power || step.verb == Verb::stop ||
      step.verb == Verb::snapshot || step.verb == Verb::roll_back)
    sessions_.before_setback(step);
  if (Sessions::does(step.verb)) return sessions_.perform(step);
  if (step.verb == Verb::erode) return node.erode(step);
  if (Application::does(step.verb)) return node.run_application(step);
  if (BarrierChecker::does(step.verb)) return barriers_.perform(step);
  if (Requests::does(step.verb)) return requests_.perform(step);
  if (Membership::does(step.verb)) return membership_.perform(step);
  const auto ms = static_cast<std::uint64_t>(std::max<std::int64_t>(step.number, 0));
  const std::size_t peer = std::min(static_cast<std::size_t>(ms), nodes_.size() - 1);
  switch (step.verb) {
    case Verb::ambush:
      return node.ambush(ms);
    case Verb::lock:
      return node.lock(step.path, ms);
    case Verb::restore:
      return node.resolve(step.path, true);
    case Verb::drop:
      return node.resolve(step.path, false);
    case Verb::revert:
      return node.revert(step.path);
    case Verb::undelete:
      return node.undelete(step.path);
    case Verb::cut:
      network_.block(step.node, peer);
      network_.block(peer, step.node);
      return;
    case Verb::mute:
      return network_.block(step.node, peer);
    case Verb::mend:
      return network_.mend(step.node, peer);
    case Verb::reset:
      return network_.reset(step.node, peer);
    case Verb::slow:
      return network_.slow(step.node, peer);
    case Verb::choke:
      return network_.choke(step.node, peer);
    case Verb::image:
      return node.take_image();
    case Verb::rewind:
      return node.return_to_image();
    case Verb::clone:
      return node.become_copy_of(*nodes_[peer]);
    case Verb::stop:
      return node.stop();
    case Verb::snapshot:
      return node.take_snapshot();
    case Verb::roll_back:
      return node.roll_back(step.to);
    case Verb::new_disk:
      return node.move_to_new_disk();
    case Verb::agree:
      return agree();
    case Verb::crash:
      return node.crash(false, ms);
    case Verb::power:
      return node.crash(true, ms);
    case Verb::start:
      return node.start();
    case Verb::inherit:
      return node.inherit(*nodes_[peer]);
    case Verb::clock:
      return node.jump_clock(step.number);
    case Verb::lose:
      return node.lose_events(ms);
    case Verb::full:
      return node.disk_full(ms);
    case Verb::broken:
      return node.disk_broken(ms, step.path);
    case Verb::rescan:
      return node.rescan();
    case Verb::glitch:
      return node.glitch(ms);
    case Verb::rot:
      return node.rot(step.path, [&](const std::string& path, const State& state) {
        return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& n) {
          const auto shown = n.get() == &node ? std::nullopt : n->shown(path);
          return shown && shown->state == state;
        });
      });
    case Verb::verify:
      return node.verify();
    case Verb::give_up:
      return node.give_up();
    case Verb::take_up:
      return node.take_up();
    case Verb::settle:
      return settle();
    case Verb::pass:
      return pass(ms);
    case Verb::mark:
      return mark();
    default:
      return expect(step);
  }
}

void Simulator::settle() {
  const std::uint64_t begin = world_.queue.now_us();
  world_.last_activity_us = begin;
  while (world_.queue.now_us() < world_.last_activity_us + kQuietUs ||
         network_.carries_contents()) {
    run_for(kSecondUs / 4);
    if (world_.queue.now_us() < begin + kSettleUs) continue;
    world_.violation("liveness", "does not settle");
    break;
  }
  stopped_us_ += world_.queue.now_us() - begin;
}

void Simulator::run_for(std::uint64_t us) {
  world_.queue.run_until(world_.queue.now_us() + us);
  for (const auto& node : nodes_) world_.safeguards.inspect(*node);
}

// Unlike settle(), this gives up quietly, because a node may search for a file of an absent one.
void Simulator::come_to_rest() {
  constexpr std::uint64_t kRestUs = 3 * kSecondUs, kRestlessUs = 60 * kSecondUs;
  const std::uint64_t begin = world_.last_activity_us = world_.queue.now_us();
  while (
      (world_.queue.now_us() < world_.last_activity_us + kRestUs || network_.carries_contents()) &&
      world_.queue.now_us() < begin + kRestlessUs)
    run_for(kSecondUs);
}

// Months cannot be simulated tick by tick, so the clock leaps. It lands often enough for the work
// that takes several rounds, such as the collection of tombstones.
void Simulator::pass(std::uint64_t minutes) {
  constexpr std::uint64_t kLeapMinutesMin = 35, kLeapMinutesMax = 6 * 24 * 60;
  const std::uint64_t begin = world_.queue.now_us();
  run_for(kQuietUs);
  come_to_rest();
  for (const auto& node : nodes_) {
    if (node->idle()) world_.safeguards.on_rest(node->number());
  }
  const std::uint64_t longest = std::clamp(minutes / 3, kLeapMinutesMin, kLeapMinutesMax);
  for (std::uint64_t left = minutes; left > 0; left -= std::min(left, longest)) {
    world_.queue.leap(std::min(left, longest) * 60 * kSecondUs);
    world_.passed_us = world_.queue.now_us();
    come_to_rest();
  }
  world_.replaced.clear();  // they may have expired, so only later ones must be in the history
  stopped_us_ += world_.queue.now_us() - begin;
}

void Simulator::mark() {
  const std::uint64_t begin = world_.queue.now_us();
  siege_.mark();
  stopped_us_ += world_.queue.now_us() - begin;
}

void Simulator::agree() {
  const std::uint64_t begin = world_.queue.now_us();
  heal();
  if (converge(begin)) agreements_.add(nodes_.front()->tree());
  stopped_us_ += world_.queue.now_us() - begin;
}

void Simulator::expect(const Step& step) {
  for (const auto& node : nodes_) {
    if (!node->running() || (step.verb == Verb::shows && node->number() != step.node)) continue;
    const NodeView view = node->view();
    const auto is = [&](const std::optional<State>& s) {
      if (step.to == "-") return !s;
      if (step.to == "/") return s && s->type == FileType::directory;
      return s && s->type == FileType::file && world_.history.bytes(s->content) == step.to + "\n";
    };
    const auto at = view.tree.find(step.path);
    const auto open = std::count_if(view.conflicts.begin(), view.conflicts.end(),
                                    [](const auto& c) { return !c.resolved; });
    bool ok = true;
    switch (step.verb) {
      case Verb::expect:
      case Verb::shows:
        ok = is(at == view.tree.end() ? std::nullopt : std::optional(at->second.state));
        break;
      case Verb::conflict:
        ok = std::any_of(view.conflicts.begin(), view.conflicts.end(), [&](const ConflictView& c) {
          return !c.resolved && c.path == step.path && is(c.loser);
        });
        break;
      case Verb::alarms:
        ok = std::ssize(node->replica().history_summary(1).alarms) == step.number;
        break;
      default:
        ok = open == step.number;
    }
    if (!ok) world_.violation("expectation", fmt::format("{}: {}", view.name, to_text(step)));
  }
}

std::vector<Node*> Simulator::members() const {
  std::vector<Node*> out;
  for (const auto& node : nodes_) {
    if (!node->gone()) out.push_back(node.get());
  }
  return out;
}

bool Simulator::together() const {
  const std::vector<Node*> all = members();
  return membership_.is_settled() && std::all_of(all.begin(), all.end(), [this](const Node* node) {
           return node->idle() && !node->has_waiting_reads() && node->pending() == 0 &&
                  node->vector() == nodes_.front()->vector();
         });
}

void Simulator::heal_nodes() {
  barriers_.end_uploads();
  requests_.heal();
  for (const auto& node : nodes_) {
    if (world_.conditions.modes_end != 0) node->end_mode();
    node->heal();
  }
}

void Simulator::heal() {
  world_.trace("==== heal");
  network_.heal();
  heal_nodes();
  // Allows time for lost events, pending crashes and busy files.
  run_for(15 * kSecondUs);
  // The scans below would hide a change that the nodes have dropped.
  if (world_.conditions.hostile == 0 && together())
    check_differences_are_reported(world_, members());
  for (const auto& node : nodes_) {
    node->heal();
    node->rescan();
    if (!world_.rotten.empty()) node->verify();
  }
  requests_.heal();
}

bool Simulator::converge(std::uint64_t begin) {
  std::uint64_t steady = 0;
  while (steady < 4) {
    run_for(kSecondUs / 2);
    const bool have_bytes =
        std::ranges::all_of(members(), [](const Node* node) { return node->has_conflict_bytes(); });
    steady = together() && have_bytes && !network_.carries_contents() ? steady + 1 : 0;
    if (world_.queue.now_us() > begin + kConvergeUs) {
      std::string why;
      for (const auto& node : nodes_) why += "\n    " + node->why_busy();
      world_.violation(
          have_bytes ? "liveness" : "restorable conflicts",
          fmt::format("not together {} s after healing:{}", kConvergeUs / kSecondUs, why));
      return false;
    }
  }
  return true;
}

// Runs `verify` on all nodes until it finds no more damage.
void Simulator::fix_rot() {
  for (unsigned round = 0; round < kVerifyRounds; ++round) {
    const std::uint64_t damaged = world_.stats.damaged;
    const std::uint64_t begin = world_.queue.now_us();
    for (const auto& node : nodes_) node->verify();
    world_.queue.run_until(begin + 5 * kSecondUs);
    if (!converge(begin)) return;
    const bool rotten = std::any_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
      return !node->gone() && node->has_rot();
    });
    if (world_.stats.damaged == damaged && !rotten) return;
  }
  world_.violation(
      "rot is repaired",
      fmt::format("something is damaged still after {} rounds of verify", kVerifyRounds));
}

void Simulator::heal_and_converge() {
  const std::uint64_t begin = world_.queue.now_us();
  const std::uint64_t messages = world_.stats.messages - world_.stats.gossip;
  heal();
  if (!converge(begin)) return;
  world_.stats.converged_us = world_.queue.now_us() - begin;
  const std::uint64_t took = world_.stats.messages - world_.stats.gossip - messages;
  const std::uint64_t bound = kMessagesPerPair * nodes_.size() * nodes_.size() +
                              kMessagesPerWrite * nodes_.size() * world_.history.writes().size();
  if (took > bound)
    world_.violation("liveness",
                     fmt::format("{} messages after healing, more than {}", took, bound));
  if (!world_.rotten.empty()) fix_rot();
}

// Checks that rescanning unchanged trees causes no new version and no traffic but gossip.
void Simulator::check_quiescence() {
  std::vector<VersionVector> before;
  const std::vector<Node*> all = members();
  for (const Node* node : all) before.push_back(node->vector());
  quiescent_ = true;
  for (const Node* node : all) bytes_gone_ = bytes_gone_ || node->seeks_lost_bytes();
  world_.trace("==== quiescence");
  for (const auto& node : nodes_) {
    node->rescan();
    node->read_everything();
  }
  world_.queue.run_until(world_.queue.now_us() + kQuietUs);
  for (std::size_t n = 0; n < all.size(); ++n) {
    if (all[n]->running() && all[n]->vector() == before[n]) continue;
    if (all[n]->running() && bytes_gone_ && only_ended_searches(all[n]->index(), before[n]))
      continue;
    world_.violation("quiescence",
                     fmt::format("{} made a version when nothing had changed", all[n]->name()));
  }
}

std::vector<NodeView> Simulator::views() {
  std::vector<NodeView> out;
  for (Node* node : members()) out.push_back(node->view());
  return out;
}

// Checks that a difference is reported while it lasts, and not only after the network has healed.
// All other faults end first, because a status that is not OK for their sake would prove nothing.
void Simulator::judge_choked_links() {
  network_.heal_all_but_choked();
  heal_nodes();
  run_for(kChokedUs);
  check_differences_are_reported(world_, members());
}

void Simulator::judge() {
  if (network_.has_choked_link()) judge_choked_links();
  heal_and_converge();
  // A wrong vector or status must not hide what has become of the files.
  std::vector<Violation> wrong_claims;
  if (std::ranges::all_of(world_.violations, [](const Violation& v) {
        return v.checker == "vector truthfulness" || v.checker == "no silent difference";
      }))
    wrong_claims = std::exchange(world_.violations, {});
  VersionVector held;
  for (Node* node : members())
    if (node->linkable()) held.merge(node->index().vector());
  check_no_fight(world_, dots_, held);  // also if the fight has not ended
  if (world_.violations.empty()) {
    const auto nodes = views();
    agreements_.check(nodes.front().tree);
    check_all(world_, nodes);
    sessions_.check(members());
    for (Node* node : members()) {
      if (world_.conditions.windows != 0 && !node->is_windows())
        check_attributes(world_, node->name(), node->tree(), node->index());
    }
    for (const Node* node : members())
      dots_.check_claims(world_, node->name(), node->index(), is_overwritten_);
    membership_.check();
    for (Node* node : members()) {
      for (const std::string& path : node->given_away())
        world_.violation("files belong to the site",
                         fmt::format("{}: {} does not", node->name(), path));
    }
    for (const ConflictView& c : nodes.front().conflicts) world_.stats.conflicts += !c.resolved;
  }
  check_differences_are_reported(world_, members());
  if (world_.violations.empty()) check_quiescence();
  const auto searches = [](const auto& node) {
    return node->running() && node->seeks_lost_bytes();
  };
  for (unsigned round = 0;
       round < kSearchRounds && std::any_of(nodes_.begin(), nodes_.end(), searches); ++round)
    world_.queue.run_until(world_.queue.now_us() + kNewsUs);
  if (world_.conditions.one_near != 0 || bytes_gone_)
    world_.queue.run_until(world_.queue.now_us() + kNewsUs);  // a search may just have ended
  for (const auto& node : nodes_) world_.safeguards.inspect(*node);
  if (world_.violations.empty()) check_quiet_status(world_, nodes_);
  if (world_.violations.empty()) check_kept_versions(world_, members());
  quiescent_ = false;
  if (world_.violations.empty() && world_.conditions.rewinds != 0)
    check_rewind(world_, members(), [this] { return converge(world_.queue.now_us()); });
  if (world_.violations.empty() && world_.conditions.rewinds != 0)
    check_purge(world_, members(), [this] { return converge(world_.queue.now_us()); });
  if (world_.violations.empty() && world_.conditions.rewinds != 0)
    check_verdicts(world_, members(), [this] { return converge(world_.queue.now_us()); });
  std::ranges::move(wrong_claims, std::back_inserter(world_.violations));
}

Outcome Simulator::run() {
  const std::size_t late = std::min<std::size_t>(world_.conditions.late_nodes, nodes_.size() - 1);
  membership_.found_cluster();
  for (std::size_t n = 1; n + late < nodes_.size(); ++n) nodes_[n]->start();
  if (world_.conditions.faultless != 0) idleness_.watch();
  for (const Step& step : world_.schedule.steps) {
    world_.queue.run_until(step.at_ms * 1000 + stopped_us_);
    perform(step);
    check_status(world_, nodes_);
    for (const auto& node : nodes_) node->check_protection();
    for (const auto& node : nodes_) world_.safeguards.inspect(*node);
  }
  world_.queue.run_until(world_.queue.now_us() + kSecondUs / 2);
  if (world_.conditions.hostile == 0) {
    judge();
  } else {  // held changes and full disks keep the trees apart
    heal();
    world_.queue.run_until(world_.queue.now_us() + kNewsUs / 2);
    siege_.judge();
  }
  const std::size_t bound = std::max(world_.conditions.lane_bytes_max, Network::kBulkLaneBytes);
  if (network_.queued_bytes_max() > bound)
    world_.violation("bounded queues", "a lane held more than its bound");
  world_.stats.writes = world_.history.writes().size();
  return world_.take_outcome();
}

Outcome simulate(const Schedule& schedule, bool trace) try {
  return Simulator(schedule, trace).run();
} catch (const RunAborted& aborted) {
  return aborted.outcome;
}

}  // namespace syncline::sim
