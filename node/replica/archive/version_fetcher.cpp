#include "node/replica/archive/version_fetcher.h"

namespace syncline::core {

constexpr std::ptrdiff_t kMaxVersionFetches = 16;  // from one peer

bool VersionFetcher::has_turn(const NodeId& peer) const {
  const auto is_from_peer = [&](const auto& fetch) { return fetch.second.peer == peer; };
  return std::ranges::count_if(fetches_, is_from_peer) < kMaxVersionFetches;
}

bool VersionFetcher::may_start(const Hash128& content) const {
  return !contents_.fetcher.find(content) && !contents_.locks.is_locked(content);
}

void VersionFetcher::fetch(const NodeId& peer, const Record& version) {
  const Content& content = version.content;
  const auto [running, is_new] = fetches_.try_emplace(content.hash, Fetch{peer});
  running->second.rows.insert(history_position(version));
  if (!is_new) return;
  FetchRequest request{.path = version.path,
                       .hash = content.hash,
                       .size = content.size,
                       .purpose = FetchPurpose::history,
                       .first_source = peer};
  request.done = [this, content](const FetchResult& result) { on_fetched(content, result); };
  contents_.fetcher.start(std::move(request));
}

void VersionFetcher::on_fetched(const Content& content, const FetchResult& result) {
  const Hash128 hash = content.hash;
  if (!result.ok) {
    contents_.fetcher.forget_denials(hash);
    if (result.disk_error || result.denied_by_linked) contents_.fetcher.drop_staged(hash);
    return end(hash, result.denied_by_linked ? Outcome::denied : Outcome::failed);
  }
  if (!result.bytes) return on_verified(hash);
  const auto done = [this, hash](const Result<Staged>& staged) {
    if (staged) return on_verified(hash);
    end(hash, staged.error().code == Error::Code::invalid ? Outcome::damaged : Outcome::failed);
  };
  folder_.jobs.start<Result<Staged>>(content_strand(hash), Priority::bulk,
                                     StageBytesJob{hash, content.size, *result.bytes, true}, done);
}

// Records the verified contents in their rows, and moves the file from the directory `versions`
// into the history. A row may be missing, because an administrator can erase it during the fetch.
void VersionFetcher::on_verified(const Hash128& content) {
  HistoryStore& store = contents_.history;
  for (const Bytes& position : fetches_.at(content).rows) {
    auto row = store.table.get(position);
    if (!row) continue;
    store.table.set_has_bytes(*row, true);
    store.table.set_in_tree(row->record.content, false);
    store.on_changed(*row);
  }
  if (contents_.kept.is_needed(content) || store.is_being_dropped(content)) {
    contents_.kept.drop_later(content);
    return end(content, Outcome::stored);
  }
  const auto done = [this, content](const Result<Staged>& moved) {
    contents_.history.drop_if_unreferenced(content);
    end(content, moved ? Outcome::stored : Outcome::failed);
  };
  folder_.jobs.start<Result<Staged>>(content_strand(content), Priority::bulk,
                                     DropVersionJob{content, true}, done);
}

void VersionFetcher::end(const Hash128& content, Outcome outcome) {
  const auto fetch = fetches_.extract(content);
  done_(content, fetch.mapped().peer, outcome);
}

}  // namespace syncline::core
