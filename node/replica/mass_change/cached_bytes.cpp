#include "node/replica/mass_change/cached_bytes.h"

namespace syncline::core {

std::uint64_t CachedBytes::size_of(const Record& version) const {
  const bool counts = version.content.kind == Kind::file && counted_.contains(version);
  return counts ? version.content.size : 0;
}

void CachedBytes::on_replaced(const Record* replaced, const Record& successor) {
  if (after_ && preorder_less(*after_, successor.path)) return;  // tick() has yet to get there
  total_ += size_of(successor);
  if (replaced) total_ -= std::min(total_, size_of(*replaced));
}

void CachedBytes::tick() {
  const CacheRules& caches = folder_.env.caches_of(folder_.id);
  if (std::exchange(counted_, caches) != caches) {
    total_ = 0;
    after_.emplace();
  }
  if (!after_) return;
  const auto page = folder_.index.below(folder_.id, "", *after_, kPageEntries);
  for (const auto& [path, entry] : page) total_ += entry.live ? size_of(*entry.live) : 0;
  after_ = page.empty() ? std::nullopt : std::optional(page.back().first);
}

}  // namespace syncline::core
