#include "cli/recover/rewind_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "cli/table.h"
#include "protocol/text/local_time.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string space_lines(const std::vector<RewindReply::SpaceEstimate>& estimates) {
  std::string out;
  for (const auto& [server, needed, free, replaced] : estimates) {
    if (needed <= free) continue;
    const bool may_fit = needed - free <= replaced;
    out += fmt::format("{} on {}: it needs up to {}, and has {} free{}\n",
                       may_fit ? "low disk space" : "NOT ENOUGH DISK SPACE", printable(server),
                       human_size(needed), human_size(free),
                       may_fit ? "; the rest must be freed by the files that are replaced" : "");
  }
  const bool needs_any = std::ranges::any_of(estimates, &RewindReply::SpaceEstimate::needed_bytes);
  return out.empty() && needs_any ? "every server that answered has enough disk space\n" : out;
}

std::string path_lines(const std::vector<RewindReply::Line>& lines, std::uint64_t total,
                       std::size_t most, const char* hint) {
  const std::size_t shown = std::min(lines.size(), most);
  std::string out;
  for (std::size_t i = 0; i < shown; ++i)
    out += fmt::format("  {}: {}\n", printable(lines[i].path), printable(lines[i].what));
  return total > shown ? out + fmt::format("  and {} more{}\n", human_count(total - shown), hint)
                       : out;
}

// The node's surprises come first, so that no "and 232 more" hides them. Directories come even
// before those, because their modes matter for newer files too.
std::vector<RewindReply::Line> surprises_first(const RewindReply& r) {
  std::vector<RewindReply::Line> lines = r.surprises;
  std::set<std::string_view> listed;
  for (const RewindReply::Line& line : r.surprises) listed.insert(line.path);
  for (const RewindReply::Line& line : r.changes)
    if (!listed.contains(line.path)) lines.push_back(line);
  std::ranges::stable_partition(lines, [](const auto& line) { return line.path.ends_with('/'); });
  return lines;
}

std::string guidance_lines(const RewindReply& r) {
  std::string out;
  for (const ServerState& server : r.verdict.servers)
    out += r.dry_run ? printable(server.name + ": " + server.reason) + '\n' : "";
  for (const auto& [code, text] : r.plan.warnings)
    out += code == kNoSpaceWarning ? "" : printable(text) + '\n';  // space_lines() has the figures
  for (const std::string& advice : r.verdict.advice) out += printable(advice) + '\n';
  for (const std::string& remedy : remedies_of(r.verdict)) out += printable(remedy) + '\n';
  return out;
}

}  // namespace

std::string without_answer(const std::vector<std::string>& absent) {
  if (absent.empty()) return "";
  return printable(fmt::format("no answer from {}, which may have more versions",
                               fmt::join(absent, ", "))) +
         '\n';
}

std::string render_rewind(const RewindReply& r, bool lists_all) {
  constexpr std::size_t kMostSurprises = 50;
  const auto some_paths = [&](const auto& lines, std::uint64_t total,
                              std::size_t most = Plan::kFewLines) {
    return path_lines(lines, total, lists_all ? SIZE_MAX : most,
                      r.dry_run ? "; --dry-run lists all" : "");
  };
  std::string out;
  if (!r.server.empty())
    out = fmt::format("the changes of {} in {} since {}:\n", printable(r.server),
                      printable(r.folder), exact_local_time(r.since));
  const char* done = r.verdict.complete ? "done" : "INCOMPLETE";
  out += fmt::format("{}: {} file{} restored, {} reverted, {} removed",
                     r.dry_run ? "would do" : done, human_count(r.restored),
                     r.restored == 1 ? "" : "s", human_count(r.reverted), human_count(r.removed));
  if (r.directories > 0)
    out += fmt::format("; {} director{}", human_count(r.directories),
                       r.directories == 1 ? "y" : "ies");
  if (r.later > 0) out += "; " + counted(r.later, "single change") + " left alone";
  const std::size_t first_lines =
      std::clamp(r.surprises.size(), Plan::kFewLines, r.runnable + kMostSurprises);
  out += '\n' + some_paths(surprises_first(r), r.changed_files(), first_lines);
  if (r.kept > 0)
    out += fmt::format("newer files that stay: {} (see `{} --remove-new`)\n", human_count(r.kept),
                       r.server.empty() ? "rewind" : "reject");
  if (!r.kept_paths.empty()) out += some_paths(r.kept_paths, r.kept);
  if (r.later > 0)
    out += fmt::format("not part of the mass change: {} (see `restore PATH --at {}`)\n{}",
                       human_count(r.later), exact_local_time(r.since),
                       some_paths(r.later_paths, r.later));
  if (r.spared > 0)
    out += fmt::format("skipped, and possibly still damaged: {} (see `restore PATH --at {}`)\n{}",
                       human_count(r.spared), exact_local_time(r.since),
                       some_paths(r.spared_paths, r.spared));
  if (r.failed > 0)
    out += fmt::format("cannot be restored: {}\n{}", human_count(r.failed),
                       some_paths(r.failures, r.failed));
  if (r.unverified > 0)
    out += fmt::format("cannot be verified: {}\n{}", human_count(r.unverified),
                       some_paths(r.unverified_paths, r.unverified));
  if (!r.dry_run && !r.writers.empty())
    out += printable(fmt::format("not checked: files that an attacker may have hidden on {}; after "
                                 "a break-in, run there: syncline folder refill {}",
                                 fmt::join(r.writers, ", "), shell_word(r.folder))) +
           '\n';
  return out + space_lines(r.space) + without_answer(r.absent) + guidance_lines(r);
}

}  // namespace syncline
