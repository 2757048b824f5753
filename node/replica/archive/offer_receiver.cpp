#include "node/replica/archive/offer_receiver.h"

namespace syncline::core {

// An offer can arrive before the log entries that it refers to. It is then checked again at this
// interval, and fails before its sender would time out and repeat it.
constexpr std::uint64_t kOfferRecheckMs = 100, kOfferTimeoutMs = kRequestTimeoutMs / 2;
constexpr const char* kNoSpaceForVersions =
    "not enough disk space for the old versions of other servers; free some disk space";

OfferReceiver::OfferReceiver(FolderScope& folder, Contents& contents, const ArchiveClock& dates,
                             const Purges& purges, Retention& retention)
    : folder_(folder),
      store_(contents.history),
      dates_(dates),
      purges_(purges),
      retention_(retention),
      fetcher_(folder, contents, std::bind_front(&OfferReceiver::on_fetched, this)) {}

void OfferReceiver::on_offer(const NodeId& peer, HistoryOffer offer) {
  Open& open = open_[peer];
  // Drop the offer while a disk job for this peer's previous one is running. The peer will repeat
  // it.
  if (open.is_checking) return;
  open = {.offer = std::move(offer), .deadline_ms = folder_.now_ms() + kOfferTimeoutMs};
  if (!folder_.stopped()) check_files(peer, open);
}

// Checks that the offered contents which the history already lists are really on the disk. They may
// be missing after a crash.
void OfferReceiver::check_files(const NodeId& peer, Open& open) {
  FindKeptJob job;
  for (const HistoryOffer::Item& item : open.offer.items) {
    const Content& content = item.version.record.content;
    if (!item.version.has_bytes || !store_.table.keeps(content.hash)) continue;
    job.sizes[content.hash] = content.size;
    open.missing.insert(content.hash);
  }
  if (job.sizes.empty()) return;
  open.is_checking = true;
  const auto done = [this, peer, id = open.offer.id](const std::vector<Hash128>& found) {
    const auto same = open_.find(peer);
    if (same == open_.end() || same->second.offer.id != id) return;
    same->second.is_checking = false;
    for (const Hash128& content : found) same->second.missing.erase(content);
  };
  folder_.jobs.start<std::vector<Hash128>>("", Priority::bulk, std::move(job), done);
}

void OfferReceiver::on_link_down(const NodeId& peer) {
  open_.erase(peer);
  set_lacks_space(peer, false);
}

void OfferReceiver::tick(bool is_leaving) {
  for (auto next = open_.begin(); next != open_.end();) {
    auto& [peer, open] = *next++;
    if (is_leaving || store_.policy.days == 0) {
      answer(peer, open, OfferAnswer::What::declined);
    } else if (folder_.stopped()) {
      answer(peer, open, OfferAnswer::What::failed);
    } else if (!open.is_checking && folder_.now_ms() >= open.due_ms) {
      take_items(peer, open);
    }
  }
}

std::uint64_t OfferReceiver::next_tick_ms() const {
  std::uint64_t due_ms = kNever;
  for (const auto& [peer, open] : open_) {
    if (!open.is_checking) due_ms = std::min(due_ms, open.due_ms);
  }
  return due_ms;
}

void OfferReceiver::take_items(const NodeId& peer, Open& open) {
  const bool may_wait = folder_.now_ms() < open.deadline_ms;
  bool has_turn = true;
  open.due_ms = kNever;
  std::erase_if(open.offer.items, [&](const HistoryOffer::Item& item) {
    const Step step = has_turn ? take(peer, open, item) : Step::no_turn;
    has_turn = step != Step::no_turn;
    if (step == Step::done || step == Step::no_turn) return step == Step::done;
    if (step == Step::too_early && may_wait) {
      open.due_ms = folder_.now_ms() + kOfferRecheckMs;
      return false;
    }
    if (step == Step::no_space) set_lacks_space(peer, true);
    open.has_failed = true;
    return true;
  });
  if (!open.offer.items.empty() || !open.awaited.empty()) return;
  if (open.has_failed) return answer(peer, open, OfferAnswer::What::failed);
  if (open.offer.since_ms > 0) {
    retention_.reach_back_to(open.offer.since_ms);
    set_lacks_space(peer, false);
  }
  answer(peer, open, OfferAnswer::What::taken);
}

// Tries to accept one version. It first waits until the version has arrived through the logs and
// has been replaced here too, because this node then records the version from its own observation.
OfferReceiver::Step OfferReceiver::take(const NodeId& peer, Open& open,
                                        const HistoryOffer::Item& item) {
  const Record& version = item.version.record;
  if (version.folder != folder_.id) return Step::done;
  if (!folder_.scanned || !folder_.index.vector().covers(version.dot)) return Step::too_early;
  if (const auto& live = folder_.peek(version.path).live; live && live->dot == version.dot)
    return Step::too_early;
  const auto row = record(item);
  if (!row || !item.version.has_bytes || !needs_bytes(version.content)) return Step::done;
  return find_bytes(peer, open, *row);
}

// Returns the version's entry in the history, or nullopt if this node does not want the version.
std::optional<HistoryRow> OfferReceiver::record(const HistoryOffer::Item& item) {
  const Record& version = item.version.record;
  const auto known = store_.table.get(history_position(version));
  HistoryRow row = known.value_or(HistoryRow{item.version, 0, true, item.is_overruled});
  if (known && known->record.content != version.content) return std::nullopt;
  if (!known) dates_.clamp_lifetime(row);
  row.is_protected = true;
  row.has_bytes = known && known->has_bytes;
  row.is_at_hand = false;
  // Take over the sender's start of the retention period. Otherwise a version that is passed from
  // node to node would never expire.
  if (!row.has_bytes)
    row.stored_ms = std::max(row.stored_ms, std::min(item.stored_ms, store_.clock.timestamp_ms()));
  if (purges_.covers(row) || retention_.is_released(row) || retention_.has_expired(row) ||
      retention_.is_cached(row))
    return std::nullopt;
  if (known == row) return row;
  if (known) {
    store_.table.replace(*known, row);
  } else if (folder_.ledger.guard.is_authentic(version)) {
    store_.table.insert(row);
  } else {
    return std::nullopt;
  }
  store_.on_changed(row);
  return row;
}

OfferReceiver::Step OfferReceiver::find_bytes(const NodeId& peer, Open& open,
                                              const HistoryRow& row) {
  const Content& content = row.record.content;
  const bool is_kept = store_.table.keeps(content.hash) && !open.missing.contains(content.hash);
  if (is_kept || !folder_.path_with(content.hash).empty()) {
    store_.share(row);
    return Step::done;
  }
  if (!fetcher_.is_fetching(content.hash)) {
    if (!fetcher_.has_turn(peer)) return Step::no_turn;
    if (!store_.space.is_measured() || !fetcher_.may_start(content.hash)) return Step::too_early;
    if (!store_.space.take_above_min_free(Footprint::of_file(content.size))) return Step::no_space;
  }
  fetcher_.fetch(peer, row.record);
  open.awaited.insert(content.hash);
  return Step::done;
}

// A failed fetch makes an offer fail only if repeating the offer could help. It cannot if no peer
// has the contents, or if the offering peer's own copy is damaged.
void OfferReceiver::on_fetched(const Hash128& content, const NodeId& source,
                               VersionFetcher::Outcome outcome) {
  using Outcome = VersionFetcher::Outcome;
  for (auto& [peer, open] : open_) {
    const bool fails =
        outcome == Outcome::failed || (outcome == Outcome::damaged && peer != source);
    if (open.awaited.erase(content) > 0 && fails) open.has_failed = true;
    if (outcome == Outcome::stored) open.missing.erase(content);
    open.due_ms = 0;
  }
}

// Sends the answer and erases the offer, which invalidates the references `peer` and `open`.
void OfferReceiver::answer(const NodeId& peer, const Open& open, OfferAnswer::What what) {
  folder_.env.send(peer, Lane::control, OfferAnswer{open.offer.id, what});
  open_.erase(open_.find(peer));
}

void OfferReceiver::set_lacks_space(const NodeId& peer, bool lacks) {
  if (lacks) {
    lacking_space_.insert(peer);
    folder_.problems.report("", kNoSpaceForVersions, ProblemKind::history_space);
  } else if (lacking_space_.erase(peer) > 0 && lacking_space_.empty()) {
    folder_.problems.clear("");
  }
}

}  // namespace syncline::core
