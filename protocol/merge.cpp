#include "protocol/merge.h"

#include "protocol/access_rule.h"
#include "protocol/arrival.h"
#include "protocol/attributes.h"

namespace syncline {

// A power loss often leaves a file with its mtime, but without its bytes. That is no conflict.
static bool is_emptied_copy(const Record& loser, const Record& winner) {
  return loser.content.kind == Kind::file && loser.content.size == 0 && winner.content.size > 0 &&
         loser.content.mtime_ns == winner.content.mtime_ns && found_ms(loser);
}

// Several servers may delete a directory while another publishes its access rule again.
static bool is_deleted_copy_of_rule(const Record& loser, const Record& winner) {
  return winner.base == loser.content.hash && went_with_directory(winner);
}

Merged merge(const Record& live, const Record& incoming) {
  if (live.dot == incoming.dot) return {};
  const bool incoming_wins = newer(incoming, live);
  const Record& winner = incoming_wins ? incoming : live;
  const Record& loser = incoming_wins ? live : incoming;
  const bool seen = winner.context.covers(origin_of(loser).dot);
  const bool is_merged = loser.revision && same_data(winner.content, loser.content);
  const bool listed = !seen && !is_merged && worth_a_conflict(winner.content, loser.content) &&
                      !is_emptied_copy(loser, winner) && !is_deleted_copy_of_rule(loser, winner);
  return {.incoming_wins = incoming_wins, .loser_unseen = listed};
}

// Returns the mode bits that `version` has changed, unless the writer of `other` had seen that.
static std::uint32_t unseen_mode_bits(const Record& version, const Record& other) {
  const auto& revision = version.revision;
  return revision && !other.context.covers(revision->mode_by) ? revision->mode_bits : 0;
}

static bool has_unseen_metadata(const Record& version, const Record& other) {
  return version.revision && !other.context.covers(version.revision->metadata_by);
}

// False if the winner has other data, or was made anew by somebody who had the loser's entry.
static bool is_same_entry(const Record& winner, const Record& loser) {
  return same_data(winner.content, loser.content) &&
         (origin_of(winner) == origin_of(loser) || winner.cause == Cause::revival ||
          !winner.context.covers(origin_of(loser).dot));
}

std::optional<MergedAttributes> merge_attributes(const Record& winner, const Record& loser) {
  if (!loser.revision || winner.content.kind != loser.content.kind) return std::nullopt;
  MergedAttributes out{winner.content, winner.revision.value_or(Revision{origin_of(winner)})};
  const std::uint32_t losers_bits = unseen_mode_bits(loser, winner);
  const std::uint32_t winners_bits = unseen_mode_bits(winner, loser);
  out.content.mode &= ~(losers_bits & ~loser.content.mode);
  if (is_same_entry(winner, loser)) {
    out.content.mode |= losers_bits & loser.content.mode & ~winners_bits;
    if (has_unseen_metadata(loser, winner) && !has_unseen_metadata(winner, loser)) {
      out.content.metadata = loser.content.metadata;
      out.revision.metadata_by = loser.revision->metadata_by;
    }
  }
  if (out.content == winner.content) return std::nullopt;
  if (out.content.mode != winner.content.mode) {
    out.revision.mode_bits |= out.content.mode ^ winner.content.mode;
    out.revision.mode_by = loser.revision->mode_by;
    out.joins_modes = winners_bits != 0;
  }
  return out;
}

}  // namespace syncline
