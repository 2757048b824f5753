#include "node/replica/history/gap_finder.h"

namespace syncline::core {

// True if the version is an edit, a deletion or a chmod of an existing file.
static bool has_predecessor(const Record& version) {
  if (version.cause != Cause::edit) return false;
  return version.revision ? version.content.kind == Kind::file : !version.base.is_zero();
}

// True if nothing indicates a missing version between the two. That is also the case if the writer
// of `later` had not seen `earlier`, because the hashes then need not match.
static bool explains(const Record& earlier, const Record& later) {
  const Hash128& made_from = later.revision ? later.content.hash : later.base;
  return earlier.content.hash == made_from || !later.context.covers(earlier.dot);
}

void GapFinder::take(const PastVersion& version, bool is_undone) {
  const Record& record = version.record;
  if (unexplained_ && unexplained_->path != record.path) finish();
  if (version.from_ms > at_ms_) {
    if (is_undone) undone_path_ = record.path;
    unexplained_ = has_predecessor(record) ? std::optional(record) : std::nullopt;
  } else if (unexplained_ && explains(record, *unexplained_)) {
    unexplained_.reset();
  }
}

void GapFinder::finish() {
  const auto version = std::exchange(unexplained_, std::nullopt);
  if (!version || version->path != undone_path_) return;
  const PastVersion missing{.record = {.path = version->path}, .until_ms = at_ms_};
  if (!purges_.covers(missing))
    view_.add_unverified(version->path, "it had an earlier version, which no server knows");
}

}  // namespace syncline::core
