#include "cli/recover/selection.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>

#include "cli/ask.h"
#include "protocol/text/native_path.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

using Moment = std::chrono::milliseconds;  // since 1970

// `rm -r` removes a directory after its files, and does not pause for this long.
constexpr Moment kRemovalPause = std::chrono::seconds(2);
// A longer run of deletions may be the site's ordinary work.
constexpr Moment kLongestPlainRemoval = 5 * kRemovalPause;

// Returns when each file below the directory was last deleted, the latest first.
Result<std::vector<Moment>> deletion_times(const Context& context, const RewindRequest& directory) {
  std::map<std::string, std::uint64_t> last_ms;
  DeletedRequest request{directory.folder, directory.path};
  do {
    const auto page = ask(context.home, request);
    if (!page) return tl::unexpected(page.error());
    for (const DeletedEntry& file : page->files) {
      if (!file.replaced) last_ms[file.path] = std::max(last_ms[file.path], file.time.ms);
    }
    request.after = page->next;
  } while (!request.after.empty());
  std::vector<Moment> times;
  for (const auto& [path, ms] : last_ms) times.emplace_back(ms);
  std::ranges::sort(times, std::greater{});
  return times;
}

// Returns nullopt for a directory that is there.
Result<std::optional<Moment>> removal_time(const Context& context, const Selection& directory) {
  if (directory.trial.path.empty()) return std::nullopt;
  const auto past =
      ask(context.home, HistoryRequest{directory.request.folder, directory.request.path});
  if (!past) return tl::unexpected(past.error());
  if (past->versions.empty() || past->versions.front().live) return std::nullopt;
  return Moment(past->versions.front().replaced.ms);
}

Status narrow_to_last_removal(const Context& context, Selection& selection) {
  const auto times = deletion_times(context, selection.request);
  const auto gone = times.and_then([&](const auto&) { return removal_time(context, selection); });
  if (!gone) return tl::unexpected(gone.error());
  if (times->empty()) return {};
  const Moment end = gone->value_or(times->front());
  Moment begin = end;
  auto earlier = times->begin();
  for (; earlier != times->end() && *earlier + kRemovalPause > begin; ++earlier)
    begin = std::min(begin, *earlier);
  if (end - begin > kLongestPlainRemoval || (!*gone && earlier != times->end()))
    selection.surplus =
        "these files were deleted at different times; to restore fewer of them, add --at TIME";
  if (!*gone) return {};
  selection.request.to = {static_cast<std::uint64_t>((begin - kRemovalPause).count())};
  if (earlier != times->end())
    selection.omitted = fmt::format(
        "not restored: {} deleted earlier than the directory; see: syncline deleted {}\n",
        counted(static_cast<std::uint64_t>(times->end() - earlier), "file"),
        shell_word(selection.request.path));
  return try_selection(context, selection);
}

}  // namespace

Status try_selection(const Context& context, Selection& selection) {
  RewindRequest trial = selection.request;
  trial.dry_run = true;
  trial.all = false;
  return follow_rewind(context, trial).map([&](const RewindReply& r) { selection.trial = r; });
}

Result<Selection> select_for_restore(const Context& context, const RewindRequest& request) {
  Selection selection{request, {}};
  if (const Status tried = try_selection(context, selection); !tried)
    return tl::unexpected(tried.error());
  const RewindReply& trial = selection.trial;
  if (trial.kept > 0 && trial.restored + trial.reverted + trial.directories + trial.failed == 0)
    return fail(Error::Code::not_found, request.path +
                                            ": there is nothing to restore, and it contains files "
                                            "that are newer than that time; see: syncline deleted");
  if (trial.path.empty() && has_wildcards(request.path)) return selection;
  const bool names_folder = request.path == trial.folder || request.path == trial.folder + '/';
  if (trial.path.empty() && !names_folder && !is_absolute_path(request.path)) {
    selection.surplus =
        "the current directory is outside the folder, so this selects files anywhere in " +
        trial.folder;
    return selection;
  }
  const auto is_below = [&](const RewindReply::Line& line) { return line.path != trial.path; };
  const bool is_directory =
      std::ranges::any_of(trial.changes, is_below) || std::ranges::any_of(trial.failures, is_below);
  if (request.action != RewindRequest::Action::undelete || !is_directory) return selection;
  return narrow_to_last_removal(context, selection).map([&] { return selection; });
}

}  // namespace syncline
