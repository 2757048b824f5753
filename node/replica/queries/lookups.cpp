#include "node/replica/queries/lookups.h"

namespace syncline::core {

constexpr std::size_t kMaxQuestions = 4096;
// A look is dropped if it has raced with another change, such as a chmod of a directory above. The
// next one mostly succeeds, whereas "unsure" hands a visitor's request to the application.
constexpr unsigned kMaxUnsureLooks = 3;

using What = LookupAnswer::What;

void Lookups::on_lookup(const NodeId& peer, const Lookup& lookup) {
  const PathEntry entry = ledger_.get(lookup.folder, lookup.path);
  const Tree* tree = find_tree(trees_, lookup.folder);
  if (exists(entry))
    unsent_.push_back({peer, {lookup.id, What::live, entry.live->dot}});
  else if (!tree || tree->folder().locate(lookup.path) == Location::withheld)
    unsent_.push_back({peer, {lookup.id, What::none}});
  else if (questions_ >= kMaxQuestions)
    unsent_.push_back({peer, {lookup.id, What::unsure}});
  else
    enqueue({lookup.folder, lookup.path}, {peer, lookup.id});
}

void Lookups::enqueue(const PathKey& key, Question question) {
  const auto [look, fresh] = looks_.try_emplace(key);
  question.precedes_look |= fresh;
  look->second.push_back(question);
  ++questions_;
  if (fresh) env_.emit(LookAt{.folder = key.folder, .path = key.path, .asked = true});
}

std::vector<LookupAnswer> Lookups::on_look(FolderId folder, const Observation& seen) {
  std::vector<LookupAnswer> own;
  const auto look = looks_.extract({folder, seen.path});
  if (!look) return own;
  questions_ -= look.mapped().size();
  LookupAnswer answer = judge(trees_.at(folder), seen);
  for (const Question& question : look.mapped()) {
    answer.id = question.id;
    if (!question.precedes_look && answer.what != What::live)
      enqueue(look.key(), {question.asker, question.id, true, question.unsure_looks});
    else if (answer.what == What::unsure && question.unsure_looks + 1 < kMaxUnsureLooks)
      enqueue(look.key(), {question.asker, question.id, true, question.unsure_looks + 1});
    else if (question.asker == env_.options.self)
      own.push_back(answer);
    else
      unsent_.emplace_back(question.asker, answer);
  }
  return own;
}

LookupAnswer Lookups::judge(const Tree& tree, const Observation& seen) const {
  const PathEntry entry = tree.folder().get(seen.path);
  if (exists(entry)) return {.what = What::live, .dot = entry.live->dot};
  if (tree.folder().stopped() || seen.state == Seen::busy || seen.state == Seen::failed)
    return {.what = What::unsure};
  if (seen.state == Seen::absent || seen.state == Seen::unsupported) return {.what = What::none};
  // Either a tombstone has yet to remove the file, or it could not become a version just now.
  const bool deleted =
      entry.disk && entry.disk->state.content == seen.disk.content && !tree.has_task(seen.path);
  return {.what = deleted ? What::none : What::unsure};
}

// The peer may use its ids again on the next link.
void Lookups::on_link_down(const NodeId& peer) {
  for (auto& [key, questions] : looks_)
    questions_ -= std::erase_if(questions, [&](const Question& q) { return q.asker == peer; });
  std::erase_if(unsent_, [&](const auto& answer) { return answer.first == peer; });
}

void Lookups::on_folder_removed(FolderId folder) {
  std::erase_if(looks_, [&](const auto& look) {
    if (look.first.folder != folder) return false;
    questions_ -= look.second.size();
    for (const Question& question : look.second) {
      if (question.asker != env_.options.self)
        unsent_.push_back({question.asker, {question.id, What::unsure}});
    }
    return true;
  });
}

void Lookups::flush() {
  for (const auto& [peer, answer] : std::exchange(unsent_, {}))
    env_.send(peer, Lane::control, answer);
}

}  // namespace syncline::core
