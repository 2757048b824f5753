#pragma once
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// Changes to apply atomically; nullopt deletes the key. Keys have 1 to limits::kv_key_bytes, and a
// batch at most limits::kv_batch_bytes. Anything else gives Error::refused.
using KvBatch = std::vector<std::pair<Bytes, std::optional<Bytes>>>;
using KvItems = std::vector<std::pair<Bytes, Bytes>>;
// A value in an overlay. Nullopt hides the value in the map below.
struct KvChange : std::optional<Bytes> {
  using std::optional<Bytes>::optional;
  explicit KvChange(std::optional<Bytes> value, bool is_alone = false)
      : std::optional<Bytes>(std::move(value)), alone(is_alone) {}
  bool alone = false;  // the map below lacks the key, so a deletion needs no tombstone
};
// A key in an overlay. Short keys are stored inline, which saves a cache miss per comparison.
class KvKey {
 public:
  KvKey(BytesView key)
      : size_(static_cast<std::uint32_t>(key.size())),
        far_(size_ > sizeof near_ ? new char[size_] : nullptr) {
    if (size_ > 0) std::memcpy(far_ ? far_.get() : near_, key.data(), size_);
  }
  KvKey(const Bytes& key) : KvKey(BytesView(key)) {}
  operator BytesView() const { return {far_ ? far_.get() : near_, size_}; }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

 private:
  std::uint32_t size_;
  char near_[52];
  std::unique_ptr<char[]> far_;
};
struct KvLess {
  using is_transparent = void;
  bool operator()(BytesView a, BytesView b) const { return a < b; }
};
using KvOverlay = std::map<KvKey, KvChange, KvLess>;

// How the previous run ended.
struct KvRecovery {
  bool clean = true;  // it closed the store
  // The run did not close the store, and the machine has rebooted since. The store then holds only
  // the durable batches. Every open reports this until a batch has been applied.
  bool power_loss = false;
};

// An ordered key-value store with atomic batches and group commit. An applied batch survives the
// death of the process, and after the next group commit also a power loss. A power loss takes all
// later batches. Thread-safe for one writer and many readers; readers see every applied
// batch.
class Kv {
 public:
  virtual ~Kv() = default;
  virtual std::optional<Bytes> get(BytesView key) = 0;
  // Returns a snapshot of the pairs with first <= key < last, ascending. An empty `last` is no
  // bound.
  virtual KvItems range(BytesView first, BytesView last, std::size_t max_items) = 0;
  // Applies all of the batch or nothing. Error::full means that the disk is full. Error::busy means
  // that too much is waiting for a group commit. Both can be retried. An empty batch gets no
  // number.
  virtual Status apply(KvBatch batch) = 0;
  // Like apply(), without a copy. Empties `changes` on success.
  virtual Status apply_overlay(KvOverlay& changes);
  // Batches are numbered from 1. These return the last one applied, and the last durable one.
  virtual std::uint64_t applied() = 0;
  virtual std::uint64_t durable() = 0;
  // Starts a group commit now, without waiting for it.
  virtual void flush() = 0;
  // Blocks until all batches applied so far are durable, or the attempt has failed.
  virtual Status flush_wait() = 0;
  virtual const KvRecovery& recovery() const = 0;
  // After a power loss, hands over the changes of the first few lost batches, as far as the disk
  // happens to have kept their log. The store does not contain them. Later calls return nothing.
  virtual KvOverlay take_lost_changes() { return {}; }
  // Reports corrupt data. From then on apply() and the next open fail with Error::invalid, so that
  // no decision rests on a bad read. get() and range() report bad checksums themselves and skip the
  // key. A lasting I/O error also stops apply(), but the next open may succeed.
  virtual void report_damage(const std::string& what) = 0;
};

struct KvOptions {
  std::string directory;  // created with mode 0700; its parent must exist
  // The largest size of the database. Costs address space, not memory.
  std::uint64_t map_bytes = std::uint64_t{1} << 36;
  // A group commit starts this long after its last batch, or at the latest this long after its
  // first.
  unsigned group_ms_quiet = 1000, group_ms_max = 3000;
  // apply() refuses batches while the open group is larger. Two groups can be in memory. A third
  // of this applies to a database of over four times this size, because each scattered key of a
  // group then has a page of its own, which LMDB copies into memory.
  std::size_t pending_bytes_max = 24 << 20;
  bool keeps_reserve = false;  // see reserve.h
  // Makes the synced folders durable. Runs on the commit thread before each group commit, and once
  // before a clean close. After an error the group is retried.
  std::function<Status()> sync_files;
  std::function<void(std::uint64_t durable)> on_durable;  // on the commit thread, after each group
  // Runs when the store releases its own memory, 10 s after a read.
  std::function<void()> release_memory;
  // Identifies the life of the page cache that holds the unsynced log; at most 64 bytes. The log of
  // another life is not replayed. Empty means system_boot_id().
  std::string boot_id;
};

// Opens LMDB behind a write-ahead log (FORMAT.md). Fails with Error::invalid for a corrupt or
// foreign database, Error::unsupported for a newer one, and Error::refused for one in use.
// Destroying the store flushes it, so stop changing the synced folders first.
Result<std::unique_ptr<Kv>> open_lmdb_kv(KvOptions options);

// Renames a corrupt store to "<directory>.corrupt-<UTC time>" and returns that name.
Result<std::string> set_aside(const std::string& directory);

// The in-memory store for tests. Only make_durable(), flush() and flush_wait() commit a group.
class MemoryKv : public Kv {
 public:
  // Updates recovery(). With `power_loss`, drops the batches that are not durable, and leaves the
  // first `logged_batches` of them for take_lost_changes().
  virtual void crash(bool power_loss, std::size_t logged_batches = 0) = 0;
  virtual void make_durable() = 0;
  virtual std::unique_ptr<MemoryKv> copy() = 0;  // as a backup would
};
std::unique_ptr<MemoryKv> make_memory_kv();

}  // namespace syncline
