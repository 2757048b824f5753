#include "tests/sim/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>

namespace syncline::sim {
namespace {

constexpr std::uint64_t kMembersPollUs = 250'000;

}  // namespace

void Membership::found_cluster() {
  Node& founder = *nodes_.front();
  founder.set_home({founder.own_record()});
  founder.start();
  for (std::size_t n = 1; n < nodes_.size(); ++n) {
    const Status joined = join(founder, *nodes_[n]);
    if (!joined) throw std::logic_error("a simulated join failed: " + joined.error().message);
  }
}

Status Membership::join(Node& inviter, Node& newcomer) {
  constexpr std::uint64_t kHourMs = 3'600'000;
  const Key32 secret = inviter.own_record().link_key;  // any will do: nothing is encrypted here
  const ClusterSecrets cluster{folder_identity().cluster, secret, secret, {{1, "uploads"}}};
  const auto context = [&] {
    return AdmitContext{cluster, inviter.members().all(), inviter.members().keys(),
                        WallTime{inviter.wall_ms()}};
  };
  // Each invitation has the same seed. So the first one counts, and admits all nodes.
  const Token token = issue_invitation(secret, kHourMs, {}, context()).value();
  ClusterKey key = key_of(token);
  sign(key, cluster.cluster, signing_key(inviter.number()));
  if (!context().keys.find(key.admitter)) inviter.feed_members(AddKey{key});
  const Member self = with_admission(newcomer.own_record(), token);
  const Admission admission = admit(encode_join_request({kProtocolVersion, self}), self.link_key,
                                    key.id(), self.addresses.front(), context());
  if (admission.admitted) inviter.feed_members(Admitted{*admission.admitted});
  return accept_admission(admission.reply, token, self).transform([&](std::vector<Member> trusted) {
    newcomer.set_home(std::move(trusted));
  });
}

void Membership::perform(const Step& step) {
  const std::size_t target =
      step.verb == Verb::leave ? step.node : static_cast<std::size_t>(step.number);
  Node& by = *nodes_[step.node];
  if (evictors_.contains(target)) return;
  if (target == 0 || target >= nodes_.size() || going_.contains(target) ||
      going_.contains(step.node) || going_.size() + 2 >= nodes_.size())
    return;
  if (!by.linkable() || by.paused() || (step.verb == Verb::evict && target == step.node)) return;
  if (step.verb == Verb::leave) {
    if (!by.idle() || !by.has_folder() || by.is_written_to() || !by.replica().drain(by.now(), true))
      return;
    by.set_leaving();
  } else {
    evictors_.insert(step.node);
  }
  if (going_.empty()) world_.queue.after(kMembersPollUs, [this] { watch(); });
  going_[target] = {step.verb, step.node};
  if (step.verb == Verb::evict) {
    by.feed_members(Evict{node_id(target)});
  } else {
    by.feed(Tick{});
  }
}

bool Membership::may_link(std::size_t a, std::size_t b) const {
  return going_.empty() ||
         (nodes_[a]->lists(b) && nodes_[b]->lists(a) && nodes_[a]->members().keeps_links() &&
          nodes_[b]->members().keeps_links());
}

void Membership::watch() {
  for (const auto& [number, going] : going_) {
    Node& node = *nodes_[number];
    // Repeats the eviction if a power loss has erased it.
    if (Node& by = *nodes_[going.by]; going.how == Verb::evict && by.linkable() && by.lists(number))
      by.feed_members(Evict{node_id(number)});
    if (node.gone()) continue;
    if (going.how == Verb::leave && node.linkable()) go_on_leaving(node);
    hang_up(node);
    bool linked = false;
    for (const auto& other : nodes_)
      linked = linked || (other.get() != &node && network_.is_linked(number, other->number()));
    if (!linked && node.running() && node.departure() && !node.members().keeps_links())
      declare_gone(node, node.departure() == MemberState::evicted);
  }
  world_.queue.after(kMembersPollUs, [this] { watch(); });
}

// Drains the node, publishes its departure, and keeps it linked until a member has received that.
void Membership::go_on_leaving(Node& node) {
  const auto sends_away = [&](const auto& other) {
    return other.get() != &node && other->linkable() && !other->gone() &&
           node.lists(other->number()) && !other->lists(node.number()) &&
           network_.passes(node.number(), other->number()) &&
           network_.passes(other->number(), node.number()) &&
           !network_.is_linked(node.number(), other->number());
  };
  const auto by = std::ranges::find_if(nodes_, sends_away);
  // A node that was killed before the confirmation learns of it when a member refuses its link. If
  // only this node lost its departure in a power loss, that refusal looks like an eviction.
  if (by != nodes_.end()) return node.feed_members(Disowned{node_id((*by)->number())});
  if (node.departure()) return node.feed_members(Tick{});
  const DrainView::Phase phase = node.replica().drain_view().phase;
  if (phase == DrainView::Phase::drained && node.idle()) return node.feed_members(Leave{});
  if (!node.replica().drain_view().for_good) (void)node.replica().drain(node.now(), true);
  node.feed(Tick{});
}

// Members that know of an eviction close the evicted node's links, and tell it when it dials again.
void Membership::hang_up(Node& node) {
  for (const auto& other : nodes_) {
    if (other.get() == &node || !other->running()) continue;
    const bool evicted =
        going_.at(node.number()).how == Verb::evict && !other->lists(node.number());
    if (!evicted && (!node.running() || node.members().keeps_links())) continue;
    network_.reset(node.number(), other->number());
    if (evicted && !other->gone() && node.linkable() && !node.departure() &&
        network_.passes(other->number(), node.number()))
      node.feed_members(Disowned{node_id(other->number())});
  }
}

void Membership::declare_gone(Node& node, bool evicted) {
  world_.trace(fmt::format("{} has gone", node.name()));
  node.set_gone();
  gone_us_[node.number()] = world_.queue.now_us();
  // The node's unpublished writes stay local, and so do all its future writes.
  const std::vector<ProblemView> problems =
      node.running() ? node.replica().problems() : std::vector<ProblemView>{};
  world_.history.set_back(node.number(), 0, [&](const Write& w) {
    const bool unread = std::any_of(problems.begin(), problems.end(),
                                    [&w](const ProblemView& p) { return p.path == w.path; });
    const auto shown = node.shown(w.path);
    const bool untold =
        unread || (w.after && shown && shown->state == *w.after && !node.is_told(w.path, *w.after));
    if (!evicted) return !untold;
    return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& other) {
      // A node that is also being evicted cannot pass the write on.
      const auto going = going_.find(other->number());
      return !other->gone() && (going == going_.end() || going->second.how != Verb::evict) &&
             other->knows(w);
    });
  });
  world_.history.set_receive_only(node.number());
}

bool Membership::is_settled() const {
  return std::all_of(going_.begin(), going_.end(), [this](const auto& g) {
    if (!nodes_[g.first]->gone()) return false;
    return std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& n) {
      return n->gone() || (n->running() && !n->lists(g.first));
    });
  });
}

// Former members may differ: a node that has lost its index no longer knows them.
void Membership::check_rosters() const {
  using Listed = std::map<NodeId, Member>;
  const auto add = [](Listed& listed, Member member) {
    member.extensions.clear();  // next_release.h adds them in flight, so their writer lacks them
    listed[member.node] = member;
  };
  Listed expected;  // each member as it lists itself
  for (const auto& node : nodes_)
    if (!node->gone()) add(expected, node->members().all().front());
  for (const auto& node : nodes_) {
    if (node->gone()) continue;
    Listed listed;
    std::string names;
    for (const Member& member : node->members().all()) {
      if (member.state != MemberState::joined) continue;
      add(listed, member);
      names += " " + member.name;
    }
    if (listed != expected)
      world_.violation("same roster", fmt::format("{} lists{}", node->name(), names));
  }
}

void Membership::check() const {
  check_rosters();
  for (const auto& [number, gone_us] : gone_us_) {
    Node& node = *nodes_[number];
    // Requires a known departure, because a power loss may have erased it.
    if (node.running() && node.departure() && node.replica().readiness().takes_readers())
      world_.violation("who has gone is out of service",
                       fmt::format("{} takes readers", node.name()));
    // After a power loss, the node may take part until it learns of its departure again.
    if (node.power_lost_us() > gone_us) continue;
    const auto& writes = world_.history.writes();
    for (const auto& [path, shown] : node.tree()) {
      if (shown.state.type == FileType::directory) continue;
      const bool had = std::any_of(
          writes.begin(), writes.end(), [&, number = number, gone_us = gone_us](const Write& w) {
            return w.path == path && w.after && w.after->content == shown.state.content &&
                   w.after->target == shown.state.target &&
                   (w.node == number || w.at_us <= gone_us);
          });
      if (!had)
        world_.violation("who has gone gets nothing",
                         fmt::format("{} shows {} at {}", node.name(),
                                     world_.history.describe(shown.state), path));
    }
  }
}

}  // namespace syncline::sim
