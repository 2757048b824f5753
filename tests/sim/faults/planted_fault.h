#pragma once
#include <cstdint>

namespace syncline {

// Deliberate bugs that the simulator's checkers must find, to prove that the checkers can fail.
// edits.txt puts them into a copy of the sources, and fault_test.cpp switches them on in turn.
enum class Fault : std::uint8_t {
  none,
  // merging
  tie_not_broken,      // of two versions with equal times, the first to arrive wins
  arrival_decides,     // the last to come wins
  mtime_decides,       // file times are taken for the clock
  clock_behind_seen,   // a write may get an earlier time than what it overwrites
  context_forgotten,   // a write does not say what its writer had seen
  dominated_listed,    // a version is listed though its successor's writer had seen it
  loser_never_listed,  // a version that loses unseen is forgotten
  loser_bytes_lost,    // a loser is listed, but its bytes are not kept
  resolution_undone,   // the last state of a conflict to arrive wins
  chmod_is_a_write,    // a change of attributes beats deletions and newer bytes
  closing_forgotten,   // a chmod that loses leaves the winner open
  // replication
  dot_used_again,         // two versions of one actor get the same number
  counter_restored,       // a restart reuses the actor, so a crash or a backup resets its counter
  gap_skipped,            // log entries are accepted after a gap
  vector_before_records,  // the version vector is committed before its records
  tombstone_dropped,      // a tombstone is forgotten as soon as it is carried out here
  retry_forgotten,        // failed work is not retried
  credit_ignored,         // a peer is asked for everything at once
  transfers_by_timer,     // the end of a transfer does not start the next one
  rescan_publishes,       // an unchanged file becomes a new version
  // requests
  silence_is_no,       // a member that could not be asked counts as one without the file
  known_is_had,        // a member that knows of a version counts as one that shows it
  durable_at_once,     // what is shown counts as durable
  records_are_enough,  // a member with all records counts as having all bytes
  admission_ignored,   // a node believes only the members that its inviter has named
  departed_is_ready,   // a node that has left takes readers
  // barriers
  watcher_not_flushed,  // a peer names its position without reading what was closed
  log_is_enough,        // a barrier ends when the versions are known, not when they are on disk
  lost_chunk_forgiven,  // an uploader goes on although the server of its last chunk is gone
  everybody_is_asked,   // a staying client's barriers ask all servers
  visit_not_reported,   // a node does not note that its client has come to another server
  last_server_only,     // a node forgets a client's server once it has asked there
  job_waits_for_logs,   // a wait ends when the versions are known, not when they are on disk
  // servers that come and go
  empty_is_ready,              // a new node is ready without having met a fully synced one
  leavers_confirm_each_other,  // a node that goes for good answers a Settle
  own_copy_is_enough,          // a wait on an ephemeral node needs no second copy
  absent_still_count,          // a silent ephemeral member never stops counting
  // power loss
  replaced_unsynced,  // an apply replaces a file before the new bytes are synced
  torn_not_undone,    // an undoable apply stays after a power loss
  old_file_not_kept,  // its old file goes before the disk is synced
  torn_file_is_news,  // what a power loss has left is published like an edit
  // what is damaged
  rot_published,     // bit rot is published as an edit
  rot_passed_over,   // bit rot is not detected
  repair_forgotten,  // a damaged file is not fetched again
  owner_forgotten,   // applied files keep the node's user as their owner
  // the history
  past_lost_in_crash,  // the cleanup after a kill removes files on their way to the history
  name_gives_age,      // a content is young again when it gets a new name or new attributes
  purge_not_awaited,   // a purge is confirmed while the contents are still on the disk
  quota_beats_rule,    // protected versions go when the history is over its quota
  dates_are_believed,  // a rewind goes by the dates of files
  rewind_forgotten,    // a rewind does not go on after a kill
  // Windows
  nothing_inherited,   // a read publishes the mode and time that the disk shows
  twin_forgotten,      // a name that was taken is not tried again
                       // what is held back
  receiver_publishes,  // a receive-only folder publishes its changes
  sender_takes_over,   // a send-only folder applies remote changes
  ignored_is_synced,   // rules are read and not followed
  // the folder
  not_checked_again,       // the file that comes out of an exchange is not checked
  grace_skipped,           // a replaced file is removed though somebody may still write to it
  directory_emptied,       // a remote directory deletion removes new local files
  half_written_published,  // a file is read while an application writes it
  path_not_dirty,          // a write is forgotten at its first read, even if that is outdated
  base_not_compared,       // a delta is applied without checking its base or result
  // the bookkeeping of one class, which its check_invariants() must find
  scan_backlog_leaks,     // a read of a scan still counts after its end
  change_dated_back,      // a change is dated before an older one
  locked_out_unstuck,     // a path whose problem has ended counts as locked out
  stopped_timer_queued,   // a timer is stopped, but stays in the queue
  pushed_before_written,  // the next entry already counts as pushed
  watermark_unclaimed,    // the watermark rises to whatever logs the node has
  window_never_shrinks,   // acknowledged bytes still count
  deadline_outlives,      // an answered request keeps its deadline
  source_not_listed,      // a log waits for a peer whose needs are not recorded
  credit_not_returned,    // an answered request keeps its credit
  written_still_counts,   // written pieces still count as unwritten
  partner_is_awaited,     // a piece that a partner owes is not asked of the source
  served_still_counts,    // an answered request still counts against its peer
  delta_not_counted,      // a cached delta takes no space
  age_never_expires,      // the age of a content is remembered for ever
  lock_not_released,      // a task ends without releasing its lock
  intent_not_ended,       // the slot of a finished apply is not freed
  task_counted_twice,     // a task is counted once more than its Charge returns
  claim_outlives_task,    // an apply keeps its claim on the path
  grant_counted_twice,    // a transfer is counted once more than its Charge returns
  retry_without_timer,    // a failed path is listed, but gets no timer
  rename_before_sync,     // a directory is renamed before its intent is durable
  retry_without_time,     // an accepted page is marked for a retry that never comes
  client_counted_twice,   // a barrier counts twice against its client
  answered_query_counts,  // an answered query still counts as open
  reader_not_renewed,     // an upload does not prolong its client's entry
  find_stays_active,      // a finished find stays its path's active one
  question_still_counts,  // an answered question still counts as waiting
  watched_while_paused,   // a pause leaves the watcher running
  link_key_not_listed,    // a second member could get the same link key
};

inline Fault planted_fault = Fault::none;
inline bool planted(Fault fault) { return planted_fault == fault; }

}  // namespace syncline
