#include "node/replica/observer/old_files.h"

#include <ranges>

#include "node/replica/base/first_sync.h"
#include "protocol/access_rule.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kOldFilesListed = 10, kOldFilesSweepEntries = 256;

static bool is_before_ms(std::int64_t time_ns, std::uint64_t ms) {
  return ms > 0 && std::cmp_less(time_ns / 1'000'000, ms);
}

static bool predates_tombstones(const FolderScope& folder, const Observation& seen) {
  return is_before_ms(seen.disk.fingerprint.mtime_ns,
                      folder.ledger.gc_watermark.forgotten_before_ms(folder.env.now.wall_ms));
}

OldFiles::OldFiles(FolderScope& folder, const NodeRole& role) : folder_(folder), role_(role) {
  Env& env = folder.env;
  if (env.options.joins_by_key && !role.fully_synced) env.save(kJoinedByKey, "1");
  has_joined_by_key_ = !env.load(kJoinedByKey).empty();
  const Bytes saved = env.load(key());
  if (saved.empty()) return;
  since_ms_ = Reader(saved).varint();
  is_publishing_ = since_ms_ == 0;
  begin_sweep();
}

// The first server of a cluster is fully synced before it reads its files: see FirstContact.
bool OldFiles::is_reading_image() const {
  return has_joined_by_key_ && !role_.fully_synced && !folder_.scanned &&
         folder_.was_never_scanned() && is_known_to_cluster_;
}

// Call before this node has published a file. A root's version is never collected, so another
// server's shows that the cluster has had the folder, even if all its files are forgotten.
static bool has_version_of_others(const FolderScope& folder) {
  constexpr std::size_t kEntriesSearched = 8;
  const auto is_foreign = [&](const PathEntry& entry) {
    return entry.live && !folder.ledger.members.is_own(entry.live->dot);
  };
  const auto page = folder.index.below(folder.id, "", "", kEntriesSearched);
  return is_foreign(folder.peek(kRootPath)) || page.size() == kEntriesSearched ||
         std::ranges::any_of(page | std::views::values, is_foreign);
}

bool OldFiles::is_withheld(const std::string& path) const {
  return is_local_leaf(folder_.peek(path));
}

void OldFiles::begin_withholding() {
  if (since_ms_ > 0) return;
  since_ms_ = folder_.env.now.wall_ms;
  is_publishing_ = false;
  Writer out;
  out.varint(since_ms_);
  folder_.env.save(key(), out.data());
}

void OldFiles::begin_sweep() {
  listed_.clear();
  cursor_.emplace();
}

bool OldFiles::withholds(const Observation& seen) {
  if (folder_.is_syncing() && is_reading_image() && !std::exchange(has_checked_cluster_, true))
    is_known_to_cluster_ = has_version_of_others(folder_);
  if (!RULE(old_file_is_withheld, since_ms_ > 0 || is_reading_image())) return false;
  const std::string& path = seen.path;
  const Content& found = seen.disk.content;
  const PathEntry entry = folder_.get(path);
  if (seen.state != Observation::State::present || path == kRootPath || entry.live ||
      folder_.policy.receive_only() || folder_.policy.ignores(path, found.kind))
    return false;
  // Files that are uploaded beside it later must not reach the other servers without their rule.
  if (is_access_rule(path)) return false;
  if (found.kind == Kind::directory) return !entry.disk && withholds_directory(seen);
  if (entry.disk) {
    // A `chown -R` at every boot must not publish the file.
    const Content& known = entry.disk->state.content;
    if (!is_local_leaf(entry) || !same_data(known, found) || known.mtime_ns != found.mtime_ns)
      return false;
  } else {
    if (!is_reading_image() || !predates_tombstones(folder_, seen)) return false;
    begin_withholding();
    if (!cursor_ && listed_.size() <= kOldFilesListed) listed_.push_back(path);
  }
  folder_.paths.show_placeholder(path, seen.disk);
  folder_.problems.mark_read(path);
  folder_.problems.clear(path);
  return true;
}

// Every scan reports such a directory again. One that was moved in since is told by its ctime.
bool OldFiles::withholds_directory(const Observation& seen) {
  if (folder_.has_live_child(seen.path)) return false;
  if (is_reading_image()) {
    if (!predates_tombstones(folder_, seen)) return false;
    begin_withholding();
    return true;
  }
  const auto first = folder_.index.below(folder_.id, seen.path, "", 1);
  return is_before_ms(seen.disk.fingerprint.ctime_ns, since_ms_) ||
         (!first.empty() && is_local_leaf(first.front().second));
}

bool OldFiles::keeps(const std::string& path) const {
  if (since_ms_ == 0 || folder_.peek(path).live) return false;
  if (is_withheld(path)) return true;
  const auto first = folder_.index.below(folder_.id, path, "", 1);
  return !first.empty() && is_local_leaf(first.front().second);
}

std::optional<std::string> OldFiles::find_below(const std::string& directory,
                                                std::string& cursor) const {
  if (is_publishing_) return std::nullopt;
  if (since_ms_ == 0) return "";
  for (const std::string& path : listed_) {
    if (is_below(path, directory) && is_withheld(path)) return path;
  }
  if (!cursor_ && listed_.size() <= kOldFilesListed) return "";
  const auto page = folder_.index.below(folder_.id, directory, cursor, kPageEntries);
  for (const auto& [path, entry] : page) {
    if (is_local_leaf(entry)) return path;
  }
  if (page.size() < kPageEntries) return "";
  cursor = page.back().first;
  return std::nullopt;
}

void OldFiles::publish() {
  if (std::exchange(since_ms_, 0) == 0) return;
  is_publishing_ = true;
  folder_.env.save(key(), Bytes(1, '\0'));
  begin_sweep();
}

void OldFiles::tick() {
  if (!cursor_) {
    if (std::ranges::all_of(listed_, std::bind_front(&OldFiles::is_withheld, this))) return;
    if (listed_.size() > kOldFilesListed) return begin_sweep();
    std::erase_if(listed_, [this](const std::string& path) { return !is_withheld(path); });
    return;
  }
  const auto page = folder_.index.below(folder_.id, "", *cursor_, kOldFilesSweepEntries);
  for (const auto& [path, entry] : page) {
    cursor_ = path;
    if (!is_local_leaf(entry)) continue;
    if (is_publishing_)
      folder_.paths.vacate(path);
    else if (listed_.size() <= kOldFilesListed)
      listed_.push_back(path);
  }
  if (!page.empty() && listed_.size() <= kOldFilesListed) return;
  cursor_.reset();
  if (!std::exchange(is_publishing_, false)) return;
  folder_.env.discard(key());
  folder_.scan("");
}

void OldFiles::append_to(std::vector<ProblemView>& views) const {
  for (std::size_t n = 0; n < listed_.size(); ++n) {
    const bool is_named = n < kOldFilesListed;
    views.push_back({folder_.id, is_named ? listed_[n] : "",
                     is_named ? kOldFile : "further old files of this server are not replicated",
                     since_ms_, ProblemKind::old_file});
  }
}

}  // namespace syncline::core
