#include "node/replica/history/rejection.h"

namespace syncline::core {

void Rejection::note(const FoundVersion& version) {
  const Record& record = version.record;
  if (record.content.kind == Kind::deleted) return;
  trail_.may_be_addition &= version.from_ms > order_.at_ms &&
                            record.content.kind != Kind::directory &&
                            (record.cause == Cause::restore || is_writer(record.dot.actor));
  if (record.cause != Cause::restore) {
    trail_.created_ms = std::min(trail_.created_ms, version.from_ms);
  } else if (version.is_live()) {
    trail_.restored = version;
  }
}

bool Rejection::prefers(const FoundVersion& version, std::optional<FoundVersion>& choice) {
  if (!version.is_live()) return undoes_successor(version, choice);
  return is_writer(version.record.dot.actor) && version.record.cause != Cause::restore;
}

// Only the first and the last change of a path count, so that a busy log is no mass change.
void Rejection::note_damage(const FoundVersion& version) {
  if (version.until_ms > order_.closed_ms || version.record.content.kind == Kind::directory) return;
  trail_.last_change_ms = std::max(trail_.last_change_ms, version.until_ms);
  if (version.from_ms > order_.at_ms || version.record.content.kind == Kind::deleted) return;
  damage_.add(version.until_ms, version.record.path);
  if (trail_.last_change_ms != version.until_ms)
    damage_.add(trail_.last_change_ms, version.record.path);
}

// True if the reject should undo the change that replaced `version`. It goes back through the
// changes of the writer, but not past a restore, or a change by another server. A chmod or a touch
// by another server does not stop it, because that leaves the rejected contents in place.
bool Rejection::undoes_successor(const FoundVersion& version, std::optional<FoundVersion>& choice) {
  const Record& record = version.record;
  using State = Trail::State;
  bool by_writer = is_writer(version.replaced_on);
  if (!std::exchange(trail_.has_past, true)) {
    trail_.state = State::open;
    trail_.successor = folder_.get(record.path).live;
    by_writer &= !trail_.successor || is_writer(trail_.successor->dot.actor);
  }
  const auto successor = std::exchange(trail_.successor, record);
  if (successor && successor->cause == Cause::restore) {
    trail_.state = State::closed;
  } else if (is_writer(version.replaced_on)) {
    note_damage(version);
  }
  const bool was_touched =
      successor && same_bytes(record.content, successor->content) && record.dot != successor->dot;
  if (trail_.state == State::open && !by_writer && !was_touched) trail_.state = State::foreign;
  if (record.content.kind == Kind::deleted) {
    // The artificial tombstone that the history records for the time before a directory's creation
    // has no timestamp, and so is visited last. It must not displace a version that existed at the
    // target time.
    const bool was_there = choice && !choice->is_live() && choice->from_ms <= order_.at_ms;
    return order_.remove_new && trail_.state == State::open && by_writer && !was_there &&
           version.until_ms <= order_.closed_ms;
  }
  // An upload of the writer that somebody has deleted since is no damage.
  const bool matters = is_writer(version.replaced_on) && is_of_mass_change(version.until_ms) &&
                       (version.from_ms <= order_.at_ms || exists(folder_.peek(record.path)));
  if (matters && trail_.state == State::foreign)
    spare(record, "another server has changed it since");
  if (matters && trail_.state == State::deleted) spare(record, "it was deleted afterwards");
  if (trail_.state != State::open || !by_writer) return false;
  if (!is_of_mass_change(version.until_ms) && leaves_single_change(version, choice)) return false;
  trail_.has_damage |= is_of_mass_change(version.until_ms);
  // For a file that the writer uploaded during the mass change, do not go back to a version that is
  // still empty, or whose contents never reached a peer.
  const bool is_upload = version.from_ms > order_.at_ms && is_writer(record.dot.actor) &&
                         record.content.kind == Kind::file;
  return !is_upload || order_.remove_new || (record.content.size > 0 && version.is_restorable());
}

// `version` was replaced between the bursts of the mass change, or after them. Such a deletion may
// be the administrator's removal of a web shell. Returns false if the walk goes on all the same.
bool Rejection::leaves_single_change(const FoundVersion& version,
                                     std::optional<FoundVersion>& choice) {
  if (trail_.has_damage) {  // a later burst has destroyed what this change had written
    if (version.replaced_by == Kind::deleted) trail_.state = Trail::State::closed;
    return version.replaced_by == Kind::deleted || !order_.remove_new;
  }
  const Content& content = version.record.content;
  const Content live = folder_.get(version.record.path).live.value_or(Record{}).content;
  const bool is_deleted = live.kind == Kind::deleted;
  if (version.from_ms > order_.at_ms) {
    if (is_deleted) trail_.state = Trail::State::deleted;
    return is_deleted || !order_.remove_new || !is_writer(version.record.dot.actor);
  }
  trail_.state = Trail::State::closed;
  choice.reset();
  if (content.kind != Kind::directory && !same_bytes(content, live))
    HistoryView::add(view_.later, view_.later_paths,
                     {version.record.path, is_deleted ? "stays deleted" : "stays changed"});
  return true;
}

// An addition remains one after a restore, so that --remove-new still works after a first reject.
void Rejection::end_path(std::optional<FoundVersion>& choice) {
  Trail trail = std::exchange(trail_, {});
  if (!trail.may_be_addition || trail.created_ms == kNever) return;
  if (trail.created_ms > order_.closed_ms) {
    if (choice && exists(folder_.peek(choice->record.path)))
      HistoryView::add(view_.later, view_.later_paths, {choice->record.path, "stays; it is new"});
    choice.reset();
  } else if (trail.restored) {
    choice = std::move(trail.restored);
    choice->record.content = {};
  } else if (choice && choice->record.content.kind != Kind::deleted) {
    view_.add_kept(choice->record.path);
  }
}

void Rejection::spare(const Record& version, const char* why) {
  const Content live = folder_.get(version.path).live.value_or(Record{}).content;
  if (version.content.kind == Kind::directory || same_bytes(version.content, live)) return;
  trail_.state = Trail::State::closed;
  HistoryView::add(view_.spared, view_.spared_paths, {version.path, why});
}

}  // namespace syncline::core
