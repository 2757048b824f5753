#include "node/replica/base/problems.h"

#include <algorithm>

#include "protocol/rule.h"
#include "protocol/subtree.h"

namespace syncline::core {

constexpr std::size_t kMaxProblems = 1000;  // limits only what is shown and logged
constexpr std::size_t kMaxStuck = 32'768;
constexpr std::size_t kMaxUnread = 32'768;  // further paths wait for the next periodic scan
constexpr std::size_t kPruneSlice = 1024;
constexpr std::uint64_t kRereadMs = 15'000;
constexpr std::size_t kPathsPerReread = 1000;
constexpr std::uint64_t kPrivateUntilListedMs = 1000;

void Problems::report(const std::string& path, std::string text, ProblemKind kind,
                      Subject subject) {
  if (private_directory_at(path).empty()) list(path, std::move(text), kind, subject);
}

void Problems::list(const std::string& path, std::string text, ProblemKind kind, Subject subject) {
  if (env_.disposable.contains(folder_)) text = without_name(std::move(text), path);
  const auto it = listed_.find(path);
  if (it != listed_.end() ? it->second.text == text : listed_.size() >= kMaxProblems) return;
  env_.warn(path.empty() ? text : env_.shown(folder_, path) + ": " + text);
  listed_[path] = {{folder_, path, std::move(text), env_.now.wall_ms, kind}, subject};
}

void Problems::clear(const std::string& path) {
  if (private_.contains(path)) return;
  listed_.erase(path);
  unreadable_.erase(path);
}

void Problems::withdraw(const std::string& path) {
  clear(path);
  if (RULE(unread_path_is_read_again, unread_.contains(path) && private_directory_at(path).empty()))
    unreadable_.set(path, env_.now.mono_ms);
}

bool Problems::is_about(const std::string& path, Subject subject) const {
  const auto it = listed_.find(path);
  return it != listed_.end() && it->second.subject == subject;
}

std::string_view Problems::text(const std::string& path) const {
  const auto it = listed_.find(path);
  return it == listed_.end() ? std::string_view() : it->second.text;
}

ProblemKind Problems::kind(const std::string& path) const {
  const auto it = listed_.find(path);
  return it == listed_.end() ? ProblemKind::stuck_path : it->second.kind;
}

std::uint64_t Problems::since_ms(const std::string& path) const {
  const auto it = listed_.find(path);
  return it == listed_.end() ? 0 : it->second.since_wall_ms;
}

std::string Problems::first_below(const std::string& directory) const {
  const auto it = listed_.lower_bound(directory + '/');
  return it != listed_.end() && is_below(it->first, directory) ? it->first : "";
}

void Problems::append_to(std::vector<ProblemView>& views) const {
  for (const auto& [path, view] : listed_) views.push_back(view);
  if (listed_.size() < kMaxProblems) return;
  views.push_back({folder_, "",
                   "only the first " + std::to_string(kMaxProblems) +
                       " problems are listed and counted; there may be more",
                   env_.now.wall_ms, ProblemKind::stuck_path});
}

void Problems::clear_ignored(const IgnoreRules& rules) {
  for (const std::string& directory : private_directories_in("")) {
    if (rules.ignores_either(directory)) clear_private(directory);
  }
  std::erase_if(listed_,
                [&](const auto& p) { return !is_stuck(p.first) && rules.ignores_either(p.first); });
  std::erase_if(unread_, [&](const std::string& path) { return rules.ignores_either(path); });
}

// A path that the index does not have is polled, because nothing else would notice its removal and
// clear the problem. A path that the index has (`known`) gets one retry. Until then no peer's
// version may replace the file, because it may contain an application's write. If the retry fails,
// too, the path stops counting as unreadable, so that it does not block those versions for ever.
void Problems::report_unreadable(const std::string& path, std::string why, ProblemKind kind,
                                 bool known) {
  if (kind == ProblemKind::private_directory) return;  // see report_private()
  if (unread_.size() < kMaxUnread) unread_.insert(path);
  const bool again = has_problem(path);
  report(path, std::move(why), kind);
  if (known && again) return unreadable_.erase(path);
  if (unreadable_.size() < kMaxUnread || is_unreadable(path))
    unreadable_.set(path, env_.now.mono_ms + (known ? kMinRetryMs : reread_ms()));
}

void Problems::report_private(const std::string& directory) {
  if (private_.size() >= kMaxUnread && !private_.contains(directory)) return;
  const auto [found, is_new] =
      private_.try_emplace(directory, env_.now.mono_ms + kPrivateUntilListedMs);
  unread_.insert(directory);
  if (is_new) unreadable_.set(directory, found->second);
  if (env_.now.mono_ms >= found->second)
    list(directory, kPrivateDirectory, ProblemKind::private_directory, Subject::path);
}

std::string Problems::private_directory_at(std::string_view path) const {
  for (; !private_.empty() && !path.empty(); path = parent_path(path)) {
    if (private_.contains(path)) return std::string(path);
  }
  return "";
}

template <class Map>
static std::vector<std::string> keys_at_or_below(const Map& map, const std::string& directory) {
  std::vector<std::string> paths;
  for (auto it = map.lower_bound(directory); it != map.end() && it->first.starts_with(directory);
       ++it) {
    if (is_at_or_below(it->first, directory)) paths.push_back(it->first);
  }
  return paths;
}

std::vector<std::string> Problems::private_directories_in(const std::string& directory) const {
  return keys_at_or_below(private_, directory);
}

void Problems::clear_private(const std::string& directory) {
  private_.erase(directory);
  unread_.erase(directory);
  clear(directory);
  for (const std::string& path : keys_at_or_below(stuck_, directory)) clear_stuck(path);
}

// The interval grows with the number of paths, so that polling them does not become a load.
std::uint64_t Problems::reread_ms() const {
  return kRereadMs * std::max<std::size_t>(1, unreadable_.size() / kPathsPerReread);
}

std::vector<std::string> Problems::take_due_rereads() {
  std::vector<std::string> due = unreadable_.take_due(env_.now.mono_ms);
  for (const std::string& path : due) unreadable_.set(path, env_.now.mono_ms + reread_ms());
  return due;
}

void Problems::report_stuck(const std::string& path, std::string why, ProblemKind kind,
                            bool lacks_space) {
  report(path, std::move(why), kind);
  unavailable_.erase(path);
  locked_out_.erase(path);
  // Stuck paths do not count as replication lag, so ask for a new measurement. Do so only for the
  // first one, because each measurement visits all stuck paths.
  if (stuck_.empty()) env_.post(folder_, {}, LagChanged{});
  if (stuck_.size() < kMaxStuck || is_stuck(path)) stuck_[path] = lacks_space;
  over_quota_.erase(path);
  if (kind == ProblemKind::disk_quota && is_stuck(path)) over_quota_.insert(path);
  // The Backlog, which retries pending versions, skips unsupported paths, but must retry this one
  // when there is free space again.
  if (lacks_space) unsupported_.erase(path);
}

void Problems::report_unsupported(const Record& version, std::string why, bool name_taken) {
  const std::string& path = version.path;
  report_stuck(path, std::move(why), ProblemKind::unsupported_file);
  if (is_stuck(path) &&
      std::exchange(unsupported_[path], {version.dot, name_taken}).version != version.dot)
    env_.post(folder_, path, PathChanged{});
}

bool Problems::is_unsupported(const std::string& path) const {
  const auto it = unsupported_.find(path);
  const PathEntry* entry = it == unsupported_.end() ? nullptr : env_.index.peek(folder_, path);
  return entry && entry->pending() && entry->live->dot == it->second.version;
}

bool Problems::is_name_taken(const std::string& path) const {
  return is_unsupported(path) && unsupported_.at(path).name_taken;
}

std::vector<std::string> Problems::next_unsupported(std::size_t limit) {
  std::vector<std::string> paths;
  while (paths.size() < std::min(limit, unsupported_.size())) {
    const auto next = unsupported_.upper_bound(unsupported_cursor_);
    unsupported_cursor_ = (next == unsupported_.end() ? unsupported_.begin() : next)->first;
    paths.push_back(unsupported_cursor_);
  }
  return paths;
}

void Problems::report_unavailable(const std::string& path, Search search) {
  if (search == Search::postponed) {
    report_stuck(path,
                 "no reachable server can send this file now, because it keeps changing or cannot "
                 "be read there; if it is a log, leave it out with `syncline ignore add`",
                 ProblemKind::unread_file);
  } else {
    report_stuck(path, "no reachable server has this file's content; waiting for one that does",
                 ProblemKind::missing_content);
  }
  if (is_stuck(path)) unavailable_[path] = search;
}

bool Problems::is_denied(const std::string& path) const {
  const auto it = unavailable_.find(path);
  return it != unavailable_.end() && it->second == Search::denied;
}

// A log may never hold still for long enough to be fetched, so "not now" counts as an answer. But a
// peer that says so about very many files has trouble with its disk, and those files are needed.
bool Problems::may_find_source() const {
  constexpr std::size_t kMaxLiveLogs = 100;
  std::size_t postponed = 0;
  for (const auto& [path, search] : unavailable_) {
    if (search == Search::incomplete) return true;
    if (search == Search::postponed && ++postponed > kMaxLiveLogs) return true;
  }
  return false;
}

std::vector<std::string> Problems::expire_denials() {
  std::vector<std::string> paths;
  for (auto& [path, search] : unavailable_) {
    if (std::exchange(search, Search::incomplete) == Search::denied) paths.push_back(path);
  }
  return paths;
}

void Problems::mark_locked_out(const std::string& path) {
  if (is_stuck(path)) locked_out_.insert(path);
}

void Problems::clear_stuck(const std::string& path) {
  over_quota_.erase(path);
  locked_out_.erase(path);
  unavailable_.erase(path);
  clear(path);
  stuck_.erase(path);
  unsupported_.erase(path);
}

std::size_t Problems::lacking_space_count() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(stuck_, [](const auto& s) { return s.second; }));
}

void Problems::prune_stuck() {
  for (std::size_t n = std::min(stuck_.size(), kPruneSlice); n > 0; --n) {
    const auto next = stuck_.upper_bound(prune_cursor_);
    prune_cursor_ = (next == stuck_.end() ? stuck_.begin() : next)->first;
    const PathEntry* entry = env_.index.peek(folder_, prune_cursor_);
    if (entry && entry->pending()) continue;
    clear_stuck(prune_cursor_);
    withdraw(prune_cursor_);
  }
}

void Problems::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Problems");
  for (const auto& [path, version] : unsupported_)
    expect(is_stuck(path), "an unsupported path is stuck", path);
  for (const auto& [path, search] : unavailable_)
    expect(is_stuck(path), "an unavailable path is stuck", path);
  for (const std::string& path : locked_out_)
    expect(is_stuck(path), "a locked-out path is stuck", path);
  for (const std::string& path : over_quota_)
    expect(is_stuck(path), "a path over its quota is stuck", path);
  unreadable_.check_invariants(report);
}

}  // namespace syncline::core
