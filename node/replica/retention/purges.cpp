#include "node/replica/retention/purges.h"

#include "protocol/arrival.h"

namespace syncline::core {

// The prefix of the keys under which an archive saves its own purges in the index.
constexpr const char* kOwnPurges = "archive/";

Purges::Purges(FolderScope& folder, Contents& contents)
    : folder_(folder),
      contents_(contents),
      directory_("purges/" + std::to_string(folder.id)),
      any_(is_archive() ? !folder.index.metas(kOwnPurges + directory_ + '/').empty()
                        : folder.index.has_live_child(kClusterFolder, directory_)) {}

bool Purges::Purge::covers(const PastVersion& version) const {
  return is_at_or_below(version.record.path, path) &&
         (version.record.hlc < written_before || version.until_ms < replaced_before_ms);
}

std::string Purges::name_of(std::string_view path) const {
  return directory_ + '/' + to_hex(unkeyed_hash(path));
}

Bytes Purges::value_of(const std::string& name) const {
  return is_archive() ? folder_.env.load(kOwnPurges + name) : folder_.ledger.value(name);
}

std::optional<Purges::Purge> Purges::read(const std::string& name) const {
  const Bytes value = value_of(name);
  Reader in(value);
  Purge purge{std::string(in.bytes(limits::path_bytes)), {in.u64()}, in.varint(), in.u8() != 0};
  if (!in.ok()) return std::nullopt;
  purge.ordered = is_archive() ? Hlc{in.u64()} : folder_.ledger.get(kClusterFolder, name).live->hlc;
  // Whatever its value says, a purge never covers versions from after it was ordered.
  purge.written_before = std::min(purge.written_before, purge.ordered);
  purge.replaced_before_ms = std::min(purge.replaced_before_ms, purge.ordered.ms() + 1);
  return purge;
}

// A purge of a file covers the versions by when they were written, because a member that was down
// may never learn when they were replaced. A purge of an existing directory cannot do that, because
// it would also cover the files that are still current, and keep them out of the history later.
// Nor can a purge of a path that has changed since its plan was shown.
Result<Hlc> Purges::order(const std::string& path, std::optional<Hlc> written_before,
                          std::optional<Hlc> planned) {
  const PathEntry entry = folder_.get(path.empty() ? kRootPath : path);
  const Hlc now = planned.value_or(folder_.ledger.clock.tick());
  Purge purge = read(name_of(path)).value_or(Purge{});  // what it has covered stays covered
  const bool is_directory = path.empty() || live_kind(entry) == Kind::directory;
  const bool has_changed =
      planned && entry.live && arrival_ms(*entry.live, folder_.env.now.wall_ms) > now.ms();
  purge.is_directory = is_directory && !written_before && !planned;
  if (!written_before) {
    purge.replaced_before_ms = std::max(purge.replaced_before_ms, now.ms() + 1);
    if (!is_directory && !has_changed) written_before = exists(entry) ? entry.live->hlc : now;
  }
  purge.written_before = std::max(purge.written_before, written_before.value_or(Hlc{}));
  Writer out;
  out.bytes(path), out.u64(purge.written_before.value), out.varint(purge.replaced_before_ms);
  out.u8(purge.is_directory);
  if (out.data().size() > limits::value_bytes)
    return fail(Error::Code::invalid, "the path is too long; purge its directory");
  const std::string name = name_of(path);
  folder_.ledger.put_value(name, out.data());
  const Hlc ordered = folder_.ledger.get(kClusterFolder, name).live->hlc;
  if (!is_archive()) return ordered;
  out.u64(ordered.value);
  folder_.env.save(kOwnPurges + name, out.data());
  enqueue(name);
  return ordered;
}

// Returns a path at or below `path` whose file on the disk is a version that the purge covers,
// because the change that has replaced it is not applied here. Returns "" if there is none.
std::string Purges::unapplied_path(const std::string& path, Hlc ordered) const {
  const auto has_old_file = [&](const std::string& each) {
    const PathEntry entry = folder_.get(each);
    return disk_kind(entry) == Kind::file && entry.live && entry.behind() &&
           (has_tombstone(entry) || entry.live->hlc < ordered);
  };
  if (!path.empty() && has_old_file(path)) return path;
  for (const auto& page : {folder_.index.pending(folder_.id, path, kPageEntries),
                           folder_.index.held(folder_.id, path, kPageEntries)}) {
    for (const std::string& each : page)
      if (is_below(each, path) && has_old_file(each)) return each;
    // The paths beyond a full page have not been examined.
    if (page.size() == kPageEntries && is_below(page.back(), path)) return page.back();
  }
  return {};
}

Remainder Purges::remainder(const std::string& path, Hlc ordered) const {
  using What = Remainder::What;
  if (folder_.stopped()) return {folder_.paused ? What::paused : What::stopped};
  const std::string name = name_of(path);
  const auto purge = read(name);
  const std::uint64_t erased =
      erased_count_ - std::min<std::uint64_t>(erased_count_, erased_.size());
  if (!purge || purge->ordered < ordered) return {What::unfinished, "", erased};
  if (!erased_.empty()) return {What::undeleted, "", erased};
  if (folder_.env.load(name) != value_of(name) || !folder_.scanned || sweep_after_)
    return {What::unfinished, "", erased};
  const std::string unapplied = unapplied_path(path, ordered);
  if (!unapplied.empty()) return {What::unapplied, folder_.env.shown(folder_.id, unapplied)};
  return {What::nothing, "", erased};
}

bool Purges::covers(const PastVersion& version) const {
  if (!any_) return false;
  for (std::string_view path = version.record.path;; path = parent_path(path)) {
    if (const auto purge = read(name_of(path)); purge && purge->covers(version)) return true;
    if (path.empty()) return false;
  }
}

void Purges::on_value(const std::string& name) {
  if (parent_path(name) == directory_ && !is_archive()) enqueue(name);
}

void Purges::enqueue(const std::string& name) {
  any_ = true;
  if (queue_.empty() && erased_.empty()) erased_count_ = 0;
  if (!queue_.empty() && queue_.front() == name) {
    cursor_.clear();
    conflict_cursor_.clear();
  }
  if (queue_.size() < kPageEntries) {
    queue_.push_back(name);
  } else {
    search_after_.emplace();
  }
}

// Queues the purges of one page that this node has not finished. When a purge is finished, a copy
// of its value is saved in the local index, so any purge that differs from its copy is unfinished.
void Purges::find_unfinished() {
  const auto page = folder_.index.below(kClusterFolder, directory_, *search_after_, kPageEntries);
  for (const auto& [name, entry] : page) {
    if (folder_.env.load(name) != value_of(name)) queue_.push_back(name);
  }
  search_after_ = page.empty() ? std::nullopt : std::optional(page.back().first);
}

// Erases the covered versions in one page of the history, or of the conflicts, and returns false
// after the last page. For a directory this includes all versions that were written before the
// purge and have been replaced or deleted. Adds the size of the page to `examined`.
bool Purges::erase_page(Purge purge, std::size_t& examined) {
  if (purge.is_directory) purge.written_before = purge.ordered;
  if (conflict_cursor_.empty()) {
    const auto rows = contents_.history.table.list(purge.path, true, cursor_, kPageEntries);
    for (const HistoryRow& row : rows) {
      if (!purge.covers(row)) continue;
      contents_.history.erase(row);
      contents_.kept.unpin(row.record.content.hash);
      erased_.add(row.record.content);
      ++erased_count_;
    }
    examined += rows.size();
    cursor_ = rows.size() == kPageEntries ? history_position(rows.back().record) : Bytes();
    if (!cursor_.empty()) return true;
  }
  examined += drop_losers(purge.path, conflict_cursor_,
                          [&](const PastVersion& loser) { return purge.covers(loser); });
  return !conflict_cursor_.empty();
}

// Goes through one page of the conflicts at and below `path`, and returns its size.
std::size_t Purges::drop_losers(const std::string& path, Bytes& cursor,
                                const std::function<bool(const PastVersion&)>& is_purged) {
  const auto page = folder_.index.conflicts_below(folder_.id, path, cursor, kPageEntries);
  for (const Conflict& conflict : page) {
    if (!is_purged({.record = conflict.loser, .until_ms = conflict.detected.ms()})) continue;
    if (!conflict.resolved) folder_.ledger.conflicts.resolve(conflict);
    contents_.kept.unpin(conflict.loser.content.hash);
    erased_.add(conflict.loser.content);
    ++erased_count_;
  }
  return page.size();
}

void Purges::release_losers() {
  if (!any_) return;
  sweep_after_.emplace();
  sweep_losers();
}

void Purges::sweep_losers() {
  drop_losers("", *sweep_after_, [this](const PastVersion& loser) { return covers(loser); });
  if (sweep_after_->empty()) sweep_after_.reset();
  erased_.save();
}

void Purges::tick(const Peers& peers) {
  erased_.tick();
  if (!repeats_ && !has_work()) return;
  const bool caught_up = !peers.any(
      [&](const Peer& peer) { return !peer.greeted || !peers.has_caught_up_with(peer); });
  if (caught_up && queue_.empty() && std::exchange(repeats_, false)) search_after_.emplace();
  if (!has_work()) return;
  if (sweep_after_) return sweep_losers();
  if (queue_.empty()) return find_unfinished();
  // The many small purges of a pattern share a step, and so one flush of the history.
  constexpr std::size_t kRowsPerOrder = 8;
  for (std::size_t work = 0; !queue_.empty() && work < kPageEntries; work += kRowsPerOrder) {
    const std::string name = queue_.front();
    if (const auto purge = read(name); purge && name == name_of(purge->path)) {
      // A node that is behind repeats the purge once it has caught up. An archive does not, because
      // a hostile member could delay that moment until it has replaced more files.
      repeats_ |= !caught_up && !is_archive();
      if (erase_page(*purge, work)) break;
      if (!repeats_) folder_.env.save(name, value_of(name));
    }
    queue_.pop_front();
  }
  erased_.save();
}

bool Purges::has_work() const {
  return (search_after_ || sweep_after_ || !queue_.empty()) && !contents_.history.needs_flush() &&
         !erased_.is_full();
}

std::uint64_t Purges::next_tick_ms() const { return has_work() ? 0 : erased_.next_tick_ms(); }

}  // namespace syncline::core
