#include "node/replica/peers/roll_calls.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::chrono::milliseconds kRollRetry{200};

void RollCalls::start(const Peer& peer) {
  if (env_.disposable.empty() || !peer.greeted) return;  // its Hello starts the roll call
  calls_[peer.node] = {.folders = {env_.disposable.begin(), env_.disposable.end()},
                       .progress_ms = env_.now.mono_ms};
}

// The answer is "unsure" while this node is behind, because an unknown path then proves no
// deletion: logs leave out overwritten versions, and the log with the newer version may not have
// arrived yet.
RollAnswer RollCalls::answer(const RollCall& call) const {
  RollAnswer answer{call.id};
  for (std::size_t i = 0; i < call.items.size(); ++i) {
    const auto& [path, dot] = call.items[i];
    const PathEntry* entry = env_.index.peek(call.folder, path);
    // A tombstone may never reach the caller's file: another returning node may have repeated the
    // deletion of an earlier version, or a reverted one may have given it a dot that was taken.
    const bool is_forgotten =
        !entry || RULE(repeated_deletion_hides_nothing, has_tombstone(*entry));
    if (is_forgotten && env_.index.vector().covers(dot)) answer.forgotten.push_back(i);
  }
  return answer.forgotten.empty() || peers_.has_all_announced() ? answer
                                                                : RollAnswer{call.id, true};
}

bool RollCalls::awaits(const Peer& peer) const {
  const auto call = calls_.find(peer.node);
  return call != calls_.end() && peer.ready &&
         env_.now.mono_ms < call->second.progress_ms + kRequestTimeoutMs;
}

void RollCalls::delete_forgotten(const RollCall& asked, const RollAnswer& answer, Call& call) {
  for (const std::uint64_t position : answer.forgotten) {
    if (position >= asked.items.size() || !env_.disposable.contains(asked.folder)) return;
    const auto& [path, dot] = asked.items[position];
    const PathEntry entry = ledger_.get(asked.folder, path);
    if (!entry.live || entry.live->dot != dot) continue;
    ledger_.repeat_deletion(*entry.live);
    call.deleting.push_back(path);
  }
}

void RollCalls::ask_page(const NodeId& peer, Call& call) {
  RollCall question{.folder = call.folders.back()};
  std::string upto;
  std::size_t bytes = 0;
  for (const auto& [path, entry] :
       env_.index.below(question.folder, "", call.cursor, kPageEntries)) {
    bytes += path.size();
    if (bytes > kBatchBytes) break;
    upto = path;
    if (exists(entry) && live_kind(entry) != Kind::directory)
      question.items.push_back({path, entry.live->dot});
  }
  const auto take = [this, &call, question, upto](const Result<RollAnswer>& answer) {
    if (!answer || answer->unsure) {
      call.due_ms = env_.now.mono_ms + to_ms(kRollRetry);
      return;
    }
    delete_forgotten(question, *answer, call);
    call.cursor = upto;
    call.is_folder_done = upto.empty();
    call.progress_ms = env_.now.mono_ms;
  };
  call.request = requests_.ask(peer, question, kRequestTimeoutMs, take);
}

// Sends the next page once the deletions of the previous one have reached the disk. The roll call
// begins only after the peer's logs have arrived, because they already contain the deletions of the
// last hour.
void RollCalls::go_on(const NodeId& peer, Call& call) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (!peers_.has_caught_up_with(*peers_.greeted(peer))) {
    call.progress_ms = now_ms;
    return;
  }
  const auto is_done = [&](const std::string& path) {
    return !ledger_.get(call.folders.back(), path).pending();
  };
  while (!call.deleting.empty() && is_done(call.deleting.back())) call.deleting.pop_back();
  if (!call.deleting.empty() && now_ms < call.progress_ms + kRequestTimeoutMs) return;
  call.deleting.clear();
  if (std::exchange(call.is_folder_done, false)) call.folders.pop_back();
  if (!call.folders.empty()) ask_page(peer, call);
}

void RollCalls::tick() {
  for (auto& [peer, call] : calls_) {
    if (!call.request.is_open() && env_.now.mono_ms >= call.due_ms) go_on(peer, call);
  }
  std::erase_if(calls_, [](const auto& call) { return call.second.folders.empty(); });
}

std::uint64_t RollCalls::next_tick_ms() const {
  return calls_.empty() ? kNever : env_.ticked_ms + to_ms(kRollRetry);
}

}  // namespace syncline::core
