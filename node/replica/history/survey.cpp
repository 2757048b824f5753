#include "node/replica/history/survey.h"

#include "protocol/arrival.h"
#include "storage/index/codec.h"
#include "storage/index/history_table.h"

namespace syncline::core {

// Returns how long one member may take for all its pages, because a hostile member could send pages
// for ever. The limit grows with the number of versions that this node knows.
static std::uint64_t total_timeout_ms(const FolderScope& folder, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kSlowPages = 10, kMsPerVersion = 5;
  const std::uint64_t versions =
      folder.ledger.history_table(folder.id).totals().versions + folder.counts().files;
  return kSlowPages * timeout_ms + kMsPerVersion * versions;
}

Survey::Survey(const FolderScope& folder, const Peers& peers, HistoryQuery query, Ask ask,
               std::uint64_t timeout_ms, bool awaits_all)
    : folder_(folder),
      peers_(peers),
      query_(std::move(query)),
      ask_(std::move(ask)),
      timeout_ms_(timeout_ms),
      total_timeout_ms_(total_timeout_ms(folder, timeout_ms)) {
  members_[folder.env.options.self];
  for (const NodeId& member : folder.ledger.members.ids()) {
    if (awaits_all || peers.greeted(member)) members_[member];
    if (!members_.contains(member)) absent_.push_back(member);
  }
  for (auto& [member, source] : members_) source.after = query_.after;
}

void Survey::limit_to(const std::vector<HistoryOrder::Target>& targets) {
  std::map<Bytes, std::string> all;
  for (const HistoryOrder::Target& target : targets) {
    // The index does not keep the paths below a very long one together.
    std::string path = target.path;
    while (path.size() >= kPathHeadBytes) path = parent_of(path);
    if (path.size() <= query_.path.size()) return;
    all.emplace(path_key(path) + '\0', path);
  }
  if (all.empty()) return;
  scopes_.clear();
  for (const auto& scope : all) {
    if (scopes_.empty() || !scope.first.starts_with(scopes_.rbegin()->first)) scopes_.insert(scope);
  }
  live_scope_ = scopes_.begin();
  for (auto& [member, source] : members_) skip_to_scope(source);
}

void Survey::leave_out(const std::vector<NodeId>& members) {
  for (const NodeId& member : members) {
    if (members_.erase(member) > 0) absent_.push_back(member);
  }
}

void Survey::skip_to_scope(Source& source) const {
  const auto next = scopes_.upper_bound(source.after);
  if (next != scopes_.begin() && source.after.starts_with(std::prev(next)->first)) return;
  source.ended |= next == scopes_.end();
  if (!source.ended) source.after = next->first;
}

// Requests the member's next page. The timeout is kept here and not in Requests, because it must
// also run while the member is disconnected.
void Survey::ask(const NodeId& member, Source& source) {
  HistoryQuery query = query_;
  source.is_asked = true;
  query.after = source.after;
  source.deadline_ms = folder_.now_ms() + timeout_ms_;
  source.asked_ms = std::min(source.asked_ms, folder_.now_ms());
  const std::uint64_t left_ms = total_timeout_ms_ - std::min(total_timeout_ms_, source.waited_ms);
  if (member != folder_.env.options.self)
    source.deadline_ms = std::min(source.deadline_ms, source.asked_ms + left_ms);
  if (member != folder_.env.options.self && !peers_.greeted(member)) return;
  source.query = ask_(member, std::move(query), [this, member](const auto& page) {
    if (page) on_page(member, *page);
  });
}

void Survey::on_link_up(const NodeId& member) {
  if (members_.contains(member)) members_[member].is_asked = false;
}

// True if a peer's past version matches our own history's entry, or is signed by its writer.
// Without this check, a restore would put this node's signature on a forged version. The artificial
// tombstone that the history records for the time before a directory's creation is exempt, because
// nobody signs it.
static bool is_genuine(const FolderScope& folder, const std::optional<HistoryRow>& own,
                       const Record& record) {
  if (own) return own->record.content == record.content;
  return (record.content.kind == Kind::deleted && record.hlc == Hlc{}) ||
         folder.ledger.guard.is_authentic(record);
}

void Survey::on_page(const NodeId& member, const HistoryPage& page) {
  Source& source = members_.at(member);
  if (!source.needs_page()) return;  // the member has already timed out
  source.is_asked = false;
  source.waited_ms += folder_.now_ms() - std::exchange(source.asked_ms, kNever);
  source.ended = page.upto <= source.after;
  source.since_ms = page.since_ms;
  if (page.free_bytes) estimates_.insert({member, {member, page.pending_bytes, *page.free_bytes}});
  const HistoryTable own = folder_.ledger.history_table(folder_.id);
  for (const PastVersion& version : page.versions) {
    const Record& record = version.record;
    Bytes position = history_position(record);
    const bool was_asked_for =
        record.path == query_.path || (query_.subtree && is_at_or_below(record.path, query_.path));
    if (!was_asked_for || record.folder != query_.folder || position <= source.after) continue;
    source.after = position;
    if (member != folder_.env.options.self && !is_genuine(folder_, own.get(position), record))
      continue;
    source.page.emplace_back(std::move(position), version);
  }
  source.after = std::max(source.after, page.upto);
  skip_to_scope(source);
}

void Survey::read_live() {
  live_.ended = live == Live::none;
  if (live_.ended) return;
  // On an archive (a member that keeps past versions which no other member can erase), the history
  // may have a corrected date for a backdated live version (ArchiveClock).
  const HistoryTable table = folder_.ledger.history_table(folder_.id);
  const auto add = [&](const PathEntry& entry) {
    const bool is_wanted = live == Live::existing ? exists(entry) : entry.live.has_value();
    if (!is_wanted || entry.live->path == kRootPath) return;
    const auto own =
        folder_.env.options.archive ? table.get(history_position(*entry.live)) : std::nullopt;
    const std::uint64_t from_ms =
        std::max(arrival_ms(*entry.live, folder_.env.now.wall_ms), own ? own->from_ms : 0);
    live_.page.emplace_back(history_position(entry.live->path),
                            PastVersion{*entry.live, from_ms, PastVersion::kStillLive});
  };
  const std::string& scope = live_scope_->second;
  if (live_.after.empty() && !scope.empty()) add(folder_.get(scope));
  const auto page =
      folder_.index.below(folder_.id, scope, live_.after, query_.subtree ? kPageEntries : 0);
  for (const auto& [path, entry] : page) add(entry);
  live_.after = page.size() < kPageEntries ? "" : page.back().first;
  live_.ended = live_.after.empty() && ++live_scope_ == scopes_.end();
}

bool Survey::fill() {
  if (live_.needs_page()) read_live();
  bool is_full = !live_.needs_page();
  for (auto& [member, source] : members_) {
    if (source.needs_page() && !source.is_asked) ask(member, source);
    if (source.needs_page() && folder_.now_ms() >= source.deadline_ms) {
      source.ended = true;
      source.since_ms = 0;
      absent_.push_back(member);
    }
    is_full &= !source.needs_page();
  }
  return is_full;
}

std::optional<std::uint64_t> Survey::since_ms() const {
  std::optional<std::uint64_t> since;
  for (const auto& [member, source] : members_) {
    if (source.since_ms > 0) since = std::min(since.value_or(kNever), source.since_ms);
  }
  return since;
}

bool Survey::has_local_work() const {
  return live_.needs_page() || std::ranges::any_of(members_, [](const auto& member) {
           return member.second.needs_page() && !member.second.is_asked;
         });
}

std::optional<FoundVersion> Survey::next() {
  Source* first = live_.page.empty() ? nullptr : &live_;
  for (auto& [member, source] : members_) {
    if (!source.page.empty() && (!first || source.page.front().first < first->page.front().first))
      first = &source;
  }
  if (!first) return std::nullopt;
  const Bytes position = first->page.front().first;
  // Only plain values of the source's entry are read after this.
  FoundVersion found{std::move(first->page.front().second)};
  if (first == &live_) {
    found.holders.push_back(folder_.env.options.self);
    live_.page.pop_front();
  }
  for (auto& [member, source] : members_) {
    if (source.page.empty() || source.page.front().first != position) continue;
    PastVersion& version = source.page.front().second;
    if (version.has_bytes) found.holders.push_back(member);
    if (version.is_at_hand) found.at_hand_on.push_back(member);
    // Take the earliest end that any member reports, because a member that was offline may have
    // missed the version's direct successor.
    const std::uint64_t until_ms = std::min(version.until_ms, found.until_ms);
    if (member == folder_.env.options.self && &source != first)
      static_cast<PastVersion&>(found) = std::move(version);
    found.until_ms = until_ms;
    source.page.pop_front();
  }
  return found;
}

bool Survey::may_have_more(const NodeId& member) const {
  const Peer* peer = peers_.greeted(member);
  return peer ? peer->role.halted : std::ranges::count(absent_, member) > 0;
}

}  // namespace syncline::core
