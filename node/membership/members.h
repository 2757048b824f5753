#pragma once
#include <variant>

#include "node/membership/absences.h"
#include "node/membership/admission.h"
#include "node/membership/roster.h"
#include "node/replica/replica.h"
#include "protocol/control/control.h"
#include "protocol/member_traits.h"
#include "storage/index/index.h"

namespace syncline {

struct Listening {  // at the start, and whenever the addresses change
  std::vector<std::string> addresses;
  std::string http;  // the HOST:PORT actually bound
};
struct Admitted {  // by this node, with an invitation; see admit()
  Member member;
};
// A running node that a join request has found, on either side; it writes its record.
struct Introduced {
  Member member;
};
struct AddKey {  // publishes a key, but does not vouch for it
  ClusterKey key;
};
struct IssueKey {  // a key or an invitation that this node has made
  ClusterKey key;
};
struct HoldKey {  // the key in this node's key file, whenever that changes
  Token key;
};
struct Heard {  // a Proof message, from a member or from the answerer of a join request
  Bytes proof;
};
struct RevokeKey {
  NodeId admitter;
};
struct Leave {};  // drain the node first
struct Evict {
  NodeId node;
};
struct Disowned {  // a peer's authenticated claim that this node is no member any more
  NodeId by;
};
struct Discovered {                    // after each successful lookup of all names in `discover`
  std::vector<std::string> addresses;  // IP:PORT each
};
struct HandOver {};   // this ephemeral node is about to stop; drain it afterwards
struct Bootstrap {};  // an administrator says that this node's copy is the truth
// MembersChanged is the replica's effect. A Tick is due whenever peers may have acknowledged more,
// and at least once a second. LinkUp and LinkDown go to the replica as well.
using MemberEvent = std::variant<MembersChanged, Tick, Listening, Admitted, Introduced, AddKey,
                                 IssueKey, HoldKey, Heard, RevokeKey, Leave, Evict, Disowned,
                                 LinkUp, LinkDown, Discovered, HandOver, Bootstrap>;

struct KeepMembers {  // for MemberOptions at the next start, even if the index is lost
  std::vector<Member> members;
  std::vector<ClusterKey> keys{};
  std::vector<Bytes> statements{};
};
struct Forgotten {  // drop all that is kept about this node
  NodeId node;
};
// A Tick goes to the replica, and commits the index. MembersChanged comes back as an event.
using MemberEffect = std::variant<MembersChanged, Tick, KeepMembers, Forgotten, LogLine>;

struct MemberOptions {
  ClusterId cluster;
  NodeId self;
  SigningKey key;
  std::string name;
  std::vector<Member> trusted;     // from the inviter, or the last KeepMembers; includes this node
  std::vector<ClusterKey> keys{};  // from the last KeepMembers
  bool ephemeral = false;
  MemberTraits traits{};
  std::vector<Bytes> statements{};  // from the last KeepMembers
};

// The member list as this node believes it, and its part in arrivals and departures. An event and
// the time go in, the replica's cluster folder changes, and effects come out. Has no I/O, no clock
// and no thread, so the simulator runs it, too.
class Members {
 public:
  explicit Members(MemberOptions options);
  // Call first, and then step() with MembersChanged. Both arguments must outlive their use here.
  void open(Index& index, Replica& replica) {
    index_ = &index;
    replica_ = &replica;
  }
  std::vector<MemberEffect> step(const MemberEvent& event, Now now);

  // Lookups, valid until the next step(). all() has this node first and includes former members.
  const std::vector<Member>& all() const { return members_; }
  const Member* find(const NodeId& node) const;  // null if unknown
  std::vector<NodeId> peers() const;             // the other members that count at present
  bool is_absent(const NodeId& node) const { return absences_.is_absent(node); }
  // True for an absent member that had announced its end.
  bool has_stopped(const NodeId& node) const { return absences_.has_stopped(node); }
  // Returns the names of the other current members that are archives.
  std::vector<std::string> other_archives() const;
  std::string name_of(const NodeId& node) const;  // the start of the id if unknown
  std::vector<std::string> names_of(const std::vector<NodeId>& nodes) const;
  std::string writer_name(const Record& record) const;
  // Returns the member's name, or the start of its id if another current member has that name.
  std::string word_for(const Member& member) const;
  // Returns a line for `status` about each persistent member whose name or address another one has.
  std::vector<std::string> replacements() const;
  // Finds another current member by its name or the start of its id. If that is this node, the
  // error ends with `if_self`.
  Result<const Member*> find_peer(const std::string& word, std::string_view if_self) const;
  // Returns what an Evict of the member named `word` would mean, or why it is refused.
  Result<EvictReply> plan_eviction(const std::string& word, WallTime now) const;
  MembersReply list() const;

  const Keyring& keys() const { return keys_; }
  const Trust& trust() const { return trust_; }
  // Returns what this node knows for a decision on a join link. Valid until the next step().
  AdmitContext admit_context(const ClusterSecrets& cluster, Now now) const;
  // Returns who invited the member, or "key ID". Empty for the founder.
  std::string admitter_name(const Member& member) const;
  KeyStatus describe(const ClusterKey& key, WallTime now) const;
  KeysReply list_keys(WallTime now) const;

  bool is_gone() const;  // this node has left or was evicted
  // True if this node's key was revoked by a member that did not know this node.
  bool is_left_out() const;
  // Returns whether a peer has received this node's departure.
  bool is_departure_known() const;
  // Returns false once this node is evicted, or has left and a peer knows that.
  bool keeps_links() const;

  // Returns a line for `status` if an evicted node has evicted this one, too; or "".
  std::string rivalry() const;
  // True if a member has written so many statements that new revocations may not hold.
  bool is_flooded() const { return trust_.is_flooded() || lacks_statements_; }
  // True if this node must leave the readers to such a rival.
  bool gives_way() const;

  // For tests only; see Replica::check_invariants().
  void check_invariants(InvariantReport& report) const { roster_.check_invariants(report); }

 private:
  void on(const MembersChanged&, Now now);
  void on(const Tick&, Now now);
  void on(const Listening& event, Now now);
  void on(const Admitted& event, Now now);
  void on(const Introduced& event, Now now);
  void on(const AddKey& event, Now now);
  void on(const RevokeKey& event, Now now);
  void on(const Leave&, Now now);
  void on(const Evict& event, Now now);
  void on(const Disowned& event, Now now);
  void put(const std::string& path, const std::optional<Bytes>& value, Now now);
  void put(const Departure& departure, Now now);
  void publish_kept_keys(Now now);
  void update_keys();
  std::size_t update_roster(Now now);
  void finish_leaving();
  // In members_trust.cpp.
  void on(const IssueKey& event, Now now);
  void on(const HoldKey& event, Now now);
  void on(const Heard& event, Now now);
  Trust::Standpoint standpoint() const;
  void publish(const Bytes& statement, Now now);
  Mark state(const Statement& statement, Now now);
  std::vector<Mark> state_pages(const Marks& marks, Now now);
  void judge_statements(Now now);
  NodeId writer_at(const std::string& path) const;
  std::vector<Departure> departures(Now now);
  bool witness(const Mark& subject, const NodeId& writer, Now now);
  void witness_keys(Now now);
  bool knows_every_member(const NodeId& but) const;
  bool can_write_checkpoint() const;
  void write_checkpoint(const NodeId& subject, Marks ends, Now now);
  void complete_revocations(Now now);
  bool is_unaware(const NodeId& member) const;  // it may have missed the latest checkpoint
  void note_who_is_unaware();
  void note_who_is_aware();
  void report_forgotten(const NodeId& node);
  bool may_be_deceived(const NodeId& member) const;
  // In members_absent.cpp.
  void on(const LinkUp& event, Now now);
  void on(const LinkDown& event, Now now);
  void on(const Discovered& event, Now now);
  void on(const HandOver&, Now now);
  void review_absences(Now now);
  void tell_replica();
  bool is_record_deleted(const NodeId& node) const;
  void forget_deleted();
  void tidy_records(const std::map<std::string, Bytes>& notes, Now now);
  // In members_rivals.cpp.
  void on(const Bootstrap&, Now now);
  void note_rival(const NodeId& node);

  const MemberOptions options_;
  Index* index_ = nullptr;
  Replica* replica_ = nullptr;
  Member self_;  // as in the home, but with the admission that this node uses now
  Trust trust_;
  Keyring keys_;
  Roster roster_;
  std::vector<Member> members_;
  Absences absences_;
  std::optional<Listening> listening_;  // the latest
  bool is_handing_over_ = false;
  std::set<NodeId> rivals_;
  std::optional<Token> held_;
  NodeId held_admitter_;
  std::optional<std::uint64_t> started_ms_;
  std::set<NodeId> unaware_links_;  // with unaware members, until they have greeted
  bool has_bare_revocation_ = false;
  bool lacks_statements_ = false;
  std::size_t heard_statements_ = 0;
  std::size_t ignored_records_ = 0, departures_ = 0;
  std::vector<MemberEffect> effects_;
};

}  // namespace syncline
