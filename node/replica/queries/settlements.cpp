#include "node/replica/queries/settlements.h"

#include "protocol/subtree.h"

namespace syncline::core {

constexpr std::uint64_t kCheckQuestionsMs = 50;
constexpr std::ptrdiff_t kMaxSubtreeQuestions = 256;  // each has a copy of a version vector

Request Settlements::ask(Peer& peer, Settle message, std::uint64_t timeout_ms,
                         Requests::Handler<Settled> handler) {
  // Announce the whole version vector, because the peer must know what to wait for. An ordinary
  // announcement leaves out the log entries that were sent to the peer unasked, even if a full send
  // queue has dropped them.
  gossip_.announcer.announce(peer, true);
  return gossip_.requests.ask(peer.node, std::move(message), timeout_ms, std::move(handler));
}

void Settlements::on(const Peer& peer, Settle message) {
  const auto has_subtree = [](const Question& open) { return open.message.subtree.has_value(); };
  check_ms_ = 0;
  if (message.subtree) {
    if (std::ranges::count_if(questions_, has_subtree) >= kMaxSubtreeQuestions)
      questions_.erase(std::ranges::find_if(questions_, has_subtree));
    questions_.push_back(
        {peer.node, std::move(message), peer.vector, env_.now.mono_ms + kSettleLifetimeMs});
    return;
  }
  questions_.remove_if(
      [&](const Question& open) { return open.peer == peer.node && !has_subtree(open); });
  questions_.push_back({peer.node, std::move(message), peer.vector});
  if (ledger_.members.absent().empty()) return;
  // Look again for the contents that went missing with a member that has stopped answering, because
  // the draining peer may have received them in the meantime.
  for (auto& [id, tree] : trees_) tree.search_again();
}

void Settlements::on_link_down(const NodeId& peer) {
  questions_.remove_if([&](const Question& open) { return open.peer == peer; });
}

// A question about a whole folder also waits for the losing versions of its open conflicts, because
// the asker may be about to discard its copy.
std::optional<AppliedCheck::Differences> Settlements::check(Question& question, Tree& tree) {
  const auto& subtree = question.message.subtree;
  const std::string directory = subtree ? subtree->directory : "";
  if (!tree.folder().scanned || (directory.empty() && !tree.contents().kept.is_complete()))
    return std::nullopt;
  return question.checks.try_emplace(tree.folder().id, env_, directory, question.vector)
      .first->second.advance(tree);
}

// A content that only a vanished member had does not count, because the asker lacks it, too.
bool Settlements::has_everything(Question& question) {
  const std::vector<FolderId>& asked = question.message.folders;
  if (!std::ranges::all_of(asked, [this](FolderId id) { return trees_.contains(id); }))
    return false;
  // The asker has paused or lacks the other folders, so it does not matter if they are stopped
  // here. But a new node needs all folders, because its answer makes it fully synced.
  const bool may_skip = !asked.empty() && gossip_.announcer.role.fully_synced;
  for (auto& [id, tree] : trees_) {
    const bool is_asked = std::ranges::count(asked, id) > 0;
    if (may_skip && !is_asked && tree.folder().stopped()) continue;
    const auto differences = check(question, tree);
    if (!differences || differences->unsupported) return false;
    if (differences->held && is_asked) return false;
  }
  return true;
}

// True if a file here is damaged or cannot be read, so that the asker may have another one. FIFOs
// and the like are no files, and mkfs makes lost+found for root alone.
static bool has_unreadable_file(const FolderScope& folder, const std::string& directory) {
  std::vector<ProblemView> damaged;
  folder.damaged.append_to(damaged);
  const auto is_inside = [&](const std::string& path) { return is_at_or_below(path, directory); };
  const auto is_unreadable = [&](const std::string& path) {
    return is_inside(path) && path != "lost+found" && folder.problems.has_problem(path) &&
           (folder.problems.kind(path) != ProblemKind::unsupported_file ||
            !is_canonical_path(path));
  };
  return std::ranges::any_of(damaged, is_inside, &ProblemView::path) ||
         std::ranges::any_of(folder.problems.unread(), is_unreadable);
}

std::optional<Settled::What> Settlements::answer_for_subtree(Question& question) {
  using What = Settled::What;
  if (!question.sync) {
    Tree& tree = trees_.at(question.message.folders.front());
    const auto differences = check(question, tree);
    if (!differences) return std::nullopt;
    if (differences->unsupported) return What::unsupported;
    const Settle::Subtree& subtree = *question.message.subtree;
    if (differences->any() || has_unreadable_file(tree.folder(), subtree.directory))
      return What::differs;
    if (!subtree.durable) return What::applied;
    question.sync = durability_.request();
  }
  return durability_.is_durable(*question.sync) ? std::optional(What::durable) : std::nullopt;
}

// Returns nullopt if there is no answer yet. A node that is leaving the cluster confirms no drain,
// because two leaving nodes could otherwise each rely on the other's copy.
std::optional<Settled::What> Settlements::answer_to(Question& question) {
  const NodeRole& own = gossip_.announcer.role;
  if (question.message.subtree) {
    const Tree* tree = find_tree(trees_, question.message.folders.front());
    if (!tree || tree->folder().stopped()) return Settled::What::differs;
  } else if (own.leaving || !ledger_.members.departure().empty()) {
    return std::nullopt;
  }
  if (!env_.index.vector().covers(question.vector)) return std::nullopt;
  if (question.message.subtree) return answer_for_subtree(question);
  return has_everything(question) ? std::optional(Settled::What::applied) : std::nullopt;
}

bool Settlements::tick() {
  if (env_.now.mono_ms < check_ms_) return false;
  check_ms_ = env_.now.mono_ms + kCheckQuestionsMs;
  bool has_fully_synced_copy = false;
  questions_.remove_if([&](Question& question) {
    const auto what = answer_to(question);
    if (!what) return env_.now.mono_ms >= question.expires_ms;
    env_.send(question.peer, Lane::control, Settled{question.message.id, *what});
    has_fully_synced_copy |=
        !question.message.subtree && gossip_.peers.find(question.peer)->role.is_source();
    return true;
  });
  return has_fully_synced_copy && !gossip_.announcer.role.fully_synced;
}

}  // namespace syncline::core
