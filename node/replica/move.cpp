// Renamed files. The node that renames one tells of both paths at once (left_behind); the others
// then move theirs, whatever its size (take_along), as long as nothing else needs the bytes where
// they are.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

// The file just observed was there before. Its deletion goes out with its new name, not when that
// path is looked at in its turn.
void Replica::Impl::left_behind(FolderId folder, const Observation& moved, std::uint64_t as_of) {
  const PathKey from{folder, moved.vacated};
  const auto there = index.get(folder, moved.path);
  const bool told = there && there->disk && there->disk->state == moved.disk &&
                    !publishing.contains({folder, moved.path});
  if (!told || works.contains(from) || publishing.contains(from)) return;
  const auto changed = disturbed.find(from);
  if (as_of < disturbed_floor || (changed != disturbed.end() && changed->second.self > as_of))
    return;  // nothing there: by our own doing?
  Observation gone;
  gone.path = moved.vacated;
  gone.state = Observation::State::absent;
  observed(folder, gone, as_of);
}

// Whether the path's content is at one that is deleted, and there for nobody else.
bool Replica::Impl::is_leaving(const PathKey& from, const Content& content) {
  if (works.contains(from) || publishing.contains(from) || (!renames.empty() && renaming(from)))
    return false;
  const auto entry = index.get(from.folder, from.path);
  if (!entry || !entry->pending() || entry->live->content.kind != Kind::deleted || !entry->disk)
    return false;
  return entry->disk->state.content == content && !index.conflict_needs(content.hash) &&
         !hold_back(from, *entry);
}

// Takes the file from where it is to go, in one apply for both paths. False: it is to be copied, or
// fetched.
bool Replica::Impl::take_along(const PathKey& key, Work& work) {
  const auto there = index.get(key.folder, key.path);
  if (std::exchange(work.taking_tried, true) || !there ||
      (there->disk && there->disk->state.present()))
    return false;
  const auto source = std::ranges::find_if(work.local_sources, [&](const std::string& path) {
    return is_leaving({key.folder, path}, work.target.content);
  });
  if (source == work.local_sources.end()) return false;
  const PathKey from{key.folder, *source};
  const auto entry = index.get(from.folder, from.path);
  Work& going = works[from];
  going.target = *entry->live;
  going.since_ms = retries.contains(from) ? retries.since_ms(from) : now.mono_ms;
  going.expected = entry->disk->state;
  going.applying = true;
  if (!remember_intent(going)) {
    end_work(from);
    return false;
  }
  work.taken_from = from.path;
  apply_work(key, work);
  if (const auto it = works.find(key); it == works.end() || it->second.taken_from != from.path)
    stays(from, std::nullopt);  // not begun
  return true;
}

// It was not moved: a deletion like any other.
void Replica::Impl::stays(const PathKey& from, const std::optional<Fingerprint>& given_back) {
  auto entry = index.get(from.folder, from.path);
  if (given_back && entry && entry->disk && entry->disk->state.print.inode == given_back->inode) {
    entry->disk->state.print = *given_back;
    index.put(from.folder, from.path, *entry);
  }
  const auto it = works.find(from);
  if (it == works.end()) return;
  forget_intent(it->second);
  disturb(from);
  disturbed[from].aside = applies_done;
  if (owns(from.folder)) retry_later(from);
  end_work(from);
}

void Replica::Impl::applied(const PathKey& key, const ApplyResult& result) {
  const auto it = works.find(key);
  if (it != works.end()) applying_bytes -= std::exchange(it->second.load, 0);
  if (it == works.end() || it->second.taken_from.empty()) return applied_work(key, result);
  const PathKey from{key.folder, std::exchange(it->second.taken_from, {})};
  if (result.outcome == ApplyResult::Outcome::no_content) {
    forget_intent(it->second);
    it->second.applying = false;
    take_made_parents(it->second.target, result);
    touch_parent(from.folder, from.path);  // it may have been away for a moment
    stays(from, result.given_back);
    return next_step(key, it->second);
  }
  applied_work(key, result);
  if (result.outcome != ApplyResult::Outcome::applied)
    return touch_parent(from.folder, from.path), stays(from, result.given_back);
  ApplyResult gone;
  gone.outcome = ApplyResult::Outcome::applied;
  applied_work(from, gone);
  disturbed[from].aside = applies_done;
}

}  // namespace syncline
