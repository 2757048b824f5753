#include "node/replica/queries/folder_drains.h"

namespace syncline::core {

// A peer whose folder is paused or stopped says so at once, and may be repaired later.
constexpr std::uint64_t kFolderDrainRetryMs = 2'000;

void FolderDrains::tick() {
  if (trees_.size() < 2) return clear();
  std::erase_if(attempts_, [this](const auto& entry) { return !trees_.contains(entry.first); });
  for (const auto& [id, tree] : trees_) {
    Attempt& attempt = attempts_[id];
    const bool is_running =
        attempt.flush.is_open() || std::ranges::any_of(attempt.questions, &Request::is_open);
    if (attempt.is_confirmed || is_running || env_.now.mono_ms < attempt.retry_ms ||
        !tree.folder().scanned)
      continue;
    attempt.retry_ms = env_.now.mono_ms + kFolderDrainRetryMs;
    attempt.flush =
        positions_.flush(PathKey{id}, [this, folder = id](const Result<PositionReply>& reply) {
          if (reply->coverage == Coverage::complete) ask_peers(folder);
        });
  }
}

// A peer that is leaving the cluster is not asked, because its copy goes with it.
void FolderDrains::ask_peers(FolderId folder) {
  const auto on_answer = [this, folder](const Result<Settled>& answer) {
    if (answer && answer->what == Settled::What::applied) attempts_.at(folder).is_confirmed = true;
  };
  const Settle question{.folders = {folder}, .subtree = Settle::Subtree{}};
  std::vector<Request>& questions = attempts_.at(folder).questions;
  questions.clear();
  for (auto& [node, peer] : gossip_.peers) {
    if (peer.greeted && !peer.role.leaving)
      questions.push_back(settlements_.ask(peer, question, kSettleLifetimeMs, on_answer));
  }
}

std::vector<FolderId> FolderDrains::confirmed() const {
  std::vector<FolderId> folders;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.is_confirmed) folders.push_back(id);
  }
  return folders;
}

}  // namespace syncline::core
