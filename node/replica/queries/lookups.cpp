#include "node/replica/queries/lookups.h"

namespace syncline::core {

constexpr std::size_t kMaxQuestions = 4096;
// How often a path is read before the answer is "unsure". A read fails if the file changes
// meanwhile, but the next one usually succeeds. Retrying is worthwhile, because after "unsure" the
// asking server cannot serve the file to its user.
constexpr unsigned kMaxUnsureReads = 3;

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
  const auto [read, is_first] = reads_.try_emplace(key);
  question.precedes_read |= is_first;
  read->second.push_back(question);
  ++questions_;
  if (!is_first) return;
  trees_.at(key.folder)
      .folder()
      .table.mark({.request = {.path = key.path},
                   .cause = ReadCause::visitor,
                   .callbacks = {std::bind_front(&Lookups::on_read, this, key.folder)}});
}

void Lookups::on_read(FolderId folder, const Observation& seen) {
  const auto read = reads_.extract({folder, seen.path});
  if (!read) return;
  questions_ -= read.mapped().size();
  LookupAnswer answer = judge(trees_.at(folder), seen);
  for (const Question& question : read.mapped()) {
    answer.id = question.id;
    if (!question.precedes_read && answer.what != What::live)
      enqueue(read.key(), {question.asker, question.id, true, question.unsure_reads});
    else if (answer.what == What::unsure && question.unsure_reads + 1 < kMaxUnsureReads)
      enqueue(read.key(), {question.asker, question.id, true, question.unsure_reads + 1});
    else if (question.asker == env_.options.self)
      requests_.on_answer(question.asker, answer);
    else
      unsent_.emplace_back(question.asker, answer);
  }
}

LookupAnswer Lookups::judge(const Tree& tree, const Observation& seen) const {
  const PathEntry entry = tree.folder().get(seen.path);
  if (exists(entry)) return {.what = What::live, .dot = entry.live->dot};
  if (tree.folder().stopped() || seen.state == Seen::busy || seen.state == Seen::failed)
    return {.what = What::unsure};
  if (seen.state == Seen::absent || seen.state == Seen::unsupported) return {.what = What::none};
  // The file exists, but not according to the index. Either it was deleted elsewhere and this node
  // has yet to remove it, or it is new and could not be recorded as a version just now.
  const bool deleted = entry.disk && entry.disk->state.content == seen.disk.content;
  return {.what = deleted ? What::none : What::unsure};
}

// Drops the peer's questions, because the peer may reuse their IDs on its next connection.
void Lookups::on_link_down(const NodeId& peer) {
  for (auto& [key, questions] : reads_)
    questions_ -= std::erase_if(questions, [&](const Question& q) { return q.asker == peer; });
  std::erase_if(unsent_, [&](const auto& answer) { return answer.first == peer; });
}

void Lookups::on_folder_removed(FolderId folder) {
  std::erase_if(reads_, [&](const auto& read) {
    if (read.first.folder != folder) return false;
    questions_ -= read.second.size();
    for (const Question& question : read.second) {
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

void Lookups::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Lookups");
  std::size_t count = 0;
  for (const auto& [key, questions] : reads_) {
    count += questions.size();
    const Tree* tree = find_tree(trees_, key.folder);
    if (!expect(tree != nullptr, "questions wait only in folders that this node has", key.path))
      continue;
    // The result of a read that has ended is an internal event until it is delivered.
    const PathTable& table = tree->folder().table;
    expect(table.waiting(key.path) || table.read_at(key.path) || env_.has_internal_events(),
           "questions wait only while their path has a read under way", key.path);
  }
  expect(questions_ == count, "questions_ counts the questions in reads_");
}

}  // namespace syncline::core
