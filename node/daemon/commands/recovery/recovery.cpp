#include "node/daemon/commands/recovery/recovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/daemon/commands/recovery/recovery_reply.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/base/entries.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::chrono::seconds kRecoveryVersionsTimeout{10}, kRecoveryLinesTimeout{30};
constexpr std::uint64_t kCheckablePlanMs = 7 * 24 * kPlanLifetimeMs;

// Returns the paths that a wait for the order must cover. Each costs every server a flush, so many
// are replaced by their common directory.
static std::vector<std::string> scopes_of_order(const HistoryOrder& order) {
  constexpr std::size_t kMaxScopes = 16;
  if (order.targets.empty() || order.targets.size() > kMaxScopes) return {order.path};
  std::set<std::string> scopes;
  for (const HistoryOrder::Target& target : order.targets) scopes.insert(target.path);
  return {scopes.begin(), scopes.end()};
}

// Returns why this server cannot restore files in the folder, or "".
static std::string why_cannot_restore(const Replica& replica, const LocalFolder& folder) {
  if (!replica.folder_stopped(folder.id()).empty())
    return "the folder is paused or stopped on this server";
  const bool is_receive_only = folder.home.settings.mode == FolderMode::receive_only;
  return is_receive_only ? "the folder is receive-only on this server" : "";
}

AsyncReply Recovery::carry_out() {
  const RecoveryPlanner planner(*this);
  request_ = planner.interpret(request_);
  auto pinned = planner.pin(request_);
  if (!pinned) co_return std::unexpected(pinned.error());
  parts_ = std::move(pinned->parts);
  reply_ = std::move(pinned->reply);
  if (parts_.size() == 1) {
    reply_.folder = folders_.name_of(parts_.front().order.folder);
    reply_.path = parts_.front().order.path;
  } else {
    for (Part& part : parts_)
      part.why_read_only = why_cannot_restore(driver_.replica(), *folders_.find(part.order.folder));
  }
  if (request_.dry_run) request_.plan.clear();
  began_ = plan_began(request_.plan, request_.check ? kCheckablePlanMs : kPlanLifetimeMs);
  if (request_.check && !began_) co_return unknown_run();
  co_await await_versions();
  Status done = co_await plan();
  if (done && !request_.dry_run) done = co_await write();
  // To a check, every change from now on is a later edit.
  if (!request_.check) began_ = driver_.replica().timestamp(current_time());
  co_return result_of(done);
}

// Keeps the counts of the changes, and finds out anew what is left. A copy cannot be looked for,
// because its path is taken.
AsyncReply Recovery::check_again(Result<ControlReply> result) {
  if (!result || reply_.dry_run || reply_.verdict.complete || !request_.as.empty())
    co_return result;
  request_.check = true;
  reply_.failed = reply_.spared = reply_.unverified = 0;
  reply_.failures = reply_.spared_paths = reply_.unverified_paths = {};
  reply_.absent.clear();
  reply_.verdict = {.advice = reply_.verdict.advice};
  co_await await_versions();
  Status done = co_await run_phase(Phase::checking);
  if (done) done = co_await write();
  co_return result_of(done);
}

// A server that is down or paused is not waited for. The verdict names it.
Async<bool> Recovery::await_versions() {
  phase_ = Phase::waiting;
  WaitGroup versions = new_waits();
  for (const Part& part : parts_) {
    const FolderId folder = part.order.folder;
    for (const std::string& path : scopes_of_order(part.order))
      versions.add_versions(folder, path, members_without(folder, members_, links_));
  }
  const bool has_all = co_await work_.until(
      [&] { return versions.poll(current_time()) || versions.is_checked_here(); },
      kRecoveryVersionsTimeout);
  if (has_all) co_return true;
  const std::set<NodeId> members = versions.unconfirmed();
  const std::string why =
      fmt::format("changes may still be on their way from or to {}",
                  fmt::join(members_.names_of({members.begin(), members.end()}), ", "));
  for (const Part& part : parts_)
    add_unverified(reply_, shown(part.order.folder, part.order.path), why);
  add_left(
      reply_.verdict,
      {"", why, "wait until `syncline status` shows that all servers have caught up", "", true});
  co_return false;
}

// If the request confirms a plan that is out of date, it becomes a dry run. That is as of now, so
// that it covers the changes that have outdated the old one.
Async<Status> Recovery::plan() {
  const std::pair unplanned(parts_, reply_);
  Status done = co_await run_phase(Phase::measuring);
  if (done) done = co_await run_phase(Phase::checking);
  if (!done || request_.check || (!request_.dry_run && request_.plan.empty())) co_return done;
  const RewindReply checked = reply_;
  done = co_await run_phase(Phase::planning);
  if (!done) co_return done;
  if (is_confirmed(request_, began_.value_or(Hlc{}), std::exchange(facts_, {}), reply_.plan)) {
    reply_ = checked;
    co_return {};
  }
  if (!std::exchange(request_.dry_run, true)) {
    std::tie(parts_, reply_) = unplanned;
    began_.reset();
    co_return co_await plan();
  }
  reply_.plan.asks |= request_.action == RewindRequest::Action::reject ||
                      (request_.action == RewindRequest::Action::rewind && reply_.has_work());
  for (const Part& part : parts_)
    if (part.has_selected) arrivals_.add_servers_in_trouble(reply_.verdict, part.order.folder);
  co_return {};
}

Async<Status> Recovery::write() {
  const Status done = co_await run_phase(Phase::writing);
  if (!done) co_return done;
  phase_ = Phase::verifying;
  std::map<FolderId, Async<std::vector<Arrivals::Missing>>> checks;
  for (const auto& [folder, paths] : written_)
    checks.emplace(folder, arrivals_.await_files(folder, paths));
  for (auto& check : checks) {
    const std::vector<Arrivals::Missing> missing = co_await check.second;
    std::set<std::string> named;
    for (const auto& [path, server] : missing) {
      add_unverified(reply_, shown(check.first, path),
                     fmt::format("on {}: {}", server.name, server.reason));
      if (named.insert(server.name).second)
        add_left(reply_.verdict, server, folders_.name_of(check.first),
                 "the files are not restored yet", request_.as.empty());
    }
  }
  co_return {};
}

// Returns nullopt if the part needs no run in the present phase.
std::optional<HistoryOrder> Recovery::order_for(const Part& part) const {
  using What = HistoryOrder::What;
  HistoryOrder order = part.order;
  order.began = began_;
  // A dry run tells whether it matters that this server cannot write to the folder.
  const bool can_write = part.why_read_only.empty();
  order.is_check = request_.check;
  order.dry_run = phase_ != Phase::writing || !can_write || request_.check;
  order.lists_all = phase_ == Phase::planning && request_.dry_run && request_.all && can_write;
  bool is_needed = phase_ != Phase::measuring || part.needs_measuring;
  if (phase_ == Phase::checking) {
    is_needed = order.what != What::undelete && order.what != What::version;
    order.what = What::check;
  }
  return is_needed && part.why_skipped.empty() ? std::optional(std::move(order)) : std::nullopt;
}

Async<Status> Recovery::run_phase(Phase phase) {
  phase_ = phase;
  for (Part& part : parts_) {
    Status done;
    if (const auto order = order_for(part)) done = co_await run_part(part, *order);
    if (!done) {
      Error& error = done.error();
      if (parts_.size() > 1)
        error.message = fmt::format("in the folder {} (to search only one, add --folder): {}",
                                    folders_.name_of(part.order.folder), error.message);
      const bool is_miss = error.code == Error::Code::not_found && part.arguments.size() == 1;
      co_return std::unexpected(is_miss ? with_hint(error, part.arguments.front()) : error);
    }
    if (part.why_skipped.empty() || phase < Phase::planning || request_.check) continue;
    reply_.plan.warnings.push_back(
        {"skipped_folder", fmt::format("the folder {} was not searched: {}",
                                       folders_.name_of(part.order.folder), part.why_skipped)});
    for (const PinnedRecovery::Argument& argument : part.arguments)
      refuse(part, argument, part.why_skipped);
  }
  // A pattern is refused only if it has selected nothing in any folder.
  std::erase_if(reply_.refused, [this](const auto& each) { return found_.contains(each.path); });
  found_.clear();
  listed_.clear();
  co_return {};
}

Async<Status> Recovery::run_part(Part& part, HistoryOrder order) {
  const auto watch = [this](std::uint64_t run, const HistoryView& view) {
    run_ = run;
    if (view.over || !view.order.lists_all || !view.has_many_lines() || !may_add_lines()) return;
    add_main_lines(reply_, view, std::bind_front(&Recovery::shown, this, view.order.folder));
    driver_.replica().take_history_lines(run);
    driver_.post(Tick{});
  };
  const auto view = co_await run_history(std::move(order), watch);
  const bool has_started = std::exchange(run_, 0) != 0;
  if (view) {
    if (has_news()) co_await work_.until([this] { return may_add_lines(); });
    began_ = view->began;
    take_result(part, *view);
    co_return {};
  }
  // A run that has started refuses only for lack of a history, and before it changes anything.
  const Error& error = view.error();
  if (!has_started || parts_.size() == 1 || error.code != Error::Code::refused)
    co_return std::unexpected(error);
  part.why_skipped = error.message + (error.time_ms == 0 ? "" : ' ' + iso8601({error.time_ms}));
  co_return {};
}

bool Recovery::has_news() const {
  return phase_ == Phase::planning && request_.dry_run && request_.all &&
         reply_.changes.size() + reply_.failures.size() + reply_.spared_paths.size() > 0;
}

// A run whose lines nobody fetches must still end, or it would keep its place in the replica.
bool Recovery::may_add_lines() {
  if (has_news() && !is_watched(kRecoveryLinesTimeout)) {
    has_lost_lines_ = true;
    progress();
  }
  return !has_news();
}

// Puts the folder's name in front, if the request has several folders.
std::string Recovery::shown(FolderId folder, const std::string& path) const {
  return (parts_.size() > 1 ? folders_.name_of(folder) + '/' : "") +
         driver_.replica().shown(folder, path);
}

// Adds the path that the user may have meant.
Error Recovery::with_hint(Error miss, const PinnedRecovery::Argument& argument) const {
  if (parts_.size() > 1 || argument.is_known) return miss;
  return paths().with_hint(std::move(miss), request_.folder, argument.typed);
}

void Recovery::take_result(Part& part, const HistoryView& view) {
  const FolderId folder = view.order.folder;
  const ShownPath shown_path = std::bind_front(&Recovery::shown, this, folder);
  if (view.order.what == HistoryOrder::What::reject && phase_ == Phase::measuring) {
    part.order.until_ms = view.mass_change_end_ms;
    part.order.pauses = view.mass_change_pauses;
    add_bursts(reply_.plan, view, shown_path);
  }
  const bool is_check = request_.check && phase_ == Phase::writing;
  if (phase_ != Phase::checking && !is_check) take_targets(part, view);
  if (phase_ == Phase::measuring) return;
  if (phase_ == Phase::checking || (part.why_read_only.empty() && !is_check))
    add_result(reply_, view, shown_path, members_, folders_);
  else
    add_unwritten(reply_, view, shown_path, is_check ? "not restored" : part.why_read_only);
  if (!part.why_read_only.empty() && !view.changes.empty())
    add_left(reply_.verdict, {home_.config.name, part.why_read_only,
                              "for the folder " + folders_.name_of(folder) +
                                  ", run this command on a server that can write to it"});
  // Its writer may still be publishing damage, which a check would take for later edits.
  if (is_check && !reply_.server.empty() &&
      std::ranges::contains(driver_.replica().history_summary(folder).alarms, view.order.writer,
                            &MassChange::writer))
    add_left(reply_.verdict,
             {"", "the alarm is still open", "to end the alarm, run", reject_command(reply_)});
  // Their names come with advice for a break-in, which the return of a few files does not suggest.
  if (!view.order.targets.empty() || view.order.what == HistoryOrder::What::version)
    reply_.writers.clear();
  if (phase_ == Phase::checking) return;
  const auto is_miss = [](const HistoryView::TargetResult& each) { return !each.miss.empty(); };
  part.has_selected = view.targets.empty() || !std::ranges::all_of(view.targets, is_miss);
  if (phase_ == Phase::planning) part.order.stops_at_exposure = view.exposures.empty();
  if (phase_ == Phase::planning && part.has_selected)
    facts_ += fmt::format("{} {} {} {};", folder, view.order.at_ms, to_hex(view.order.writer),
                          to_hex(view.digest));
  if (phase_ == Phase::writing && part.has_selected)
    written_.emplace(folder, paths_to_verify(view));
}

// A hint costs many lookups, so only the first few refusals get one.
void Recovery::refuse(const Part& part, const PinnedRecovery::Argument& argument,
                      const std::string& miss) {
  Error error{Error::Code::not_found,
              fmt::format("in the folder {}: {}", folders_.name_of(part.order.folder), miss)};
  if (reply_.refused.size() < Plan::kFewLines) error = with_hint(std::move(error), argument);
  reply_.refused.push_back({argument.typed, std::move(error.message)});
}

void Recovery::take_targets(Part& part, const HistoryView& view) {
  // Only the first run sees all deletions.
  const bool is_first_run =
      !request_.paths.empty() && (phase_ == Phase::measuring || !part.needs_measuring);
  for (std::size_t i = 0; i < part.arguments.size(); ++i) {
    const PinnedRecovery::Argument& argument = part.arguments[i];
    const HistoryView::TargetResult& result = view.targets.at(i);
    if (is_first_run && result.is_scattered)
      warn_of_wider_selection(
          reply_.plan, argument,
          "these files were deleted at different times; to restore fewer of them, add --at TIME");
    if (phase_ == Phase::planning && argument.is_implied && result.miss.empty())
      warn_of_wider_selection(
          reply_.plan, argument,
          "the current directory is outside the folder, so this selects files anywhere in it");
    if (phase_ == Phase::planning && argument.is_everywhere && view.reverted > 0 &&
        result.miss.empty())
      warn_of_wider_selection(
          reply_.plan, argument,
          "this pattern replaces files in every folder; to take only one, add --folder");
    if (phase_ != Phase::measuring && result.miss.empty()) {
      found_.insert(argument.typed);
      if (listed_.insert(argument.pinned).second) reply_.paths.push_back({argument.pinned});
    } else if (phase_ != Phase::measuring) {
      refuse(part, argument, result.miss);
    } else if (result.omitted > 0) {
      part.order.targets[i].after_ms = result.after_ms;
      part.order.targets[i].pauses = result.pauses;
      reply_.plan.warnings.push_back(
          {"narrower_selection",
           fmt::format(
               "not restored: {} deleted earlier than the directory; see: syncline deleted {}",
               counted(result.omitted, "file"), shell_word(argument.pinned))});
    }
  }
}

// A restore is about its own files, so that trouble with others does not count.
std::vector<std::string> Recovery::paths_to_verify(const HistoryView& view) const {
  const FolderId folder = view.order.folder;
  std::vector<std::string> paths = view.results;
  if (request_.action == RewindRequest::Action::rewind ||
      request_.action == RewindRequest::Action::reject || paths.empty() ||
      paths.size() > limits::history_listed)
    paths = view.order.as.empty() ? scopes_of_order(view.order) : std::vector{view.order.as};
  for (std::string& path : paths) {  // only its directory can show that a path is gone
    while (!path.empty() && !core::exists(driver_.index().get(folder, path).value_or(PathEntry{})))
      path.resize(parent_path(path).size());
  }
  return paths;
}

// Joins what each folder has said about the first argument.
static std::string misses_of_first(const std::vector<RewindReply::Line>& refused) {
  std::vector<std::string> misses;
  for (const auto& [typed, miss] : refused)
    if (typed == refused.front().path) misses.push_back(miss);
  return fmt::format("{}", fmt::join(misses, "; "));
}

Result<ControlReply> Recovery::result_of(const Status& done) {
  if (!done) return std::unexpected(done.error());
  if (has_lost_lines_) return unknown_run();
  if (reply_.paths.empty() && !reply_.refused.empty())
    return fail(Error::Code::not_found, misses_of_first(reply_.refused));
  reply_.run = id_;
  reply_.dry_run = request_.dry_run;
  reply_.done = true;
  cut_warnings(reply_.plan);
  conclude(reply_);
  return reply_;
}

ControlReply Recovery::progress() {
  RewindReply progress{.run = id_, .dry_run = request_.dry_run, .folder = reply_.folder};
  progress.phase = phase_ == Phase::waiting     ? "waiting"
                   : phase_ == Phase::writing   ? "writing"
                   : phase_ == Phase::verifying ? "verifying"
                                                : "planning";
  if (const HistoryView* view = driver_.replica().history_state(run_)) {
    progress.examined = view->examined;
    if (phase_ == Phase::writing || request_.dry_run) add_counts(progress, *view);
  }
  if (!has_news()) return progress;
  for (const auto lines :
       {&RewindReply::changes, &RewindReply::failures, &RewindReply::spared_paths})
    progress.*lines = std::exchange(reply_.*lines, {});
  return progress;
}

}  // namespace syncline
