#include "node/replica/observer/directory_removals.h"

#include "protocol/access_rule.h"
#include "protocol/rule.h"
#include "storage/index/codec.h"

namespace syncline::core {

// A new upload is queued behind all versions that a peer has yet to receive. So while more than
// this many are unacknowledged, each slice waits for the pause. It then goes ahead, so that a peer
// that hangs cannot stop the removal.
constexpr std::uint64_t kMaxLagForRemovals = 512, kRemovalPauseMs = 100;

// Returns the position of a path in the order of deleting, which is preorder backwards. An access
// rule such as .htaccess protects the files beside it, so it goes just before its directory.
static std::string_view removal_position(std::string_view path) {
  return is_access_rule(path) ? path.substr(0, path.rfind('/') + 1) : path;
}

// True if `path` or later entries of the index may have to be deleted before `waiting`. The index
// keeps only the first kPathHeadBytes of a path in the order of the tree.
static bool may_be_deleted_before(const std::string& path, const std::string& waiting) {
  const std::string directory = is_access_rule(waiting) ? parent_of(waiting) : waiting;
  return path.starts_with((directory + '/').substr(0, kPathHeadBytes));
}

// Makes the next page of entries ready. A directory follows once all of its entries have been
// listed, because the Ledger would bring it back while the index has an existing path below it.
// Returns the size of the page.
std::size_t DirectoryRemovals::list(Removal& removal, std::size_t limit) {
  const auto page = folder_.index.below(folder_.id, removal.directory, removal.cursor, limit);
  std::set<std::string>& open = removal.open;
  const auto close_last = [&] {
    removal.ready.push_back(std::move(open.extract(std::prev(open.end())).value()));
  };
  for (const auto& [path, entry] : page) {
    while (!open.empty() && !may_be_deleted_before(path, *open.rbegin())) close_last();
    if (!is_on_disk(entry)) continue;
    if (disk_kind(entry) == Kind::directory || is_access_rule(path))
      open.insert(path);
    else
      removal.ready.push_back(path);
  }
  if (!page.empty()) removal.cursor = page.back().first;
  removal.is_listed = page.size() < limit;
  while (removal.is_listed && !open.empty()) close_last();
  std::ranges::sort(removal.ready, preorder_less, removal_position);
  return page.size();
}

// Publishes one slice, and takes its size from `budget`. Returns true after the last one.
bool DirectoryRemovals::advance(Removal& removal, std::size_t& budget) {
  if (budget == 0) return false;
  const std::size_t listed = removal.ready.empty() ? list(removal, budget) : 0;
  const std::size_t count = std::min(budget, removal.ready.size());
  for (std::size_t n = 0; n < count; ++n, removal.ready.pop_back()) {
    const PathEntry entry = folder_.get(removal.ready.back());
    if (entry.disk) publisher_.remove(removal.ready.back(), entry, removal.time);
  }
  budget -= std::max(listed, count);
  return removal.is_listed && removal.ready.empty();
}

bool DirectoryRemovals::begin(const std::string& directory, const RemovalTime& time,
                              const std::function<OnEmptied()>& make_callback) {
  if (!folder_.index.may_have_on_disk_below(folder_.id, directory)) return true;
  Removal removal{directory, time};
  removal.time.with_directory = true;
  if (advance(removal, prompt_budget_)) return true;
  // Otherwise a later slice would be dated now, and would win against what other servers have
  // written since the directory went.
  if (RULE(slices_share_one_date, !time.reported_ms))
    removal.time.reported_ms = folder_.env.now.wall_ms;
  removal.on_emptied = make_callback();
  unfinished_.push_back(std::move(removal));
  return false;
}

void DirectoryRemovals::tick() {
  prompt_budget_ = folder_.env.options.queues.removed_at_once;
  if (folder_.now_ms() < next_tick_ms()) return;
  last_slice_ms_ = folder_.now_ms();
  for (std::size_t budget = prompt_budget_; budget > 0 && !unfinished_.empty();) {
    if (!advance(unfinished_.front(), budget)) {
      unfinished_.splice(unfinished_.end(), unfinished_, unfinished_.begin());
      continue;
    }
    const Removal ended = std::move(unfinished_.front());
    unfinished_.pop_front();
    ended.on_emptied(ended.time);
  }
}

std::uint64_t DirectoryRemovals::next_tick_ms() const {
  if (unfinished_.empty()) return kNever;
  return sender_.unconfirmed_versions() > kMaxLagForRemovals ? last_slice_ms_ + kRemovalPauseMs : 0;
}

}  // namespace syncline::core
