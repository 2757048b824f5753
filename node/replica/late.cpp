// What an application goes on writing into a file that has been replaced.
#include <algorithm>

#include "node/replica/impl.h"
#include "protocol/codec.h"

namespace syncline {

// An application went on writing into a file that had been replaced under it. That is the latest
// write of the path, made without having seen what took its place: it wins, and what it did not see
// is listed.
void Replica::Impl::wrote_late(FolderId folder, const LateWrite& late) {
  // What it was may have been kept for a conflict, by that very file.
  if (index.conflict_needs(late.replaced)) look_for_kept(folder, late.replaced);
  const std::string path = place_of(folder, late);
  if (path.empty()) {
    const std::string where = ".syncline/versions/" + to_hex(late.disk.content.hash);
    kept.emplace(folder, late.disk.content.hash);
    return problem({folder, where},
                   "bytes that an application wrote into a replaced file, whose name is not known "
                   "any more, are kept here");
  }
  if (!is_first_report({folder, path}, late.disk.content)) return;
  Record record{.folder = folder, .path = path, .content = late.disk.content};
  record.base = late.replaced;
  PathEntry entry = index.get(folder, path).value_or(PathEntry{});
  if (entry.live && !worth_a_conflict(entry.live->content, record.content)) return;
  if (mode(folder) == FolderMode::receive_only)
    return keep_stray({folder, path}, record.content.hash);
  const auto listed = index.conflicts_of(folder, path);
  // (A loss of power may have taken the word that it was told of before.)
  if (std::any_of(listed.begin(), listed.end(), [&](const Conflict& c) {
        return !c.resolved && !worth_a_conflict(c.loser.content, record.content);
      }))
    return;
  for (const Conflict& c : listed) {
    if (c.resolved || c.loser.content.hash != late.replaced) continue;
    record.context = c.loser.context;  // that one the writer had in his hand
    record.context.raise(c.loser.dot);
    break;
  }
  record.hlc = next_time(entry.live ? entry.live->hlc : Hlc{});
  stamp(record);
  kept.emplace(folder, record.content.hash);
  const std::optional<OnDisk> disk = entry.disk;
  accept_own(std::move(record), std::move(entry), disk, std::nullopt);
}

// Where it was. After a crash a long path may be missing: then it is the longest of those that have
// what took its place, or what it was.
std::string Replica::Impl::place_of(FolderId folder, const LateWrite& late) const {
  if (!late.path.empty()) return late.path;
  constexpr std::size_t places_max = 64;
  for (const Hash128& content : {late.by, late.replaced}) {
    const auto places = content.is_zero() ? std::vector<std::string>{}
                                          : index.paths_with(folder, content, places_max);
    const auto longest =
        std::max_element(places.begin(), places.end(),
                         [](const auto& a, const auto& b) { return a.size() < b.size(); });
    if (longest != places.end()) return *longest;
  }
  return {};
}

// A kill leaves open whether a run before has told of it: the index knows.
bool Replica::Impl::is_first_report(const PathKey& key, const Content& content) {
  static const HashKey hash{Key32{}};
  Writer w;
  w.varint(key.folder), w.bytes(key.path), w.id(content.hash), w.raw(content.target);
  const Hash128 tag = hash.hash(w.data());
  Bytes known = index.meta("late").value_or(Bytes{});
  for (std::size_t at = 0; at < known.size(); at += Hash128::size) {
    if (BytesView(known).substr(at, Hash128::size) == tag.view()) return false;
  }
  known += tag.view();
  if (known.size() > tuning::late_reports_max * Hash128::size) known.erase(0, Hash128::size);
  index.put_meta("late", known);
  return true;
}

}  // namespace syncline
