#include "node/daemon/commands/recovery/recovery_reply.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "protocol/ignore.h"
#include "protocol/text/plural.h"

namespace syncline {

static void add_shown_lines(std::vector<RewindReply::Line>& lines,
                            const std::vector<HistoryView::Line>& more, const ShownPath& shown) {
  for (const auto& [path, what] : more) {
    if (lines.size() < limits::history_listed) lines.push_back({shown(path), what});
  }
}

static void add_warning(Plan& plan, const char* code, std::string text) {
  plan.warnings.push_back({code, std::move(text)});
}

static void add_member_name(std::vector<std::string>& names, std::string name) {
  if (names.size() < limits::members && std::ranges::count(names, name) == 0)
    names.push_back(std::move(name));
}

void add_counts(RewindReply& reply, const HistoryView& view) {
  reply.restored += view.restored;
  reply.reverted += view.reverted;
  reply.removed += view.removed;
  reply.kept += view.kept;
  reply.directories += view.directories;
  reply.failed += view.failed;
  reply.spared += view.spared;
  reply.unverified += view.unverified;
  reply.later += view.later;
}

void add_main_lines(RewindReply& reply, const HistoryView& view, const ShownPath& shown) {
  add_shown_lines(reply.changes, view.changes, shown);
  add_shown_lines(reply.failures, view.failures, shown);
  add_shown_lines(reply.spared_paths, view.spared_paths, shown);
}

// The folders of a server may share a disk, so their needs add up.
static void add_space(RewindReply& reply, const HistoryView& view, const Members& members) {
  for (const auto& [member, needed, free, replaced] : view.space) {
    const std::string name = members.name_of(member);
    auto sum = std::ranges::find(reply.space, name, &RewindReply::SpaceEstimate::server);
    if (sum == reply.space.end()) sum = reply.space.insert(sum, {name, 0, free, 0});
    sum->needed_bytes += needed;
    sum->replaced_bytes += replaced;
    if (sum->needed_bytes > free)
      add_warning(reply.plan, kNoSpaceWarning, name + " may run out of disk space");
  }
}

std::string reject_command(const RewindReply& reply) {
  return "syncline reject --folder " + shell_word(reply.folder) + " --server " +
         shell_word(reply.server);
}

static void add_guidance(RewindReply& reply, const HistoryView& view, const std::string& folder) {
  const std::string refill = "syncline folder refill " + shell_word(folder);
  if (view.changes_rules && view.order.dry_run)
    add_warning(reply.plan, kRulesChangeWarning,
                "this changes the ignore rules, so the files that they hide may be copied to all "
                "servers; after a break-in, first run on the attacked server: " +
                    refill);
  if (view.runnable > 0)
    add_warning(
        reply.plan, "runnable_files",
        fmt::format("the list begins with {} that a web server may run; check what comes back "
                    "if you suspect a break-in",
                    counted(view.runnable, "file")));
  else if (!view.surprises.empty())
    add_warning(reply.plan, "surprises",
                "the first files in the list were changed at another time or on another server "
                "than most, so check that you mean them");
  if (view.order.dry_run && view.order.as.empty() && view.reverted > 0 && !view.versions.empty() &&
      view.versions.front().replaced_by == Kind::deleted)
    add_warning(reply.plan, "replaces_new_file",
                "this version was deleted, and a new file has got its name since; the restore "
                "replaces that file");
  std::vector<std::string>& advice = reply.verdict.advice;
  if (view.has_newer_rules && view.changes_rules && !view.order.dry_run)
    advice.push_back(
        "the old ignore rules are back; run this command again, to undo what the newer ones have "
        "hidden");
  if (view.has_newer_rules && !view.changes_rules)
    advice.push_back(fmt::format(
        "to put the old ignore rules back, run `syncline rewind {} --to {} --remove-new`, then run "
        "this command again; after a break-in, first run on the attacked server: {}",
        shell_word(folder + '/' + std::string(kIgnoreFile)), iso8601({view.order.at_ms}), refill));
  if (view.order.what == HistoryOrder::What::reject && view.kept > 0 && !view.order.remove_new)
    advice.push_back(
        fmt::format("a web shell may be older than the mass change, so check the earlier uploads "
                    "yourself; to remove what {} has added since, which --dry-run lists in full, "
                    "run: {} --remove-new",
                    reply.server, reject_command(reply)));
}

// A few lines of each kind must do, or they would push the plan's other warnings out of its list.
static void add_some_warnings(Plan& plan, const char* code, const std::vector<std::string>& texts) {
  for (const std::string& text : texts | std::views::take(Plan::kFewLines))
    add_warning(plan, code, text);
  if (texts.size() > Plan::kFewLines)
    add_warning(plan, code,
                fmt::format("and at least {} more like that", texts.size() - Plan::kFewLines));
}

static void add_cached_files(Plan& plan, const HistoryView& view, const ShownPath& shown) {
  std::vector<std::string> scripts;
  for (const std::string& path : view.cached_scripts)
    scripts.push_back(shown(path) +
                      " is newer and stays in a cache, but a web server may run it; after a "
                      "break-in, delete it");
  add_some_warnings(plan, "cached_files", scripts);
  if (view.cached > 0)
    add_warning(plan, "cached_files",
                fmt::format("left alone: {} in a cache; flush the application's cache afterwards",
                            counted(view.cached, "newer file")));
}

void add_bursts(Plan& plan, const HistoryView& view, const ShownPath& shown) {
  const auto text_of = [&](const Burst& burst) {
    return fmt::format("the mass change includes {} in {} at {}", counted(burst.files, "change"),
                       burst.directory.empty() ? "the whole folder" : shown(burst.directory) + '/',
                       iso8601({burst.period.first_ms}));
  };
  add_some_warnings(plan, "burst",
                    view.bursts | std::views::transform(text_of) | std::ranges::to<std::vector>());
}

void add_protection(Plan& plan, const HistoryView& view, const ShownPath& shown,
                    const std::string& folder) {
  plan.asks |= view.order.dry_run && (!view.exposures.empty() || view.undoes_rule_deletion);
  std::vector<std::string> exposures, returning, staying;
  for (const auto& [path, why] : view.exposures)
    exposures.push_back(fmt::format("private files may become public: {} {}", shown(path), why));
  for (const auto& [path, what] : view.returning_rules)
    returning.push_back(fmt::format(
        "{} {}, because it protected the restored files; check it if you suspect a break-in",
        shown(path), what));
  for (const std::string& path : view.kept_rules)
    staying.push_back(fmt::format(
        "{} is newer, but stays, because it protects files that stay; check it if you suspect a "
        "break-in, and to remove it, run: syncline rewind {} --to {} --remove-new",
        shown(path), shell_word(folder + '/' + path), iso8601({view.order.at_ms})));
  add_some_warnings(plan, kLessProtectionWarning, exposures);
  add_some_warnings(plan, kRuleReturnsWarning, returning);
  add_some_warnings(plan, kRuleStaysWarning, staying);
}

void add_result(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                const Members& members, const Folders& folders) {
  const std::size_t earlier = reply.surprises.size();  // those of other folders
  add_counts(reply, view);
  add_main_lines(reply, view, shown);
  add_shown_lines(reply.unverified_paths, view.unverified_paths, shown);
  add_shown_lines(reply.surprises, view.surprises, shown);
  if (view.runnable > 0) reply.runnable = std::min(reply.surprises.size(), earlier + view.runnable);
  add_shown_lines(reply.later_paths, view.later_paths, shown);
  // For a plain rewind, newer files are the users' uploads, and nobody needs their names.
  if (view.order.what == HistoryOrder::What::reject || view.order.remove_new)
    add_shown_lines(reply.kept_paths, view.kept_paths, shown);
  for (const NodeId& member : view.absent) add_member_name(reply.absent, members.name_of(member));
  for (const NodeId& member : view.writers) add_member_name(reply.writers, members.name_of(member));
  if (view.order.dry_run && view.order.what != HistoryOrder::What::check)
    add_space(reply, view, members);
  add_protection(reply.plan, view, shown, folders.name_of(view.order.folder));
  if (view.renamed > 0)
    add_warning(reply.plan, "narrower_selection",
                fmt::format("not restored: {} that had only been renamed or moved; to get a copy "
                            "under the old name, restore that path",
                            counted(view.renamed, "file")));
  add_cached_files(reply.plan, view, shown);
  add_guidance(reply, view, folders.name_of(view.order.folder));
}

void add_unwritten(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                   const std::string& why) {
  const std::uint64_t files = view.restored + view.reverted + view.removed;
  reply.failed += view.failed + (files > 0 ? files : view.directories);
  reply.spared += view.spared;
  reply.unverified += view.unverified;
  std::vector<HistoryView::Line> changes = view.changes;
  for (HistoryView::Line& line : changes) line.what = why;
  add_shown_lines(reply.failures, changes, shown);
  add_shown_lines(reply.failures, view.failures, shown);
  add_shown_lines(reply.spared_paths, view.spared_paths, shown);
  add_shown_lines(reply.unverified_paths, view.unverified_paths, shown);
}

void add_unverified(RewindReply& reply, const std::string& path, std::string why) {
  ++reply.unverified;
  if (reply.unverified_paths.size() < limits::history_listed)
    reply.unverified_paths.push_back({path.empty() ? reply.folder : path, std::move(why)});
}

void conclude(RewindReply& reply) {
  const auto first_of = [&](const std::vector<RewindReply::Line>& lines) {
    const std::string folder =
        reply.folder.empty() ? "" : reply.folder + '/';  // or the path has it
    return lines.empty() ? "PATH" : shell_word(folder + lines.front().path);
  };
  std::vector<Leftover> files;
  if (reply.failed > 0)
    files.push_back({"", "not everything was restored", "for other versions see",
                     "syncline history " + first_of(reply.failures)});
  if (reply.unverified + reply.spared > 0)
    files.push_back({"", "some files may not have been restored"});
  if (reply.spared > 0) {
    files.back().remedy = "to restore a file that was skipped, run";
    files.back().command = fmt::format("syncline restore {} --at {}", first_of(reply.spared_paths),
                                       iso8601(reply.since));
  }
  reply.verdict.left.insert(reply.verdict.left.begin(), files.begin(), files.end());
  if (!reply.refused.empty()) add_left(reply.verdict, {.cause = reply.refused.front().what});
  conclude(reply.verdict, reply.dry_run);
}

}  // namespace syncline
