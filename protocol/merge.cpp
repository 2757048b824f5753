#include "protocol/merge.h"

#include "protocol/arrival.h"

namespace syncline {

// A power loss often leaves a file with its mtime, but without its bytes. That is no conflict.
static bool is_emptied_copy(const Record& loser, const Record& winner) {
  return loser.content.kind == Kind::file && loser.content.size == 0 && winner.content.size > 0 &&
         loser.content.mtime_ns == winner.content.mtime_ns && found_ms(loser);
}

Merged merge(const Record& live, const Record& incoming) {
  if (live.dot == incoming.dot) return {};
  const bool incoming_wins = newer(incoming, live);
  const Record& winner = incoming_wins ? incoming : live;
  const Record& loser = incoming_wins ? live : incoming;
  const bool seen = winner.context.covers(loser.dot);
  const bool listed =
      !seen && worth_a_conflict(winner.content, loser.content) && !is_emptied_copy(loser, winner);
  return {.incoming_wins = incoming_wins, .loser_unseen = listed};
}

}  // namespace syncline
