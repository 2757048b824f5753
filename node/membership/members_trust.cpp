// The part of Members that makes revocations and evictions hold. Trust has the decisions.
#include <algorithm>

#include "node/membership/members.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline {

// Statements from a Proof bypass the index and its limit on values, so they need a limit of their
// own.
constexpr std::size_t kMaxHeardStatements = 16'384;
// After a start, the node admits nobody with a permanent key for this long, unless it connects to a
// member sooner, because the key may have been revoked while it was down.
constexpr std::uint64_t kListenFirstMs = 3'000;

Trust::Standpoint Members::standpoint() const {
  return {credential_of(self_), held_ ? std::optional(held_admitter_) : std::nullopt};
}

AdmitContext Members::admit_context(const ClusterSecrets& cluster, Now now) const {
  AdmitContext context{cluster, members_, keys_, WallTime{now.wall_ms}, &trust_};
  if (!replica_->role().fully_synced) context.only_key = held_ ? held_admitter_ : voucher_of(self_);
  context.is_starting = now.mono_ms < started_ms_.value_or(now.mono_ms) + kListenFirstMs &&
                        !peers().empty() &&
                        std::ranges::none_of(replica_->peers(), &PeerView::linked);
  return context;
}

void Members::on(const HoldKey& event, Now now) {
  const ClusterKey key = key_of(event.key);
  held_ = event.key;
  held_admitter_ = key.admitter;
  on(AddKey{key}, now);
  effects_.emplace_back(MembersChanged{});
}

// The endorsement comes first, so that no peer knows the key without it.
void Members::on(const IssueKey& event, Now now) {
  const Credential self = credential_of(self_);
  state(Endorsement{self, self, mark_of_key(event.key.admitter)}, now);
  on(AddKey{event.key}, now);
}

void Members::on(const Heard& event, Now) {
  const std::size_t before = heard_statements_;
  for (const Bytes& value : decode_proof(event.proof)) {
    if (heard_statements_ < kMaxHeardStatements && trust_.add(value)) ++heard_statements_;
  }
  if (heard_statements_ > before) effects_.emplace_back(MembersChanged{});
}

// Writes the statement into the index unless it is there, even if Trust knows it already. Trust may
// have it from a Proof, and members that are already connected get only what is in the index. That
// also applies to this node's own pages, which are unsigned, so a peer may have sent them first.
void Members::publish(const Bytes& statement, Now now) {
  const std::string path = statement_path(statement);
  const PathEntry* entry = index_->peek(kClusterFolder, path);
  if (!entry || !entry->live) put(path, statement, now);
}

Mark Members::state(const Statement& statement, Now now) {
  const Bytes value = encode_statement(statement, options_.cluster, options_.key);
  trust_.add(value);
  publish(value, now);
  return mark_of_statement(value);
}

void Members::judge_statements(Now now) {
  // At the start, first judge only the statements from the state directory. If a hostile member has
  // flooded the index, Trust keeps its last ruling, and without this step it would have none.
  if (members_.empty()) trust_.judge(standpoint());
  const auto statements = replica_->values("trust");
  lacks_statements_ = statements.size() >= limits::values_of_a_kind;
  for (const auto& [path, value] : statements) trust_.add(value);
  if (trust_.judge(standpoint())) note_who_is_unaware();
  // A checkpoint leaves out an honest node that had joined with the revoked key unknown to its
  // signer. Once the key file has a valid key, the node admits itself again with that key.
  if (!held_ || !listening_ || trust_.accepts(credential_of(self_))) return;
  const Member renewed = with_admission(self_, *held_);
  if (!trust_.accepts(credential_of(renewed))) return;
  self_ = renewed;
  trust_.judge(standpoint());
  on(Listening(*listening_), now);
}

bool Members::is_left_out() const {
  const Credential self = credential_of(self_);
  if (trust_.accepts(self)) return false;
  const Mark key = Holder(self).key;
  return trust_.ruling().has_ended(key) || trust_.ruling().has_closure(key);
}

NodeId Members::writer_at(const std::string& path) const {
  const PathEntry* entry = index_->peek(kClusterFolder, path);
  if (!entry || !entry->live) return {};
  const ActorId actor = entry->live->dot.actor;
  return replica_->node_of(actor);
}

// Returns the valid departures. After a checkpoint, a departure that it does not cover must come
// from a current member or from the departed node itself, or an evicted intruder could evict
// others.
std::vector<Departure> Members::departures(Now now) {
  std::vector<Departure> all;
  for (const auto& [path, value] : replica_->values("gone")) {
    const auto departure = decode_departure(value);
    if (!departure || departure_path(departure->node) != path) continue;
    const Mark mark = mark_of_departure(departure->node);
    if (RULE(departure_needs_a_member,
             !trust_.ruling().has_ended(mark) && trust_.ruling().lacks(mark))) {
      const NodeId writer = writer_at(path);
      if (writer != departure->node && !witness(mark, writer, now)) continue;
    }
    all.push_back(*departure);
  }
  // A checkpoint that came in a Proof arrives before the record of its eviction. The eviction
  // applies at once, so that the evicted node gets no files in between.
  for (const Member& m : members_) {
    if (!trust_.heads().empty() && m.node != options_.self &&
        trust_.ruling().has_ended(mark_of_departure(m.node)) &&
        std::ranges::count(all, m.node, &Departure::node) == 0)
      all.push_back({m.node, MemberState::evicted, {}});
  }
  return all;
}

// Returns whether the writer of a departure or a key is a valid member, and if so, signs an
// endorsement of its record. A node that is not fully synced evicts without a checkpoint, so only
// such an endorsement lets a node accept that eviction after its writer has been forgotten.
bool Members::witness(const Mark& subject, const NodeId& writer, Now now) {
  const Member* member = find(writer);
  if (!member || member->state != MemberState::joined || !trust_.accepts(credential_of(*member)))
    return writer == options_.self;
  if (trust_.accepts(credential_of(self_)))
    state(Endorsement{credential_of(self_), credential_of(*member), subject}, now);
  return true;
}

// The writer of a key's record need not be its issuer, so only a key that names one is endorsed.
void Members::witness_keys(Now now) {
  for (const auto& [admitter, key] : keys_.all()) {
    const Mark mark = mark_of_key(admitter);
    if (!key.issuer.is_zero() && !trust_.heads().empty() && trust_.ruling().lacks(mark))
      witness(mark, key.issuer, now);
  }
}

// True if no member that counts, except `but`, can know of a member that this node does not know.
bool Members::knows_every_member(const NodeId& but) const {
  std::vector<NodeId> others = peers();
  std::erase(others, but);
  const auto is_linked = [this](const NodeId& node) { return absences_.is_linked(node); };
  if (!std::ranges::all_of(others, is_linked)) return false;
  for (const PeerView& peer : replica_->peers()) {
    if (peer.linked && peer.ahead == 0) std::erase(others, peer.node);
  }
  return others.empty();
}

// A node that is not fully synced would leave out the members that it has yet to hear of.
bool Members::can_write_checkpoint() const {
  return replica_->role().fully_synced && !is_gone() && trust_.accepts(credential_of(self_));
}

std::vector<Mark> Members::state_pages(const Marks& marks, Now now) {
  std::vector<Mark> pages;
  for (auto next = marks.begin(); next != marks.end() && pages.size() < kMarksPerList;) {
    MarkPage page;
    while (next != marks.end() && page.marks.size() < kMarksPerPage) page.marks.push_back(*next++);
    pages.push_back(state(page, now));
  }
  return pages;
}

// `subject` is the key that is revoked or the node that is evicted, or zero.
void Members::write_checkpoint(const NodeId& subject, Marks ends, Now now) {
  on(MembersChanged{}, now);
  if (!can_write_checkpoint()) return;
  Marks stays;
  for (const Member& m : members_) {
    if (m.state == MemberState::joined && m.node != subject)
      stays.insert(mark_of(credential_of(m)));
  }
  for (const Departure& departure : departures(now)) ends.insert(mark_of_departure(departure.node));
  // Somebody may have used an invitation just before it expired, at a member that is cut off.
  // Ending the invitation would shut that newcomer out, so it stays listed until all members are
  // heard.
  const bool ends_invitations = knows_every_member(subject);
  for (const auto& [admitter, key] : keys_.all()) {
    if (admitter == subject || !trust_.admits(admitter)) continue;
    const bool is_open = state_of(key, members_, WallTime{now.wall_ms}) == KeyState::open;
    Marks& list = is_open || (key.is_invitation() && !ends_invitations) ? stays : ends;
    list.insert(mark_of_key(admitter));
  }
  std::erase_if(ends, [this](const Mark& mark) { return trust_.ruling().has_ended(mark); });
  for (const Bytes& earlier : trust_.proof()) publish(earlier, now);
  std::vector<Mark> follows(trust_.heads().begin(), trust_.heads().end());
  state(Checkpoint{credential_of(self_), follows, state_pages(stays, now), state_pages(ends, now)},
        now);
}

// A node that is not fully synced revokes a key without a checkpoint, which leaves the key's thief
// able to sign admissions. So a node that knows all members writes the checkpoint later.
void Members::complete_revocations(Now now) {
  if (!has_bare_revocation_ || !can_write_checkpoint() || !knows_every_member({})) return;
  write_checkpoint({}, {}, now);
  has_bare_revocation_ = false;
}

static std::string unaware_key(const NodeId& member) { return "unaware/" + to_hex(member); }

bool Members::is_unaware(const NodeId& member) const {
  return index_->meta(unaware_key(member)).has_value();
}

void Members::report_forgotten(const NodeId& node) {
  if (is_unaware(node)) index_->drop_meta(unaware_key(node));
  effects_.emplace_back(Forgotten{node});
}

// After a new checkpoint, every member counts as unaware of it, even a connected one, because its
// connection may already be dead. At the start, the list of members is still empty, so the flags
// from the previous run stay as they are.
void Members::note_who_is_unaware() {
  for (const Member& m : members_) {
    if (m.node == options_.self || m.state != MemberState::joined) continue;
    index_->put_meta(unaware_key(m.node), "1");
    if (absences_.is_linked(m.node)) unaware_links_.insert(m.node);
  }
}

// A peer that has all our records has the checkpoints.
void Members::note_who_is_aware() {
  if (unaware_links_.empty()) return;
  for (const PeerView& peer : replica_->peers()) {
    if (peer.linked && peer.behind == 0 && unaware_links_.erase(peer.node) > 0)
      index_->drop_meta(unaware_key(peer.node));
  }
}

// A member that has missed a checkpoint may have admitted an intruder, and may repeat the
// intruder's claim that this node was evicted. The claim is doubted only if this node has better
// knowledge: it has signed the checkpoint, or another member still accepts its connection.
bool Members::may_be_deceived(const NodeId& member) const {
  const auto is_linked = [&](const NodeId& node) {
    return node != member && absences_.is_linked(node);
  };
  return RULE(unaware_member_evicts_nobody,
              is_unaware(member) && (trust_.has_signed_a_head(options_.self) ||
                                     std::ranges::any_of(peers(), is_linked)));
}

}  // namespace syncline
