#include "node/replica/retention/surplus_conflicts.h"

#include <span>

#include "node/replica/api/conflict_limit.h"
#include "protocol/rule.h"

namespace syncline::core {

// Without a history, resolving a conflict destroys its loser. So further conflicts of a path stay
// open for as long as its losers are too small to endanger a disk, and too few to slow down
// the path's writes, each of which reads them all.
constexpr Footprint kHarmlessLosers{.bytes = 16 << 20, .inodes = 64};

void close_surplus_conflicts(FolderScope& folder, const HistoryStore& store,
                             const std::string& path) {
  const std::size_t limit = max_open_conflicts_of_a_path(folder.ledger.members.ids().size());
  if (folder.counts().open_conflicts <= limit) return;
  std::vector<Conflict> open = folder.open_conflicts_of(path);
  std::ranges::sort(open,
                    [](const Conflict& a, const Conflict& b) { return newer(a.loser, b.loser); });
  Footprint losers;
  for (std::size_t rank = 0; rank < open.size(); ++rank) {
    const Record& loser = open[rank].loser;
    // Equal losers share their bytes, so they must not push out a loser with other bytes.
    const bool is_repeated = std::ranges::any_of(std::span(open).first(rank), [&](const auto& c) {
      return RULE(equal_losers_count_once, same_data(c.loser.content, loser.content));
    });
    if (!is_repeated) losers += Footprint::of_file(loser.content.size);
    if (rank < limit) continue;
    const bool may_close =
        store.policy.days > 0
            ? store.table.get(history_position(loser)).has_value()
            : !losers.fits(kHarmlessLosers) || (is_repeated && rank >= kHarmlessLosers.inodes);
    if (RULE(surplus_conflict_is_closed, may_close)) folder.ledger.conflicts.resolve(open[rank]);
  }
}

}  // namespace syncline::core
