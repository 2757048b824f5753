#include "node/daemon/commands/recovery/recovery_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/daemon/commands/history/recent_deletions.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "node/replica/base/entries.h"
#include "protocol/subtree.h"
#include "storage/index/history_table.h"

namespace syncline {

void warn_of_wider_selection(Plan& plan, const PinnedRecovery::Argument& argument,
                             std::string_view why) {
  plan.asks = true;
  plan.warnings.push_back(
      {"wider_selection", fmt::format("{} ({}): {}", argument.typed, argument.shown, why)});
}

Result<RecoveryPlanner::Alarm> RecoveryPlanner::find_alarm(const std::string& folder,
                                                           const std::string& server,
                                                           bool or_rejected) const {
  constexpr std::uint64_t kWeekMs = 7 * 24 * 3'600'000;
  if (const auto f = folders_.named(folder); !f) return std::unexpected(f.error());
  const auto fits = [&](const MassChange& change) {
    return server.empty() || members_.name_of(change.writer) == server ||
           to_hex(change.writer) == server;
  };
  std::vector<Alarm> found;
  std::optional<Alarm> rejected;
  for (const auto& f : folders_.all()) {
    if (!folder.empty() && f->home.name != folder) continue;
    const HistorySummary summary = driver_.replica().history_summary(f->id());
    for (const MassChange& change : summary.alarms)
      if (fits(change)) found.push_back({f->id(), change});
    for (const MassChange& change : summary.rejected) {
      const std::uint64_t oldest_ms =
          rejected ? rejected->change.period.last_ms : current_time().wall_ms - kWeekMs;
      if (fits(change) && change.period.last_ms > oldest_ms) rejected = {f->id(), change, false};
    }
  }
  if (found.size() == 1) return found.front();
  if (found.empty() && rejected && or_rejected) return *rejected;
  if (found.empty())
    return fail(Error::Code::not_found,
                fmt::format("no mass change{} waits for a decision; see: syncline status",
                            server.empty() ? "" : " of " + server));
  const auto choice = [this](const Alarm& alarm) {
    return fmt::format("--folder {} --server {}", shell_word(folders_.name_of(alarm.folder)),
                       members_.name_of(alarm.change.writer));
  };
  return fail(Error::Code::invalid,
              fmt::format("{} mass changes are waiting; choose one, such as `{}` or `{}`",
                          found.size(), choice(found[0]), choice(found[1])));
}

AsyncReply RecoveryPlanner::approve(ApproveRequest request, Arrivals& arrivals) const {
  const auto alarm = find_alarm(request.folder, request.server, false);
  if (!alarm) co_return std::unexpected(alarm.error());
  const MassChange& change = alarm->change;
  ApproveReply reply{.absent = absent_servers(),
                     .archives = members_.other_archives(),
                     .folder = folders_.name_of(alarm->folder),
                     .server = members_.name_of(change.writer),
                     .since = {change.period.first_ms},
                     .files = change.files};
  arrivals.add_servers_down(reply.verdict, alarm->folder);
  const std::string facts = fmt::format("{} {} {} {}", alarm->folder, to_hex(change.writer),
                                        change.period.first_ms, change.files);
  reply.dry_run = !is_confirmed(request, plan_began_or_now(request.plan), facts, reply.plan);
  if (reply.dry_run) co_return reply;
  const Status approved = driver_.replica().approve(alarm->folder, change.writer, current_time());
  if (!approved) co_return std::unexpected(approved.error());
  reply.verdict = co_await arrivals.await_decision(std::vector(1, alarm->folder));
  co_return reply;
}

Result<PinnedRecovery> RecoveryPlanner::pin_alarm(const RewindRequest& request,
                                                  HistoryOrder order) const {
  const auto alarm = find_alarm(request.folder, request.server, true);
  if (!alarm) return std::unexpected(alarm.error());
  order.what = HistoryOrder::What::reject;
  order.folder = alarm->folder;
  order.writer = alarm->change.writer;
  order.at_ms = alarm->change.period.first_ms;
  (alarm->is_open ? order.noticed_ms : order.closed_ms) = alarm->change.period.last_ms;
  // A token covers the alarm's start, and a stale one gets the new plan.
  if (request.to.ms != 0 && request.to.ms != order.at_ms && request.plan.empty())
    return fail(Error::Code::refused, "the alarm has changed meanwhile; run the command again");
  PinnedRecovery pinned{{{order, {}, true}}, {}};
  pinned.reply.server = members_.name_of(order.writer);
  pinned.reply.since = {order.at_ms};
  return pinned;
}

// If the request names the version of a deleted directory, returns DirectoryRemoval::latest_ms.
// A directory that is back still counts, so that a repeated request checks all servers again.
std::optional<std::uint64_t> RecoveryPlanner::end_of_named_removal(
    const RewindRequest& request) const {
  const auto target = paths().pin(
      request.folder, request.paths.empty() ? request.path : request.paths.front().path);
  if (!target || target->path.empty()) return std::nullopt;
  const FolderId folder = target->folder->id();
  const PathEntry entry = driver_.index().get(folder, target->path).value_or(PathEntry{});
  const auto is_meant = [&](const HistoryRow& row) {
    return row.record.content.kind == Kind::directory &&
           (row.replaced_by == Kind::deleted || !core::exists(entry)) &&
           conflict_id(row.record).starts_with(request.version);
  };
  const auto versions =
      HistoryTable(driver_.index(), folder).list(target->path, false, "", limits::history_listed);
  const auto meant = std::ranges::find_if(versions, is_meant);
  if (meant == versions.end()) return std::nullopt;
  const auto removals = removals_among(driver_.index(), {versions.begin(), std::next(meant)});
  return removals.empty() ? UINT64_MAX : removals.back().latest_ms;
}

RewindRequest RecoveryPlanner::interpret(RewindRequest request) const {
  using Action = RewindRequest::Action;
  if (request.action != Action::restore || request.version.empty() || !request.as.empty() ||
      request.to.ms != 0 || request.paths.size() > 1)
    return request;
  const auto end_ms = end_of_named_removal(request);
  if (!end_ms) return request;
  request.until = {*end_ms == UINT64_MAX ? 0 : *end_ms};
  request.action = Action::undelete;
  request.version.clear();
  if (request.paths.empty()) request.paths = {{request.path}};
  return request;
}

// Returns what the orders for all paths of the request have in common.
Result<HistoryOrder> RecoveryPlanner::common_order(const RewindRequest& request) const {
  using Action = RewindRequest::Action;
  using What = HistoryOrder::What;
  HistoryOrder order{.what = request.version.empty() ? What::rewind : What::version,
                     .at_ms = request.to.ms,
                     .match = request.version,
                     .remove_new = request.remove_new};
  if (request.action == Action::reject) return order;
  const std::vector<Member>& all = members_.all();
  if (std::ranges::count(all, request.server, &Member::name) == 1)
    order.writer = std::ranges::find(all, request.server, &Member::name)->node;
  if (request.action == Action::undelete) {
    if (!request.server.empty() && order.writer.is_zero())
      return fail(Error::Code::not_found, "no single server has the name " + request.server +
                                              "; see: syncline cluster members");
    if (request.until.ms != 0 && request.until <= request.to)
      return fail(Error::Code::invalid, "the period ends before it begins; give the dates too");
    order.what = What::undelete;
    if (request.until.ms != 0) order.until_ms = request.until.ms;
    return order;
  }
  if (request.version.empty() == (request.to.ms == 0))
    return fail(Error::Code::invalid, "name either a time or a version");
  if (request.to.ms > current_time().wall_ms)
    return std::unexpected(
        Error{.code = Error::Code::invalid,
              .message = "that time is in the future; give the date too, because it was read as",
              .time_ms = request.to.ms});
  const bool takes_one =
      request.action == Action::rewind || !request.version.empty() || !request.as.empty();
  if (takes_one && request.paths.size() > 1)
    return fail(Error::Code::invalid, "a rewind, --version and --as take one path");
  return order;
}

// A pattern for all folders stays one, so that a confirmation names the skipped folders again.
static PinnedRecovery::Argument argument_for(const std::string& typed, const Target& target,
                                             bool is_everywhere) {
  const std::string& name = target.folder->home.name;
  std::string pinned = target.folder->path() + '/' + target.path;
  const std::string top = is_everywhere ? "." : target.folder->path();
  if (!target.pattern.empty())
    pinned = (target.pattern.starts_with('/') ? top : "") + target.pattern;
  return {typed, std::move(pinned),
          (target.path.empty() ? "the whole folder " : target.path + " in the folder ") + name};
}

// A pattern applies to every folder that is not disposable, unless the request names one.
Status RecoveryPlanner::add_argument(const RewindRequest& request, const std::string& typed,
                                     const HistoryOrder& common, PinnedRecovery& pinned) const {
  using Action = RewindRequest::Action;
  using Takes = CommandPaths::Takes;
  constexpr auto npos = std::string::npos;
  const Takes takes = request.action == Action::undelete ? Takes::pattern
                      : request.action == Action::rewind ? Takes::path
                                                         : Takes::path_or_wildcards;
  auto targets = paths().pin_everywhere(request.folder, typed, takes);
  if (!targets) return std::unexpected(targets.error());
  // Wildcards stay in a target's path only if the folder knows a file with that very name.
  const auto is_name = [](const Target& each) { return each.path.find_first_of("*?[") != npos; };
  const bool is_path = typed.find_first_of("*?[") == npos || is_name(targets->front());
  if (const auto named = std::ranges::find_if(*targets, is_name);
      !is_path && named != targets->end())
    return fail(Error::Code::invalid,
                fmt::format("{} is a pattern, but also a name in the folder {}; say with --folder "
                            "which folder you mean",
                            typed, named->folder->home.name));
  const auto is_left_out = [&](const Target& target) {
    return is_path || target.pattern.empty() ||
           driver_.replica().is_disposable(target.folder->id());
  };
  targets->erase(std::remove_if(std::next(targets->begin()), targets->end(), is_left_out),
                 targets->end());
  for (const Target& target : *targets) {
    const Status added = add_target(request, typed, target, targets->size() > 1, common, pinned);
    if (!added) return added;
  }
  return {};
}

Status RecoveryPlanner::add_target(const RewindRequest& request, const std::string& typed,
                                   Target target, bool is_everywhere, const HistoryOrder& common,
                                   PinnedRecovery& pinned) const {
  const bool undeletes = request.action == RewindRequest::Action::undelete;
  const bool is_rewind = request.action == RewindRequest::Action::rewind;
  const bool is_literal = target.path.empty() ? target.pattern == "*" && typed != "*"
                                              : target.pattern == literal_pattern(target.path);
  if (is_literal) target.pattern.clear();
  if (!target.pattern.empty() && !undeletes && !(request.version.empty() && request.as.empty()))
    return fail(Error::Code::invalid, "--version and --as take a path, not a pattern");
  HistoryOrder first = common;
  first.folder = target.folder->id();
  first.path = target.path;
  if (!request.as.empty() && !undeletes) {
    const auto copy = paths().locate_copy(target.folder->home.name, target.path, request.as);
    if (!copy) return std::unexpected(copy.error());
    first.as = copy->path;
  }
  auto part = std::ranges::find(pinned.parts, first.folder,
                                [](const auto& each) { return each.order.folder; });
  if (part == pinned.parts.end()) part = pinned.parts.insert(part, {std::move(first)});
  HistoryOrder& order = part->order;
  while (!is_at_or_below(target.path, order.path))
    order.path.resize(parent_path(order.path).size());
  auto& argument = part->arguments.emplace_back(argument_for(typed, target, is_everywhere));
  argument.is_known = target.pattern.empty() && paths().is_known({target.folder, target.path});
  argument.is_everywhere = is_everywhere;
  if (is_rewind) return {};
  if (request.version.empty()) order.targets.push_back({target.path, target.pattern});
  part->needs_measuring |= undeletes && !request.paths.empty() && request.to.ms == 0 &&
                           target.pattern.empty() && !target.path.empty();
  if (request.to.ms != 0 && undeletes && target.reach == Target::Reach::implied) return {};
  if (target.reach == Target::Reach::symlink)
    warn_of_wider_selection(pinned.reply.plan, argument, "a symlink has led to the whole folder");
  argument.is_implied = target.reach == Target::Reach::implied;
  return {};
}

Result<PinnedRecovery> RecoveryPlanner::pin(const RewindRequest& request) const {
  const auto common = common_order(request);
  if (!common) return std::unexpected(common.error());
  if (request.action == RewindRequest::Action::reject) return pin_alarm(request, *common);
  PinnedRecovery pinned;
  std::optional<Error> first_error;
  const std::vector single{NamedPath{request.path}};
  for (const auto& [path] : request.paths.empty() ? single : request.paths) {
    const Status added = add_argument(request, path, *common, pinned);
    if (added) continue;
    if (!first_error) first_error = added.error();
    pinned.reply.refused.push_back({path, added.error().message});
  }
  if (pinned.parts.empty()) return std::unexpected(*first_error);
  return pinned;
}

}  // namespace syncline
