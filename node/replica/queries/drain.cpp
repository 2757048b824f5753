#include "node/replica/queries/drain.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::string_view kDrainKey = "drain";

Drain::Drain(Env& env, const Ledger& ledger, Gossip& gossip, Trees& trees, Positions& positions,
             Settlements& settlements)
    : env_(env),
      ledger_(ledger),
      gossip_(gossip),
      trees_(trees),
      positions_(positions),
      settlements_(settlements),
      folders_(env, gossip, trees, positions, settlements),
      phase_(env.load(kDrainKey) == "1" ? Phase::leaving : Phase::off) {}

Status Drain::start(bool for_good) {
  const auto is_self = [&](const NodeId& member) { return member == env_.options.self; };
  if (std::ranges::all_of(ledger_.members.ids(), is_self))
    return fail(Error::Code::refused, "this is the only server, so no other server has its files");
  bool& leaving = gossip_.announcer.role.leaving;
  leaving |= for_good;
  if (!leaving || !env_.options.ephemeral) env_.save(kDrainKey, "1");
  phase_ = std::clamp(phase_, Phase::replicating, Phase::leaving);
  round_ = Round::none;
  return {};
}

void Drain::resume() {
  env_.save(kDrainKey, "0");
  gossip_.announcer.role.leaving = false;
  phase_ = Phase::off;
  folders_.clear();
  round_ = Round::none;
  confirmed_.clear();
}

void Drain::want_copies(bool wanted) {
  wants_copies_ = wanted;
  if (!wanted && phase_ != Phase::off) return;
  round_ = Round::none;
  confirmed_.clear();
}

void Drain::ask(Peer& peer) {
  Settle message;
  for (const auto& [id, tree] : trees_) {
    if (!tree.folder().paused) message.folders.push_back(id);
  }
  asked_[peer.node] =
      settlements_.ask(peer, message, kNever, [this, node = peer.node](const auto& answer) {
        if (answer) on_settled(*gossip_.peers.find(node));
      });
}

void Drain::on_settled(const Peer& peer) {
  if (round_ != Round::asking) return;
  confirmed_.insert(peer.node);
  if (phase_ == Phase::replicating) {
    phase_ = Phase::leaving;
    folders_.clear();
    unready_ms_ = env_.now.mono_ms;
    round_ = Round::none;
    env_.info(peer.name +
              " has all files of this server; this server is no longer ready, until you run "
              "`syncline resume`");
  } else if (phase_ == Phase::leaving && ledger_.log.last_seq() > asked_seq_) {
    round_ = Round::none;  // files were uploaded during this round, so another one is needed
  } else if (RULE(last_answer_ends_drain, phase_ == Phase::leaving)) {
    // The node receives no more users, and the peer has confirmed the whole log.
    phase_ = Phase::drained;
    env_.info(peer.name + " also has the latest changes; this server is now out of service");
  }
}

void Drain::on_link_up(Peer& peer) {
  if (round_ == Round::asking) ask(peer);
}

void Drain::on_link_down(const NodeId& peer) { confirmed_.erase(peer); }

void Drain::tick() {
  // A node that is leaving the cluster drains again if files were written after the last
  // confirmation, because those files would be lost with it.
  if (phase_ == Phase::drained && gossip_.announcer.role.leaving &&
      (ledger_.log.last_seq() > asked_seq_ ||
       any_tree(trees_, std::mem_fn(&Tree::is_publishing))) &&
      ledger_.members.departure().empty()) {
    phase_ = Phase::leaving;
    round_ = Round::none;
  }
  begin_round_if_due();
  if (phase_ == Phase::replicating) folders_.tick();
}

static bool is_unscanned(const Tree& tree) {
  return !tree.folder().scanned && !tree.folder().paused;
}

void Drain::begin_round_if_due() {
  const bool due = phase_ == Phase::leaving
                       ? env_.now.mono_ms >= unready_ms_ + to_ms(kBalancerDelay)
                       : phase_ == Phase::replicating || wants_copies_;
  if (!due || round_ != Round::none || flush_.is_open() || any_tree(trees_, is_unscanned)) return;
  round_ = Round::flushing;
  flush_ =
      positions_.flush(Positions::Extent::everything,
                       [this](const Result<PositionReply>& reply) { on_flushed(reply->coverage); });
}

// Asks the peers if the flush has covered everything, and otherwise lets the round start again.
// Folders that the administrator has paused are deliberately left out of a drain, but a folder that
// a fault has stopped meanwhile makes the flush incomplete.
void Drain::on_flushed(Coverage coverage) {
  if (round_ != Round::flushing) return;
  const bool is_whole = coverage != Coverage::partial && !any_tree(trees_, is_unscanned);
  round_ = is_whole ? Round::asking : Round::none;
  if (!is_whole) return;
  asked_.clear();
  asked_seq_ = ledger_.log.last_seq();
  confirmed_.clear();
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) ask(peer);
  }
}

std::uint64_t Drain::next_tick_ms() const {
  const std::uint64_t ask_ms = unready_ms_ + to_ms(kBalancerDelay);
  return phase_ == Phase::leaving && ask_ms > env_.ticked_ms ? ask_ms : kNever;
}

DrainView Drain::view() const {
  DrainView view{.phase = phase_, .for_good = gossip_.announcer.role.leaving};
  view.drained_folders = folders_.confirmed();
  for (const NodeId& member : ledger_.members.ids()) {
    if (member == env_.options.self) continue;
    (confirmed_.contains(member)     ? view.have
     : gossip_.peers.greeted(member) ? view.lacking
                                     : view.absent)
        .push_back(member);
  }
  return view;
}

}  // namespace syncline::core
