#include "node/daemon/commands/conflicts/conflict_commands.h"

#include <ranges>

#include "node/server/path_search.h"
#include "protocol/text/ascii.h"

namespace syncline {

// Reads all conflicts of a request, and keeps the keys of the newest, as far as its page reaches.
Async<Status> ConflictCommands::search(ConflictSelection& selection,
                                       const ConflictsRequest& request, std::size_t limit,
                                       ConflictsReply& reply) {
  const std::string id = ascii_lower(request.search);
  const PathSearch terms(request.terms.readings.empty() ? SearchTerms{{request.search}}
                                                        : request.terms);
  std::set<std::pair<Hlc, ConflictKey>, std::greater<>> newest;
  const Status selected = co_await selection.for_each([&](const Conflict& conflict) {
    const Record& loser = conflict.loser;
    if (terms.matches(folders_.name_of(loser.folder), loser.path, false) ||
        (id.size() == kConflictIdDigits && conflict_id(loser) == id)) {
      ++reply.matching;
      newest.emplace(conflict.detected, key_of_conflict(conflict));
    }
    if (newest.size() > request.offset + limit) newest.erase(std::prev(newest.end()));
    return true;
  });
  const auto skipped =
      static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(request.offset, newest.size()));
  for (const auto& [detected, key] : newest | std::views::drop(skipped)) {
    const auto conflict = driver_.index().conflict(key.folder, key.path, key.loser);
    if (conflict && !conflict->resolved) reply.conflicts.push_back(entry_of(*conflict));
  }
  co_return selected;
}

}  // namespace syncline
