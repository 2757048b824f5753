#include "node/replica/ledger/own_log.h"

#include <algorithm>

#include "protocol/member.h"

namespace syncline::core {

Dot OwnLog::next_dot() {
  const ActorId& actor = env_.options.actor;
  if (last_seq_ == 0) {
    // The first entry of each run's log is a certificate that names the node, so that the writer of
    // a version can be shown.
    Record certificate{.folder = kClusterFolder,
                       .path = actor_path(actor),
                       .content = {.kind = Kind::value, .target = env_.options.actor_certificate},
                       .dot = {actor, ++last_seq_},
                       .hlc = clock_.tick()};
    sign(certificate);
    index_.put(kClusterFolder, certificate.path, {.live = certificate});
    append({certificate, std::nullopt});
  }
  index_.advance(actor, ++last_seq_);
  guard_.wrote(last_seq_);
  return {actor, last_seq_};
}

// Keeps the queue sorted. Items can come out of order, because a version gets its sequence number
// before the conflicts that it causes, but is appended after them.
void OwnLog::append(Entries::Item item) {
  const auto place = std::ranges::lower_bound(unpushed_, seq_of(item), {}, seq_of);
  unpushed_.insert(place, std::move(item));
}

void OwnLog::sign(Record& record) const {
  if (record.dot.actor == env_.options.actor && record.dot.seq > pushed_seq_)
    guard_.sign(std::array{&record});
}

void OwnLog::sign_deferred() {
  std::vector<Record*> records;
  for (const std::uint64_t seq : std::exchange(unsigned_, {}))
    records.push_back(
        &std::get<Record>(std::ranges::lower_bound(unpushed_, seq, {}, seq_of)->entry));
  for (std::size_t at = 0; at < records.size(); at += kRecordsPerSignature)
    guard_.sign(
        std::span(records).subspan(at, std::min(kRecordsPerSignature, records.size() - at)));
  for (const Record* record : records) {
    auto entry = index_.get(record->folder, record->path);
    if (!entry || !entry->live || entry->live->dot != record->dot) continue;
    entry->live->extensions = record->extensions;
    index_.put(record->folder, record->path, *entry);
  }
}

std::vector<Entries::Item> OwnLog::take_unpushed() {
  sign_deferred();
  pushed_seq_ = last_seq_;
  return std::exchange(unpushed_, {});
}

void OwnLog::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "OwnLog");
  expect(pushed_seq_ <= last_seq_, "only written entries count as pushed");
  std::uint64_t previous = pushed_seq_;
  for (const Entries::Item& item : unpushed_) {
    expect(previous < seq_of(item) && seq_of(item) <= last_seq_,
           "the unpushed entries ascend within (pushed_seq_, last_seq_]");
    previous = seq_of(item);
  }
  for (const std::uint64_t seq : unsigned_) {
    const auto item = std::ranges::lower_bound(unpushed_, seq, {}, seq_of);
    expect(item != unpushed_.end() && seq_of(*item) == seq &&
               std::holds_alternative<Record>(item->entry),
           "only unpushed records await a signature");
  }
}

}  // namespace syncline::core
