#include "node/daemon/cluster/links.h"

#include <spdlog/spdlog.h>

#include "node/daemon/drivers/replica_driver.h"
#include "node/link/datagram_address.h"
#include "node/loop/local_time.h"
#include "protocol/codec.h"
#include "protocol/packing.h"

namespace syncline {

constexpr std::chrono::seconds kRateCheck{10}, kMaxInboxAge{1};
constexpr std::size_t kMaxPushedBytes = 20 << 20;    // per lane; above the replica's push window
constexpr std::size_t kMaxOverflowBytes = 40 << 20;  // with requested data; above a peer's credit
constexpr std::size_t kMaxInboxBytes = 64 << 20, kMaxStalledBytes = 64 << 20;
constexpr std::size_t kMaxReportedLatencies = 1024;
constexpr std::size_t kDeliveryBatch = 8;  // small, since Replica::is_full() lags by one batch
// A batch also ends at this size, because that may be hundreds of versions without contents.
constexpr std::size_t kDeliveryBytes = 16 << 10;
constexpr std::string_view kCloneRefuserKey = "refused as clone";

Links::Links(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
             Admissions& admissions)
    : home_(home),
      driver_(driver),
      members_(members),
      admissions_(admissions),
      join_keys_{derive_join_secret(home.cluster.psk), derive_join_key(home.cluster.psk)},
      rate_alarm_(loop.alarm([this] { apply_rate(); })) {}

Status Links::listen() {
  clone_refuser_ = driver_.index().meta(kCloneRefuserKey);
  auto transport = Transport::create({home_.config.listen, home_.cluster.cluster, home_.cluster.psk,
                                      home_.identity.link, join_keys_},
                                     *this);
  if (!transport) return std::unexpected(transport.error());
  transport_ = std::move(*transport);
  apply_rate();
  return {};
}

void Links::set_bandwidth(const Bandwidth& bandwidth) {
  if (std::exchange(bandwidth_, bandwidth) != bandwidth) apply_rate();
}

// Polls the bandwidth schedule, because the wall clock may be set at any time.
void Links::apply_rate() {
  rate_alarm_.set(Clock::now() + kRateCheck);
  const std::uint64_t rate = bandwidth_.rate_at(local_minute_of_day());
  if (rate_ == rate) return;
  if (rate > 0 || rate_)
    spdlog::info("uploads: {}", rate == 0 ? "no limit" : fmt::format("at most {} bytes/s", rate));
  rate_ = rate;
  transport_->set_upload_rate(rate);
  driver_.post(UploadLimit{rate > 0});
}

static std::string down_key(const NodeId& peer) { return "down/" + to_hex(peer); }

Clock::time_point Links::changed_at(const NodeId& peer) const {
  if (changed_at_.contains(peer)) return changed_at_.at(peer);
  const auto saved = driver_.index().meta(down_key(peer));
  if (!saved) return started_;
  const std::uint64_t now_ms = current_time().wall_ms;
  const std::uint64_t ago_ms = now_ms - std::min(now_ms, Reader(*saved).u64());
  return Clock::now() - std::chrono::milliseconds(static_cast<std::int64_t>(ago_ms));
}

// Saves since when a member is missing, so that a restart of this node does not reset its absence.
// The time for which this node itself was off counts only if the member was missing before.
void Links::note_down(const Member& member) {
  if (member.state != MemberState::joined || member.ephemeral || up_.contains(member.node) ||
      driver_.index().meta(down_key(member.node)))
    return;
  Writer since;
  since.u64(current_time().wall_ms);
  driver_.index().put_meta(down_key(member.node), since.data());
  driver_.post(Tick{});
}

std::string Links::failure(const NodeId& peer) const {
  return failures_.contains(peer) ? failures_.at(peer) : "";
}

void Links::send_report(Report report, std::vector<Latency> latencies) {
  // Each new minute is news, so that the peers notice a clock that drifts or was set.
  const std::uint64_t now_ms = current_time().wall_ms;
  report.sent = {now_ms - now_ms % 60'000};
  const bool news = std::exchange(own_report_, report) != report || !latencies.empty();
  report.latencies = std::move(latencies);
  report.sent = {now_ms};
  const Bytes message = encode_report(report);
  for (auto& [peer, link] : up_) {
    if (news || !link.has_report) link.has_report = transport_->send(peer, Lane::control, message);
  }
}

bool Links::send_explain_message(const NodeId& peer, const ExplainMessage& message) {
  return up_.contains(peer) &&
         transport_->send(peer, Lane::control, encode_explain_message(message));
}

bool Links::send_purge_message(const NodeId& peer, const PurgeMessage& message) {
  return up_.contains(peer) && transport_->send(peer, Lane::control, encode_purge_message(message));
}

WallTime Links::changed_on(const NodeId& peer) const {
  const auto ago_ms = (Clock::now() - changed_at(peer)) / std::chrono::milliseconds(1);
  return {current_time().wall_ms - static_cast<std::uint64_t>(ago_ms)};
}

void Links::take_report(const NodeId& peer, BytesView message) {
  auto report = decode_report(message);
  if (!report) return spdlog::debug("{} sent a malformed report", members_.name_of(peer));
  if (latencies_.size() < kMaxReportedLatencies)
    std::ranges::copy(report->latencies, std::back_inserter(latencies_));
  reports_[peer] = {*std::move(report), Clock::now()};
}

const Report* Links::report_of(const NodeId& peer) const {
  return reports_.contains(peer) ? &reports_.at(peer).report : nullptr;
}

WallTime Links::clock_of(const NodeId& peer) const {
  if (!reports_.contains(peer)) return {};
  const auto& [report, arrived] = reports_.at(peer);
  const auto age_ms = (Clock::now() - arrived) / std::chrono::milliseconds(1);
  return WallTime{report.sent.ms + static_cast<std::uint64_t>(age_ms)};
}

// An evicted node is dialed, too: it may have evicted this one, and then neither would ever call.
void Links::update_peers() {
  std::set<std::string> in_use;  // an evicted node's successor often has its address
  for (const Member& m : members_.all())
    if (m.state == MemberState::joined) in_use.insert(m.addresses.begin(), m.addresses.end());
  std::vector<LinkPeer> peers;
  for (const Member& m : members_.all()) {
    if (m.node == home_.identity.node || !members_.keeps_links()) continue;
    if (is_closed_ && !up_.contains(m.node)) continue;
    note_down(m);
    std::vector<std::string> addresses = dial_order(m);
    if (m.state == MemberState::left) addresses.clear();
    if (m.state == MemberState::evicted)
      std::erase_if(addresses, [&](const std::string& a) { return in_use.contains(a); });
    // A leaving member closes the link itself, once we have acknowledged its departure.
    const bool leaving = m.state == MemberState::left && up_.contains(m.node);
    peers.push_back(
        {m.node, m.link_key, std::move(addresses), m.state != MemberState::joined && !leaving});
  }
  transport_->set_peers(peers);
}

void Links::set_closed(bool closed) {
  if (std::exchange(is_closed_, closed) != closed) members_.mark_dirty();
}

void Links::refused_as_clone(const NodeId& peer) {
  clone_refuser_ = members_.name_of(peer);
  driver_.index().put_meta(kCloneRefuserKey, *clone_refuser_);
  driver_.post(Tick{});  // commits
  spdlog::warn(clone_refusal());
}

std::string Links::clone_refusal() const {
  if (!clone_refuser_) return "";
  return fmt::format(
      "a second server with this server's keys was connected to {}, so this one is refused; stop "
      "the clone, and reset it as servers.md in the manual describes; if this is the real server, "
      "stop the other one and run: syncline resume --not-a-clone",
      *clone_refuser_);
}

void Links::end_clone_refusal() {
  if (!std::exchange(clone_refuser_, std::nullopt)) return;
  driver_.index().drop_meta(kCloneRefuserKey);
  spdlog::info("an administrator has decided that this server is not a clone");
  transport_->set_peers({});  // forgets the back-off, and the inits whose refusals are on their way
  update_peers();
}

static std::string address_key(const NodeId& peer) { return "address/" + to_hex(peer); }

void Links::forget(const NodeId& peer) {
  changed_at_.erase(peer);
  met_at_.erase(peer);
  failures_.erase(peer);
  reports_.erase(peer);
  driver_.index().drop_meta(address_key(peer));
  driver_.index().drop_meta(down_key(peer));
}

static void put_first(std::vector<std::string>& addresses,
                      const std::optional<std::string>& first) {
  if (!first) return;
  std::erase(addresses, *first);
  addresses.insert(addresses.begin(), *first);
}

std::vector<std::string> Links::addresses_of(const Member& member) const {
  std::vector<std::string> addresses = member.addresses;
  if (met_at_.contains(member.node)) put_first(addresses, met_at_.at(member.node));
  const auto fallback = fallen_back_to_.find(member.node);
  put_first(addresses, fallback != fallen_back_to_.end()
                           ? fallback->second
                           : driver_.index().meta(address_key(member.node)));
  return addresses;
}

// The first address that answers gets the link. A private one is only a guess at the best network,
// because it may belong to a slow VPN, so it does not displace an address that has worked.
std::vector<std::string> Links::dial_order(const Member& member) const {
  std::vector<std::string> addresses = addresses_of(member);
  put_public_last(addresses);
  put_first(addresses, driver_.index().meta(address_key(member.node)));
  return addresses;
}

void Links::remember_address(const NodeId& peer, const std::string& address) {
  fallen_back_to_.erase(peer);
  if (address.empty() || driver_.index().meta(address_key(peer)) == address) return;
  driver_.index().put_meta(address_key(peer), address);
  members_.mark_dirty();  // commits, and calls update_peers()
  driver_.post(Tick{});
}

// While one network is down, a peer is reached over another. That must not displace an address
// which has worked and which the peer still has, because the next link, the order of this node's
// own addresses, and so the balancer's configuration, follow from it.
void Links::heard_at(const NodeId& peer, const std::string& address) {
  met_at_.erase(peer);
  fallen_back_to_.erase(peer);
  if (const Member* member = members_.find(peer)) {
    const auto before = driver_.index().meta(address_key(peer));
    const auto is_published = [&](const auto& a) {
      return std::ranges::count(member->addresses, a) > 0;
    };
    // A peer withdraws its private address while that is down, for example early in a boot. It is
    // still dialed first, but may be gone for good, so nothing else goes by it meanwhile.
    const bool is_fallback = before && !is_public_address(*before) && is_public_address(address);
    if (before && (is_published(*before) || is_fallback) && is_published(address)) {
      if (!is_published(*before)) fallen_back_to_[peer] = address;
      return;
    }
  }
  remember_address(peer, address);
}

void Links::remember_addresses() {
  for (const auto& [peer, link] : up_) heard_at(peer, transport_->stats(peer).address);
}

void Links::found_at(const NodeId& peer, const std::string& address) {
  if (peer == home_.identity.node || up_.contains(peer) || address.empty()) return;
  if (std::exchange(met_at_[peer], address) == address) return;
  members_.mark_dirty();  // calls update_peers()
  driver_.post(Tick{});
}

std::set<std::string> Links::linked_addresses() const {
  std::set<std::string> all;
  for (const auto& [peer, link] : up_) {
    all.insert(transport_->stats(peer).address);
    if (const Member* m = members_.find(peer)) all.insert(m->addresses.begin(), m->addresses.end());
  }
  return all;
}

void Links::receive() {
  bytes_while_stalled_ = 0;
  transport_->service(Clock::now());
}

void Links::keep_alive() {
  if (!driver_.problem().empty()) return transport_->suspend_heartbeats();
  if (bytes_while_stalled_ >= kMaxStalledBytes) return;
  transport_->service(Clock::now());
  flush(false);
}

void Links::flush(bool urgent) {
  transport_->set_urgent(urgent);
  transport_->flush();
}

void Links::received(const NodeId& peer, Lane lane, SharedBytes message) {
  if (is_report(message)) return take_report(peer, message);
  if (is_proof(message)) return members_.handle(Heard{Bytes(BytesView(message))});
  if (is_explain_message(message)) {
    if (const auto decoded = decode_explain_message(message)) on_explain_message(peer, *decoded);
    return;
  }
  if (is_purge_message(message)) {
    if (const auto decoded = decode_purge_message(message)) on_purge_message(peer, *decoded);
    return;
  }
  if (driver_.stalled()) bytes_while_stalled_ += message.size() + sizeof(Event);
  if (lane != Lane::small) return driver_.post(Received{peer, std::move(message)});
  inbox_bytes_ += message.size();
  inbox_.push_back({peer, std::move(message), Clock::now()});
}

// A full replica drops the bytes of new files and fetches them again later. That is wasteful, but
// better than delaying the other messages in the inbox for long.
bool Links::deliver(Clock::time_point until) {
  std::size_t bytes = 0;
  for (std::size_t n = 0; n < kDeliveryBatch && bytes < kDeliveryBytes && !inbox_.empty(); ++n) {
    const Clock::time_point now = Clock::now();
    if (inbox_bytes_ <= kMaxInboxBytes) {
      if (driver_.replica().is_full() && now - inbox_.front().since <= kMaxInboxAge) break;
      if (now >= until) return false;
    }
    bytes += unpacked_size(inbox_.front().message);  // deletions shrink to a few bytes each
    post(inbox_.front());
    inbox_.pop_front();
  }
  return true;
}

void Links::post(Incoming& incoming) {
  inbox_bytes_ -= incoming.message.size();
  driver_.post(Received{incoming.peer, std::move(incoming.message)});
}

void Links::send(Send& message) {
  const auto link = up_.find(message.peer);
  if (link == up_.end()) return;
  auto& [messages, bytes] = link->second.overflow[message.lane];
  if (messages.empty() && transport_->send(message.peer, message.lane, message.message)) return;
  const std::size_t total = bytes + size_of(message.message);
  if (total > (message.asked_for ? kMaxOverflowBytes : kMaxPushedBytes))
    return driver_.post(SendRefused{message.peer, message.lane});
  bytes = total;
  messages.push_back(std::move(message));
}

void Links::writable(const NodeId& peer, Lane lane) {
  if (!up_.contains(peer)) return;
  auto& [messages, bytes] = up_[peer].overflow[lane];
  while (!messages.empty() && transport_->send(peer, lane, messages.front().message)) {
    bytes -= size_of(messages.front().message);
    messages.pop_front();
  }
  if (messages.empty()) driver_.post(LaneWritable{peer, lane});
}

void Links::report_round_trips() {
  if (Clock::now() < round_trips_due_) return;
  round_trips_due_ = Clock::now() + std::chrono::seconds(1);
  for (auto& [peer, link] : up_) {
    const std::uint32_t rtt_ms = transport_->stats(peer).rtt_us / 1000;
    if (std::exchange(link.reported_rtt_ms, rtt_ms) != rtt_ms) driver_.post(LinkPath{peer, rtt_ms});
  }
}

void Links::link_up(const NodeId& peer) {
  changed_at_[peer] = Clock::now();
  driver_.index().drop_meta(down_key(peer));
  up_[peer].has_report = false;
  ++changes_;
  failures_.erase(peer);
  reports_.erase(peer);
  const std::string address = transport_->stats(peer).address;
  spdlog::info("connected to {} ({})", members_.name_of(peer), address);
  heard_at(peer, address);
  // Ahead of the Hello: the peer knows every revocation before it can ask for a record or a file.
  if (const std::vector<Bytes>& proof = members_.trust().proof(); !proof.empty())
    transport_->send(peer, Lane::control, encode_proof(proof));
  members_.handle(LinkUp{peer});
  driver_.post(LinkUp{peer});
}

void Links::link_down(const NodeId& peer, const std::string& reason) {
  changed_at_[peer] = Clock::now();
  up_.erase(peer);
  ++changes_;
  failures_[peer] = reason;
  const Member* member = members_.find(peer);
  if (member && !is_closed_) note_down(*member);
  if (is_closed_ || (member && member->state == MemberState::left)) members_.mark_dirty();
  spdlog::info("connection to {} is down: {}", members_.name_of(peer), reason);
  for (Incoming& incoming : inbox_)
    if (incoming.peer == peer) post(incoming);
  std::erase_if(inbox_, [&](const Incoming& incoming) { return incoming.peer == peer; });
  driver_.post(LinkDown{peer});
  members_.handle(LinkDown{peer});
  if (member && member->ephemeral) members_.mark_dirty();  // its record may have been deleted
}

void Links::dial_failed(const NodeId& peer, DialFailure how, const std::string& reason) {
  if (std::ranges::count(members_.peers(), peer) == 0) return;  // nobody expects an answer
  const std::string name = members_.name_of(peer);
  spdlog::warn("no connection to {}: {}", name, reason);
  failures_[peer] = reason;
  if (how == DialFailure::unreached) {
    failures_[peer] +=
        fmt::format("; if it has a new address, run: syncline cluster address {} HOST",
                    members_.word_for(*members_.find(peer)));
    return;
  }
  if (how != DialFailure::rejected) return;  // anybody could have sent that
  driver_.replica().refused_by(peer, fmt::format("no connection to {}: {}", name, reason), false);
  driver_.post(Tick{});
}

void Links::caller_refused(const std::string& address, const std::string& reason) {
  spdlog::info("refused a connection from {}: that server {}", address, reason);
}

std::optional<Key32> Links::token_secret(const TokenId& id) {
  return is_closed_ ? std::nullopt : admissions_.token_secret(id);
}

void Links::request_join(const std::string& address, const JoinAttempt& attempt, JoinDone done) {
  const JoinLinkId link =
      transport_->join({join_keys_.public_key, attempt.id, attempt.secret, {address}});
  join_attempts_[link] = {attempt, std::move(done)};
}

void Links::join_opened(JoinLinkId link, const Key32& key, const TokenId& token_id,
                        const std::string& address) {
  if (join_attempts_.contains(link))
    transport_->join_send(link, join_attempts_.at(link).attempt.request);
  else
    callers_[link] = {key, token_id, address};
}

// The reply that follows is judged with these statements.
void Links::take_answerers_proof(const JoinAttempt& attempt, BytesView message) {
  if (!trusts_answerer(attempt, admissions_.context())) return;
  members_.handle(Heard{Bytes(message)});
  if (!members_.dirty()) return;
  members_.update();
  members_.mark_dirty();  // for update_peers()
}

// Joins are decided one per commit, so that each sees the member admitted before it.
void Links::join_received(JoinLinkId link, BytesView message) {
  if (join_attempts_.contains(link) && is_proof(message))
    return take_answerers_proof(join_attempts_.at(link).attempt, message);
  if (const auto attempt = join_attempts_.extract(link)) {
    transport_->join_close(link);
    return attempt.mapped().done(Bytes(message));
  }
  const auto caller = callers_.extract(link);
  if (!caller) return;
  driver_.defer([this, link, who = caller.mapped(), request = Bytes(message)] {
    Admissions::Answer answer = admissions_.answer(who, request);
    if (!answer.requester.is_zero()) found_at(answer.requester, who.address);
    driver_.defer([this, link, answer = std::move(answer)] {
      if (const std::vector<Bytes>& proof = members_.trust().proof();
          answer.reads_proof && !proof.empty())
        transport_->join_send(link, encode_proof(proof));
      transport_->join_send(link, answer.reply);
      transport_->join_close(link);
    });
  });
}

void Links::join_closed(JoinLinkId link, const std::string& reason) {
  callers_.erase(link);
  if (const auto attempt = join_attempts_.extract(link))
    attempt.mapped().done(fail(Error::Code::refused, reason));
}

}  // namespace syncline
