#include "node/folder/folder_runner.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <set>

#include "protocol/control/text.h"
#include "protocol/limits.h"

namespace syncline {

namespace {
constexpr std::size_t kLooksInFlight = 32;
constexpr std::size_t kScanLooksAtOnce =
    256;  // taken in one turn of the loop: some cost no more than a look into the index
constexpr std::size_t kOwnLooksAtOnce = 128;  // these cost a stat
constexpr std::size_t kOwnLooksHere = 8;      // with more of them it is a worker's
constexpr std::size_t kPlacesLookedAt = 4;
constexpr std::chrono::seconds kReopen{3}, kReopenMissing{60};  // the second reads the whole folder
constexpr const char* kPaused = "by an administrator; to go on: ";
constexpr std::chrono::seconds kSettle{1},
    kSettleIdle{10};  // the second for what else than an apply replaces files
constexpr std::chrono::milliseconds kCloseAgain{50};
constexpr std::chrono::milliseconds kAheadAgain{100};  // where no message ends it

bool is_elsewhere(FileSystem& fs, const std::string& path) {
  const auto here = fs.open(path);
  return !here && here.error().code != Error::Code::not_found;
}

Look forced(const std::string& path) {
  Look look;
  look.path = path;
  look.force = true;
  return look;
}
}  // namespace

FolderRunner::FolderRunner(Options options, Loop& loop, Executor& executor, Index& index, Kv& kv,
                           std::function<void(Event)> tell)
    : options_(std::move(options)),
      loop_(loop),
      executor_(executor),
      index_(index),
      reader_(kv),
      tell_(std::move(tell)),
      self_(std::make_shared<FolderRunner*>(this)),
      rest_(loop.alarm([this] { take_events(); })),
      alarm_(loop.alarm([this] { pump(), after_scan(); })),
      settle_alarm_(loop.alarm([this] { settle(); })),
      periodic_(loop.alarm([this] {
        if (!forgotten_.empty()) {
          forget_disk(std::exchange(forgotten_, {}));
        } else if (paused_) {
          return close();
        } else if (!stopped_.empty()) {
          if (!watch_begins_) try_open();
        } else {
          remember_tree();
          if (watcher_) watcher_->refresh(), drain_watcher();
          request_scan("", "");
        }
        periodic_.set(Clock::now() + (stopped_.empty() ? options_.rescan : reopen_));
      })),
      paused_(options_.paused) {}

FolderRunner::~FolderRunner() {
  *self_ = nullptr;
  if (watcher_) loop_.unwatch(watcher_->fd());
  for (Loop::Alarm* alarm : {&rest_, &alarm_, &settle_alarm_, &periodic_})
    alarm->set(TimePoint::max());
  {
    const std::lock_guard lock(scan_mutex_);
    quit_ = true;
  }
  scan_wake_.notify_all();
  if (scan_worker_.joinable()) scan_worker_.join();
}

void FolderRunner::start() {
  scan_worker_ = std::thread([this] { scan_thread(); });
  settle();
  if (paused_) return pause();
  try_open();
  periodic_.set(Clock::now() + (stopped_.empty() ? options_.rescan : kReopen));
}

void FolderRunner::pause() {
  paused_ = true, resuming_ = false;
  look_away();
  stop(kPaused + resume_command());
  close();
}

void FolderRunner::look_away() {
  if (watcher_) loop_.unwatch(watcher_->fd());
  watcher_.reset();
  watch_begins_ = false;
  intake_.clear();
}

// What jobs have written counts as durable with the index: they end first, then it is synced, then
// closed.
void FolderRunner::close() {
  periodic_.set(TimePoint::max());
  const auto folder = options_.slot->get();
  if (!folder) return;
  if (folder.use_count() > 2)
    return periodic_.set(Clock::now() +
                         kCloseAgain);  // more than the slot's and this one; no other begins
  executor_.run("", true, [&loop = loop_, alive = std::weak_ptr(self_), folder] {
    loop.post([alive, folder, synced = folder->folder->sync()] {
      const auto self = alive.lock();
      if (!self || !*self || !(*self)->paused_ || (*self)->options_.slot->get() != folder) return;
      synced ? (*self)->options_.slot->put(nullptr) : (*self)->cannot_sync(synced.error().message);
    });
  });
}

void FolderRunner::resume(bool accept_deletions) {
  accept_deletions_ = accept_deletions;
  resuming_ |= std::exchange(paused_, false);
  if (stopped_.empty()) return request_scan("", "");
  if (resuming_) {
    stopped_ = "the scan after its pause is under way";
    tell_(FolderStopped{options_.id, stopped_, true});
    reopen_ = kReopen;
  }
  try_open();
  periodic_.set(Clock::now() + reopen_);
}

// Opens the folder (again): marker, watcher, everything, and has it scanned. Or it stops, with the
// reason told.
void FolderRunner::try_open() {
  if (forgetting_) return;
  auto opened = std::make_shared<OpenFolder>();
  auto fs = open_file_system(options_.path);
  if (!fs) return stop(fs.error().message);
  opened->fs = std::move(*fs);
  auto folder = Folder::open(*opened->fs, *options_.key, options_.identity);
  if (!folder) return stop(folder.error().message);
  opened->folder = std::move(*folder);
  if (is_replaced(*opened->folder)) {
    if (options_.is_busy()) return stop("it was replaced, and work in the old one is under way");
    return is_unsynced() ? try_disk(std::move(opened)) : forget_disk("");
  }
  opened->folder->sync_before_showing(options_.strict);
  if (!open_rules(*opened)) return;
  clean(*opened->folder);
  intake_.clear();
  // Not the one of before: the path may be another directory by now.
  if (watcher_) loop_.unwatch(watcher_->fd());
  watcher_.reset();
  watch(*opened->fs);
  if (watcher_) opened->watch_ahead = watcher_->ahead();
  options_.slot->put(opened);
  remember_tree();
  request_scan("", "");
  drain_watcher();
  settles_soon_ = true;  // what a crash had left may have been written to
  settle_alarm_.set(Clock::now() + kSettle);
}

// Once a second while something that was replaced may still be written to, or not all is watched
// that could be. And nothing else tells that something was mounted over the folder, or is not
// mounted in it any more.
void FolderRunner::settle() {
  const auto folder = open();
  if (folder && !watcher_ && stopped_.empty()) watch(*folder->fs);
  const bool is_watching = watcher_ && !watcher_->settled();
  if (is_watching) drain_watcher();
  settles_soon_ = settling_ || is_watching || (folder && folder->folder->limbo_size() > 0);
  settle_alarm_.set(Clock::now() + (settles_soon_ ? kSettle : kSettleIdle));
  if (!folder || settling_) return;
  settling_ = true;
  executor_.run(
      "", true,
      [&loop = loop_, alive = std::weak_ptr(self_), folder,
       elsewhere = elsewhere_]() mutable {  // it may outlive this runner
        std::erase_if(elsewhere,
                      [&](const std::string& path) { return is_elsewhere(*folder->fs, path); });
        const Status marker = folder->folder->check_marker();
        auto late = folder->folder->limbo_size() > 0 ? folder->folder->settle_limbo()
                                                     : std::vector<LateWrite>{};
        loop.post([alive, folder, marker, late = std::move(late), here = std::move(elsewhere)] {
          const auto self = alive.lock();
          if (!self || !*self) return;
          FolderRunner& runner = **self;
          runner.settling_ = false;
          for (const LateWrite& l : late) runner.tell_(WroteLate{runner.options_.id, l});
          if (runner.open() != folder || !runner.stopped_.empty()) return;
          if (!marker) return runner.stop(marker.error().message);
          runner.take_in(here);
        });
      });
}

// What a crash left: partial contents stay only where a pending path may go on with them.
void FolderRunner::clean(Folder& folder) {
  std::set<Hash128> wanted;
  for (const std::string& path : index_.pending(options_.id, "", limits::staged_parts)) {
    const auto entry = index_.get(options_.id, path);
    if (entry && entry->live) wanted.insert(entry->live->content.hash);
  }
  const bool recovering = options_.recovering();
  folder.clean_staging([&](const Hash128& hash) { return wanted.contains(hash); },
                       index_.after_power_loss());
  const auto kept = folder.versions();
  if (!kept) return;
  std::vector<Hash128> strays;
  std::vector<Record> losers;
  for (const Hash128& hash : *kept) {
    if (index_.conflict_needs(hash)) continue;
    if (!recovering && is_in_tree(folder, hash)) {
      folder.drop_version(hash);
    } else if (folder.has_version(hash, recovering)) {
      strays.push_back(hash);
      if (auto loser = recovering ? folder.loser(hash) : std::nullopt)
        losers.push_back(*std::move(loser));
    }
  }
  if (strays.empty()) return;
  spdlog::info("{} files in .syncline/versions belong to no open conflict; they are kept",
               strays.size());
  tell_(KeptFound{options_.id, std::move(strays), std::move(losers)});
}

// Not only the index says so: a loss of power may have taken the bytes of what it calls whole.
bool FolderRunner::is_in_tree(Folder& folder, const Hash128& hash) const {
  if (index_.after_power_loss()) return false;
  for (const std::string& path : index_.paths_with(options_.id, hash, kPlacesLookedAt)) {
    const auto entry = index_.get(options_.id, path);
    if (entry && entry->disk && folder.is_unchanged(path, entry->disk->state)) return true;
  }
  return false;
}

// `much_missing`: whether it is back takes more than a glance.
void FolderRunner::stop(const std::string& reason, bool much_missing) {
  if (paused_ && !reason.starts_with(kPaused)) return;
  reopen_ = much_missing ? kReopenMissing : kReopen;
  resuming_ = false;
  if (stopped_ == reason) return;
  if (paused_)
    spdlog::info("{} is paused", options_.path);
  else
    spdlog::warn("{} has stopped: {}", options_.path, reason);
  stopped_ = reason;
  ++stops_;
  scan_awaited_ = true;
  accept_deletions_ = false;
  forget_scan_looks();
  tell_(FolderStopped{options_.id, reason, paused_});
  periodic_.set(Clock::now() + reopen_);
}

// Named even where there is one folder: tomorrow there may be two.
std::string FolderRunner::resume_command() const {
  return "syncline folder resume " + shell_word(options_.name);
}

void FolderRunner::look(const std::string& path, bool subtree) {
  if (subtree) {
    scan_awaited_ |= path.empty();
    return request_scan(path, "");
  }
  if (!intake_.is_deferred(path)) dispatch(forced(path), Why::noticed);
}

void FolderRunner::look_asked(const std::string& path) {
  Look look;
  look.path = path;
  dispatch(std::move(look), Why::asked);
}

void FolderRunner::cannot_say(const std::string& path) {
  Observation o;
  o.state = Observation::State::busy;
  o.path = path;
  tell_(Observed{options_.id, std::move(o), UINT64_MAX, true});
}

void FolderRunner::look_now(const std::string& path, std::function<void()> done) {
  dispatch(forced(path), Why::noticed, std::move(done));
}

// Hands out looks: what the watcher saw first, then what a scan found.
void FolderRunner::pump() {
  if (in_flight_ > kLooksInFlight / 2) return;  // many at a time: a worker is not woken for each
  const Executor::Together together(executor_);
  const TimePoint now = Clock::now();
  if (options_.is_held_up() || (!scan_awaited_ && options_.is_ahead()))
    return alarm_.set(now + kAheadAgain);
  std::vector<Look> own, fresh;
  for (std::size_t seen = 0;
       in_flight_ < kLooksInFlight && seen < kOwnLooksAtOnce;) {  // the alarm brings the rest
    auto due = intake_.take(now, kLooksInFlight - in_flight_);
    if (due.empty()) break;
    seen += due.size();
    for (Look& look : due) {
      if (look.subtree)
        request_scan(look.path, look.moved_from);
      else if (own_changes_.puts_off(look))
        continue;  // until the apply that is under way there has ended
      else if (may_be_own(look))
        own.push_back(std::move(look));
      else if ((look.file || look.written) && is_new(look))
        fresh.push_back(std::move(look));
      else if (look.directory && is_new(look) && look_at_new_directory(look))
        continue;
      else
        dispatch(std::move(look), Why::noticed);
    }
    look_at_new(std::exchange(fresh, {}));
  }
  look_at_own(std::move(own));
  std::size_t taken = 0;
  while (in_flight_ < kLooksInFlight && !scan_looks_.empty() && taken < kScanLooksAtOnce && !led_) {
    Look look = std::move(scan_looks_.front());
    scan_looks_.pop_front();
    ++taken;
    if (look.missing && !known_at(look.path).present())
      continue;  // its absence has been told since, with the new name of what was there
    led_ = look.leads;
    dispatch(std::move(look), Why::scan, led_ ? [this] { led_ = false; } : std::function<void()>());
  }
  if (taken > 0) {
    const std::lock_guard lock(scan_mutex_);
    scan_credit_ -= taken;
    scan_wake_.notify_all();
  }
  const auto next = taken == kScanLooksAtOnce ? now : intake_.next_deadline();
  alarm_.set(next && in_flight_ < kLooksInFlight ? *next : TimePoint::max());
}

// What the watcher reports of these paths is what this node has done there itself, unless somebody
// was quicker than this look.
void FolderRunner::look_at_own(std::vector<Look> looks) {
  const auto folder = open();
  if (!folder || looks.empty()) return;
  struct Own {  // made and destroyed on this thread
    std::shared_ptr<OpenFolder> folder;
    std::vector<Look> looks;
    std::vector<KnownFile> known{};
    std::vector<bool> unchanged{};
    void ask() { unchanged = folder->folder->are_unchanged(known); }
  };
  const auto tell = [](FolderRunner& self, Own& own) {
    for (std::size_t i = 0; i < own.looks.size(); ++i) {
      if (own.unchanged[i] || self.own_changes_.puts_off(own.looks[i])) continue;
      self.dispatch(std::move(own.looks[i]), Why::noticed);
    }
  };
  auto own = std::make_shared<Own>(Own{folder, std::move(looks)});
  for (const Look& look : own->looks) own->known.push_back({look.path, known_at(look.path)});
  if (own->looks.size() < kOwnLooksHere) return own->ask(), tell(*this, *own);
  executor_.run(
      "", false,
      [&loop = loop_, alive = std::weak_ptr(self_), tell, own = std::move(own)]() mutable {
        own->ask();
        loop.post([alive, tell, own = std::move(own)] {
          if (const auto self = alive.lock(); self && *self) tell(**self, *own);
        });
      });
}

DiskState FolderRunner::known_at(const std::string& path) const {
  const PathEntry* entry = index_.peek(options_.id, path);
  return entry && entry->disk ? entry->disk->state : DiskState{};
}

void FolderRunner::applied(const std::vector<std::string>& paths) {
  std::vector<Look> own;
  for (const std::string& path : paths) {
    if (path == kIgnoreFile) read_rules();
    auto look = own_changes_.end(path);
    if (!look || own_changes_.puts_off(*look)) continue;
    if (may_be_own(*look))
      own.push_back(*std::move(look));
    else
      dispatch(*std::move(look), Why::noticed);
  }
  look_at_own(std::move(own));
  if (const auto folder = open(); folder && !settles_soon_ && folder->folder->limbo_size() > 0) {
    settles_soon_ = true;
    settle_alarm_.set(Clock::now() + kSettle);
  }
}

void FolderRunner::dispatch(Look look, Why why, std::function<void()> done) {
  const auto folder = open();
  if (!folder || (!stopped_.empty() && why != Why::scan)) {
    in_vain_ |= folder != nullptr;  // a scan that is under way may have passed it
    if (why == Why::asked) cannot_say(look.path);
    if (done) done();
    return;
  }
  if (look.path.empty()) look.path = kRootPath;
  DiskState known = known_at(look.path);
  const bool marks = options_.recovering();
  const bool is_moved = !look.moved_from.empty() && !look.force && !marks && !known.present();
  if (is_moved) known = known_at(look.moved_from);
  // A scan or an earlier look may be about to find a write that `known` does not show yet.
  look.only_attributes &= !marks && !scanning_ && !latest_looks_.contains(look.path);
  ++in_flight_;
  scan_in_flight_ += why == Why::scan;
  const std::string strand = look.path;
  const std::uint64_t number = latest_looks_.begin(look.path);
  const std::uint64_t as_of = options_.looks_as_of();
  executor_.run(strand, false,
                [&loop = loop_, alive = std::weak_ptr(self_), folder, look = std::move(look), known,
                 why, number, as_of, marks, is_moved, done = std::move(done)] {
                  Observation o =
                      is_moved ? folder->folder->observe_moved(look.path, look.moved_from, known)
                      : look.only_attributes
                          ? folder->folder->observe_attributes(look.path, known)
                          : folder->folder->observe(look.path, known, look.force, marks, look.file);
                  o.written = look.written;
                  const bool is_blind = may_be_half_written(*folder->fs, look, known, o);
                  if (is_blind) o.state = Observation::State::busy;
                  std::string lost;
                  if (o.state == Observation::State::absent) {
                    if (const Status marker = folder->folder->check_marker(); !marker)
                      lost = marker.error().message;
                  }
                  loop.post([alive, look, why, number, as_of, done, lost, is_blind,
                             o = std::move(o)]() mutable {
                    const auto self = alive.lock();
                    if (!self || !*self) return;
                    FolderRunner& runner = **self;
                    --runner.in_flight_;
                    runner.scan_in_flight_ -= why == Why::scan;
                    runner.latest_looks_.end(look.path, number);
                    if (is_blind) runner.do_without_leases();
                    if (lost.empty())
                      runner.observed(look, why, std::move(o), as_of);
                    else
                      runner.stop(lost);
                    if (!lost.empty() && why == Why::asked) runner.cannot_say(look.path);
                    if (done) done();
                    runner.pump();
                    runner.after_scan();
                  });
                });
}

void FolderRunner::observed(const Look& look, Why why, Observation observation,
                            std::uint64_t as_of) {
  if (look.force) intake_.was_read(look.path, observation.read_bytes, Clock::now());
  if (observation.state == Observation::State::busy) {
    intake_.again(look, Clock::now());
    if (why == Why::asked) cannot_say(look.path);
    return;
  }
  tell_(Observed{options_.id, std::move(observation), as_of, why == Why::asked});
  if (look.path == kIgnoreFile) read_rules();
}

}  // namespace syncline
