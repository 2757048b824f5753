#pragma once
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// The members of the cluster, and which member is behind which actor.
class MemberIds {
 public:
  explicit MemberIds(Env& env) : env_(env), given_(env.options.members) {}

  // Ascending, and without the absent. This node is among them once its own record exists.
  const std::vector<NodeId>& ids() const { return roll().ids; }
  // The ephemeral members that do not count at present.
  const std::set<NodeId>& absent() const { return absent_; }
  // No site runs on an archive, so no visitor depends on one.
  bool is_archive(const NodeId& node) const { return archives_.contains(node); }
  // True if this node knows of another member, even an absent one.
  bool has_others() const { return ids().size() + absent_.size() > 1; }
  // True if another member may have had the folder before this node.
  bool may_be_latecomer() const { return has_others() || !env_.options.founder; }
  // Returns why this node is no member any more, or "".
  const std::string& departure() const { return roll().departure; }
  bool all_others_in(const std::set<NodeId>& nodes) const;
  // True if this node needs a quorum, and the members for which `counts` holds are fewer than half
  // of the persistent web servers. Half is enough, so that a farm survives the loss of one of two
  // data centres; both sides of an even split then go on. Only a persistent web server needs a
  // quorum: one of members that come and go would be lost whenever enough of them have died.
  template <class Predicate>
  bool lacks_quorum(Predicate counts) const {
    const std::vector<NodeId>& voters = roll().voters;
    return std::ranges::count_if(voters, counts) * 2 < std::ssize(voters);
  }

  // Returns zero for an unknown actor.
  NodeId node_of(const ActorId& actor) const;
  // True if this node wrote the version, in this run or an earlier one.
  bool is_own(const Dot& dot) const { return node_of(dot.actor) == env_.options.self; }
  // True if an absent member wrote the version's bytes. It may be the only one that has them.
  bool has_absent_writer(const Record& version) const;
  // See Replica::name_of().
  std::string name_of(const NodeId& node) const;
  // Call with each certificate of an actor that is stored.
  void keep_name(BytesView certificate);

  // See Replica::set_members().
  void set_verified(std::vector<NodeId> members, std::vector<NodeId> absent,
                    std::vector<NodeId> ephemeral, std::vector<NodeId> archives);
  // Call after a record below "members" or "gone" has changed.
  void invalidate();

 private:
  struct Roll {
    std::vector<NodeId> ids;
    std::vector<NodeId> voters;  // empty if this node needs no quorum
    std::string departure;
  };
  const Roll& roll() const;
  std::vector<NodeId> voters_among(std::set<NodeId> ids) const;

  Env& env_;
  std::vector<NodeId> given_;
  std::set<NodeId> absent_, ephemeral_, archives_;
  bool verified_ = false;
  mutable std::optional<Roll> cache_;
};

}  // namespace syncline::core
