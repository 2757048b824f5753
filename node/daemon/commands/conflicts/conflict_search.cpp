#include "node/daemon/commands/conflicts/conflict_commands.h"

#include "node/server/path_search.h"
#include "protocol/text/ascii.h"

namespace syncline {

// Reads all conflicts of a request, and keeps the keys of the newest, as far as its page reaches.
class ConflictCommands::Search {
 public:
  Search(ConflictCommands& commands, const ConflictsRequest& request, std::size_t limit,
         ControlAnswer answer)
      : commands_(commands),
        selection_(commands.driver_, commands.folders_, commands.ids_,
                   {request.folder, request.names, request.names.empty()},
                   ConflictSelection::Use::list),
        id_(ascii_lower(request.search)),
        paths_(request.terms.readings.empty() ? SearchTerms{{request.search}} : request.terms),
        offset_(request.offset),
        limit_(limit),
        answer_(std::move(answer)) {}

  std::optional<Clock::duration> step() {
    const auto found = selection_.next();
    if (!found) {
      answer_(std::unexpected(found.error()));
      return std::nullopt;
    }
    for (const Conflict& conflict : *found) {
      if (!matches(conflict.loser)) continue;
      ++matching_;
      newest_.emplace(conflict.detected, key_of_conflict(conflict));
      if (newest_.size() > offset_ + limit_) newest_.erase(newest_.begin());
    }
    if (!selection_.is_done()) return SlicedWork::kSoon;
    answer_(page());
    return std::nullopt;
  }

 private:
  bool matches(const Record& loser) const {
    return paths_.matches(commands_.folders_.name_of(loser.folder), loser.path, false) ||
           (id_.size() == kConflictIdDigits && conflict_id(loser) == id_);
  }

  ConflictsReply page() const {
    ConflictsReply reply{.conflicts = {}, .matching = matching_};
    auto at = newest_.begin();
    for (std::size_t left = newest_.size(); left > offset_; --left, ++at) {
      const ConflictKey& key = at->second;
      const auto conflict = commands_.driver_.index().conflict(key.folder, key.path, key.loser);
      if (conflict && !conflict->resolved) reply.conflicts.push_back(commands_.entry_of(*conflict));
    }
    std::ranges::reverse(reply.conflicts);
    commands_.add_totals(selection_, reply);
    return reply;
  }

  ConflictCommands& commands_;
  ConflictSelection selection_;
  const std::string id_;
  const PathSearch paths_;
  const std::size_t offset_, limit_;
  const ControlAnswer answer_;
  std::set<std::pair<Hlc, ConflictKey>> newest_;  // the oldest first
  std::uint64_t matching_ = 0;
};

void ConflictCommands::search(const ConflictsRequest& request, std::size_t limit,
                              ControlAnswer answer) {
  work_.add([search = std::make_shared<Search>(*this, request, limit, std::move(answer))] {
    return search->step();
  });
}

}  // namespace syncline
