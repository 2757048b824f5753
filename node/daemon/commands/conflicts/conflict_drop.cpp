#include "node/daemon/commands/conflicts/conflict_commands.h"

#include <fmt/format.h>

#include "node/daemon/commands/runs/decision_wait.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "protocol/codec.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::chrono::milliseconds kDropPoll{2};

// One request, in three phases of short steps: select, close, and wait for the verdict.
class ConflictCommands::Drop {
 public:
  Drop(ConflictCommands& commands, const ConflictDropRequest& request, ControlAnswer answer)
      : commands_(commands),
        driver_(commands.driver_),
        confirmed_(request.plan),
        answer_(std::move(answer)),
        selection_(driver_, commands.folders_, commands.ids_, choice_of(request.id, request.choice),
                   ConflictSelection::Use::drop) {
    reply_.dry_run = request.dry_run;
  }

  std::optional<Clock::duration> step() { return (this->*phase_)(); }

 private:
  using Pause = std::optional<Clock::duration>;

  Pause select();
  void plan();
  Pause close();
  Pause await_peers();
  Pause end(const Result<ControlReply>& reply) {
    answer_(reply);
    return std::nullopt;
  }

  ConflictCommands& commands_;
  ReplicaDriver& driver_;
  const std::string confirmed_;  // the request's token
  const ControlAnswer answer_;
  ConflictSelection selection_;
  const Hlc began_ =
      plan_began(confirmed_, current_time().wall_ms).value_or(Hlc::at_ms(current_time().wall_ms));
  Pause (Drop::*phase_)() = &Drop::select;
  std::deque<ConflictKey> open_;
  std::map<FolderId, std::uint64_t> counts_;
  Writer facts_;
  DecisionWait wait_{driver_, commands_.members_, commands_.links_};
  DropReply reply_;
};

ConflictCommands::Drop::Pause ConflictCommands::Drop::select() {
  const auto found = selection_.next();
  if (!found) return end(std::unexpected(found.error()));
  const std::uint64_t now_ms = current_time().wall_ms;
  for (const Conflict& conflict : *found) {
    // Conflicts that have come since the plan stay open, so they cannot block its confirmation. A
    // time in the future only means that the clock was set back.
    const std::uint64_t arrived_ms = commands_.ids_.arrived_ms(conflict);
    if (arrived_ms > began_.ms() && arrived_ms <= now_ms) continue;
    open_.push_back(key_of_conflict(conflict));
    ++counts_[conflict.loser.folder];
    facts_.raw(conflict_id(conflict.loser));
    if (reply_.examples.size() < DropReply::kMaxExamples)
      reply_.examples.push_back(commands_.entry_of(conflict));
  }
  if (!selection_.is_done()) return SlicedWork::kSoon;
  plan();
  if (reply_.dry_run) return end(reply_);
  reply_.dropped = 0;
  reply_.examples.clear();
  phase_ = &Drop::close;
  return close();
}

void ConflictCommands::Drop::plan() {
  // Whoever drops one conflict has compared its two versions. For many, the current versions do not
  // count, because on a busy site one of them would always have changed.
  if (open_.size() == 1) write(facts_, commands_.winner_of(open_.front()));
  Plan& plan = reply_.plan;
  for (const auto& [folder, count] : counts_) {
    if (commands_.has_history(folder)) continue;
    facts_.u32(folder);
    plan.asks = true;
    const std::string file = open_.size() == 1 ? " of " + open_.front().path : "";
    plan.warnings.push_back(
        {"history_off",
         fmt::format("The history is off, so {}{} in the folder {} will be deleted for good on all "
                     "servers.",
                     counted(count, "losing version"), file, commands_.folders_.name_of(folder))});
  }
  plan.token = plan_token(began_, facts_.data());
  if (!confirmed_.empty() && confirmed_ != plan.token) {
    plan.warnings.insert(plan.warnings.begin(), plan_changed_warning());
    reply_.dry_run = true;
  }
  cut_warnings(plan);
  reply_.dropped = open_.size();
  if (reply_.dry_run) reply_.verdict.servers = wait_.unconfirmed();
}

ConflictCommands::Drop::Pause ConflictCommands::Drop::close() {
  // While the index cannot be written, further slices would pile up in one batch.
  if (driver_.stalled() && reply_.dropped > 0) return std::chrono::milliseconds(100);
  for (std::size_t i = 0; i < kConflictSlice && !open_.empty(); ++i, open_.pop_front()) {
    // While the servers go on writing a file, its older conflicts close by themselves.
    const ConflictKey& key = open_.front();
    if (driver_.replica().drop_conflict(key.folder, key.path, key.loser, current_time()))
      ++reply_.dropped;
  }
  driver_.post(Tick{});
  if (!open_.empty()) return SlicedWork::kSoon;
  for (const auto& [folder, count] : counts_) wait_.add(folder);
  phase_ = &Drop::await_peers;
  return SlicedWork::kSoon;
}

ConflictCommands::Drop::Pause ConflictCommands::Drop::await_peers() {
  const auto verdict = wait_.poll();
  if (!verdict) return kDropPoll;
  reply_.verdict = *verdict;
  return end(reply_);
}

void ConflictCommands::drop(const ConflictDropRequest& request, ControlAnswer answer) {
  work_.add(
      [drop = std::make_shared<Drop>(*this, request, std::move(answer))] { return drop->step(); });
}

}  // namespace syncline
