#pragma once
#include <atomic>
#include <deque>
#include <mutex>
#include <vector>

#include "storage/disk/attribute_mapper.h"
#include "storage/folder/folder.h"
#include "storage/folder/history_files.h"

namespace syncline {

// Keeps replaced and deleted files for a grace period. An application that was inside open() during
// the exchange can still write to the old file. So can any writer where the system cannot report
// writers. Such writes are saved and reported. Thread-safe.
//
// A file stays for as long as it is known to have a writer. A write is lost only if its writer goes
// unnoticed for the whole grace period. The file of an undoable apply also stays until the disk has
// been synced: see undo.cpp.
class RetiredFiles {
 public:
  static constexpr std::int64_t kGraceNs = 1'000'000'000;
  static constexpr std::int64_t kUnguardedGraceNs = 60'000'000'000;
  // The file of an undoable apply waits this long for somebody else to sync the disk.
  static constexpr std::int64_t kSyncAwaitedNs = 10'000'000'000;
  // A note must last until the index has committed the write that it describes.
  static constexpr std::int64_t kNoteAgeNs = 5'000'000'000;

  struct Entry {
    std::string at;           // the current path, in staging/ or versions/
    std::string path;         // where the file was visible; "" if unknown
    Hash128 known;            // the content when the file was retired
    Hash128 by;               // the content that replaced it
    Fingerprint fingerprint;  // at retirement; a partial one makes settle() hash the file
    bool keep = false;        // goes to versions/ even if unchanged
    std::int64_t since_ns = 0;
    bool unguarded = false;   // the system cannot report this file's writers
    bool to_history = false;  // goes to history/ if unchanged
    // Set by add(): the number of the sync that the file has to outlast, or 0.
    std::uint64_t awaited_sync = 0;
  };

  // The arguments must outlive this object.
  RetiredFiles(FileSystem& fs, AttributeMapper& attributes, const HashKey& key,
               HistoryFiles& history)
      : fs_(fs), attributes_(attributes), key_(key), history_(history) {}

  // Returns OrphanedWrite::disk for an open file.
  DiskState describe(File& file, const FileStat& stat, const Hash128& hash);
  void add(Entry entry);
  void report(OrphanedWrite orphan);  // queues the write for the next settle()
  // Syncs the whole file system, and notes which files need not wait for that any more.
  Status sync_disk();
  // Checks the files whose grace period is over, or all with `at_once`. Removes the unchanged ones
  // and returns the writes found in the others.
  std::vector<OrphanedWrite> settle(bool at_once);
  std::size_t size() const;  // files, unreported writes and notes
  // Returns the path of a file with this content that is waiting to go to versions/, or "".
  std::string unfiled(const Hash128& hash) const;
  // Returns whether another file fits. At the limit, first ends all grace periods early.
  bool has_capacity();
  // Moves `from` to versions/. Copies it if it has other `links`, through which it could change.
  Status keep_version(const std::string& from, const Hash128& hash, std::uint32_t links);
  Status copy_version(const std::string& from, const Hash128& hash);  // atomic
  // Like keep_version(), but first writes a note, so that a crash cannot lose the report.
  Status keep_orphan(const std::string& from, const OrphanedWrite& orphan, std::uint32_t links);
  // Removes the file `at` after kNoteAgeNs.
  void keep_note(std::string at);
  // Reports the write described by a note of an earlier process.
  void recall(const std::string& note);

 private:
  enum class Verdict { done, waits };
  bool is_whole(File& file, const FileStat& stat, const Hash128& hash) const;
  bool is_due(const Entry& entry, std::int64_t now_ns) const;
  Verdict settle_one(const Entry& entry, std::vector<OrphanedWrite>& orphans);
  Verdict settle_changed(const Entry& entry, File& file, const FileStat& stat,
                         std::vector<OrphanedWrite>& orphans);

  void drop_notes(std::int64_t now_ns);

  FileSystem& fs_;
  AttributeMapper& attributes_;
  const HashKey& key_;
  HistoryFiles& history_;
  mutable std::mutex mutex_;
  std::deque<Entry> entries_;           // oldest first
  std::vector<OrphanedWrite> orphans_;  // not reported yet
  // Syncs are numbered from 1, in the order in which they begin.
  std::atomic<std::uint64_t> last_begun_sync_ = 0, last_good_sync_ = 0;
  struct Note {
    std::string at;
    std::int64_t since_ns = 0;
  };
  std::deque<Note> notes_;  // oldest first
};

}  // namespace syncline
