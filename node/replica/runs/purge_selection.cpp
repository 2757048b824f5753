#include "node/replica/runs/purge_selection.h"

#include <fmt/format.h>

#include <ranges>

#include "node/replica/base/entries.h"
#include "protocol/arrival.h"
#include "protocol/codec.h"
#include "protocol/content_hash.h"
#include "protocol/former_directory.h"
#include "protocol/subtree.h"
#include "storage/index/history_table.h"

namespace syncline {

constexpr std::uint64_t kRenameSpreadMs = RenameTargets::kSpreadMs;
// A file that has stayed unchanged for longer is no upload under its temporary name.
constexpr std::uint64_t kLongestTemporaryMs = 600'000;
// These bound the memory and the time. Each pass follows a file back by at least one name.
constexpr std::size_t kMaxTracedArrivals = 250'000, kMaxTracingPasses = 8;
// What an order needs beside its path.
constexpr std::size_t kPurgeOrderBytes = 32;

PurgeSelection::PurgeSelection(const Index& index, PurgeTarget target)
    : index_(index),
      target_(std::move(target)),
      pattern_(target_.pattern.empty() ? IgnoreRules()
                                       : IgnoreRules::parse("- " + target_.pattern)) {
  has_new_arrivals_ = !target_.named_before.empty();  // so that a pass looks for their versions
  if (!target_.pattern.empty()) return;
  paths_.insert(target_.path);
  if (!target_.path.empty()) return;
  // The whole folder includes all earlier names.
  current_ = index_.counts(target_.folder).files;
  is_known_ = true;
  step_ = Step::done;
}

bool PurgeSelection::is_selected(const std::string& path) const {
  return is_at_or_below(path, target_.path) &&
         (target_.pattern.empty() || purge_matches(pattern_, target_.pattern, path));
}

void PurgeSelection::select(const std::string& path) {
  if (!target_.pattern.empty()) paths_.insert(path);
  if (paths_.size() > kMaxPaths) step_ = Step::done;
}

void PurgeSelection::add_arrival(const Arrival& arrival) {
  if (!needs_bytes(arrival.content)) return;
  is_untraced_ |= arrivals_.size() >= kMaxTracedArrivals;
  if (arrivals_.size() >= kMaxTracedArrivals) return;
  has_new_arrivals_ |= arrivals_.add(arrival.content, arrival.writer, arrival.ms);
  std::uint64_t& size = sizes_[{arrival.writer, arrival.ms}];
  size = std::max(size, arrival.content.size);
}

void PurgeSelection::take_entry(const std::string& path, const PathEntry& entry,
                                std::uint64_t wall_ms) {
  ++examined_;
  if (!entry.live || path == kRootPath || !is_selected(path)) return;
  const Record& live = *entry.live;
  // A pattern selects files. An order for a deleted directory would erase all that it has held.
  const bool is_directory = live.content.kind == Kind::directory ||
                            (live.content.kind == Kind::deleted && last_directory(live));
  if (is_directory && !target_.pattern.empty()) return;
  is_known_ = true;
  if (live.content.kind == Kind::directory) return;
  const bool is_current = core::exists(entry) && entry.held != Held::ignored;
  current_ += is_current ? 1 : 0;
  add_arrival({live.content, live.dot.actor, arrival_ms(live, wall_ms)});
  // A purge leaves the tombstone, so every server can still find the copies when it is repeated.
  if (live.content.kind == Kind::deleted && !live.base.is_zero() &&
      past_contents_.size() < kMaxTracedArrivals)
    has_new_arrivals_ |= past_contents_.insert(live.base).second;
  // A current file needs an order only if it has a past. The history may be turned off.
  if (!is_current || !index_.open_conflicts_of(target_.folder, path).empty()) select(path);
}

bool PurgeSelection::read_index(std::uint64_t wall_ms) {
  if (step_ != Step::index) return true;
  if (after_.empty() && !target_.path.empty()) {
    const auto entry = index_.get(target_.folder, target_.path);
    is_known_ = entry && target_.pattern.empty();
    if (entry) take_entry(target_.path, *entry, wall_ms);
  }
  const auto page = index_.below(target_.folder, target_.path, after_, core::kPageEntries);
  for (const auto& [path, entry] : page) take_entry(path, entry, wall_ms);
  after_ = page.empty() ? "" : page.back().first;
  if (page.empty() && step_ == Step::index) step_ = Step::own_past;
  return step_ != Step::index;
}

std::optional<HistoryOrder> PurgeSelection::next_page() const {
  if (step_ == Step::done) return std::nullopt;
  return HistoryOrder{.what = HistoryOrder::What::past,
                      .folder = target_.folder,
                      .path = step_ == Step::own_past ? target_.path : "",
                      .after = after_};
}

void PurgeSelection::take_own(const FoundVersion& version) {
  constexpr std::size_t kCopiesSearched = 8;
  const Record& record = version.record;
  if (!is_selected(record.path)) return;
  if (record.content.kind == Kind::directory && !target_.pattern.empty()) return;
  is_known_ = true;
  select(record.path);
  add_arrival({record.content, record.dot.actor, version.from_ms});
  if (!needs_bytes(record.content) || is_untraced_) return;
  past_contents_.insert(record.content.hash);
  if (version.replaced_by == Kind::file) overwritten_contents_.insert(record.content.hash);
  for (std::string& path :
       index_.paths_with(target_.folder, record.content.hash, kCopiesSearched)) {
    if (!is_selected(path) && current_copies_.size() < limits::history_listed)
      current_copies_.insert(std::move(path));
  }
}

// An upload that is appended to a temporary file may be renamed before its last part is published.
bool PurgeSelection::was_deleted_beside(const PastVersion& version) const {
  constexpr std::size_t kArrivalsSearched = 64;
  const std::pair last(version.replaced_on, version.until_ms + kRenameSpreadMs);
  auto at = sizes_.lower_bound(
      {version.replaced_on, version.until_ms - std::min(version.until_ms, kRenameSpreadMs)});
  for (std::size_t n = 0; at != sizes_.end() && at->first <= last; ++at, ++n) {
    if (at->second >= version.record.content.size || n == kArrivalsSearched) return true;
  }
  return false;
}

void PurgeSelection::take_other(const FoundVersion& version) {
  const Record& record = version.record;
  if (record.path != candidate_.path) close_candidate();
  candidate_.path = record.path;
  candidate_.is_shared |= record.content.kind == Kind::directory;  // an order covers its files
  if (record.content.kind != Kind::file || is_selected(record.path)) return;
  Candidate& found = candidate_;
  const bool has_bytes = !version.holders.empty();
  if (has_bytes && target_.named_before.contains(record.path)) still_kept_.insert(record.path);
  if (version.replaced_by == Kind::deleted) {
    if (needs_bytes(record.content) && arrivals_.has_target_of(version)) {
      found.renamed = found.renamed.value_or(record.hlc);
      found.may_be_victim |= version.until_ms > version.from_ms + kLongestTemporaryMs &&
                             overwritten_contents_.contains(record.content.hash);
    } else if (found.renamed) {
      found.is_shared = true;
    } else {
      found.was_deleted_beside |= was_deleted_beside(version);
    }
  }
  if (found.renamed && !found.is_shared && found.arrivals.size() < kMaxTracedArrivals)
    found.arrivals.push_back({record.content, record.dot.actor, version.from_ms});
  const bool is_copy = needs_bytes(record.content) && past_contents_.contains(record.content.hash);
  found.keeps_copy |= has_bytes && is_copy;
  found.keeps_earlier_contents |=
      has_bytes && needs_bytes(record.content) && found.renamed && !found.is_shared;
  if (found.renamed || !has_bytes) return;
  if (is_copy)
    found.relation = Relation::past_copy;
  else if (found.was_deleted_beside && !found.relation)
    found.relation = Relation::deleted_beside;
}

void PurgeSelection::close_candidate() {
  Candidate found = std::exchange(candidate_, {});
  // An editor renames a file to make its backup, and writes it anew. That is still one file.
  const bool is_in_use =
      found.renamed && core::exists(index_.get(target_.folder, found.path).value_or(PathEntry{}));
  if (found.renamed) {
    for (const Arrival& arrival : found.arrivals) add_arrival(arrival);
    const bool fits = found.path.size() + kPurgeOrderBytes <= limits::value_bytes &&
                      (earlier_names_.size() < kMaxPaths || earlier_names_.contains(found.path));
    // An order has no beginning, so it would erase the files that had the name before, too.
    if (found.is_shared)
      found.relation = Relation::shared_name;
    else if (!fits || !target_.trusts_renames || found.may_be_victim || is_in_use)
      found.relation = Relation::renamed;
    else
      earlier_names_[found.path] = std::max(earlier_names_[found.path], found.renamed->next());
  }
  if (!found.relation || current_copies_.contains(found.path)) return;
  add_related(*found.relation, found.path);
  const bool is_left = found.keeps_copy || (found.keeps_earlier_contents && !is_in_use);
  if (is_left && left_over_.size() < limits::history_listed) left_over_.insert(found.path);
}

void PurgeSelection::add_related(Relation relation, const std::string& path) {
  ++related_count_;
  related_.emplace(relation, path);
  if (related_.size() > limits::history_listed) related_.erase(std::prev(related_.end()));
}

// An earlier name may have had an earlier name itself, which a pass has already gone by.
void PurgeSelection::end_pass() {
  close_candidate();
  after_.clear();
  const bool goes_on = std::exchange(has_new_arrivals_, false) && !target_.never_renamed;
  if (goes_on && passes_++ < kMaxTracingPasses) {
    step_ = Step::other_paths;
    related_.clear();
    left_over_.clear();
    related_count_ = 0;
    return;
  }
  is_untraced_ |= goes_on;
  step_ = Step::done;
  for (const std::string& path : current_copies_) add_related(Relation::current_copy, path);
  add_named_before();
}

// What has related them is erased by now, so they count for as long as they have any contents.
void PurgeSelection::add_named_before() {
  for (const std::string& path : target_.left_before) {
    if (still_kept_.contains(path) && !earlier_names_.contains(path)) left_over_.insert(path);
  }
  std::set<std::string> paths = target_.named_before;
  for (const auto& [relation, path] : related_) paths.erase(path);
  for (const std::string& path : paths) {
    const bool has_contents = still_kept_.contains(path) ||
                              core::exists(index_.get(target_.folder, path).value_or(PathEntry{}));
    if (has_contents && !earlier_names_.contains(path)) add_related(Relation::named_before, path);
  }
}

void PurgeSelection::take(const HistoryView& page) {
  examined_ += page.versions.size();
  for (const FoundVersion& version : page.versions) {
    if (step_ == Step::own_past) take_own(version);
    if (step_ == Step::other_paths) take_other(version);
  }
  if (page.more)
    after_ = history_position(page.versions.back().record);
  else if (step_ != Step::done)
    end_pass();
}

Status PurgeSelection::check() const {
  if (paths_.size() > kMaxPaths)
    return fail(Error::Code::invalid,
                fmt::format("the pattern matches more than {} paths; purge their directory, or "
                            "use a narrower pattern",
                            kMaxPaths));
  return is_known_ ? Status{} : fail(Error::Code::not_found, "no server knows such a path");
}

static std::string saved_paths_key(std::string_view list, const PurgeTarget& target) {
  const Hash128 hash = HashKey(Key32{}).hash(target.path + '\0' + target.pattern);
  return fmt::format("{}/{}/{}", list, target.folder, to_hex(hash));
}

void save_related_paths(Index& index, const PurgeSelection& selection) {
  const auto save = [&](std::string_view list, const auto& paths) {
    const std::string key = saved_paths_key(list, selection.target());
    if (paths.empty()) return index.drop_meta(key);
    Writer out;
    for (const std::string& path : paths) out.bytes(path);
    index.put_meta(key, out.data());
  };
  save("related", selection.related() | std::views::values);
  save("left over", selection.left_over());
}

void load_related_paths(const Index& index, PurgeTarget& target) {
  const auto load = [&](std::string_view list, std::set<std::string>& paths) {
    const Bytes saved = index.meta(saved_paths_key(list, target)).value_or("");
    for (Reader in(saved); in.ok() && in.left() > 0;) paths.emplace(in.bytes(limits::path_bytes));
    paths.erase("");
  };
  load("related", target.named_before);
  load("left over", target.left_before);
}

}  // namespace syncline
