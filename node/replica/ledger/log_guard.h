#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/api/options.h"
#include "protocol/limits.h"
#include "protocol/messages.h"
#include "storage/index/index.h"

namespace syncline {

// Limits what one member can do to the logs of the others. See THREATS.md, "Members".
//
// - Entries need a LogHead, so only an actor itself can make its log longer.
// - A record needs the signature of its writer.
// - A member that relays a log could still leave entries out. So whatever came second-hand is
//   requested again from the node that wrote it, in the background.
//
// Keeps one meta value per actor in the index, which must outlive it. Runs on the replica's thread.
class LogGuard {
 public:
  LogGuard(Index& index, const ReplicaOptions& options);

  // Notes that this node's actor has written entry `seq`. Call it before the index commits.
  void wrote(std::uint64_t seq);
  // Signs 1 to kRecordsPerSignature finished records of this node's actor.
  void sign(std::span<Record* const> records) const { signer_.sign(records); }
  // True if the record's actor has written it. For records that did not come in their own log, such
  // as the loser of a conflict. Remembers its recent verdicts.
  bool is_authentic(const Record& record) const;
  // Returns the head to send with entries of `actor`.
  std::optional<LogHead> head(const ActorId& actor) const;

  // Checks a received message, and removes the items that no honest node writes. Returns how many
  // of them had a wrong signature. After Error::refused the whole message must be ignored; the
  // error's text follows "NAME sent".
  Result<std::size_t> check(const NodeId& sender, Entries& entries);
  // Returns the seq above which the items are to be merged. That is `held`, the position up to
  // which this node has taken the log, or less if the writer repeats what came second-hand.
  std::uint64_t merge_above(const NodeId& sender, const Entries& entries, std::uint64_t held) const;
  // Notes that the items have been merged. `held` is the position from before the merge.
  void merged(const NodeId& sender, const Entries& entries, std::uint64_t held);

  // Returns the request to send to this node now, if any. `peer` is its version vector, or null if
  // it is not linked. Call it at least once a second for each member.
  std::optional<Need> take_due(const NodeId& node, const VersionVector* peer,
                               std::uint64_t mono_ms);
  // True if the linked node, which holds `peer`, has nothing to repeat.
  bool is_confirmed(const NodeId& node, const VersionVector& peer) const;

 private:
  struct Log {
    LogHead head;                  // the highest one seen; seq 0 for none
    std::uint64_t first_hand = 0;  // up to here the writer's node itself has sent the log
  };
  // The logs of one node that have not come first-hand up to their head.
  struct Unconfirmed {
    std::set<ActorId> actors;
    std::optional<std::uint64_t> due_ms;  // nullopt until take_due() has started the delay
  };

  bool free_a_slot(const NodeId& sender, const Entries& entries);
  bool is_allowed(const Entries::Item& item) const;
  bool continues_first_hand(const NodeId& sender, const Entries& entries) const;
  std::optional<Need> next_need(const Unconfirmed& logs, const VersionVector* peer) const;
  void track(const ActorId& actor, const Log& log);
  void save(const ActorId& actor, const Log& log);

  Index& index_;
  NodeId self_;
  std::optional<ClusterId> cluster_;
  std::size_t max_actors_;
  LogSigner signer_;
  ActorId own_actor_ = signer_.actor();
  std::map<ActorId, Log> logs_;  // of every known actor
  std::map<NodeId, Unconfirmed> unconfirmed_;
  std::map<NodeId, std::size_t> reserve_used_;  // new actors taken beyond limits::actors
  mutable RecordVerifier listed_{2 * limits::conflicts_listed};  // for is_authentic()
};

}  // namespace syncline
