#include "storage/watch/scanner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "protocol/access_rule.h"
#include "protocol/check.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"
#include "storage/disk/attributes.h"
#include "storage/index/codec.h"

namespace syncline {
namespace {

constexpr std::size_t kPage = 512;              // entries of the index read at once
constexpr std::uint64_t kBytesPerEntry = 4096;  // hashing so many costs as much as one stat
constexpr std::uint64_t kUnchangedBytesPerSpareByte = 100;

// Longer paths have a hash in their key, so the index does not hold them in the order of the tree:
// they are looked up one by one.
bool is_ordered(std::string_view path) { return path.size() < kPathKeyBytes; }

bool is_present(const PathEntry& entry) { return entry.disk && entry.disk->state.present(); }

bool is_file(const PathEntry& entry) {
  return entry.disk && entry.disk->state.content.kind == Kind::file;
}

// True if ignored files and a version that is not ignored compete for the path. Every scan has such
// a path read, so that `status` reports it after a restart, too.
bool is_kept_out(const std::string& path, const PathEntry& entry, const IgnoreRules* ignore) {
  if (!ignore || !entry.live || (entry.held != Held::kept && entry.held != Held::ignored))
    return false;
  const Kind kind = entry.live->content.kind;
  return kind != Kind::deleted && entry.disk && kind != entry.disk->state.content.kind &&
         !ignore->ignores_both(path);
}

// Every scan has an access rule read that only stays for its directory, so that the node can
// publish it again after a restart, too.
bool is_kept_rule(const PathEntry& entry) { return entry.live && went_with_directory(*entry.live); }

bool differs(const PathEntry* known, const FileStat& found, const DiskTraits& traits) {
  if (known == nullptr || !is_present(*known)) return true;
  const DiskState& state = known->disk->state;
  if (!has_attributes(found, state) || (traits.has_extended() && !state.local)) return true;
  if (found.type != FileType::directory) return state.fingerprint != found.fingerprint;
  // Only the ctime shows a new ACL. A directory that could not be removed may be empty by now.
  if (traits.has_extended() || known->behind()) return state.fingerprint != found.fingerprint;
  return state.fingerprint.inode != found.fingerprint.inode;
}

// A file with several names never qualifies, because a write is reported under one name only.
bool has_only_new_ctime(const PathEntry* known, const FileStat& found) {
  if (known == nullptr || !is_file(*known) || found.links > 1) return false;
  const Fingerprint& before = known->disk->state.fingerprint;
  return before.is_exact() && before.same_but_for_ctime(found.fingerprint) &&
         before.ctime_ns != found.fingerprint.ctime_ns;
}

}  // namespace

Scanner::Scanner(FileSystem& fs, const IndexReader& index, ScanOptions options)
    : fs_(fs), index_(index), options_(std::move(options)) {
  CHECK(options_.check_marker);
  walk_.emplace(fs_, options_.subtree, options_.ignore.get());
  believed_ = options_.accept_deletions || !options_.subtree.empty();
}

ScanSlice Scanner::step(std::size_t budget) {
  CHECK(!ended_ && budget > 0);
  ScanSlice slice;
  if (!begun_) begin(slice);
  std::size_t spent = 0;
  while (!ended_ && !giving_absences_ && spent < budget) {
    if (walk_->current() == nullptr && indexed() == nullptr) {
      giving_absences_ = true;
      break;
    }
    join_one(slice);
    ++spent;
    const bool full = absences_.size() >= limits::scan_held_absences;
    counting_ |= full && !believed_;
    giving_absences_ = full && believed_;
  }
  if (ended_ || !giving_absences_) return slice;
  if (!believed_ && !believes(budget, slice)) return slice;
  if (counting_)
    begin_again();
  else
    give_absences(budget - spent, slice);
  return slice;
}

bool Scanner::is_too_much_gone() const {
  const std::uint64_t gone = missing_contents_.gone();
  return gone >= kMassDelete &&
         gone * 100 > (known_files_ - uncounted_files_) * options_.missing_percent;
}

// Walks the folder once more, and reads only the new files that have the size of a missing one.
void Scanner::search_contents(std::size_t budget) {
  for (std::uint64_t spent = 0; spent < budget && search_->current() && is_too_much_gone();
       ++spent, search_->advance()) {
    const WalkEntry& entry = *search_->current();
    const Fingerprint& fingerprint = entry.stat.fingerprint;
    if (entry.state != WalkEntry::State::found || entry.stat.type != FileType::file ||
        !missing_contents_.wants(fingerprint.size))
      continue;
    std::optional<Hash128> hash = missing_contents_.renamed_to(fingerprint);
    if (const auto known = index_.get(options_.folder, entry.path);
        known && is_present(*known) && known->disk->state.fingerprint == fingerprint)
      hash = known->disk->state.content.hash;
    if (!hash && options_.hash_of) {
      hash = options_.hash_of(entry.path);
      spent += fingerprint.size / kBytesPerEntry;
    }
    if (hash) missing_contents_.found(*hash);
  }
}

// Runs before any absence is reported. Returns false while it searches for the missing contents,
// and after it has ended the scan because too much is gone.
bool Scanner::believes(std::size_t budget, ScanSlice& slice) {
  if (totals_.entries == 0 && known_files_ > 0) {
    if (const Status usable = options_.check_empty_root(); !usable) {
      end(slice, ScanSlice::State::refused, usable.error().message);
      return false;
    }
  }
  if (is_too_much_gone()) {
    if (!search_) (void)search_.emplace(fs_, "", options_.ignore.get()).open();
    search_contents(budget);
  }
  believed_ = !is_too_much_gone();
  if (believed_ || search_->current()) return believed_;
  if (const Status marker = options_.check_marker(); !marker)
    end(slice, ScanSlice::State::refused, marker.error().message);
  else
    end(slice, ScanSlice::State::missing,
        fmt::format("{} of {} files have disappeared since the last scan; their deletion has not "
                    "been sent to other servers",
                    missing_contents_.gone(), known_files_ - uncounted_files_));
  return false;
}

void Scanner::begin_again() {
  counting_ = giving_absences_ = index_begun_ = index_ended_ = begun_ = false;
  absences_.clear();
  early_rules_.clear();
  page_.clear();
  blocked_.clear();
  index_after_.clear();
  page_at_ = 0;
  totals_ = {};
  walk_.emplace(fs_, options_.subtree, options_.ignore.get());
}

void Scanner::end(ScanSlice& slice, ScanSlice::State state, std::string reason) {
  ended_ = true;
  slice.state = state;
  slice.reason = std::move(reason);
}

void Scanner::begin(ScanSlice& slice) {
  begun_ = true;
  if (Status opened = walk_->open(); !opened)
    end(slice, ScanSlice::State::refused, opened.error().message);
}

// The next entry of the index, null at its end. Valid until page_at_ changes.
const Scanner::Indexed* Scanner::indexed() {
  if (page_at_ < page_.size()) return &page_[page_at_];
  if (index_ended_) return nullptr;
  page_.clear();
  page_at_ = 0;
  if (!index_begun_ && !options_.subtree.empty()) {
    if (auto self = index_.get(options_.folder, options_.subtree))
      page_.emplace_back(options_.subtree, *std::move(self));
  }
  index_begun_ = true;
  if (page_.empty()) {
    page_ = index_.below(options_.folder, options_.subtree, index_after_, kPage);
    if (!page_.empty()) index_after_ = page_.back().first;
  }
  index_ended_ = page_.empty();
  return index_ended_ ? nullptr : &page_.front();
}

void Scanner::join_one(ScanSlice& slice) {
  const WalkEntry* entry = walk_->current();
  const Indexed* known = indexed();
  // The root is never missing. The scan's caller reads it.
  if (known != nullptr && known->first == kRootPath) {
    ++page_at_;
  } else if (known != nullptr && !is_ordered(known->first)) {
    out_of_order(*known);
    ++page_at_;
  } else if (entry != nullptr && !is_ordered(entry->path)) {
    const auto found = index_.get(options_.folder, entry->path);
    pass(*entry, found ? &*found : nullptr, slice);
  } else if (entry != nullptr && known != nullptr && entry->path == known->first) {
    pass(*entry, &known->second, slice);
    ++totals_.indexed;
    ++page_at_;
  } else if (entry != nullptr && (known == nullptr || preorder_less(entry->path, known->first))) {
    pass(*entry, nullptr, slice);
  } else {
    ++totals_.indexed;
    missing(*known);
    ++page_at_;
  }
}

// Handles the walk's current entry, and moves on. A changed access rule is reported along with its
// directory, because the files before it would otherwise be published without it.
void Scanner::pass(const WalkEntry& entry, const PathEntry* known, ScanSlice& slice) {
  met(entry, known, slice);
  for (std::string& rule : walk_->take_access_rules()) {
    if (counting_ || rule == entry.path || !is_canonical_path(rule) ||
        (options_.ignore && options_.ignore->excludes(rule, false)))
      continue;
    const auto stat = fs_.stat(rule);
    const auto indexed = index_.get(options_.folder, rule);
    if (!stat || stat->type == FileType::directory ||
        !differs(indexed ? &*indexed : nullptr, *stat, fs_.traits()))
      continue;
    slice.reads.push_back(read_of(rule, *stat));
    early_rules_.push_back(std::move(rule));
  }
  walk_->advance();
}

ReadRequest Scanner::read_of(const std::string& path, const FileStat& stat) const {
  ReadRequest read{.path = path,
                   .directory = stat.type == FileType::directory,
                   .file = stat.type == FileType::file};
  if (read.file) read.file_bytes = stat.fingerprint.size;
  if (!options_.moved_from.empty())
    read.moved_from = options_.moved_from + path.substr(options_.subtree.size());
  return read;
}

// Checks only whether the entry is absent. The walk visits its path at another time.
void Scanner::out_of_order(const Indexed& item) {
  ++totals_.indexed;
  if (!is_present(item.second)) return;
  const auto found = fs_.stat(item.first);
  if (found || found.error().code != Error::Code::not_found) return;
  missing(item);
  absences_mixed_ = true;
}

void Scanner::met(const WalkEntry& entry, const PathEntry* known, ScanSlice& slice) {
  ++totals_.entries;
  const bool is_reported = std::erase(early_rules_, entry.path) > 0;
  totals_.present += known != nullptr && is_present(*known);
  if (known != nullptr && is_file(*known)) {
    ++known_files_;
    uncounted_files_ += options_.caches.contains(entry.path, Kind::file);
  }
  if (entry.state == WalkEntry::State::elsewhere) {
    blocked_ = entry.path;
    return slice.elsewhere.push_back(entry.path);
  }
  if (!entry.problem.empty()) report(entry, entry.problem, slice);
  if (entry.state == WalkEntry::State::too_long) return;
  if (entry.state != WalkEntry::State::found) blocked_ = entry.path;
  if (entry.state == WalkEntry::State::unknown || entry.state == WalkEntry::State::closed) return;
  if (entry.stat.type == FileType::other) {
    report(entry, "a device, socket or FIFO: only files, directories and symlinks are synced",
           slice);
    if (known == nullptr || !is_present(*known)) return;
  }
  if (!differs(known, entry.stat, fs_.traits()) && !is_kept_rule(*known) &&
      !is_kept_out(entry.path, *known, options_.ignore.get())) {
    if (is_file(*known))
      spare_hash_bytes_ += entry.stat.fingerprint.size / kUnchangedBytesPerSpareByte;
    return;
  }
  ++totals_.changed;
  if (counting_ || is_reported) return;
  ReadRequest read = read_of(entry.path, entry.stat);
  read.only_attributes = read.file && has_only_new_ctime(known, entry.stat);
  if (read.only_attributes && *read.file_bytes + kBytesPerEntry <= spare_hash_bytes_) {
    spare_hash_bytes_ -= *read.file_bytes + kBytesPerEntry;
    read.only_attributes = false;
  }
  slice.reads.push_back(std::move(read));
}

void Scanner::missing(const Indexed& item) {
  if (!is_present(item.second)) return;
  if (!blocked_.empty() && is_below(item.first, blocked_)) return;
  const bool directory = item.second.disk->state.content.kind == Kind::directory;
  if (options_.ignore && options_.ignore->ignores(item.first, directory) &&
      !is_kept_out(item.first, item.second, options_.ignore.get()))
    return;
  // The node may have been killed while it applied the deletion.
  const bool was_to_go = item.second.live && item.second.live->content.kind == Kind::deleted;
  const bool was_ignored = item.second.held == Held::ignored;  // its absence is not a deletion
  if (!was_to_go && !was_ignored) {
    ++totals_.absent;
    ++totals_.present;
    if (!believed_ && is_file(item.second)) {
      ++known_files_;
      const Removals* removals = options_.removals.get();
      if (options_.caches.contains(item.first, Kind::file) ||
          (removals && removals->was_removed_earlier(item.first)))
        ++uncounted_files_;
      else if (!removals || !removals->contains(item.first))
        missing_contents_.add(item.second.disk->state);
    }
  }
  if (counting_) return;
  absences_.push_back({.path = item.first, .directory = directory, .missing = true});
}

void Scanner::report(const WalkEntry& entry, std::string reason, ScanSlice& slice) {
  ++totals_.problems;
  if (counting_) return;
  slice.problems.push_back({entry.path, std::move(reason), entry.state == WalkEntry::State::unknown,
                            entry.is_disk_error, entry.problem_kind,
                            entry.state == WalkEntry::State::unlistable});
}

// Reports absences in reverse, children before their directory. The index orders long paths
// differently.
void Scanner::give_absences(std::size_t budget, ScanSlice& slice) {
  if (!absences_.empty()) {
    if (std::exchange(absences_mixed_, false))
      std::ranges::sort(absences_, preorder_less, &ReadRequest::path);
    if (Status marker = options_.check_marker(); !marker) {
      return end(slice, ScanSlice::State::refused, marker.error().message);
    }
  }
  for (; budget > 0 && !absences_.empty(); --budget) {
    slice.reads.push_back(std::move(absences_.back()));
    absences_.pop_back();
  }
  if (!absences_.empty()) return;
  giving_absences_ = false;
  if (walk_->current() == nullptr && indexed() == nullptr) end(slice, ScanSlice::State::done);
}

}  // namespace syncline
