#pragma once
#include <lmdb.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "storage/kv/overlay.h"

namespace syncline {

// The LMDB database, with a checksum on every value (FORMAT.md, "Database"). Any thread may read;
// one thread commits. The caller must keep other processes out of the directory.
//
// LMDB runs without its lock file, because it writes to that file through a mapping, which kills
// the process with SIGBUS if a copy-on-write file system is full. This class keeps LMDB's two rules
// instead: no read transaction begins during a write, and no write begins while a read transaction
// is older than the last commit.
class LmdbStore {
 public:
  struct State {
    std::uint64_t batch = 0;  // the last batch in the database
    bool clean = true;        // the program closed the database
    Bytes boot;               // the boot id when this state was written
    bool operator==(const State&) const = default;
  };

  // Opens or creates the database. Validating it takes about 0.5 s per gigabyte. Fails with
  // Error::invalid if it is corrupt or foreign, and with Error::unsupported if it is newer.
  static Result<std::unique_ptr<LmdbStore>> open(const std::string& directory,
                                                 std::uint64_t map_bytes);
  static bool exists(const std::string& directory);
  ~LmdbStore();

  const State& state() const { return state_; }  // as last committed
  // Fails with Error::invalid if the value or the tree is corrupt.
  Result<std::optional<Bytes>> get(BytesView key);
  // Writes one durable transaction. Error::refused is final: after an earlier failure other
  // than a full disk, only reopening can tell what is on the disk.
  Status commit(const KvOverlay& changes, const State& state);
  void release_memory();  // drops the mapped pages; any thread
  // Returns the size of the database up to its last page. On Windows the file is much larger,
  // because it has the size of the memory map. Call it on the thread that commits.
  std::uint64_t used_bytes() const;

  // A read transaction of the pool. It stays open between its uses.
  struct PooledRead {
    MDB_txn* txn = nullptr;
    int error = 0;              // of its last renewal
    std::uint64_t commits = 0;  // that had ended by then
  };

  // The database as of the last commit. Keep it short: the next commit but one waits for its end.
  class Snapshot {
   public:
    explicit Snapshot(LmdbStore& store);
    ~Snapshot();
    Snapshot(const Snapshot&) = delete;
    Snapshot& operator=(const Snapshot&) = delete;
    Result<std::optional<Bytes>> get(BytesView key);

   private:
    friend class LmdbStore;
    // Iterates over first <= key < last. An empty `last` is no bound. The snapshot must outlive it.
    friend class Cursor;
    LmdbStore& store_;
    PooledRead read_;
  };

  class Cursor {
   public:
    Cursor(Snapshot& snapshot, BytesView first, BytesView last);
    ~Cursor();
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;
    const std::pair<BytesView, BytesView>* peek() const { return here_ ? &*here_ : nullptr; }
    void next() { move(MDB_NEXT); }
    const Status& status() const { return status_; }  // the error that ended the iteration early

   private:
    void move(MDB_cursor_op op);
    LmdbStore& store_;
    MDB_cursor* cursor_ = nullptr;
    Bytes first_, last_;
    std::optional<std::pair<BytesView, BytesView>> here_;
    Status status_;
  };

 private:
  LmdbStore(std::string directory) : directory_(std::move(directory)) {}
  Status open_environment(std::uint64_t map_bytes);
  Status open_databases();
  Status load_or_create(MDB_txn* txn);
  Status open_readers();
  Status check_file() const;
  Status write(const KvOverlay& changes, const State& state);
  void reopen_if_fatal();
  void renew(PooledRead& read) const;
  std::unexpected<Error> error(int rc, const char* doing) const;
  std::unexpected<Error> damaged(const char* what) const;
  int put(MDB_txn* txn, BytesView key, BytesView value);
  int put_state(MDB_txn* txn, const State& state);

  std::string directory_;
  std::uint64_t map_bytes_ = 0;
  MDB_env* env_ = nullptr;
  MDB_dbi items_ = 0, meta_ = 0;
  State state_;

  std::mutex readers_mutex_;
  std::condition_variable reader_back_;
  std::vector<PooledRead> idle_;
  std::uint64_t commits_ = 0;  // including the failed ones
  std::size_t outdated_ = 0;   // snapshots from before the last commit
};

}  // namespace syncline
