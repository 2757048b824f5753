#include "node/membership/trust.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline {

bool Trust::add(BytesView value) {
  if (values_.size() >= 2 * limits::values_of_a_kind) effort_.spend(SIZE_MAX);
  if (is_flooded()) return false;
  const Mark mark = mark_of_statement(value);
  if (!values_.try_emplace(mark).second) return false;
  const auto statement = decode_statement(value, cluster_);
  if (!statement) return true;
  values_[mark] = value;
  standpoint_.reset();
  if (const auto* page = std::get_if<MarkPage>(&*statement)) pages_[mark] = *page;
  if (const auto* checkpoint = std::get_if<Checkpoint>(&*statement))
    checkpoints_[mark] = *checkpoint;
  if (const auto* endorsement = std::get_if<Endorsement>(&*statement)) {
    backings_.push_back(
        {Holder(endorsement->signer), Holder(endorsement->writer), endorsement->subject});
    backing_marks_.push_back(mark);
  }
  return true;
}

bool Trust::judge(const Standpoint& standpoint) {
  if (standpoint_ == standpoint || is_flooded()) return false;
  standpoint_ = standpoint;
  effort_ = Effort(kStepsToJudge);
  find_founded();
  Marks heads = heads_in_force(founded_);
  Ruling ruling = ruling_of(heads);
  Marks decisive = uphold_misled(heads, ruling);
  decisive.insert(heads.begin(), heads.end());
  decisive = past_of(decisive);
  if (is_flooded()) return false;
  CHECK(std::ranges::includes(founded_, heads));
  CHECK(heads.size() <= kMarksPerList);  // so the next checkpoint can follow them all
  ruling_ = std::move(ruling);
  collect_proof(decisive);
  return std::exchange(heads_, heads) != heads;
}

bool Trust::accepts(const Credential& credential) const {
  if (heads_.empty()) return true;
  const bool is_shut_out = RULE(checkpoint_names_who_stays, !ruling_.accepts(Holder(credential)));
  return !is_shut_out;
}

bool Trust::admits(const NodeId& admitter) const {
  return heads_.empty() || ruling_.stands(mark_of_key(admitter));
}

bool Trust::has_signed_a_head(const NodeId& node) const {
  return std::ranges::any_of(
      heads_, [&](const Mark& head) { return checkpoints_.at(head).signer.node == node; });
}

// A checkpoint is *founded* if all its pages have arrived, and its signer was a member under the
// checkpoints that it follows. No later statement can undo that, so only the others are examined.
void Trust::find_founded() {
  std::vector<Mark> next;
  std::multimap<Mark, Mark> followers;
  for (const auto& [mark, checkpoint] : checkpoints_) {
    if (founded_.contains(mark) || !effort_.spend(checkpoint.follows.size())) continue;
    next.push_back(mark);
    for (const Mark& earlier : checkpoint.follows) followers.emplace(earlier, mark);
  }
  while (!next.empty() && !is_flooded()) {
    const Mark mark = next.back();
    next.pop_back();
    if (founded_.contains(mark) || !is_founded(checkpoints_.at(mark))) continue;
    founded_.insert(mark);
    for (auto [each, end] = followers.equal_range(mark); each != end; ++each)
      next.push_back(each->second);
  }
}

bool Trust::is_founded(const Checkpoint& checkpoint) const {
  effort_.spend(1 + checkpoint.follows.size() + checkpoint.stays.size() + checkpoint.ends.size());
  const auto is_known = [&](const Mark& page) { return pages_.contains(page); };
  const auto is_good = [&](const Mark& earlier) { return founded_.contains(earlier); };
  if (!std::ranges::all_of(checkpoint.follows, is_good) ||
      !std::ranges::all_of(checkpoint.stays, is_known) ||
      !std::ranges::all_of(checkpoint.ends, is_known))
    return false;
  // The usual case, and the only one that does not walk through the whole past.
  if (is_signer_listed(checkpoint)) return true;
  return ruling_of({checkpoint.follows.begin(), checkpoint.follows.end()})
      .accepts(Holder(checkpoint.signer));
}

bool Trust::is_signer_listed(const Checkpoint& checkpoint) const {
  const Mark signer = mark_of(checkpoint.signer);
  return std::ranges::all_of(checkpoint.follows, [&](const Mark& earlier) {
    return lists(checkpoints_.at(earlier), signer);
  });
}

bool Trust::lists(const Checkpoint& checkpoint, const Mark& mark) const {
  return std::ranges::any_of(checkpoint.stays, [&](const Mark& page) {
    return effort_.spend(1) && std::ranges::count(pages_.at(page).marks, mark) > 0;
  });
}

Marks Trust::marks_on(const std::vector<Mark>& pages) const {
  Marks all;
  for (const Mark& page : pages) {
    const std::vector<Mark>& marks = pages_.at(page).marks;
    if (effort_.spend(1 + marks.size())) all.insert(marks.begin(), marks.end());
  }
  return all;
}

Marks Trust::past_of(const Marks& checkpoints) const {
  Marks past;
  std::vector<Mark> next(checkpoints.begin(), checkpoints.end());
  while (!next.empty() && effort_.spend(1)) {
    const Mark mark = next.back();
    next.pop_back();
    if (!past.insert(mark).second) continue;
    const std::vector<Mark>& follows = checkpoints_.at(mark).follows;
    next.insert(next.end(), follows.begin(), follows.end());
  }
  return past;
}

Ruling Trust::ruling_of(const Marks& heads, const Closures& closures) const {
  std::vector<Branch> branches;
  for (const Mark& head : heads) {
    Branch& branch = branches.emplace_back();
    branch.in_force = marks_on(checkpoints_.at(head).stays);
    branch.past = past_of({head});
    for (const Mark& mark : branch.past) branch.ended.merge(marks_on(checkpoints_.at(mark).ends));
    for (const auto& closure : closures) {
      if (effort_.spend(1 + closure.second.size())) branch.closures.insert(closure);
    }
  }
  return {std::move(branches), backings_, effort_};
}

Marks Trust::heads_in_force(Marks candidates) const {
  Marks heads;
  for (std::size_t before = SIZE_MAX; before != candidates.size() && !is_flooded();) {
    before = candidates.size();
    heads = heads_among(candidates);
    for (const Mark& overruled : overruled_among(heads)) candidates.erase(overruled);
  }
  return heads;
}

Marks Trust::heads_among(const Marks& checkpoints) const {
  Marks heads = checkpoints;
  for (const Mark& mark : checkpoints) {
    effort_.spend(1 + checkpoints_.at(mark).follows.size());
    for (const Mark& earlier : checkpoints_.at(mark).follows) heads.erase(earlier);
  }
  return heads;
}

// An intruder can write a checkpoint, too. Where two exclude each other's signers and this node has
// no reason to prefer one, both hold. So a tie may cost a member, but never keeps an intruder.
Marks Trust::overruled_among(const Marks& heads) const {
  // No checkpoint could follow more heads, and each one makes every later question dearer.
  if (heads.size() > kMarksPerList) effort_.spend(SIZE_MAX);
  if (heads.size() < 2 || is_flooded()) return {};
  std::map<Mark, Ruling> rulings;
  for (const Mark& head : heads) rulings[head] = ruling_of({head});
  const auto overrules = [&](const Mark& winner, const Mark& loser) {
    const Ruling &a = rulings.at(winner), &b = rulings.at(loser);
    return RULE(excluded_signer_is_overruled,
                excludes(a, b) && (!excludes(b, a) || closeness(a, b) > closeness(b, a)));
  };
  Marks overruled;
  for (const Mark& winner : heads) {
    if (std::ranges::any_of(heads, [&](const Mark& other) { return overrules(other, winner); }))
      continue;
    for (const Mark& loser : heads) {
      if (overrules(winner, loser)) overruled.insert(loser);
    }
  }
  return overruled;
}

// True if `judging` rejects the signer of any checkpoint that only `judged` builds on. Checking the
// last signer is not enough, because an honest member may have followed an intruder's checkpoint.
bool Trust::excludes(const Ruling& judging, const Ruling& judged) const {
  if (!effort_.spend(judged.branches().front().past.size())) return false;
  return std::ranges::any_of(judged.branches().front().past, [&](const Mark& mark) {
    return !judging.branches().front().past.contains(mark) &&
           !judging.accepts(Holder(checkpoints_.at(mark).signer));
  });
}

// Ranks one of two checkpoints that exclude each other's signers. The administrator has put the key
// into the key file, so a checkpoint that alone knows this key is the administrator's. That does
// not hold if the rival has revoked the key, because an intruder would know a revoked key, too.
int Trust::closeness(const Ruling& ruling, const Ruling& rival) const {
  constexpr int kExcludesUs = 0, kKeepsUs = 1, kIssuedOurKey = 2;
  if (standpoint_->held_key) {
    const Mark key = mark_of_key(*standpoint_->held_key);
    if (ruling.stands(key)) return rival.lacks(key) ? kIssuedOurKey : kKeepsUs;
  }
  return ruling.accepts(Holder(standpoint_->self)) ? kKeepsUs : kExcludesUs;
}

// Endorsements that nothing accepts come last, so that a flood of them displaces nothing.
void Trust::collect_proof(const Marks& checkpoints) {
  Marks vital = checkpoints;
  for (const Mark& mark : checkpoints) {
    const Checkpoint& checkpoint = checkpoints_.at(mark);
    vital.insert(checkpoint.stays.begin(), checkpoint.stays.end());
    vital.insert(checkpoint.ends.begin(), checkpoint.ends.end());
  }
  Marks rest;
  for (std::size_t i = 0; i < backings_.size(); ++i) {
    Marks& group = ruling_.lacks(backings_[i].subject) ? rest : vital;
    group.insert(backing_marks_[i]);
  }
  proof_.clear();
  std::size_t bytes = 0;
  for (const Marks* group : {&vital, &rest}) {
    for (const Mark& mark : *group) {
      bytes += values_.at(mark).size();
      if (bytes <= kProofBytes) proof_.push_back(values_.at(mark));
    }
  }
}

}  // namespace syncline
