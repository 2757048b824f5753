// A server that drains or stops *hands over* its visitors (the site's users): it publishes their
// last files, and waits until the peers confirm that they have them.
#include "node/replica/barrier/own_visitors.h"

namespace syncline::core {

constexpr std::string_view kTakesVisitorsKey = "takes visitors";
// A node cannot see when a request ends, so it assumes that the last one takes this long.
constexpr std::chrono::seconds kLastRequest{2};
// How long an upload is assumed to take after its barrier. The barrier runs before the request's
// body arrives, and a phone sends that slowly. So a stopping node stays this long after the last
// upload began, and then hands its files over again. Together with kLastVisitor, this fits into the
// default grace period of a shutdown.
constexpr std::chrono::seconds kLastUpload{15};
// The longest time that a stopping node waits for the load balancer to stop sending visitors.
constexpr auto kLastVisitor = kBalancerDelay + kLastRequest;
// A request body of at least this size counts as an upload.
constexpr std::uint64_t kSmallestChunkBytes = 64 * 1024;

OwnVisitors::OwnVisitors(Env& env, Gossip& gossip, RecentClients& clients, OtherVisitors& others,
                         Positions& positions)
    : env_(env), gossip_(gossip), others_(others), positions_(positions) {
  if (env.load(kTakesVisitorsKey).empty()) return;
  gossip.announcer.role.takes_visitors = true;
  clients.mark_earlier_run_unknown();
}

void OwnVisitors::announce(bool takes_visitors) {
  if (std::exchange(gossip_.announcer.role.takes_visitors, takes_visitors) == takes_visitors)
    return;
  env_.save(kTakesVisitorsKey, takes_visitors ? "1" : "");
  if (takes_visitors) others_.on_own_first_visitor();
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) gossip_.announcer.announce(peer);
  }
}

// A new request cancels a handover, unless the node is stopping. In that case the request is not
// handed over, so the peers treat its upload as possibly lost.
void OwnVisitors::on_visit(Visit::Kind kind) {
  if (stopping_since_ms_ && phase_ != Phase::open) return;
  visited_ms_ = env_.now.mono_ms;
  if (kind == Visit::Kind::upload) uploads_end_ms_ = visited_ms_ + to_ms(kLastUpload);
  phase_ = Phase::open;
  flush_ = {};
  withdrawals_.clear();
  announce(true);
}

void OwnVisitors::on_version(const Record& record) {
  if (record.dot.actor != env_.options.actor || record.revision) return;
  if (record.content.kind != Kind::file || record.content.size < kSmallestChunkBytes) return;
  chunk_written_ms_ = env_.now.mono_ms;
  if (has_unseen_visitors_) stay_for_next_chunk();
}

// Delays the shutdown while a chunked upload may be in progress. Without barriers, a recently
// written file is the only sign of one. Its next chunk may already be on its way here, but no chunk
// begins after the load balancer has sent the visitors elsewhere.
void OwnVisitors::stay_for_next_chunk() {
  if (!chunk_written_ms_) return;
  const std::uint64_t end_ms =
      std::min(*chunk_written_ms_, *stopping_since_ms_ + to_ms(kLastVisitor)) + to_ms(kLastUpload);
  if (end_ms > env_.now.mono_ms) uploads_end_ms_ = end_ms;
}

// Hands the files over again even if the node is already drained, because a cron job, for example,
// may have written more since.
void OwnVisitors::prepare_stop(bool has_balancer) {
  if (stopping_since_ms_) return;
  stopping_since_ms_ = env_.now.mono_ms;
  if (gossip_.announcer.role.takes_visitors) return;
  // If the phase is still `open`, no barrier has reported a visitor, and so not even a drain has
  // handed any over. The load balancer may be sending visitors all the same.
  has_unseen_visitors_ = has_balancer && phase_ == Phase::open;
  if (!has_unseen_visitors_) return flush();
  stay_for_next_chunk();
}

void OwnVisitors::flush() {
  if (env_.now.mono_ms >= uploads_end_ms_) uploads_end_ms_ = kNever;
  phase_ = Phase::flushing;
  withdrawals_.clear();
  flush_ = positions_.flush(Positions::Extent::visitors_files,
                            [this](const Result<PositionReply>& reply) {
                              if (reply->coverage == Coverage::partial) return flush();
                              phase_ = Phase::withdrawn;
                              position_ = reply->position;
                              for (const auto& [node, peer] : gossip_.peers) {
                                if (peer.greeted) on_greeted(peer);
                              }
                            });
}

void OwnVisitors::on_greeted(const Peer& peer) {
  if (phase_ != Phase::withdrawn) return;
  withdrawals_[peer.node] =
      gossip_.requests.ask(peer.node, Withdrawal{0, position_}, kNever, [](const auto&) {});
}

std::vector<NodeId> OwnVisitors::awaited() const {
  std::vector<NodeId> nodes;
  // The peers refuse the records of a node whose clock is ahead, so they would never confirm.
  if (gossip_.clock.is_disputed()) return nodes;
  const bool is_final = phase_ == Phase::withdrawn && uploads_end_ms_ == kNever;
  for (const auto& [node, peer] : gossip_.peers) {
    const bool may_get_users = peer.ready || peer.role.takes_visitors || peer.role.serves_a_folder;
    if (!peer.greeted || !may_get_users) continue;
    const auto asked = withdrawals_.find(node);
    if (!is_final || (asked != withdrawals_.end() && asked->second.is_open()))
      nodes.push_back(node);
  }
  return nodes;
}

void OwnVisitors::tick(bool is_drained) {
  if (!is_drained && !stopping_since_ms_)
    unready_since_ms_.reset();
  else if (!unready_since_ms_)
    unready_since_ms_ = env_.now.mono_ms;
  if (env_.now.mono_ms < next_tick_ms()) return;
  announce(false);
  flush();
}

std::uint64_t OwnVisitors::next_tick_ms() const {
  if (!unready_since_ms_) return kNever;
  if (!gossip_.announcer.role.takes_visitors) {
    if (!stopping_since_ms_) return kNever;
    return phase_ == Phase::open ? *unready_since_ms_ + to_ms(kLastVisitor) : uploads_end_ms_;
  }
  const std::uint64_t quiet_ms =
      std::max(*unready_since_ms_ + to_ms(kBalancerDelay), visited_ms_ + to_ms(kLastRequest));
  return stopping_since_ms_ ? std::min(quiet_ms, *stopping_since_ms_ + to_ms(kLastVisitor))
                            : quiet_ms;
}

}  // namespace syncline::core
