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

// A batch of changes to an ordered map of bytes; a missing value deletes the key. Keys have 1 to
// limits::kv_key_bytes bytes, a whole batch at most limits::kv_batch_bytes; anything else is
// Error::refused.
using KvBatch = std::vector<std::pair<Bytes, std::optional<Bytes>>>;
using KvItems = std::vector<std::pair<Bytes, Bytes>>;
// What lies over a key of an ordered map; a missing value hides the one below. `alone`: there is
// none below, so that a removal leaves nothing.
struct KvChange : std::optional<Bytes> {
  using std::optional<Bytes>::optional;
  explicit KvChange(std::optional<Bytes> value, bool is_alone = false)
      : std::optional<Bytes>(std::move(value)), alone(is_alone) {}
  bool alone = false;
};
// A key of such changes. A short one lies in the map's own node: to compare two costs one look into
// memory, not two.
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

// How the run before this one ended.
struct KvRecovery {
  bool clean = true;  // it closed the map
  // Not clean, and the machine has booted since: files written in its last moments may be damaged.
  // Every open says so until a batch is applied, which tells what follows from it; a loss of power
  // before that is durable is one more.
  bool power_loss = false;
  // What the batches changed that were applied and had not become durable, ascending. They become
  // durable together with the first batch that is applied (or with flush()); until then every open
  // finds the same keys.
  std::vector<Bytes> replayed_keys;
};

// An ordered map of bytes with atomic batches, durable in groups. After apply() a batch survives
// the death of the process; after the next group commit it survives power loss. A crash loses whole
// batches from the end, never part of one, never an earlier one without all later ones.
// Thread-safe: one writer, any readers; a reader sees every batch that apply() has returned for.
class Kv {
 public:
  virtual ~Kv() = default;
  virtual std::optional<Bytes> get(BytesView key) = 0;
  // Up to `max_items` pairs with first <= key < last, ascending; `last` empty = to the end. One
  // consistent state.
  virtual KvItems range(BytesView first, BytesView last, std::size_t max_items) = 0;
  // Nothing has changed when it fails. Error::full: no space for the log, or none for the group
  // commits and the bound of undurable bytes reached; Error::busy: that bound is reached, and a
  // group on its way to disk. The same call may succeed later. An empty batch does nothing and gets
  // no number.
  virtual Status apply(KvBatch batch) = 0;
  // The same, without a copy: `changes` is empty afterwards, or as it was when it fails.
  virtual Status apply_overlay(KvOverlay& changes);
  // Batches get numbers from 1 on; applied() is the last there is, durable() the last that survives
  // power loss.
  virtual std::uint64_t applied() = 0;
  virtual std::uint64_t durable() = 0;
  // Asks for a group commit now. Without it one starts `group_ms_quiet` after the last batch, at
  // the latest `group_ms_max` after the first that is not durable.
  virtual void flush() = 0;
  // Returns when everything applied before the call is durable, or with the error of the attempt.
  virtual Status flush_wait() = 0;
  virtual const KvRecovery& recovery() const = 0;
  // A reader met bytes that cannot be right (get() and range() do this themselves, then act as if
  // the key were not there). From now on apply() fails with Error::invalid, so that nothing is
  // decided on what was misread, and so does the next open. (What the disk fails to read or write,
  // for good as far as this process can tell, ends apply() alike; the next open may succeed.)
  virtual void report_damage(const std::string& what) = 0;
};

struct KvOptions {
  std::string directory;  // created 0700; its parent exists
  // Largest size of the database: address space, not memory.
  std::uint64_t map_bytes = std::uint64_t{1} << 36;
  unsigned group_ms_quiet = 1000, group_ms_max = 3000;
  // apply() takes nothing while the open group holds more (a second group may be on its way to
  // disk).
  std::size_t pending_bytes_max = 64 << 20;
  // Called on the commit thread before the index's own sync: makes the files durable of which the
  // group speaks. After an error the group stays pending and is tried again. Called once more
  // before a clean close.
  std::function<Status()> sync_files;
  // On the commit thread, when that has failed: the keys of all that is not durable. What it did
  // not sync then, a later one may pass over in silence.
  std::function<void(const Error& error, std::vector<Bytes> keys)> on_unsynced;
  std::function<void(std::uint64_t durable)> on_durable;  // on the commit thread, after each group
  std::function<void()> release_memory;  // the rest of the program's: called where the database's
                                         // own is given back, 10 s after it was read
  std::string boot_id;  // of this boot of the machine; empty: ask the system. For tests
};

// LMDB with a write-ahead log in front (storage/FORMAT.md). A corrupt or foreign database gives
// Error::invalid, one of a newer program Error::unsupported, and both are left as they are; a
// directory that is open already, here or in another process, Error::refused. Destroying the map
// flushes it; what cannot be flushed is replayed at the next open. Nobody changes a file of which
// it speaks any more by then.
Result<std::unique_ptr<Kv>> open_lmdb_kv(KvOptions options);

// Renames a directory that open_lmdb_kv() called invalid to "<directory>.corrupt-<UTC time>" and
// returns the new name.
Result<std::string> set_aside(const std::string& directory);

// The twin for tests and the simulator. A group commit happens only by make_durable(), flush() or
// flush_wait(), at once.
class MemoryKv : public Kv {
 public:
  // Forgets every batch after number `keep` (never one that is durable). recovery() then tells of
  // it as an open would.
  virtual void crash(std::uint64_t keep_batches, bool power_loss = true) = 0;
  virtual void make_durable() = 0;
  virtual std::unique_ptr<MemoryKv> copy() = 0;  // a backup image
};
std::unique_ptr<MemoryKv> make_memory_kv();

}  // namespace syncline
