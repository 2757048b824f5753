#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <filesystem>
#include <mutex>
#include <random>
#include <shared_mutex>
#include <thread>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "storage/kv/lmdb_store.h"
#include "storage/kv/reserve.h"
#include "storage/kv/wal.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;
using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kRetryMin{100}, kRetryMax{5000};
constexpr std::chrono::seconds kMemoryKept{10};  // how long pages stay mapped in after a read
constexpr std::size_t kNodeBytes = 96;           // what a map node costs beside key and value
constexpr const char* kDamageFile = "/damaged";

template <class Batch>
std::size_t cost(const Batch& batch) {
  std::size_t sum = 0;
  for (const auto& [key, value] : batch)
    sum += key.size() + (value ? value->size() : 0) + kNodeBytes;
  return sum;
}

void lay_over(KvOverlay& overlay, KvBatch& batch) {
  for (auto& [key, value] : batch) lay_over(overlay, std::move(key), KvChange(std::move(value)));
}

void lay_over(KvOverlay& overlay, KvOverlay& changes) {
  // The keys ascend and are mostly adjacent, so a hint saves searching from the root.
  for (auto place = overlay.begin(); !changes.empty();) {
    auto change = changes.extract(changes.begin());
    place = overlay.insert(place, std::move(change));
    if (change)  // NOLINT(bugprone-use-after-move): a failed insert leaves the node as it was
      place = change_at(overlay, place, std::move(change.mapped()));  // there was one
    else
      ++place;
  }
}

// Three layers, newest first: `active_` (applied, in the log), `committing_` (on its way into the
// database), the database. Locks: mutex_ orders the writers and guards the book-keeping; layers_
// guards the two maps against readers and is taken last.
class LmdbKv final : public Kv {
 public:
  LmdbKv(KvOptions options, DirectoryLock lock, std::unique_ptr<LmdbStore> store, Wal wal,
         KvOverlay replayed, std::uint64_t applied, Bytes boot, KvRecovery recovery, KvOverlay lost)
      : options_(std::move(options)),
        lock_(std::move(lock)),
        store_(std::move(store)),
        wal_(std::move(wal)),
        active_(std::move(replayed)),
        active_bytes_max_(group_limit()),
        applied_(applied),
        durable_(store_->state().batch),
        boot_(std::move(boot)),
        recovery_(std::move(recovery)),
        lost_(std::move(lost)),
        settled_(!recovery_.power_loss),
        committer_([this] { run(); }) {}
  ~LmdbKv() override;

  std::optional<Bytes> get(BytesView key) override;
  KvItems range(BytesView first, BytesView last, std::size_t max_items) override;
  Status apply(KvBatch batch) override { return take(batch); }
  Status apply_overlay(KvOverlay& changes) override { return take(changes); }
  std::uint64_t applied() override { return locked(applied_); }
  std::uint64_t durable() override { return locked(durable_); }
  void flush() override;
  Status flush_wait() override;
  const KvRecovery& recovery() const override { return recovery_; }
  KvOverlay take_lost_changes() override {
    const std::lock_guard lock(mutex_);
    return std::exchange(lost_, {});
  }
  void report_damage(const std::string& what) override;

 private:
  std::uint64_t locked(const std::uint64_t& value) {
    const std::lock_guard lock(mutex_);
    return value;
  }
  template <class Batch>
  Status take(Batch& batch);
  std::size_t group_limit() const;
  Status check_capacity();
  void plan_group(bool first);
  void read_failed(const Error& error);
  void give_up(const Error& error);
  // The commit thread.
  void run();
  bool wait_for_work(std::unique_lock<std::mutex>& lock);
  void release_memory(std::unique_lock<std::mutex>& lock);
  void begin_group();
  bool commit_group(std::unique_lock<std::mutex>& lock);
  Status sync_files();
  Status sync_group(std::unique_lock<std::mutex>& lock);
  void end_group(std::unique_lock<std::mutex>& lock);

  const KvOptions options_;
  const DirectoryLock lock_;
  const std::unique_ptr<LmdbStore> store_;
  Reserve reserve_{options_.directory};
  std::shared_mutex layers_;

  std::mutex mutex_;
  std::condition_variable work_, progress_;
  Wal wal_;
  KvOverlay active_, committing_;
  // Excludes replayed batches, which must not start a group by themselves.
  std::size_t active_bytes_ = 0;
  std::size_t active_bytes_max_;
  std::uint64_t applied_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t group_last_ = durable_;  // last batch of the group on its way, or of the last group
  const Bytes boot_;
  // When to commit the open group, or to retry after a failure.
  std::optional<SteadyClock::time_point> due_;
  SteadyClock::time_point latest_{};  // of the open group
  std::chrono::milliseconds retry_ = kRetryMin;
  std::optional<Error> commit_error_;  // of the last attempt
  std::uint64_t failures_ = 0;
  bool has_sync_failed_ = false;  // for the group on its way
  std::optional<Error> damage_;
  bool damage_reported_ = false;
  bool flush_ = false, stop_ = false;
  std::atomic<bool> has_read_ = false;  // from the database, since its memory was released
  SteadyClock::time_point release_at_ = SteadyClock::now() + kMemoryKept;
  const KvRecovery recovery_;
  KvOverlay lost_;
  bool settled_;           // false after a power loss, until the first apply or flush
  std::thread committer_;  // last: it uses all of the above
};

std::optional<Bytes> LmdbKv::get(BytesView key) {
  {
    const std::shared_lock lock(layers_);
    for (const KvOverlay* layer : {&active_, &committing_}) {
      if (const auto it = layer->find(key); it != layer->end()) return it->second;
    }
  }
  has_read_.store(true, std::memory_order_relaxed);
  // A group that ended in between is in the database by now.
  auto value = store_->get(key);
  if (value) return *std::move(value);
  read_failed(value.error());
  return std::nullopt;
}

KvItems LmdbKv::range(BytesView first, BytesView last, std::size_t max_items) {
  if (!last.empty() && first >= last) return {};
  // Copies at most `max_items` values from the layers, so that the database can be read unlocked.
  KvBatch over;
  std::shared_lock lock(layers_);
  LmdbStore::Snapshot snapshot(*store_);
  auto a = active_.lower_bound(first), c = committing_.lower_bound(first);
  const auto a_end = range_end(active_, last), c_end = range_end(committing_, last);
  for (std::size_t values = 0; values < max_items && (a != a_end || c != c_end);) {
    const int order = a == a_end ? 1 : c == c_end ? -1 : BytesView(a->first).compare(c->first);
    if (order == 0) ++c;  // the active layer overrides it
    const auto& [key, value] = order <= 0 ? *a++ : *c++;
    over.emplace_back(key, value);
    if (over.back().second) ++values;
  }
  lock.unlock();
  has_read_.store(true, std::memory_order_relaxed);
  LmdbStore::Cursor cursor(snapshot, first, last);
  KvItems out = merge_over(over.begin(), over.end(), cursor, max_items);
  if (!cursor.status()) read_failed(cursor.status().error());
  return out;
}

void LmdbKv::read_failed(const Error& error) {
  if (error.code == Error::Code::invalid) return report_damage(error.message);
  const std::lock_guard lock(mutex_);
  give_up(error);
}

// Marks the store as failed until it is opened again. The caller holds the lock.
void LmdbKv::give_up(const Error& error) {
  if (!damage_) damage_ = Error{Error::Code::invalid, error.message};
}

void LmdbKv::report_damage(const std::string& what) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(damage_reported_, true)) return;
  damage_ = Error{Error::Code::invalid, what};
  // If this write fails too, the next run has to detect the damage again.
  if (auto file = LogFile::create(options_.directory + kDamageFile))
    (void)file->write_at(0, what + '\n');
}

// Must not run beside a commit.
std::size_t LmdbKv::group_limit() const {
  const std::size_t limit = options_.pending_bytes_max;
  return store_->used_bytes() > 4 * std::uint64_t{limit} ? limit / 3 : limit;
}

Status LmdbKv::check_capacity() {
  if (active_bytes_ < active_bytes_max_) return {};
  if (commit_error_) return std::unexpected(*commit_error_);
  flush_ = true;
  work_.notify_one();
  return fail(Error::Code::busy, "the index's disk is slow");
}

template <class Batch>
Status LmdbKv::take(Batch& batch) {
  const std::size_t bytes = cost(batch);
  std::unique_lock lock(mutex_);
  if (damage_) return std::unexpected(*damage_);
  if (batch.empty()) return {};
  if (Status s = check_capacity(); !s) return s;
  if (Status s = reserve_.spend_on([&] { return wal_.append(applied_ + 1, batch); }); !s) return s;
  {
    const std::unique_lock layers(layers_);
    lay_over(active_, batch);
  }
  ++applied_;
  settled_ = true;
  active_bytes_ += bytes;
  const bool first = !due_, early = active_bytes_ >= active_bytes_max_ / 3 * 2;
  plan_group(first);
  if (early) flush_ = true;
  if (first || early) work_.notify_one();
  return {};
}

// A sync competes with writers for CPU and disk. So a burst forms one group, up to a deadline.
void LmdbKv::plan_group(bool first) {
  const auto now = SteadyClock::now();
  if (first) latest_ = now + std::chrono::milliseconds(options_.group_ms_max);
  if (first || !commit_error_)
    due_ = std::min(latest_, now + std::chrono::milliseconds(options_.group_ms_quiet));
}

void LmdbKv::flush() {
  const std::lock_guard lock(mutex_);
  settled_ = true;
  flush_ = applied_ != durable_;
  work_.notify_one();
}

Status LmdbKv::flush_wait() {
  std::unique_lock lock(mutex_);
  const std::uint64_t target = applied_, failures = failures_;
  settled_ = true;
  while (durable_ < target) {
    if (failures_ != failures) return std::unexpected(*commit_error_);
    flush_ = true;
    work_.notify_one();
    progress_.wait(lock);
  }
  return {};
}

// Returns false when asked to stop.
bool LmdbKv::wait_for_work(std::unique_lock<std::mutex>& lock) {
  while (!stop_) {
    const bool something = applied_ != durable_;
    if (something && (flush_ || (due_ && SteadyClock::now() >= *due_))) return true;
    if (SteadyClock::now() >= release_at_)
      release_memory(lock);
    else
      work_.wait_until(lock, something && due_ ? std::min(*due_, release_at_) : release_at_);
  }
  return false;
}

void LmdbKv::release_memory(std::unique_lock<std::mutex>& lock) {
  release_at_ = SteadyClock::now() + kMemoryKept;
  if (!has_read_.exchange(false)) return;
  lock.unlock();
  store_->release_memory();
  if (options_.release_memory) options_.release_memory();
  lock.lock();
}

void LmdbKv::run() {
  std::unique_lock lock(mutex_);
  while (wait_for_work(lock)) commit_group(lock);
  while (settled_ && applied_ != durable_ && commit_group(lock)) {
  }
}

void LmdbKv::begin_group() {
  const std::unique_lock layers(layers_);
  if (committing_.empty()) committing_.swap(active_);
  for (auto& [key, change] : active_) lay_over(committing_, BytesView(key), std::move(change));
  active_.clear();
  active_bytes_ = 0;
  group_last_ = applied_;
  wal_.rotate();
}

Status LmdbKv::sync_files() { return options_.sync_files ? options_.sync_files() : Status{}; }

// A sync that follows a failed one says nothing about the files of that group. It succeeds because
// the caller has given those files up, and has recorded that in a later batch. So the group takes
// in the later batches, and never becomes durable without that record. Returns with `lock`
// released.
Status LmdbKv::sync_group(std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  Status status = sync_files();
  if (status && std::exchange(has_sync_failed_, false)) {
    lock.lock();
    const bool has_later_batches = applied_ != group_last_;
    if (has_later_batches) begin_group();
    lock.unlock();
    if (has_later_batches) status = sync_files();
  }
  has_sync_failed_ |= !status;
  return status;
}

bool LmdbKv::commit_group(std::unique_lock<std::mutex>& lock) {
  flush_ = false;
  due_.reset();
  if (group_last_ == durable_) begin_group();  // else the group of a failed attempt is still there
  Status status = sync_group(lock);
  const bool synced = status.has_value();
  // Nobody changes committing_ and group_last_ but this thread.
  const LmdbStore::State state{.batch = group_last_, .clean = false, .boot = boot_};
  if (synced) status = reserve_.spend_on([&] { return store_->commit(committing_, state); });
  lock.lock();
  if (!status) {
    commit_error_ = status.error();
    if (synced && status.error().code == Error::Code::refused) give_up(status.error());
    ++failures_;
    due_ = SteadyClock::now() + retry_;
    retry_ = std::min(retry_ * 2, kRetryMax);
    progress_.notify_all();
    return false;
  }
  end_group(lock);
  return true;
}

void LmdbKv::end_group(std::unique_lock<std::mutex>& lock) {
  KvOverlay done;
  {
    const std::unique_lock layers(layers_);
    done.swap(committing_);
  }
  durable_ = group_last_;
  active_bytes_max_ = group_limit();
  commit_error_.reset();
  retry_ = kRetryMin;
  if (!due_ && applied_ != durable_) plan_group(true);
  const auto files = wal_.covered(durable_);
  const std::uint64_t durable = durable_;
  progress_.notify_all();
  lock.unlock();
  std::error_code ignored;  // the next open skips and deletes a file that stays
  for (const std::string& path : files) fs::remove(path, ignored);
  if (options_.keeps_reserve) reserve_.refill(store_->used_bytes());
  done.clear();
  has_read_ = true;  // so that these pages are released too
  if (options_.on_durable) options_.on_durable(durable);
  lock.lock();
}

LmdbKv::~LmdbKv() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
    work_.notify_one();
  }
  committer_.join();
  if (!settled_ || applied_ != durable_ || damage_) return;
  // A failure here only makes the next open call this run unclean. (Files may have changed since
  // the last group.)
  if (!sync_files()) return;
  (void)store_->commit({}, {.batch = durable_, .clean = true, .boot = boot_});
}

Status check_directory(const std::string& directory) {
  std::error_code ec;
  if (fs::exists(directory + kDamageFile, ec)) {
    return fail(Error::Code::invalid,
                fmt::format("the index in {} was found damaged by an earlier run", directory));
  }
  if (!LmdbStore::exists(directory) && Wal::any(directory)) {
    return fail(Error::Code::invalid,
                fmt::format("the index in {} has a log but no database", directory));
  }
  return {};
}

// An unknown boot counts as another boot. To take a crash for a power loss only costs a careful
// scan, but the opposite mistake would publish files that the power loss has torn.
Bytes boot_id_for(const KvOptions& options) {
  Bytes id = options.boot_id.empty() ? system_boot_id() : options.boot_id;
  if (!id.empty()) return id;
  std::random_device random;
  return fmt::format("unknown {:08x}{:08x}", random(), random());
}

}  // namespace

Result<std::unique_ptr<Kv>> open_lmdb_kv(KvOptions options) {
  const std::string& directory = options.directory;
  if (Status s = make_private_directory(directory); !s) return std::unexpected(s.error());
  auto lock = DirectoryLock::take(directory);
  if (!lock) return std::unexpected(lock.error());
  if (Status s = check_directory(directory); !s) return std::unexpected(s.error());
  auto store = LmdbStore::open(directory, options.map_bytes);
  if (!store) return std::unexpected(store.error());
  // Syncing a file does not make its name durable. The database may be new, or its creator may have
  // been killed before this point.
  for (const std::string& of : {directory, fs::absolute(directory).parent_path().string()}) {
    if (Status s = sync_directory(of); !s) return std::unexpected(s.error());
  }

  const Bytes boot = boot_id_for(options);
  const LmdbStore::State state = (*store)->state();
  KvOverlay replayed, lost;
  std::uint64_t last = state.batch;
  Wal::read_lost(directory, boot, last, [&](KvBatch batch) { lay_over(lost, batch); });
  auto wal = Wal::open(directory, boot, last, [&](KvBatch batch) { lay_over(replayed, batch); });
  if (!wal) return std::unexpected(wal.error());

  KvRecovery recovery;
  recovery.clean = state.clean && last == state.batch;
  // A batch in this boot's log shows that an earlier open has reported the power loss.
  recovery.power_loss = !recovery.clean && last == state.batch && state.boot != boot;
  // After a power loss, keep the old boot id until the first group has stored the recovery.
  const LmdbStore::State open_state{
      .batch = state.batch, .clean = false, .boot = recovery.power_loss ? state.boot : boot};
  if (open_state != state) {
    const auto commit = [&] { return (*store)->commit({}, open_state); };
    if (Status s = Reserve(directory).spend_on_start(commit); !s) return std::unexpected(s.error());
  }
  return std::make_unique<LmdbKv>(std::move(options), std::move(*lock), std::move(*store),
                                  std::move(*wal), std::move(replayed), last, boot,
                                  std::move(recovery), std::move(lost));
}

Result<std::string> set_aside(const std::string& directory) {
  fs::path from(directory);
  if (!from.has_filename()) from = from.parent_path();  // a trailing slash
  const std::string base =
      fmt::format("{}.corrupt-{:%Y%m%dT%H%M%SZ}", from.string(), fmt::gmtime(std::time(nullptr)));
  std::string to = base;
  std::error_code ec;
  for (int i = 2; fs::exists(to, ec); ++i) to = fmt::format("{}-{}", base, i);
  fs::rename(from, to, ec);
  if (ec)
    return fail(Error::Code::io,
                fmt::format("cannot rename {} to {}: {}", from.string(), to, ec.message()));
  return to;
}

}  // namespace syncline
