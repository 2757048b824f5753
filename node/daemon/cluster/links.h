#pragma once
#include "node/daemon/cluster/admissions.h"
#include "node/link/transport.h"
#include "node/loop/loop.h"
#include "protocol/control/explain.h"
#include "protocol/control/purge_messages.h"
#include "protocol/control/report.h"

namespace syncline {

// Connects the transport to the replica, with bounded queues for back-pressure in both directions.
class Links final : private TransportHandler {
 public:
  Links(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
        Admissions& admissions);

  Status listen();  // binds the UDP port; call first
  const Transport& transport() const { return *transport_; }
  // Returns when the link last came up or went down. That may be before the node started.
  Clock::time_point changed_at(const NodeId& peer) const;
  WallTime changed_on(const NodeId& peer) const;      // the same by the wall clock
  std::uint64_t changes() const { return changes_; }  // counts links that came up or went down
  // Returns why the last link or the last attempt has failed, or "".
  std::string failure(const NodeId& peer) const;
  void set_bandwidth(const Bandwidth& bandwidth);  // in place of that of config.toml
  void update_peers();                             // call after MemberDriver::update()
  void forget(const NodeId& peer);
  // While this is set, the node opens no link and answers none. Links that are up stay.
  void set_closed(bool closed);
  // Returns what to tell the administrator if a member has refused this node as a clone, or "". The
  // node then has no links, also after a restart, until end_clone_refusal() is called.
  std::string clone_refusal() const;
  void end_clone_refusal();

  // Returns where the member is dialed: its remembered address first, then that of found_at(), and
  // then the published ones.
  std::vector<std::string> addresses_of(const Member& member) const;
  // Stores a peer's HOST:PORT in the index, in place of the one remembered before.
  void remember_address(const NodeId& peer, const std::string& address);
  // Does that for every link. A link follows its peer to a new address without an event.
  void remember_addresses();
  // Has a member dialed where a join request has met it, too, until there is a link to it.
  void found_at(const NodeId& peer, const std::string& address);
  bool is_alone() const { return up_.empty(); }
  // Returns the addresses of the linked peers: where they are heard, and what they have published.
  std::set<std::string> linked_addresses() const;

  // Sends a request over a join link to `address`. Calls `done` once, within receive().
  using JoinDone = std::function<void(const Result<Bytes>& reply)>;
  void request_join(const std::string& address, const JoinAttempt& attempt, JoinDone done);

  // Reads the socket and posts events. Messages of Lane::small wait in the inbox.
  void receive();
  // Replaces receive() and flush() while commits fail. Keeps links alive if the disk is only slow.
  void keep_alive();
  // Posts a few messages from the inbox, unless the replica is full. From `until` on, it leaves
  // them for the loop's next turn and returns false, unless the inbox has outgrown its limit.
  bool deliver(Clock::time_point until);
  void report_round_trips();  // posts LinkPath events, at most once a second
  // Queues a message in order. Posts SendRefused if the queue is full.
  void send(Send& message);
  void flush(bool urgent);  // see Transport::set_urgent()

  // Sends the report to each peer that has not got an equal one, or to all if there are latencies.
  void send_report(Report report, std::vector<Latency> latencies);
  // Returns the peer's latest report, also after its link went down. Null if there is none.
  const Report* report_of(const NodeId& peer) const;
  // Returns what the peer's clock shows now, judged by that report. Unknown if there is none.
  WallTime clock_of(const NodeId& peer) const;
  // Returns the latencies that peers have reported since the last call.
  std::vector<Latency> take_latencies() { return std::exchange(latencies_, {}); }

  // Returns false without a link.
  bool send_explain_message(const NodeId& peer, const ExplainMessage& message);
  // Called within receive(). Must be set before that.
  std::function<void(const NodeId& peer, const ExplainMessage& message)> on_explain_message;
  // The same two for the messages about purges.
  bool send_purge_message(const NodeId& peer, const PurgeMessage& message);
  std::function<void(const NodeId& peer, const PurgeMessage& message)> on_purge_message;

 private:
  struct PendingJoin {
    JoinAttempt attempt;
    JoinDone done;
  };
  struct Incoming {
    NodeId peer;
    SharedBytes message;
    Clock::time_point since;
  };
  struct Overflow {  // messages that a full lane has not taken yet
    std::deque<Send> messages;
    std::size_t bytes = 0;
  };
  struct ReceivedReport {
    Report report;
    Clock::time_point arrived;
  };
  struct Link {
    std::optional<std::uint32_t> reported_rtt_ms;
    std::map<Lane, Overflow> overflow;
    bool has_report = false;  // own_report_
  };

  void link_up(const NodeId& peer) override;
  void link_down(const NodeId& peer, const std::string& reason) override;
  void disowned(const NodeId& peer) override { members_.handle(Disowned{peer}); }
  void refused_as_clone(const NodeId& peer) override;
  bool is_refused_clone() const override { return clone_refuser_.has_value(); }
  void dial_failed(const NodeId& peer, DialFailure how, const std::string& reason) override;
  void caller_refused(const std::string& address, const std::string& reason) override;
  void received(const NodeId& peer, Lane lane, SharedBytes message) override;
  void writable(const NodeId& peer, Lane lane) override;
  std::optional<Key32> token_secret(const TokenId& id) override;
  bool is_token_open(const TokenId& id) override { return admissions_.is_open(id); }
  void join_opened(JoinLinkId, const Key32&, const TokenId&, const std::string& address) override;
  void join_received(JoinLinkId link, BytesView message) override;
  void join_closed(JoinLinkId link, const std::string& reason) override;
  std::vector<std::string> dial_order(const Member& member) const;
  void heard_at(const NodeId& peer, const std::string& address);
  void post(Incoming& incoming);
  void take_report(const NodeId& peer, BytesView message);
  void take_answerers_proof(const JoinAttempt& attempt, BytesView message);
  void apply_rate();
  void note_down(const Member& member);

  const Home& home_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  Admissions& admissions_;
  const LinkKeys join_keys_;
  Loop::Alarm& rate_alarm_;
  std::unique_ptr<Transport> transport_;
  std::map<NodeId, Link> up_;
  std::map<NodeId, Clock::time_point> changed_at_;
  std::map<NodeId, std::string> met_at_;  // see found_at(); at most one for each member
  // Where a member was reached that has withdrawn its remembered private address; see heard_at().
  std::map<NodeId, std::string> fallen_back_to_;
  std::uint64_t changes_ = 0;
  bool is_closed_ = false;
  std::optional<std::string> clone_refuser_;  // the member's name
  std::map<NodeId, std::string> failures_;
  Report own_report_;
  std::map<NodeId, ReceivedReport> reports_;
  std::vector<Latency> latencies_;
  std::map<JoinLinkId, Admissions::Caller> callers_;
  std::map<JoinLinkId, PendingJoin> join_attempts_;
  std::deque<Incoming> inbox_;
  std::size_t inbox_bytes_ = 0, bytes_while_stalled_ = 0;
  Bandwidth bandwidth_ = home_.config.bandwidth;
  std::optional<std::uint64_t> rate_;  // the upload limit in force, in bytes a second
  Clock::time_point started_ = Clock::now(), round_trips_due_{};
};

}  // namespace syncline
