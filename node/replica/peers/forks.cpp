// A *fork* arises when a virtual machine is reverted together with its memory: the node forgets its
// latest log entries, and uses their IDs (dots) again. forks.h describes how this is detected and
// repaired.
#include "node/replica/peers/forks.h"

#include "node/replica/api/rollback_keys.h"
#include "node/replica/peers/disposer.h"
#include "protocol/attributes.h"
#include "protocol/rule.h"
#include "protocol/text/plural.h"

namespace syncline::core {

constexpr std::string_view kLastActorKey = "last actor";
constexpr std::uint64_t kComparedEntries = 64;  // how many of a log's last entries are compared
constexpr std::uint64_t kForkCheckMs = 500;
// The delay before a difference is checked again. A peer may have dropped an entry just because a
// newer version has overwritten it, and that version will have arrived here by then.
constexpr std::uint64_t kForkRecheckMs = 2'000;

static ActorId load_actor(const Env& env, std::string_view key) {
  const Bytes saved = env.load(key);
  return saved.size() == ActorId::size ? ActorId::from(saved) : ActorId{};
}

// Returns the saved actors of earlier runs, followed by the actor of this run.
static std::vector<ActorId> load_runs(const Env& env) {
  const Bytes saved = env.load(kLastActorKey);
  std::vector<ActorId> runs;
  for (Reader in(saved); in.left() >= ActorId::size;) runs.push_back(in.id<ActorId>());
  std::erase(runs, env.options.actor);
  runs.push_back(env.options.actor);
  while (runs.size() > kMaxComparedRuns) runs.erase(runs.begin());
  return runs;
}

// True if two log entries with the same dot describe the same change.
static bool is_same_item(const LogItem& a, const LogItem& b) {
  if (a.index() != b.index()) return false;
  const auto* conflict = std::get_if<Conflict>(&a);
  if (conflict && conflict->resolved != std::get<Conflict>(b).resolved) return false;
  const Record& x = conflict ? conflict->loser : std::get<Record>(a);
  const Record& y = conflict ? std::get<Conflict>(b).loser : std::get<Record>(b);
  return x.dot == y.dot && x.folder == y.folder && x.path == y.path && x.hlc == y.hlc &&
         x.content == y.content;
}

Forks::Forks(Env& env, Ledger& ledger, const Peers& peers, Requests& requests,
             const RollCalls& roll_calls)
    : env_(env),
      ledger_(ledger),
      peers_(peers),
      requests_(requests),
      roll_calls_(roll_calls),
      runs_(load_runs(env)),
      forked_(load_actor(env, kForkedActorKey)) {}

void Forks::remember_actor() {
  if (remembered_ != Remembered::earlier_runs) return;
  remembered_ = Remembered::all_runs;
  Bytes saved;
  for (const ActorId& actor : runs_) {
    // Keep the earlier runs, too, because a reverted machine may restart twice before it meets a
    // peer.
    if (actor == env_.options.actor || RULE(uncompared_run_is_remembered, true))
      saved += actor.view();
  }
  env_.save(kLastActorKey, saved);
}

void Forks::forget_compared_runs() {
  if (remembered_ != Remembered::all_runs || !peers_.all_members_linked()) return;
  remembered_ = Remembered::this_run;
  if (runs_.size() > 1) env_.save(kLastActorKey, env_.options.actor.view());
}

void Forks::on_greeted(const Peer& peer) {
  for (const ActorId& actor : runs_) {
    ledger_.unverified_dots.on_claimed({actor, peer.vector.get(actor)});
    // If a reverted machine restarts before it meets a peer, the fork is in the log of an earlier
    // run. A log that is already known to be forked is read from its beginning instead, see below.
    if (actor == env_.options.actor || RULE(last_run_is_compared, actor != forked_))
      read(peer, actor);
  }
  if (!forked_.is_zero() && !repaired_.contains(peer.node)) readings_[{peer.node, forked_}] = {};
}

void Forks::on_link_down(const NodeId& node) {
  std::erase_if(readings_, [&](const auto& reading) { return reading.first.first == node; });
}

void Forks::read(const Peer& peer, const ActorId& actor) {
  std::uint64_t held = peer.vector.get(actor);
  if (actor != env_.options.actor) held = std::min(held, env_.index.vector().get(actor));
  if (held == 0) return;
  const Key key{peer.node, actor};
  const auto [reading, is_new] =
      readings_.try_emplace(key, Reading{held - std::min(held, kComparedEntries), held});
  if (is_new) ask(key, reading->second);
}

void Forks::ask(const Key& key, Reading& reading) {
  reading.need = requests_.track(key.first, kRequestTimeoutMs);
  env_.send(key.first, Lane::control, Need{{{key.second, reading.after}}});
}

void Forks::note_acknowledgements() {
  VersionVector positions;
  for (const ActorId& actor : runs_) {
    const std::uint64_t held = env_.index.vector().get(actor);
    positions.raise(actor, ledger_.unverified_dots.acknowledged().get(actor));
    for (const auto& [node, peer] : peers_)
      positions.raise(actor, std::min(held, peer.vector.get(actor)));
  }
  ledger_.unverified_dots.set_acknowledged(std::move(positions));
}

// True if this node has heard of every ordinary reason for which the peer may have dropped one of
// our entries: a later version of the path, or the end of a session whose tombstone is gone.
bool Forks::may_compare(const NodeId& peer, bool caught_up) const {
  if (RULE(roll_call_precedes_repair, caught_up && roll_calls_.is_running(peer))) return false;
  return caught_up;
}

void Forks::tick(bool caught_up) {
  // If some of our dots may have been used twice, the peers' acknowledgements count only after the
  // logs have been compared, and all versions that may have overwritten those dots have arrived.
  if (ledger_.unverified_dots.empty() || (caught_up && idle())) note_acknowledgements();
  if (caught_up && idle()) forget_compared_runs();
  if (env_.now.mono_ms < checked_ms_ + kForkCheckMs) return;
  checked_ms_ = env_.now.mono_ms;
  for (auto& [key, reading] : readings_) {
    if (!reading.need.is_open() && env_.now.mono_ms >= reading.due_ms &&
        (may_compare(key.first, caught_up) || (key.second != forked_ && reading.suspects.empty())))
      ask(key, reading);
  }
  // A peer that has more of our log than we have written indicates a fork. This can happen long
  // after it has connected, if it receives the entries that we have forgotten from a third node.
  for (const auto& [node, peer] : peers_) {
    if (peer.vector.get(env_.options.actor) > ledger_.log.last_seq())
      read(peer, env_.options.actor);
  }
}

bool Forks::idle() const { return readings_.empty(); }

void Forks::on_entries(const Peer& peer, const Entries& entries, bool caught_up) {
  const auto found = readings_.find({peer.node, entries.actor});
  if (found == readings_.end()) return;
  // A peer that has more of this run's log than this node has written proves a fork. If a
  // difference is waiting for its second check, act on that proof now. The second check waits until
  // this node has caught up, which would never happen, because a node does not merge entries of its
  // own actor.
  if (RULE(own_future_ends_recheck,
           !found->second.suspects.empty() && entries.actor == env_.options.actor &&
               entries.upto > std::max(entries.after, ledger_.log.last_seq()))) {
    readings_.erase(found);
    return on_fork(peer, entries.actor);
  }
  if (entries.after != found->second.after) return;
  found->second.need = {};
  if (entries.actor != forked_) return on_end_of_log(peer, entries, caught_up);
  if (!may_compare(peer.node, caught_up) || forked_ == env_.options.actor) return;
  if (entries.upto == entries.after) return on_repaired(peer.node);
  // This is a page of the peer's copy of the forked log. Publish again what only one side has.
  if (RULE(fork_is_mended, true)) repair(entries);
  found->second.after = entries.upto;
  ask(found->first, found->second);
}

static std::uint64_t seq_in_log(const LogItem& item) {
  return std::visit([](const auto& entry) { return entry.dot.seq; }, item);
}

std::vector<LogItem> Forks::differences(const Entries& theirs) const {
  std::vector<LogItem> items = only_ours(theirs);
  std::ranges::move(only_theirs(theirs), std::back_inserter(items));
  return items;
}

// Compares the peer's copy of the last entries of one of our logs with our own copy.
void Forks::on_end_of_log(const Peer& peer, const Entries& entries, bool caught_up) {
  const Key key{peer.node, entries.actor};
  Reading reading = std::move(readings_.extract(key).mapped());
  if (entries.upto == entries.after) return;
  // The peer has an entry that this node wrote before it was reverted, and has forgotten.
  if (RULE(own_future_is_met, proves_fork(entries))) {
    // Record the conflicts now, and not during the repair, because the peer drops a forgotten entry
    // as soon as it receives our next version of that path.
    if (RULE(fork_lists_losers_at_once, true)) list_losers(entries);
    return on_fork(peer, entries.actor);
  }
  for (const Entries::Item& item : entries.items) {
    // An entry that is in our history of past versions was replaced in the ordinary way, for
    // example just before the node was killed, so it is no conflict.
    const bool is_unverified = ledger_.unverified_dots.contains({entries.actor, seq_of(item)}) &&
                               !RULE(kept_version_counts_as_verified, is_in_history(item.entry));
    // Any other entry whose dot may have been used twice could be a forgotten upload that this node
    // has overwritten without seeing it. A needless conflict is better than losing that upload.
    if (RULE(unverified_entry_is_listed, is_unverified)) list_if_loser(item.entry);
  }
  if (reading.suspects.empty()) {
    for (const LogItem& item : differences(entries)) reading.suspects.insert(seq_in_log(item));
  } else if (may_compare(peer.node, caught_up)) {
    repair_unproven(peer, entries, reading);
  }
  if (!reading.suspects.empty()) {
    reading.due_ms = env_.now.mono_ms + kForkRecheckMs;
    readings_[key] = std::move(reading);
  } else if (RULE(end_of_log_is_read, entries.upto < reading.upto)) {
    // An answer ends with the last entry that the peer still has. If the peer has dropped the
    // entries after that one, it takes another request to compare the rest of the range.
    ask(key, readings_[key] = {entries.upto, reading.upto});
  }
}

// A healthy peer drops an entry once a later version has overwritten it, so a missing entry is a
// sign of a fork only if this node has all of the peer's versions. Returns whether it has. The
// peer's last announcement may be outdated, so the first call only asks for its version vector.
bool Forks::has_heard_all(const Peer& peer, Reading& reading) {
  if (RULE(peer_is_asked_before_repair, !std::exchange(reading.has_asked_vector, true))) {
    env_.send(peer.node, Lane::control, AskVector{});
    return false;
  }
  // `caught_up` does not prove this, because it leaves out the logs that this node refuses for
  // their wrong clock.
  const bool is_behind = RULE(refused_log_delays_repair, !env_.index.vector().covers(peer.vector));
  return !is_behind;
}

// Publishes again the entries that still differ at their second check. If the forgotten entries
// have all been overwritten, nothing proves the fork. But both version vectors cover these dots, so
// the side that lacks such an entry would never ask for it. `reading.suspects` is kept if the check
// has to be repeated.
void Forks::repair_unproven(const Peer& peer, const Entries& theirs, Reading& reading) {
  std::vector<LogItem> items;
  for (LogItem& item : differences(theirs)) {
    if (RULE(unproven_fork_is_mended, reading.suspects.contains(seq_in_log(item))))
      items.push_back(std::move(item));
  }
  if (!items.empty() && !has_heard_all(peer, reading)) return;
  reading.suspects.clear();
  if (items.empty()) return;
  for (const LogItem& item : items) write_again(item);
  env_.info(peer.name + " and this server disagree about " + counted(items.size(), "change") +
            " of this server, as after a revert to a snapshot; publishing them again");
}

// True if this node has neither the version nor a later one of its path, and has never had one.
bool Forks::is_unknown(const Record& record) const {
  // The path may have been deleted, and its tombstone garbage-collected.
  if (ledger_.gc_watermark.covers(record.dot)) return false;
  const PathEntry entry = ledger_.get(record.folder, record.path);
  if (!exists(entry) && may_have_ended(record)) return false;
  return !entry.live || newer(record, *entry.live);
}

// True if the record may be that of a session whose tombstone this node has erased. A healthy node
// does not know such a record either, so it must not count as forgotten.
bool Forks::may_have_ended(const Record& record) const {
  return RULE(ended_session_is_no_evidence, may_be_disposed(env_, record));
}

// Reverting a machine also reverts its history. So a version that is in the history was replaced in
// the ordinary way, and not forgotten.
bool Forks::is_in_history(const LogItem& item) const {
  const Record* record = std::get_if<Record>(&item);
  return record && ledger_.conflicts.is_in_history(*record);
}

// True if the entries show that this node has forgotten a part of its log. Only signed records and
// signed log positions count, so that a hostile peer cannot make this node restart again and again.
bool Forks::proves_fork(const Entries& entries) const {
  const std::uint64_t held = env_.index.vector().get(entries.actor);
  if (entries.actor == env_.options.actor && entries.upto > held) return true;
  return std::ranges::any_of(entries.items, [&](const Entries::Item& item) {
    const Record* record = std::get_if<Record>(&item.entry);
    if (!record || record->dot.seq > held) return false;
    const auto ours = env_.index.log(entries.actor, record->dot.seq - 1, 1, kBatchBytes);
    // If our entry with this dot has been overwritten, it has left the log. It still proves the
    // fork if this node remembers it, and it differs from the peer's.
    if (ours.empty() || ours.front().seq != record->dot.seq)
      return (is_unknown(*record) && !may_have_ended(*record)) ||
             RULE(overwritten_twin_proves_fork, ledger_.conflicts.knows_a_twin_of(*record));
    return !is_same_item(ours.front().item, item.entry);
  });
}

void Forks::on_fork(const Peer& peer, const ActorId& actor) {
  env_.warn(peer.name +
            " has changes of this server that it has forgotten: the machine was reverted to a "
            "snapshot; catching up");
  forked_ = actor;
  repaired_.clear();
  env_.save(kForkedActorKey, actor.view());
  if (actor == env_.options.actor) return env_.emit(StartAnew{});
  for (const auto& [node, other] : peers_) {
    if (other.greeted) readings_[{node, actor}] = {};
  }
}

// Returns the peer's entries that are new to this node, although its version vector covers their
// dots.
std::vector<LogItem> Forks::only_theirs(const Entries& theirs) const {
  const auto is_news = [this](const LogItem& item) {
    const Conflict* conflict = std::get_if<Conflict>(&item);
    if (!conflict) return is_unknown(std::get<Record>(item));
    const Record& loser = conflict->loser;
    const auto known = env_.index.conflict(loser.folder, loser.path, loser.dot);
    // Conflicts are identified by their loser's dot. After a fork, two different losers can have
    // the same dot, so the peer's conflict is new if the contents differ.
    if (RULE(twin_conflict_is_news, known && !same_data(known->loser.content, loser.content)))
      return true;
    return known ? conflict->resolved && !known->resolved
                 : !ledger_.gc_watermark.covers(conflict->dot);
  };
  std::vector<LogItem> items;
  for (const Entries::Item& item : theirs.items) {
    if (seq_of(item) <= env_.index.vector().get(theirs.actor) && is_news(item.entry))
      items.push_back(item.entry);
  }
  return items;
}

// Returns our entries within the message's range that are missing or different in the message.
std::vector<LogItem> Forks::only_ours(const Entries& theirs) const {
  std::map<std::uint64_t, const LogItem*> by_seq;
  for (const Entries::Item& item : theirs.items) by_seq[seq_of(item)] = &item.entry;
  std::vector<LogItem> items;
  for (LogEntry& ours :
       env_.index.log(theirs.actor, theirs.after, theirs.upto - theirs.after, SIZE_MAX)) {
    const auto same = by_seq.find(ours.seq);
    // Below the GC watermark (the log positions up to which tombstones may be garbage-collected),
    // an entry may be missing just because the peer has erased an old tombstone.
    if (ours.seq > theirs.upto || ledger_.gc_watermark.covers({theirs.actor, ours.seq})) continue;
    // The same holds for the tombstone of a session. If the peer still has that file, its roll call
    // deletes it.
    const Record* record = std::get_if<Record>(&ours.item);
    if (RULE(erased_tombstone_is_no_evidence,
             record && record->content.kind == Kind::deleted && may_be_disposed(env_, *record)))
      continue;
    if (same == by_seq.end() || !is_same_item(ours.item, *same->second))
      items.push_back(std::move(ours.item));
  }
  return items;
}

void Forks::write_again(const LogItem& item) {
  const Record* record = std::get_if<Record>(&item);
  if (!record) return ledger_.conflicts.write_again(std::get<Conflict>(item));
  // Skip the certificates under "actors", which tie an actor to its node, because only the actor
  // that they describe may write them.
  if (record->folder != kClusterFolder || !is_at_or_below(record->path, "actors"))
    ledger_.write_again(*record);
}

// Opens a conflict if the peer's entry loses against a version that this node wrote without having
// seen it. Our version's context (the dots that its writer had seen) cannot decide that, because
// after a fork the dot in it may stand for another entry. So the contents are compared instead.
void Forks::list_if_loser(const LogItem& theirs) {
  const Record* record = std::get_if<Record>(&theirs);
  const auto live = record ? ledger_.get(record->folder, record->path).live : std::nullopt;
  if (live && ledger_.members.is_own(live->dot) && newer(*live, *record) &&
      live->base != record->content.hash && !record->revision &&
      !same_data(live->content, record->content) &&
      worth_a_conflict(live->content, record->content))
    ledger_.conflicts.open(*record, *live);
}

void Forks::list_losers(const Entries& theirs) {
  for (const Entries::Item& item : theirs.items) list_if_loser(item.entry);
}

// Publishes again the entries that only one side has. The peer's entries go first, because they may
// replace some of ours, which then need not be published.
void Forks::repair(const Entries& theirs) {
  for (const LogItem& item : only_theirs(theirs)) write_again(item);
  list_losers(theirs);
  for (const LogItem& item : only_ours(theirs)) write_again(item);
}

void Forks::on_repaired(const NodeId& node) {
  readings_.erase({node, forked_});
  std::erase_if(repaired_, [&](const NodeId& id) {
    return !std::ranges::binary_search(ledger_.members.ids(), id);
  });
  repaired_.insert(node);
  if (!ledger_.members.all_others_in(repaired_)) return;
  forked_ = {};
  env_.discard(kForkedActorKey);
}

}  // namespace syncline::core
