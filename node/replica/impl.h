#pragma once
// The replica's state, shared by replica*.cpp and by nothing else. One idea a file:
//   replica.cpp          events in, effects out; views
//   folders.cpp  folders that come and go while the node runs
//   ready.cpp    readiness, and how far this node is behind
//   drain.cpp    out of service: who else has everything
//   gossip.cpp   links, vectors, the log's streams; claims.cpp: what this node holds of them
//   pace.cpp     no more at once than the others can take
//   accept.cpp   versions heard of or written here, conflicts, repairs of the tree
//   versions.cpp the bytes of what has lost
//   observe.cpp  what is on disk, turned into versions; delta.cpp: deltas that refer to other files
//   late.cpp     what applications write into files that have been replaced
//   held.cpp     what is not to be: ignored paths, folders that only send or only receive
//   work.cpp     bringing the tree to the live versions
//   move.cpp     renamed files: moved, not copied; rename.cpp: directories, as a whole
//   backlog.cpp  paths that cannot be begun yet; room.cpp: for lack of room on the disk
//   times.cpp    mtimes of directories that our own changes disturb
//   intents.cpp  what a run before was doing when it died
//   power.cpp    what a loss of power has left on the disk
//   fetch.cpp    contents from peers, and for them
//   relay.cpp    large ones, passed on from member to member
//   wait.cpp     the barrier
//   find.cpp     fetch on miss: a path that a reader waits for
//   lookup.cpp   fetch on miss: questions to the members, and looks at the disk for theirs
#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <set>
#include <unordered_map>

#include "node/replica/find.h"
#include "node/replica/log_guard.h"
#include "node/replica/parts.h"
#include "node/replica/retries.h"

namespace syncline {

bool same_but_for_mtime(const Content& a, const Content& b);  // observe.cpp

struct Replica::Impl {
  Index& index;
  ReplicaOptions options;
  LogGuard guard{index, options};
  HlcClock clock;
  Hlc saved_clock{};                            // as the index has it
  Hlc epoch_start{};                            // when this node entered its epoch
  std::map<ActorId, std::uint64_t> restamping;  // our logs, and how far they are done
  Now now;
  std::uint64_t ticked_ms = 0;  // when tick() ran last: what is due by time is counted from there,
                                // whoever else comes meanwhile
  std::mt19937_64 random;
  std::vector<Effect> effects;
  std::uint64_t started_ms = 0;
  bool started = false;

  // what this node writes
  std::uint64_t own_seq = 0, pushed_seq = 0;
  std::vector<Entries::Item> push;  // of this step, seqs in (pushed_seq, own_seq]
  std::deque<Dot>
      replaced_here;  // versions that this node's applications have overwritten, the latest last

  std::map<NodeId, Peer> links;
  std::uint64_t peers_due_ms = 0;  // when something is to be said to one of them at the earliest
  bool any_leads = false;          // no: Peer::leads is empty of all
  std::size_t wants_waiting = 0;   // in their outboxes
  std::map<ActorId, Stream> streams;
  std::map<ActorId, std::uint64_t> gaps;  // since when
  std::map<ActorId, Claim> claims;
  std::uint64_t risen_ms = 0;  // when the index's vector did last
  std::map<ActorId, std::uint64_t> refused_until;
  std::string clock_problem;
  std::int64_t told_clock_ms = 0;  // the wall clock, less the monotonic one, as the peers know it

  std::map<PathKey, Work> works;
  std::vector<Rename> renames;
  std::vector<Rename>
      past_renames;  // that the run before had under way, until the first scan is over
  Retries retries;
  std::map<PathKey, Publishing> publishing;
  std::map<Hash128, unsigned> vain_rounds;  // of a conflict's bytes that every member was asked for
  std::map<Hash128, Fetch> fetches;
  std::vector<Relay> relays;
  std::set<Hash128> hungry;  // of them, those that may have more to ask for than the credit allowed
  std::multimap<PathKey, Intent> intents;  // of the runs before, until the path has been looked at
  std::vector<unsigned> free_slots;
  // While a path is observed that a run before was changing when it died, and that shows neither
  // what was there nor what was to be: the greatest time of what its writer may have seen.
  std::optional<Hlc> unsure;
  std::map<PathKey, Disturbed> disturbed;
  std::uint64_t applies_done = 0, disturbed_floor = 0;
  std::set<PathKey> look_after_applies;  // directories, when what is under way below them has ended
  std::map<PathKey, Awaited> awaited;
  std::vector<Accepted> accepted;      // of the message being read
  std::map<Hash128, PathKey> staging;  // whose staged content this is: one path at a time
  std::multimap<Hash128, PathKey> staging_waiters;
  std::map<JobId, PathKey> work_jobs;
  std::map<JobId, FetchJob> fetch_jobs;
  std::map<JobId, std::vector<Serving>> serving_jobs;  // one after the other in the same file
  std::map<JobId, PathKey> publish_jobs;
  std::map<FolderId, KnownFile> last_texts;  // written here, for the next one's delta to refer to
  std::map<JobId, PathKey> time_jobs;
  std::map<JobId, VersionJob> version_jobs;
  DueTimes touched;  // directories whose mtime an apply disturbed: when to set it back
  using Kept = std::pair<FolderId, Hash128>;
  std::set<Kept> kept;  // contents known to be in versions/ though no conflict says so
  std::multimap<std::uint64_t, Conflict> later_versions;  // by when to look again
  std::uint64_t next_timeouts_ms = 0;
  std::deque<Conflict> version_queue;  // conflicts whose bytes are to be fetched
  std::map<FolderId, Pass> passes;
  std::set<FolderId> backlog;  // folders with pending paths that are not being worked on
  std::map<FolderId, std::uint64_t>
      crowded_since;  // with paths among them that are not merely large
  std::uint64_t backlog_at_ms = 0;
  std::size_t bulk_works = 0, held_bytes = 0, applying_bytes = 0;
  JobId next_job = 1;
  std::uint64_t next_want = 1, next_fetch = 1;
  std::deque<CachedDelta> deltas;
  std::size_t deltas_bytes = 0;

  std::map<FolderId, std::shared_ptr<const IgnoreRules>> rules;
  std::set<FolderId> rules_unsettled;  // changed, and no scan by the new ones is over
  std::map<FolderId, Sweep> sweeps;

  std::map<FolderId, std::string> stopped;
  std::set<FolderId> paused;  // of these, the ones that an administrator has stopped
  std::set<FolderId> scanned;
  bool is_new_here(FolderId folder) const {
    return index.meta(scanned_name(folder)).value_or("").empty();
  }  // it has never been scanned to the end
  std::map<PathKey, ProblemView> problems;
  DueTimes unread;  // paths that could not be looked at: when to try again
  bool fit =
      false;  // for readers, as the others have been told: their `wait` for all waits for this node
  bool confirmed =
      false;  // all have said that it does, and what they had until then is here: readers may come
  bool logged_ready = false;
  static constexpr std::string_view kBeenReady = "been ready";  // in the index
  bool been_ready = false;                                      // at some time
  std::optional<std::uint64_t> cut_off_ms;  // when it was found last that this node has no majority
  Readiness readiness{.reason = "first scan under way"};  // as tick() has judged: what others are
                                                          // told and what balancers are told agree
  const VersionVector started_with;                       // this index's vector
  Lag lag;
  std::map<PathKey, bool>
      stuck;  // pending paths that cannot be brought to disk, as their problem says; true: no space
  std::map<FolderId, Shortage> shortages;
  Drain draining;
  std::map<NodeId, Settling> settlings;
  std::uint64_t settle_due_ms = 0;
  mutable std::vector<NodeId> members;  // of the cluster's own folder, while `members_known`
  mutable bool members_known = false;
  bool members_set = false;                           // by Replica::set_members()
  mutable std::optional<std::size_t> linked_known{};  // of these, as long as they are the same
  mutable std::string departed;  // why this node is no member any more, or empty
  std::map<Kept, Drop> drops;    // kept versions that nobody seems to need any more
  std::map<JobId, Kept> drop_jobs;
  std::map<std::uint64_t, Wait> waits;
  std::map<NodeId, std::uint64_t>
      leaving_until;  // members that were ready a moment ago, and may still get readers
  std::map<std::pair<NodeId, std::uint64_t>, LocalProbe> probes;  // of peers, not answered yet
  std::uint64_t next_wait = 1, durable = 0;
  std::uint64_t synced_ms = 0;  // what was on the disk at this time of the wall clock is durable
  Unsynced unsynced;            // the next such time, once that batch is
  void note_synced(std::uint64_t batch);
  static constexpr std::uint64_t kThisCommit =
      UINT64_MAX;  // stands for the number of the batch that the current step becomes

  Impl(Index& i, ReplicaOptions o);

  // replica.cpp
  void step(const Event& event, Now at, bool more);
  void tick(), tick_peers();
  std::uint64_t next_tick() const;
  const std::vector<NodeId>& member_ids() const;
  const std::string& why_departed() const;
  LogGuard::PeerVectors peer_vectors() const;
  void problem(const PathKey& key, std::string text);
  void problem(std::string text) {
    problem(PathKey{kClusterFolder, ""}, std::move(text));
  }  // of the node as a whole
  void no_problem(const PathKey& key);
  void log(bool warning, std::string text) { effects.push_back(LogLine{warning, std::move(text)}); }
  JobId start_job(FolderId folder, std::string strand, bool bulk, decltype(FileJob::work) work);
  bool owns(FolderId folder) const;

  // folders.cpp
  void abandon(const PathKey& key);
  void leave_folder(FolderId folder);

  // ready.cpp
  std::size_t linked_members();
  Readiness fitness();
  void tick_ready(), log_ready(), confirm();
  void offer(Peer&peer), on_echo(Peer&peer);
  Readiness not_synced() const;
  std::string not_found_yet() const, looking_for() const;
  std::string too_far_behind(const Readiness& r) const;
  void stuck_at(const PathKey& key, std::string why, bool full = false);
  void measure_lag(), look_at_stuck(), measure_missing();
  std::uint64_t oldest_ms(FolderId folder) const;
  bool is_behind_start() const;
  std::set<ActorId> unready_writers() const;
  std::uint64_t promised(FolderId folder) const;
  bool is_pending(const VersionVector& of, bool stuck_too) const;

  // drain.cpp
  void load_drain();
  void ask_to_settle();
  void ask_to_settle(Peer& peer);
  void on(Peer& peer, Settle& m);
  void on(Peer& peer, Settled& m);
  bool has_all_of(const Settling& settling) const;
  void tick_drain();
  std::uint64_t next_drain_ms() const;

  // gossip.cpp
  void link_up(const NodeId& node);
  void link_down(const NodeId& node);
  void received(const NodeId& node, const SharedBytes& bytes);
  void on(Peer& peer, Hello& m);
  void on(Peer& peer, Announce& m);
  void on(Peer& peer, Digest& m);
  void on(Peer& peer, AskVector& m);
  void on(Peer& peer, Need& m);
  void on(Peer& peer, Entries& m);
  void on(Peer& peer, ClockRefusal& m);
  void send(const NodeId& node, Lane lane, const Message& message);
  void flush_push();
  void announce(Peer& peer, bool everything);
  void tell_news(Peer& peer);
  void plan_digest(Peer& peer);
  void send_digest(Peer& peer);
  void choose_near();
  void schedule_announcements(const ActorId& of);
  void push_if_level(Peer& peer);
  void heard(Peer& peer, const ActorId& actor, std::uint64_t seq);
  void look_for_gaps(Peer& peer, bool at_once);
  void greet(const NodeId& node);
  void judge_clock();
  void tick_clock();
  bool is_understood() const;
  bool may_put_off(Peer& peer, std::uint64_t after) const;
  std::uint64_t gap_patience_ms(const Peer& peer, const ActorId& actor) const;
  void need(Peer& peer, const ActorId& actor);
  std::uint64_t taken_upto(const ActorId& actor) const;  // claims.cpp
  void take_claim(const Entries&m), settle_claims(), expire_claims(), save_claims(), load_claims();
  bool is_known_beyond(const ActorId& actor, std::uint64_t seq) const;
  bool clock_acceptable(Peer& peer, const Entries& m);

  // epoch.cpp
  void leave_future(), restamp();
  Hlc past_time(std::uint64_t wall_ms) const;

  // pace.cpp
  void count_pushed(Peer&peer, std::size_t bytes), count_answered(Peer&peer, std::size_t bytes);
  void count_heard(Peer& peer);

  // accept.cpp
  Dot next_dot();
  void stamp(Record& record);
  Hlc next_time(Hlc above);
  void accept(Record record, std::optional<Entries::Attachment> attachment, const NodeId& from);
  void accept(Conflict entry, const NodeId& from);
  void start_accepted();
  void keep_listed(const Record& record, SharedBytes bytes);
  // A version made here; `disk` is what the tree shows of it (nullopt: nothing). False if it lost
  // to a version unseen.
  bool accept_own(Record record, PathEntry entry, std::optional<OnDisk> disk,
                  std::optional<Entries::Attachment> attachment);
  void push_own(Record record, std::optional<Entries::Attachment> attachment);
  bool was_replaced_here(const Dot& dot) const {
    return std::find(replaced_here.begin(), replaced_here.end(), dot) != replaced_here.end();
  }
  void remember_replaced(const Record& by, const PathEntry& entry);
  void raise_conflict(const Record& loser, const Record& winner);
  void resolve(Conflict entry);
  void resolve_dominated(const Record& by);
  void repair_around(FolderId folder, const std::string& path, unsigned depth = 0);
  void make_directory(FolderId folder, const std::string& path, unsigned depth);
  bool has_synced_child(FolderId folder, const std::string& directory) const;
  bool undo_needless_repair(const Record& repair, const PathEntry& entry);

  // versions.cpp
  void ensure_version(const Conflict& entry);
  void look_for_kept(FolderId folder, const Hash128& content);
  void end_unfiled(const PathKey& place);
  void next_versions();
  void drop_version(FolderId folder, const Hash128& hash);
  void next_drops();
  void version_job_done(VersionJob job, const FileOutcome& outcome);

  // observe.cpp
  void observed(FolderId folder, const Observation& observation, std::uint64_t as_of);
  bool is_stale(const PathKey& key, const Observation& observation, std::uint64_t as_of) const;
  bool is_applying_below(const PathKey& key) const;
  void disturb(const PathKey& key);
  bool is_our_doing(const PathKey& key, const Observation& observation, PathEntry& entry);
  void take_observation(const PathKey& key, const Observation& observation, PathEntry& entry,
                        std::uint64_t as_of);
  void not_read(const PathKey& key, const PathEntry& entry, const std::string& why);
  void look_at_unread();
  void give_way(const PathKey& key, const Observation& o, PathEntry& entry);
  void observed_absent(FolderId folder, const std::string& path, PathEntry& entry, bool at_start,
                       std::uint64_t as_of = UINT64_MAX);
  bool clear_above(FolderId folder, const std::string& path, bool at_start, std::uint64_t as_of);
  bool is_gone_for_sure(const PathKey& directory, bool at_start, std::uint64_t as_of);
  void imply_parents(FolderId folder, const Observation& child);
  void observed_present(FolderId folder, const Observation& observation, PathEntry& entry,
                        bool at_start, std::uint64_t as_of);
  void vanish_below(FolderId folder, const std::string& directory, bool at_start);
  void delete_local(FolderId folder, const std::string& path, const PathEntry& entry,
                    bool at_start);
  void publish(FolderId folder, const Observation& observation, const PathEntry& entry,
               bool at_start, std::optional<Entries::Attachment> attachment);
  void start_delta(FolderId folder, const Observation& o,
                   const std::shared_ptr<const Signature>& base);
  void delta_made(JobId id, const Result<SharedBytes>& delta);
  unsigned no_copies = 0;  // new files in a row
  bool has_spread(FolderId folder, const std::string& path, const Hash128& content);
  void keep_signature(const Observation& observation, const PathEntry& before);

  // late.cpp
  void wrote_late(FolderId folder, const LateWrite& late);
  std::string place_of(FolderId folder, const LateWrite& late) const;
  bool is_first_report(const PathKey& key, const Content& content);

  // held.cpp
  FolderMode mode(FolderId folder) const;
  bool has_rules(FolderId folder) const;
  bool is_ignored(FolderId folder, const std::string& path, Kind kind) const;
  bool is_ignored(FolderId folder, const std::string& path, const PathEntry& entry) const;
  bool is_ignored(const PathKey& key, const Observation& observation, const PathEntry& entry) const;
  Held due_hold(FolderId folder, const std::string& path, const PathEntry& entry) const;
  bool adopt_time(PathEntry& entry) const;
  bool hold_back(const PathKey& key, const PathEntry& entry);
  bool has_only_held(const PathKey& directory) const;
  void hold_for_good(const PathKey& directory);
  bool is_still_kept(const PathKey& key, const PathEntry& entry) const;
  bool is_below_unpublished(FolderId folder, const std::string& path) const;
  void wake_below(FolderId folder, const std::string& directory);
  void take_ignored(const PathKey& key, const Observation& o, PathEntry& entry);
  void wake_directory(FolderId folder, const std::string& path);
  bool is_withheld(const PathKey& key, const std::optional<PathEntry>& entry) const;
  bool never_shows(FolderId folder, const std::string& path, const Dot& dot) const;
  void release(const PathKey& key, const Observation& observation, PathEntry& entry);
  void on_rules(FolderId folder, std::shared_ptr<const IgnoreRules> changed);
  void settle_held(FolderId folder);
  void sweep();
  void keep_unpublished(FolderId folder, const Observation& observation, PathEntry entry);
  bool heal_unpublished(PathEntry& entry) const;
  void publish_held(FolderId folder, const std::string& path, const PathEntry& entry);
  void revert(const PathKey& key);
  void keep_stray(const PathKey& key, const Hash128& hash);

  // power.cpp
  bool recovering = false;  // from a loss of power: the first scan is not over, or not all members
                            // have told what they know
  bool heard_members = false, recovery_waits = false;  // for the first scan of some folder
  std::map<FolderId, std::string>
      distrusted_at;  // where the pass over what is distrusted stands, once they have
  std::map<PathKey, OnDisk>
      suspects_seen;  // what there was at distrusted paths, and of which version its mark said so
  std::uint64_t started_wall_ms = 0;  // of the machine, where that is known
  std::set<Dot>
      ousted;  // live versions that an apply had put aside for one that nobody may know any more
  std::set<FolderId> surveyed;  // scanned since: what was not distrusted then is known
  void load_recovery();
  void tick_recovery();
  bool has_heard_members();
  void note_synced(const PathKey& key, PathEntry& entry);
  bool is_suspect(const PathKey& key, const Observation& observation, PathEntry& entry);
  bool judge_leftover(const PathKey& key, const Observation& observation, PathEntry& entry);
  bool is_removal(const PathKey& key, PathEntry& entry);
  bool may_be_taken(const PathKey& key, const PathEntry& entry) const;
  bool judge_by_mark(const PathKey& key, const Observation& observation, PathEntry& entry);
  bool is_damaged(const PathKey& key, const Observation& observation, const PathEntry& entry) const;
  bool is_former(const PathKey& key, const Observation& observation, PathEntry& entry) const;
  void settle_leftover(const PathKey& key, const PathEntry& entry);
  void leave_to_live(const PathKey& key, const Observation& observation, PathEntry& entry);
  void publish_leftover(const PathKey& key, const Observation& observation, PathEntry entry,
                        bool at_its_time);

  // work.cpp
  void start_work(FolderId folder, const std::string& path, const NodeId& from = {},
                  std::optional<SharedBytes> bytes = std::nullopt,
                  std::optional<SharedBytes> delta = std::nullopt);
  bool await_look(const PathKey& key, Awaited what);
  bool keep_awaited(const PathKey& key, Awaited what);
  void looked_at(const PathKey& key);
  void drop_awaited(const PathKey& key);
  void end_awaiting(FolderId folder);
  void hold_for_next(Work& work, std::optional<SharedBytes> bytes, std::optional<SharedBytes> delta,
                     const Dot& dot, const NodeId& from);
  bool spare(const PathKey& key, const Record& live, const DiskState& disk);
  void begin_work(const PathKey& key, const PathEntry& entry, const NodeId& from,
                  std::optional<SharedBytes> bytes, std::optional<SharedBytes> delta);
  void apply_work(const PathKey& key, Work& work);
  void take_made_parents(const Record& target, const ApplyResult& result);
  void made_parent(FolderId folder, const std::string& path);
  void made_parents_of(const PathKey& key);
  void drop_made_parent(FolderId folder, const std::string& path);
  void load_intents();
  void look_for_intents();
  void free_slot(unsigned slot);
  void forget_intents(const PathKey& key);
  bool remember_intent(Work& work);
  void forget_intent(Work& work);
  bool take_intent(const PathKey& key, const Observation& observation, PathEntry& entry);
  bool above_an_intent(const PathKey& key) const;
  void applied_work(const PathKey& key, const ApplyResult& result);
  void in_the_way(const PathKey& key, std::string what);

  // move.cpp
  void left_behind(FolderId folder, const Observation& moved, std::uint64_t as_of);
  bool is_leaving(const PathKey& from, const Content& content);
  bool take_along(const PathKey& key, Work& work);
  void stays(const PathKey& from, const std::optional<Fingerprint>& given_back);
  void applied(const PathKey& key, const ApplyResult& result);

  // rename.cpp
  Rename* renaming(const PathKey& key);
  void hear_rename(const PathKey& to, const std::string& from);
  void heard_in_rename(const Record& record);
  bool await_rename(const PathKey& key, const Record& live);
  void ended_in_rename(const PathKey& key);
  bool is_renaming_below(const PathKey& directory) const;
  bool has_moved(const PathKey& from, const PathEntry& old, const PathKey& to,
                 const PathEntry& there) const;
  bool check_rename(Rename& r);
  bool has_works_within(const PathKey& directory) const;
  bool begin_rename(Rename& r);
  void renamed(Rename& r, const ApplyResult& result);
  void file_moved(const Rename& r, const std::string& path, OnDisk shown);
  void end_rename(Rename& r, bool moved);
  void start_held(const Rename& r);
  void next_renames();
  std::uint64_t next_rename_ms() const;
  void go_on_renaming();
  void save_rename(Rename& r);
  void load_renames();
  void forget_slot(const Rename& r);
  void forget_past_renames(FolderId folder);
  void forget_renames(FolderId folder);
  bool came_with_rename(const PathKey& key, const Observation& observation, PathEntry& entry);

  void next_step(const PathKey& key, Work& work);
  bool take_staging(const PathKey& key, const Hash128& hash);
  void patch(const PathKey& key, Work& work);
  void stage_job(const PathKey& key, decltype(FileJob::work) job);
  void content_staged(const PathKey& key, const Result<Staged>& result);
  void content_failed(const PathKey& key, std::uint64_t again_ms);
  void end_work(const PathKey& key);
  void job_done(JobId id, FileOutcome& outcome);
  void hasten(FolderId folder, std::string_view directory);
  void retry_later(const PathKey& key, std::uint64_t min_ms = tuning::retry_min_ms);
  void local_version_displaced(const PathKey& key, const DiskState& displaced,
                               const std::optional<OnDisk>& before);
  void put_off(FolderId folder, bool merely_large = false);
  void next_backlog();
  bool lacks_room(const PathKey& key, const Content& content);  // room.cpp
  void no_room(const PathKey&key, std::uint64_t bytes),
      await_room(const PathKey&key, Shortage&shortage, std::uint64_t bytes);
  void ask_for_room(), room_told(JobId id, const Result<std::uint64_t>&free);
  void touch_parent(FolderId folder, const std::string& path);
  void touch(const PathKey& directory);
  void restore_times();
  void time_restored(const PathKey& key, const Result<Fingerprint>& print);

  // fetch.cpp
  void start_fetch(Fetch fetch, const NodeId& first);
  void choose_peer(Fetch& fetch);
  void ask(Fetch& fetch);
  void flush_wants();
  void on(Peer& peer, Want& m);
  void on(Peer& peer, Piece& m);
  void on(Peer& peer, Unavailable& m);
  void fetch_failed_at(Hash128 hash);
  NodeId node_of(const ActorId& actor) const;
  void take_piece(Fetch& f, const WantRef& ref, Piece& m);
  void write_arrived(Fetch& f);
  void ask_more(Peer& peer);
  void abandon_fetch(const PathKey& key, const Content& wanted);
  void drop_staged(FolderId folder, const Hash128&hash),
      drop_replaced(const PathEntry&before, const Content&now);
  void forget_wants(Fetch& f);
  void start_fetch_job(const Fetch& f, decltype(FileJob::work) work);
  void end_fetch(Hash128 hash, bool ok);
  void fetch_job_done(const FetchJob& job, FileOutcome& outcome);
  void serve(Peer& peer, const Want::Item& item, bool last_time);
  bool read_on(Peer& peer, const Want::Item& item);
  void served(const std::vector<Serving>& servings, const Result<SharedBytes>& bytes);
  void served(const Serving& serving, const Result<SharedBytes>& bytes);
  NodeId before_in_line(const Fetch& fetch, const NodeId& first) const;
  bool relay(Peer& peer, const Want::Item& item, bool read_failed);
  void go_on_relaying(const Hash128& content, bool over);
  void end_relays();
  void forget_peer(const NodeId& node);
  void fetch_timeouts();
  void cache_delta(const Hash128& base, const Hash128& hash, SharedBytes bytes);

  // vain.cpp
  void content_in_vain(const Fetch& f);
  void version_in_vain(const Conflict& entry, const std::set<NodeId>& refused);
  bool answers_for(const NodeId& writer) const;
  bool all_members_in(const std::set<NodeId>& nodes) const;

  // wait.cpp
  std::map<PathKey, Doubt> doubts;
  bool is_durable(const PathKey& key, std::uint64_t batch);
  void on(Peer& peer, Probe& m);
  void on(Peer& peer, ProbeAnswer& m);
  bool shows(FolderId folder, const std::string& path, const Dot& dot, Hlc hlc) const;
  void path_changed(FolderId folder, const std::string& path);
  void answer_probes();
  bool cannot_promise(FolderId folder) const;
  void ask_waits(const NodeId&node), not_ready_any_more(const NodeId&node);
  bool begin_wait(std::uint64_t id, Wait& wait);
  void ask_wait(const NodeId& node, std::uint64_t id, Wait& wait);
  void ask_members(std::uint64_t id, Wait& wait);
  void check_wait(std::uint64_t id, Wait& wait);
  void check_waits();

  // find.cpp
  Finds finds;
  void begin_find(std::uint64_t id, Find& find);
  void judge_find(std::uint64_t id, Find& find, bool just_changed = false);
  void end_find(std::uint64_t id, Find& find, FindView::State state);
  void find_changed(const PathKey& key);
  void bring(Find& find);
  bool sought(const PathKey& key) const { return finds.first_row.contains(key); }
  bool missed_lately(const PathKey& key);
  void remember_miss(const PathKey& key);
  void tick_finds();
  std::uint64_t next_find_ms() const;

  // lookup.cpp
  void ask_members(std::uint64_t id, Find& find);
  void ask_finds(const NodeId& node);
  void silence_finds(const NodeId& node);
  void on(Peer& peer, Lookup& m);
  void on(Peer& peer, LookupAnswer& m);
  void want_look(const PathKey& key, const DiskQuestion& question);
  void looked(FolderId folder, const Observation& observation);
  LookupAnswer judge_disk(const PathKey& key, const Observation& observation) const;
  void answer_question(const DiskQuestion& question, const LookupAnswer& answer);
  void flush_replies();
};

}  // namespace syncline
