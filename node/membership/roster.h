#pragma once
#include <map>
#include <set>
#include <span>
#include <vector>

#include "node/membership/keyring.h"
#include "node/membership/trust.h"
#include "node/replica/api/invariants.h"

namespace syncline {

// A record of "members/" in the cluster's own folder. Any member may have written it.
struct MemberRecord {
  Member member;  // well-formed, but not verified
  Dot dot;
  NodeId writer;  // verified; zero if unknown
};

// Decides who is a member. See MEMBERSHIP.md, "Who counts as a member".
//
// - A new member needs the signature of one of the cluster's keys.
// - A current member other than this node stays only while Trust accepts its admission.
// - Only a member itself can change its name, its addresses and its admission. Nobody can change
//   its link key.
// - The list stays within limits::members and limits::known_members. Known members keep their
//   place, so a flood of records displaces nobody.
//
// Does no IO. Not thread-safe.
class Roster {
 public:
  // `trusted` comes from the home directory and includes `self`.
  Roster(const ClusterId& cluster, const NodeId& self, std::span<const Member> trusted);

  // Takes in all current records, and all departures that count. Returns how many records name no
  // member. Each signature is verified once, however often this is called.
  std::size_t update(std::span<const MemberRecord> records, std::span<const Departure> departures,
                     const Keyring& keys, const Trust& trust);
  // Takes in a member that this node has met on a join link, unless the roster is full.
  void trust(const Member& member);

  // Frees the place of another member. A new record can bring it back; a departure still holds.
  void forget(const NodeId& node);

  // Returns the current and the former members, this node first.
  std::vector<Member> members() const;
  // Returns the current members that `node` may have admitted, directly or through others.
  std::vector<Member> admitted_by(const NodeId& node, const Keyring& keys) const;

  void check_invariants(InvariantReport& report) const;

 private:
  using Records = std::map<NodeId, const MemberRecord*>;

  void take_own_record(Member& known, const MemberRecord& record, const Keyring& keys,
                       const Trust& trust);
  void add_admitted(const Records& unknown, const Keyring& keys, const Trust& trust);
  bool is_excluded(const Member& member, const Trust& trust) const;
  bool has_capacity_for(const Member& member) const;
  void add(Member member);
  MemberState state_of(const NodeId& node) const;

  ClusterId cluster_;
  NodeId self_;
  std::map<NodeId, Member> members_;
  std::set<Key32> link_keys_;  // of members_
  std::size_t joined_ = 0;     // among members_
  std::map<NodeId, MemberState> departed_, departed_in_home_;
  // Former members without a signed admission. They are only listed.
  std::vector<Member> unproven_;
  std::set<Dot> forged_;  // records with a bad signature
};

}  // namespace syncline
