// Connects the real Members to a simulated node, as MemberDriver does to a real one.
#include "tests/sim/node.h"

namespace syncline::sim {

SigningKey signing_key(std::size_t number) {
  const Bytes id(node_id(number).view());
  return SigningKey::from(id + id);
}

Member Node::own_record() const {
  Member self;
  self.node = node_id(number_);
  self.link_key = Key32::from(self.node.view());
  self.name = name_;
  self.addresses = {name_ + ":7440"};
  sign(self, folder_identity().cluster, signing_key(number_));
  return self;
}

void Node::start_members() {
  process_->members.emplace(MemberOptions{folder_identity().cluster,
                                          node_id(number_),
                                          signing_key(number_),
                                          name_,
                                          trusted_,
                                          kept_keys_,
                                          false,
                                          {},
                                          kept_statements_});
  process_->members->open(*process_->index, *process_->replica);
  step_members(Listening{own_record().addresses, ""});
  step_members(MembersChanged{});
}

void Node::step_members(const MemberEvent& event) {
  std::vector<MemberEffect> effects = process_->members->step(event, now());
  invariants_.after_step(*process_->members);
  for (MemberEffect& effect : effects) {
    if (std::holds_alternative<MembersChanged>(effect)) step_members(MembersChanged{});
    if (std::holds_alternative<Tick>(effect)) tell(Tick{});
    if (auto* keep = std::get_if<KeepMembers>(&effect)) {
      trusted_ = std::move(keep->members);
      kept_keys_ = std::move(keep->keys);
      kept_statements_ = std::move(keep->statements);
    }
    if (const auto* line = std::get_if<LogLine>(&effect)) world_.trace(name_ + "   " + line->text);
  }
}

void Node::feed_members(const MemberEvent& event) {
  step_members(event);
  feed_queued();
}

std::optional<MemberState> Node::departure() const {
  return members().is_gone() ? std::optional(members().all().front().state) : std::nullopt;
}

bool Node::lists(std::size_t peer) const {
  return process_ && !process_->replica->values("gone").contains(departure_path(node_id(peer)));
}

}  // namespace syncline::sim
