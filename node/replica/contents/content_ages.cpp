#include "node/replica/contents/content_ages.h"

#include "protocol/arrival.h"

namespace syncline::core {

// Shortens a hash to 64 bits. That is safe because the hash has a secret key, so no application can
// produce a collision on purpose.
static std::uint64_t age_key(const Hash128& content) { return Reader(content.view()).u64(); }

bool ContentAges::is_recent(const Record& version) const {
  const Env& env = folder_.env;
  const std::uint64_t running_ms = env.now.mono_ms - std::max(env.started_ms, added_ms_);
  return version.hlc.ms() + std::min(protect_after_ms(), running_ms) > env.now.wall_ms &&
         !was_found_by_scan(version);
}

bool ContentAges::is_young(const Hash128& content) const {
  const auto found = young_until_ms_.find(age_key(content));
  return found != young_until_ms_.end() && folder_.now_ms() < found->second;
}

// True if the disk had these contents before `version`. The version's own file does not count,
// because a locally written version is always on the disk already.
bool ContentAges::is_on_disk_before(const Record& version) const {
  const auto paths = folder_.index.paths_with(folder_.id, version.content.hash, 2);
  return std::ranges::any_of(
      paths, [&](const std::string& path) { return folder_.peek(path).disk->dot != version.dot; });
}

void ContentAges::on_arrived(const Record& version, bool is_kept) {
  const Hash128& content = version.content.hash;
  const bool is_new = !version.revision && version.base != content;
  if (!is_kept && is_new && is_recent(version) && !is_on_disk_before(version))
    remember(content, folder_.now_ms() + protect_after_ms());
}

// Never overwrites an entry, so that contents cannot become young again.
void ContentAges::remember(const Hash128& content, std::uint64_t young_until_ms) {
  // Growing the map when it is large would hold up the event loop.
  constexpr std::size_t kBurst = 16'384;
  if (young_until_ms_.size() >= kBurst && young_until_ms_.bucket_count() < kMaxRemembered)
    young_until_ms_.reserve(kMaxRemembered);
  if (expiries_.size() < kMaxRemembered &&
      young_until_ms_.try_emplace(age_key(content), young_until_ms).second)
    expiries_.emplace_back(folder_.now_ms() + protect_after_ms(), age_key(content));
}

void ContentAges::forget_expired() {
  if (expiries_.empty()) return;
  for (; !expiries_.empty() && expiries_.front().first <= folder_.now_ms(); expiries_.pop_front())
    young_until_ms_.erase(expiries_.front().second);
  // Replace the empty map, because erase() does not free the memory of its buckets.
  if (expiries_.empty()) young_until_ms_ = decltype(young_until_ms_)();
}

void ContentAges::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "ContentAges");
  expect(expiries_.size() == young_until_ms_.size(), "each remembered content has one expiry");
}

}  // namespace syncline::core
