#include "node/replica/history/selection.h"

#include "protocol/subtree.h"
#include "protocol/text/text.h"

namespace syncline::core {

Selection::Selection(const HistoryOrder& order) : order_(order) {
  for (const HistoryOrder::Target& target : order.targets) tallies_.push_back({target});
  if (tallies_.empty())
    tallies_.push_back(
        {{order.path, order.what == HistoryOrder::What::version ? "" : order.match}});
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    const HistoryOrder::Target& target = tallies_[i].target;
    if (target.pattern.empty()) {
      by_path_.emplace(target.path, i);
      continue;
    }
    // A file may be named like "scan[1].jpg". And a long list must not cost a pattern for each
    // name.
    by_name_.emplace(target.pattern, i);
    if (is_canonical_path(target.pattern) &&
        target.pattern.find_first_of("*?[\\\r\n") == std::string::npos)
      continue;
    const auto& [rules, position] =
        by_pattern_.emplace_back(IgnoreRules::parse("- " + target.pattern), i);
    if (!rules.problems().empty()) problem_ = rules.problems().front().text;
  }
}

std::vector<std::size_t> Selection::targets_of(const PastVersion& version) const {
  const Record& record = version.record;
  std::vector<std::size_t> found;
  for (std::string_view path = record.path;; path = parent_path(path)) {
    for (auto [at, end] = by_path_.equal_range(path); at != end; ++at) {
      const HistoryOrder::Target& target = tallies_[at->second].target;
      if (version.until_ms > target.after_ms && !target.pauses.contains(version.until_ms))
        found.push_back(at->second);
    }
    for (std::string_view tail = path; !tail.empty() && !by_name_.empty();) {
      for (auto [at, end] = by_name_.equal_range(tail); at != end; ++at)
        found.push_back(at->second);
      tail = tail.contains('/') ? tail.substr(tail.find('/') + 1) : "";
    }
    if (path.empty()) break;
  }
  for (const auto& [rules, position] : by_pattern_) {
    if (rules.ignores(record.path, record.content.kind == Kind::directory))
      found.push_back(position);
  }
  return found;
}

bool Selection::has_by_pattern_only(const PastVersion& version) const {
  return has_patterns() && std::ranges::none_of(targets_of(version), [this](std::size_t position) {
           return tallies_[position].target.pattern.empty();
         });
}

void Selection::note_choice(const PastVersion& version, const Content& live) {
  const Content& content = version.record.content;
  for (const std::size_t position : targets_of(version)) {
    Tally& tally = tallies_[position];
    tally.has_any = true;
    if (content.kind == Kind::deleted) {
      tally.has_new |= live.kind != Kind::deleted && live.kind != Kind::directory;
    } else {
      tally.has_old |= content.kind != Kind::directory || content != live;
    }
    if (order_.what == HistoryOrder::What::undelete && tally.target.pattern.empty())
      note_deletion(tally, version, live.kind != Kind::deleted);
  }
}

// The files that have come back with their directory still count, so that a repeated command
// selects the same removal, and not the one before it.
void Selection::note_deletion(Tally& tally, const PastVersion& version, bool is_back) {
  const bool is_target = version.record.path == tally.target.path;
  if (version.record.content.kind == Kind::directory) {
    if (!is_target) return;
    tally.removed_ms = version.until_ms;
    tally.is_back = is_back;
  } else if (!is_target && (!is_back || tally.is_back)) {
    tally.deletions.add(version.until_ms, version.record.path);
    if (!is_back) tally.last_missing_ms = std::max(tally.last_missing_ms, version.until_ms);
  }
}

void Selection::find_last_removal(const Tally& tally, HistoryView::TargetResult& result) {
  // A longer run of deletions may be the site's ordinary work.
  constexpr std::uint64_t kLongestPlainRemovalMs = 5 * Bursts::kPauseMs;
  const bool is_gone =
      tally.removed_ms != 0 &&
      !(tally.is_back && tally.last_missing_ms >= tally.removed_ms + Bursts::kPauseMs);
  const std::uint64_t end_ms = is_gone ? tally.removed_ms : tally.last_missing_ms;
  std::vector<Burst> bursts = tally.deletions.split();
  const auto is_earlier = [&](const Burst& b) {
    return b.period.last_ms + Bursts::kPauseMs <= end_ms;
  };
  const auto last = std::ranges::find_if_not(bursts, is_earlier);
  const std::uint64_t begin_ms =
      last == bursts.end() ? end_ms : std::min(end_ms, last->period.first_ms);
  bursts.erase(last, bursts.end());
  result.is_scattered = end_ms - begin_ms > kLongestPlainRemovalMs || (!is_gone && !bursts.empty());
  if (!is_gone) return;
  std::erase_if(bursts, [&](const Burst& burst) {
    const bool belongs = burst.files >= Bursts::kFewestFiles &&
                         burst.period.last_ms + Bursts::kLongestRemovalMs >= end_ms;
    if (!belongs) result.omitted += burst.files;
    return !belongs;
  });
  if (result.omitted == 0) return;
  bursts.push_back({{begin_ms, end_ms}});
  result.after_ms = bursts.front().period.first_ms - Bursts::kPauseMs;
  result.pauses = pauses_between(bursts);
}

std::string Selection::miss_of(const Tally& tally) const {
  const HistoryOrder::Target& target = tally.target;
  const std::string name = !target.pattern.empty() ? target.pattern
                           : target.path.empty()   ? "*"
                                                   : target.path;
  if (tally.has_new && !tally.has_old && !order_.targets.empty() && order_.as.empty())
    return name +
           ": there is nothing to restore, and it contains files that are newer than that time; "
           "see: syncline deleted";
  if (tally.has_any) return {};
  if (order_.what == HistoryOrder::What::undelete && order_.at_ms != 0)
    return name + ": no file that is missing was deleted then and there; see: syncline deleted";
  if (order_.what == HistoryOrder::What::undelete)
    return "no deleted path in the history matches " + name +
           "; to restore an earlier version of an existing file, add --at TIME";
  if (!target.pattern.empty()) return "no path of that time matches " + name;
  if (target.path.empty()) return {};
  return "no server has such a version; see: syncline history " + shell_word(target.path);
}

void Selection::finish(HistoryView& view) const {
  for (const Tally& tally : tallies_) {
    HistoryView::TargetResult& result = view.targets.emplace_back();
    result.miss = miss_of(tally);
    if (order_.at_ms == 0 && tally.target.after_ms == 0) find_last_removal(tally, result);
  }
}

}  // namespace syncline::core
