#include "node/daemon/commands/conflicts/conflict_commands.h"

#include <fmt/format.h>

#include <ranges>

#include "node/daemon/commands/runs/plan_token.h"
#include "protocol/codec.h"
#include "protocol/text/plural.h"

namespace syncline {

static PlanWarning history_off_warning(const std::string& folder, std::uint64_t count,
                                       const std::vector<ConflictKey>& all) {
  return {
      "history_off",
      fmt::format("The history is off, so {}{} in the folder {} will be deleted for good on all "
                  "servers.",
                  counted(count, "losing version"),
                  all.size() == 1 ? " of " + all.front().path : "", folder)};
}

// Returns how many of the conflicts were still open.
Async<std::uint64_t> ConflictCommands::close(const std::vector<ConflictKey>& conflicts) {
  std::uint64_t closed = 0;
  for (std::size_t n = 0; const ConflictKey& key : conflicts) {
    // While the servers go on writing a file, its older conflicts close by themselves.
    if (driver_.replica().drop_conflict(key.folder, key.path, key.loser, current_time())) ++closed;
    if (++n % kConflictSlice != 0) continue;
    driver_.post(Tick{});
    co_await work_.pause();
    // While the index cannot be written, further slices would pile up in one batch.
    while (driver_.stalled()) co_await work_.pause(std::chrono::milliseconds(100));
  }
  co_return closed;
}

AsyncReply ConflictCommands::drop(ConflictDropRequest request) {
  const Hlc began = plan_began_or_now(request.plan);
  ConflictSelection selection(*this, ids_, choice_of(request.id, request.choice),
                              ConflictSelection::Use::drop);
  std::vector<ConflictKey> open;
  std::map<FolderId, std::uint64_t> counts;
  Writer facts;
  DropReply plan{.dry_run = true};
  const Status selected = co_await selection.for_each([&](const Conflict& conflict) {
    // Conflicts that have come since the plan stay open, so they cannot block its confirmation. A
    // time in the future only means that the clock was set back.
    const std::uint64_t arrived_ms = ids_.arrived_ms(conflict);
    if (arrived_ms > began.ms() && arrived_ms <= current_time().wall_ms) return true;
    open.push_back(key_of_conflict(conflict));
    ++counts[conflict.loser.folder];
    facts.raw(conflict_id(conflict.loser));
    if (++plan.dropped <= DropReply::kMaxExamples) plan.examples.push_back(entry_of(conflict));
    return true;
  });
  if (!selected) co_return std::unexpected(selected.error());
  // Whoever drops one conflict has compared its two versions. For many, the current versions do not
  // count, because on a busy site one of them would always have changed.
  if (open.size() == 1) write(facts, winner_of(open.front()));
  for (const auto& [folder, count] : counts) {
    arrivals_.add_servers_down(plan.verdict, folder);
    if (has_history(folder)) continue;
    facts.u32(folder);
    plan.plan.asks = true;
    plan.plan.warnings.push_back(history_off_warning(folders_.name_of(folder), count, open));
  }
  const bool goes_on = is_confirmed(request, began, facts.data(), plan.plan);
  cut_warnings(plan.plan);
  if (!goes_on) co_return plan;
  DropReply reply{.plan = plan.plan};
  reply.dropped = co_await close(open);
  reply.verdict =
      co_await arrivals_.await_decision(counts | std::views::keys | std::ranges::to<std::vector>());
  co_return reply;
}

}  // namespace syncline
