#include "storage/folder/retired_files.h"

#include <algorithm>
#include <cstdlib>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/disk/attributes.h"
#include "storage/folder/hash.h"
#include "storage/folder/names.h"
#include "storage/folder/version_files.h"

namespace syncline {

// Never fails, because an application's write must be saved even if its attributes cannot be read.
DiskState RetiredFiles::describe(File& file, const FileStat& stat, const Hash128& hash) {
  std::string problem;
  auto read = attributes_.read(stat, &file, problem);
  // Without an owner, the file would get that of its directory on the other servers.
  if (!read) read = attributes_.read(stat, nullptr, problem);
  DiskState state = read.value_or(DiskState{content_of(stat), {}});
  state.content.hash = hash;
  state.fingerprint = {};
  return state;
}

void RetiredFiles::add(Entry entry) {
  entry.since_ns = fs_.now_ns();
  if (entry.to_history) history_.expect(entry.known, entry.at);
  if (const auto name = folder_names::parse(entry.at); name && name->swap.undoable)
    entry.awaited_sync = last_begun_sync_ + 1;
  // Another write in this clock tick would not change the timestamps, so settle() must hash the
  // file.
  if (entry.fingerprint.mtime_ns >= entry.fingerprint.ctime_ns &&
      std::abs(entry.since_ns - entry.fingerprint.mtime_ns) < fs_.timestamp_tick_ns())
    entry.fingerprint.make_racy();
  const std::lock_guard lock(mutex_);
  entries_.push_back(std::move(entry));
}

void RetiredFiles::report(OrphanedWrite orphan) {
  const std::lock_guard lock(mutex_);
  orphans_.push_back(std::move(orphan));
}

std::size_t RetiredFiles::size() const {
  const std::lock_guard lock(mutex_);
  return entries_.size() + orphans_.size() + notes_.size();
}

std::string RetiredFiles::unsaved(const Hash128& hash) const {
  const std::lock_guard lock(mutex_);
  const auto entry = std::find_if(entries_.begin(), entries_.end(),
                                  [&](const Entry& e) { return e.keep && e.known == hash; });
  return entry == entries_.end() ? std::string() : entry->at;
}

bool RetiredFiles::has_capacity() {
  {
    const std::lock_guard lock(mutex_);
    if (entries_.size() < limits::retired_files) return true;
  }
  auto orphans = settle(true);
  const std::lock_guard lock(mutex_);
  orphans_.insert(orphans_.end(), std::make_move_iterator(orphans.begin()),
                  std::make_move_iterator(orphans.end()));
  return entries_.size() < limits::retired_files && orphans_.size() < limits::retired_files;
}

Status RetiredFiles::sync_disk() {
  const std::uint64_t number = ++last_begun_sync_;
  const Status synced = fs_.sync_all();
  const std::lock_guard lock(mutex_);
  if (synced) last_good_sync_ = std::max(last_good_sync_.load(), number);
  return synced;
}

bool RetiredFiles::is_due(const Entry& entry, std::int64_t now_ns) const {
  const std::int64_t age_ns = now_ns - entry.since_ns;
  if (entry.awaited_sync > last_good_sync_ && age_ns < kSyncAwaitedNs) return false;
  return age_ns >= (entry.unguarded ? kUnguardedGraceNs : kGraceNs);
}

std::vector<OrphanedWrite> RetiredFiles::settle(bool at_once) {
  std::deque<Entry> due;
  std::vector<OrphanedWrite> orphans;
  const std::int64_t now = fs_.now_ns();
  drop_notes(now);
  {
    const std::lock_guard lock(mutex_);
    orphans.swap(orphans_);
    std::deque<Entry> later;
    for (Entry& entry : entries_) {
      // Restarts the wait if the clock was set back.
      entry.since_ns = std::min(entry.since_ns, now);
      (at_once || is_due(entry, now) ? due : later).push_back(std::move(entry));
    }
    entries_ = std::move(later);
  }
  const auto awaits_sync = [this](const Entry& e) { return e.awaited_sync > last_good_sync_; };
  // If the sync fails, the files that wait for it stay until the next call.
  if (std::ranges::any_of(due, awaits_sync)) (void)sync_disk();
  std::deque<Entry> still_open;
  for (Entry& entry : due) {
    if (awaits_sync(entry) || settle_one(entry, orphans) == Verdict::waits)
      still_open.push_back(std::move(entry));
    else if (entry.to_history)
      history_.forget(entry.known, entry.at);
  }
  const std::lock_guard lock(mutex_);
  entries_.insert(entries_.begin(), std::make_move_iterator(still_open.begin()),
                  std::make_move_iterator(still_open.end()));
  return orphans;
}

RetiredFiles::Verdict RetiredFiles::settle_one(const Entry& entry,
                                               std::vector<OrphanedWrite>& orphans) {
  auto file = fs_.open(entry.at);
  // A file that the node may not open is a hard link to another user's private file. Removing the
  // link loses nothing, because the file still has its other name.
  if (!file && file.error().code == Error::Code::refused && !entry.keep &&
      entry.at.starts_with(folder_names::kStaging))
    return fs_.remove_file(entry.at) ? Verdict::done : Verdict::waits;
  if (!file) return file.error().code == Error::Code::not_found ? Verdict::done : Verdict::waits;
  if ((*file)->open_for_writing().value_or(false)) return Verdict::waits;
  auto stat = (*file)->stat();
  if (!stat) return Verdict::waits;
  // In versions/, another retired file with the same hash has taken this name. It has its own
  // entry.
  if (entry.fingerprint.is_known() && entry.fingerprint.inode != stat->fingerprint.inode)
    return Verdict::done;
  if (stat->fingerprint != entry.fingerprint) return settle_changed(entry, **file, *stat, orphans);
  if (entry.keep)
    return keep_version(entry.at, entry.known, stat->links) ? Verdict::done : Verdict::waits;
  if (entry.to_history)
    return history_.take(entry.known, entry.at, **file, stat->links) ? Verdict::done
                                                                     : Verdict::waits;
  if (!entry.at.starts_with(folder_names::kVersions)) (void)fs_.remove_file(entry.at);
  return Verdict::done;
}

RetiredFiles::Verdict RetiredFiles::settle_changed(const Entry& entry, File& file,
                                                   const FileStat& stat,
                                                   std::vector<OrphanedWrite>& orphans) {
  const auto hashed = hash_untrusted(fs_, file, stat.fingerprint.size, key_);
  const auto after = file.stat();
  if (!hashed || !after || after->fingerprint != stat.fingerprint) return Verdict::waits;
  if (hashed->hash == entry.known) {  // only its attributes or its names changed
    Entry same = entry;
    same.fingerprint = stat.fingerprint;
    return settle_one(same, orphans);
  }
  OrphanedWrite found{entry.path, entry.known, entry.by, describe(file, stat, hashed->hash)};
  if (!keep_orphan(entry.at, found, stat.links)) return Verdict::waits;
  orphans.push_back(std::move(found));
  return Verdict::done;
}

Status RetiredFiles::keep_version(const std::string& from, const Hash128& hash,
                                  std::uint32_t links) {
  if (links <= 1) return move_to_versions(fs_, from, hash);
  if (!fs_.stat(folder_names::version(hash))) {
    if (auto copied = copy_version(from, hash); !copied) return copied;
  }
  return fs_.remove_file(from);
}

Status RetiredFiles::copy_version(const std::string& from, const Hash128& hash) {
  const std::string unfinished = folder_names::version(hash) + ".new";
  (void)fs_.remove_file(unfinished);
  auto copied = fs_.clone(from, unfinished);
  if (copied) copied = move_to_versions(fs_, unfinished, hash);
  if (!copied) (void)fs_.remove_file(unfinished);
  return copied;
}

Status RetiredFiles::keep_orphan(const std::string& from, const OrphanedWrite& orphan,
                                 std::uint32_t links) {
  Writer w;
  w.id(orphan.disk.content.hash), w.id(orphan.replaced), w.id(orphan.by), w.bytes(orphan.path);
  const std::string note = folder_names::orphan_note(key_.hash(w.data()));
  auto file = fs_.open_write(note);
  auto noted = file ? (*file)->write_at(0, w.data()) : Status(std::unexpected(file.error()));
  // Sync the note, because after a power loss nothing else says to which path the write belongs.
  if (noted) noted = (*file)->sync();
  if (!noted) return noted;
  keep_note(note);
  return keep_version(from, orphan.disk.content.hash, links);
}

void RetiredFiles::keep_note(std::string at) {
  const std::lock_guard lock(mutex_);
  notes_.push_back({std::move(at), fs_.now_ns()});
}

bool RetiredFiles::is_whole(File& file, const FileStat& stat, const Hash128& hash) const {
  const auto hashed = hash_file(file, stat.fingerprint.size, key_);
  return hashed && hashed->hash == hash;
}

void RetiredFiles::recall(const std::string& note) {
  Bytes bytes(3 * Hash128::size + 2 + limits::path_bytes, '\0');
  auto file = fs_.open(note);
  const auto size =
      file ? (*file)->read_at(0, bytes) : Result<std::size_t>(std::unexpected(file.error()));
  Reader r(BytesView(bytes).substr(0, size.value_or(0)));
  OrphanedWrite orphan;
  Content& content = orphan.disk.content;
  content.hash = r.id<Hash128>();
  orphan.replaced = r.id<Hash128>();
  orphan.by = r.id<Hash128>();
  // Without a valid path, the receiver of the report looks the path up by the two hashes.
  orphan.path = folder_names::checked_path(std::string(r.bytes(limits::path_bytes)));
  const auto kept = fs_.open(folder_names::version(content.hash));
  const auto stat = kept ? (*kept)->stat() : Result<FileStat>(std::unexpected(kept.error()));
  const bool whole =
      r.done() && stat && stat->type == FileType::file && is_whole(**kept, *stat, content.hash);
  // If versions/ has no intact copy, the note is useless. Either the crash came before the file was
  // moved, and the cleanup will find it in staging, or a power loss has destroyed it.
  if (!whole) return void(fs_.remove_file(note));
  orphan.disk = describe(**kept, *stat, content.hash);
  const std::lock_guard lock(mutex_);
  notes_.push_back({note, fs_.now_ns()});
  orphans_.push_back(std::move(orphan));
}

void RetiredFiles::drop_notes(std::int64_t now_ns) {
  std::vector<std::string> due;
  {
    const std::lock_guard lock(mutex_);
    while (!notes_.empty() && std::abs(now_ns - notes_.front().since_ns) >= kNoteAgeNs) {
      due.push_back(std::move(notes_.front().at));
      notes_.pop_front();
    }
  }
  for (const std::string& note : due) (void)fs_.remove_file(note);
}

}  // namespace syncline
