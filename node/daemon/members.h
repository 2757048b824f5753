#pragma once
#include "node/daemon/replica_driver.h"
#include "node/home/roster.h"
#include "node/server/control_server.h"

namespace syncline {

// The member list as this node believes it, its copy in HOME/members, and departures.
class Members {
 public:
  Members(const Home& home, ReplicaDriver& driver) : home_(home), driver_(driver) {}

  // Lookups, valid until update(). all() has this node first and includes former members.
  const std::vector<Member>& all() const { return members_; }
  const Member* find(const NodeId& node) const;   // null if unknown
  std::vector<NodeId> peers() const;              // the current members except this node
  std::string name_of(const NodeId& node) const;  // the start of the id if unknown
  std::vector<std::string> names_of(const std::vector<NodeId>& nodes) const;
  std::string writer_name(const Record& record) const;
  // Finds another current member by its name or the start of its id. If that is this node, the
  // error ends with `if_self`.
  Result<const Member*> find_peer(const std::string& word, std::string_view if_self) const;
  bool is_gone() const;  // this node has left or was evicted
  // Returns false once this node is evicted, or has left and a peer knows that.
  bool keeps_links() const;

  // Writes this node's member record. `http_address` is the HOST:PORT actually bound.
  void publish_self(std::vector<std::string> addresses, const std::string& http_address);
  void mark_dirty() { dirty_ = true; }
  bool dirty() const { return dirty_; }
  // Rereads the list from the index, and passes it on to the replica and the home directory.
  void update();

  // Publishes that this node has left. Drain the node first.
  void leave() { put_departure(home_.identity.node, MemberState::left, home_.identity.node); }
  // Returns whether a peer has received this node's departure, and remembers it. Call every turn.
  bool confirm_departure();
  // Handles a peer's authenticated claim that this node is no longer a member.
  void disowned(const NodeId& peer);
  void evict(const EvictRequest& request, ControlAnswer answer);
  MembersReply list() const;

 private:
  void put_departure(const NodeId& node, MemberState state, const NodeId& by);
  void finish_leaving();

  const Home& home_;
  ReplicaDriver& driver_;
  Roster roster_{home_.cluster.cluster, home_.identity.node, home_.members};
  std::vector<Member> members_;
  std::size_t ignored_records_ = 0;
  std::string saved_text_;  // of HOME/members
  bool dirty_ = true;
};

}  // namespace syncline
