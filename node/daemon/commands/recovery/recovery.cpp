#include "node/daemon/commands/recovery/recovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/daemon/commands/recovery/recovery_reply.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/base/entries.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::chrono::seconds kRecoveryVersionsTimeout{10};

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
static std::string why_cannot_restore(const RecoveryContext& context, FolderId id) {
  if (!context.driver.replica().folder_stopped(id).empty())
    return "the folder is paused or stopped on this server";
  const LocalFolder* folder = context.folders.find(id);
  const bool is_receive_only = folder && folder->home.settings.mode == FolderMode::receive_only;
  return is_receive_only ? "the folder is receive-only on this server" : "";
}

Recovery::Recovery(const RecoveryContext& context, const RewindRequest& request,
                   PinnedRecovery pinned)
    : context_(context),
      request_(request),
      pinned_(std::move(pinned)),
      parts_(pinned_.parts),
      versions_(context.driver.replica(), [&driver = context.driver] { driver.post(Tick{}); }),
      versions_deadline_(Clock::now() + kRecoveryVersionsTimeout) {
  if (parts_.size() == 1) {
    pinned_.reply.folder = context_.folders.name_of(parts_.front().order.folder);
    pinned_.reply.path = parts_.front().order.path;
  } else {
    for (Part& part : pinned_.parts)
      part.why_read_only = why_cannot_restore(context_, part.order.folder);
    parts_ = pinned_.parts;
  }
  if (request_.dry_run) request_.plan.clear();
  if (!request_.plan.empty()) began_ = plan_began(request_.plan, current_time().wall_ms);
  for (const Part& part : parts_) {
    const HistoryOrder& order = part.order;
    for (const std::string& path : scopes_of_order(order))
      versions_.add_versions(order.folder, path,
                             members_without(order.folder, context_.members, context_.links));
  }
}

// A server that is down or paused is not waited for. The verdict names it.
bool Recovery::has_versions() {
  const bool has_all = versions_.poll(current_time()) || versions_.is_checked_here();
  if (!has_all && Clock::now() < versions_deadline_) return false;
  versions_.end();
  reply_ = pinned_.reply;
  if (has_all) return true;
  const std::set<NodeId> members = versions_.unconfirmed();
  const std::string why =
      fmt::format("changes may still be on their way from or to {}",
                  fmt::join(context_.members.names_of({members.begin(), members.end()}), ", "));
  for (const Part& part : parts_)
    add_unverified(reply_, shown(part.order.folder, part.order.path), why);
  advise("run this command again when `syncline status` shows that all servers have caught up");
  pinned_.reply = reply_;
  return true;
}

void Recovery::advise(std::string advice) {
  if (std::ranges::count(reply_.verdict.advice, advice) == 0)
    reply_.verdict.advice.push_back(std::move(advice));
}

// Returns nullopt if the part needs no run in the present phase.
std::optional<HistoryOrder> Recovery::order_for(const Part& part) const {
  using What = HistoryOrder::What;
  HistoryOrder order = part.order;
  order.began = began_;
  // A dry run tells whether it matters that this server cannot write to the folder.
  const bool can_write = part.why_read_only.empty();
  order.dry_run = phase_ != Phase::writing || !can_write;
  order.lists_all = phase_ == Phase::planning && request_.dry_run && request_.all && can_write;
  bool is_needed = order.what != What::check;
  if (phase_ == Phase::measuring) is_needed = part.needs_measuring;
  if (phase_ == Phase::planning) is_needed &= request_.dry_run || !request_.plan.empty();
  if (phase_ == Phase::checking) {
    is_needed = order.what != What::undelete && order.what != What::version;
    order.what = What::check;
  }
  return is_needed ? std::optional(std::move(order)) : std::nullopt;
}

// Starts the part's run if it has none yet. Returns null if the part has no run in this phase.
Result<const HistoryView*> Recovery::run_for(Part& part) {
  Replica& replica = context_.driver.replica();
  if (run_ == 0) {
    auto order = order_for(part);
    if (!order || !part.why_skipped.empty()) return nullptr;
    const auto run = replica.start_history(*std::move(order), current_time());
    if (!run) return std::unexpected(run.error());
    run_ = *run;
    context_.driver.post(Tick{});
  }
  const HistoryView* view = replica.history_state(run_);
  if (!view) return fail(Error::Code::io, "Syncline no longer knows this request; see its log");
  if (!view->error) return view;
  // A run that has started refuses only for lack of a history, and before it changes anything.
  const Error& error = *view->error;
  if (parts_.size() == 1 || error.code != Error::Code::refused) return std::unexpected(error);
  part.why_skipped = error.message + (error.time_ms == 0 ? "" : ' ' + iso8601({error.time_ms}));
  return nullptr;
}

// Returns true once the phase has had its run for every part, or one has failed.
bool Recovery::advance_runs() {
  for (; part_ < parts_.size() && !error_; ++part_, run_ = 0) {
    if (has_lines()) return false;
    Part& part = parts_[part_];
    const auto run = run_for(part);
    if (!run) take_error(part, run.error());
    if (!part.why_skipped.empty()) report_skipped(part);
    const HistoryView* view = run.value_or(nullptr);
    if (!view) continue;
    began_ = view->began;
    if (!view->over && view->order.lists_all && view->has_many_lines()) take_lines(*view);
    if (!view->over) return false;
    take_result(part, *view);
  }
  return true;
}

void Recovery::take_error(const Part& part, Error error) {
  if (parts_.size() > 1)
    error.message = fmt::format("in the folder {} (to search only one, add --folder): {}",
                                context_.folders.name_of(part.order.folder), error.message);
  const bool is_miss = error.code == Error::Code::not_found && part.arguments.size() == 1;
  error_ = is_miss ? with_hint(std::move(error), part.arguments.front()) : std::move(error);
}

// end_phase() drops the refusal of an argument that has selected something in another folder.
void Recovery::report_skipped(const Part& part) {
  if (phase_ != Phase::planning && phase_ != Phase::writing) return;
  reply_.plan.warnings.push_back(
      {"skipped_folder",
       fmt::format("the folder {} was not searched: {}",
                   context_.folders.name_of(part.order.folder), part.why_skipped)});
  for (const PinnedRecovery::Argument& argument : part.arguments)
    refuse(part, argument, part.why_skipped);
}

bool Recovery::has_lines() const {
  return phase_ == Phase::planning && request_.dry_run && request_.all &&
         reply_.changes.size() + reply_.failures.size() + reply_.spared_paths.size() > 0;
}

// Puts the folder's name in front, if the request has several folders.
std::string Recovery::shown(FolderId folder, const std::string& path) const {
  return (parts_.size() > 1 ? context_.folders.name_of(folder) + '/' : "") +
         context_.driver.replica().shown(folder, path);
}

// Adds the path that the user may have meant.
Error Recovery::with_hint(Error miss, const PinnedRecovery::Argument& argument) const {
  if (parts_.size() > 1 || argument.is_known) return miss;
  return CommandPaths(context_.driver, context_.folders)
      .with_hint(std::move(miss), request_.folder, argument.typed);
}

void Recovery::take_lines(const HistoryView& view) {
  add_main_lines(reply_, view, std::bind_front(&Recovery::shown, this, view.order.folder));
  context_.driver.replica().take_history_lines(run_);
  context_.driver.post(Tick{});
}

void Recovery::take_result(Part& part, const HistoryView& view) {
  if (view.order.what == HistoryOrder::What::reject && phase_ == Phase::measuring) {
    part.order.until_ms = view.mass_change_end_ms;
    part.order.pauses = view.mass_change_pauses;
    add_bursts(reply_.plan, view, std::bind_front(&Recovery::shown, this, view.order.folder));
  }
  if (phase_ != Phase::checking) take_targets(part, view);
  if (phase_ == Phase::measuring) return;
  const ShownPath shown_path = std::bind_front(&Recovery::shown, this, view.order.folder);
  if (!part.why_read_only.empty() && phase_ != Phase::checking)
    add_unwritten(reply_, view, shown_path, part.why_read_only,
                  context_.folders.name_of(view.order.folder));
  else
    add_result(reply_, view, shown_path, context_.members, context_.folders);
  // Their names come with advice for a break-in, which the return of a few files does not suggest.
  if (!view.order.targets.empty() || view.order.what == HistoryOrder::What::version)
    reply_.writers.clear();
  if (phase_ == Phase::checking) return;
  // The confirmation leaves out the arguments that have selected nothing.
  const auto is_miss = [](const HistoryView::TargetResult& each) { return !each.miss.empty(); };
  part.has_selected = view.targets.empty() || !std::ranges::all_of(view.targets, is_miss);
  if (phase_ == Phase::planning && part.has_selected)
    facts_ += fmt::format("{} {} {} {};", view.order.folder, view.order.at_ms,
                          to_hex(view.order.writer), to_hex(view.digest));
  if (phase_ == Phase::writing && part.has_selected) verify(view);
}

// A hint costs many lookups, so only the first few refusals get one.
void Recovery::refuse(const Part& part, const PinnedRecovery::Argument& argument,
                      const std::string& miss) {
  Error error{
      Error::Code::not_found,
      fmt::format("in the folder {}: {}", context_.folders.name_of(part.order.folder), miss)};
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
void Recovery::verify(const HistoryView& view) {
  const FolderId folder = view.order.folder;
  std::vector<std::string> paths = view.results;
  if (request_.action == RewindRequest::Action::rewind ||
      request_.action == RewindRequest::Action::reject || paths.empty() ||
      paths.size() > limits::history_listed)
    paths = view.order.as.empty() ? scopes_of_order(view.order) : std::vector{view.order.as};
  for (std::string& path : paths) {  // only its directory can show that a path is gone
    while (!path.empty() &&
           !core::exists(context_.driver.index().get(folder, path).value_or(PathEntry{})))
      path.resize(parent_path(path).size());
  }
  ++open_checks_;
  context_.arrivals.await(folder, paths, std::bind_front(&Recovery::take_missing, this, folder));
}

void Recovery::take_missing(FolderId folder, const std::vector<Arrivals::Missing>& missing) {
  --open_checks_;
  for (const auto& [path, server] : missing)
    add_unverified(reply_, shown(folder, path),
                   fmt::format("on {}: {}", server.name, server.reason));
  const std::vector<ServerState> servers = servers_of(missing);
  add_servers(reply_, servers);
  for (const ServerState& server : servers)
    advise(advice_for(server, context_.folders.name_of(folder)) +
           (request_.as.empty() ? ", then run this command again" : ""));
}

void Recovery::end_planning() {
  const std::string token = plan_token(began_.value_or(Hlc{}), facts_);
  if (request_.dry_run) {
    reply_.plan.token = token;
    reply_.plan.asks |= request_.action == RewindRequest::Action::reject ||
                        (request_.action == RewindRequest::Action::rewind && reply_.has_work());
    for (const Part& part : parts_)
      if (part.has_selected)
        add_servers(reply_, context_.arrivals.servers_in_trouble(part.order.folder));
    phase_ = Phase::over;
  } else if (request_.plan.empty() || request_.plan == token) {
    reply_ = before_planning_;
    phase_ = Phase::writing;
  } else {  // the new plan is as of now, so that it covers the changes that have outdated the old
            // one
    request_.dry_run = true;
    began_.reset();
    facts_.clear();
    parts_ = pinned_.parts;
    reply_ = pinned_.reply;
    reply_.plan.warnings.insert(reply_.plan.warnings.begin(), plan_changed_warning());
    phase_ = Phase::measuring;
  }
}

void Recovery::end_phase() {
  // A pattern is refused only if it has selected nothing in any folder.
  std::erase_if(reply_.refused, [this](const auto& each) { return found_.contains(each.path); });
  found_.clear();
  listed_.clear();
  part_ = 0;
  run_ = 0;
  if (error_ && open_checks_ == 0) {
    phase_ = Phase::over;
  } else if (phase_ == Phase::planning) {
    end_planning();
  } else {
    if (phase_ == Phase::checking) before_planning_ = reply_;
    if (phase_ == Phase::verifying)
      reply_.verdict.complete = reply_.failed + reply_.spared + reply_.unverified == 0;
    phase_ = static_cast<Phase>(static_cast<int>(phase_) + 1);
  }
}

void Recovery::poll() {
  while (!is_over()) {
    const bool has_ended = phase_ == Phase::waiting     ? has_versions()
                           : phase_ == Phase::verifying ? open_checks_ == 0
                                                        : advance_runs();
    if (!has_ended) return;
    end_phase();
  }
}

// Joins what each folder has said about the first argument.
static std::string misses_of_first(const std::vector<RewindReply::Line>& refused) {
  std::vector<std::string> misses;
  for (const auto& [typed, miss] : refused)
    if (typed == refused.front().path) misses.push_back(miss);
  return fmt::format("{}", fmt::join(misses, "; "));
}

Result<RewindReply> Recovery::take_reply() {
  reply_.dry_run = request_.dry_run;
  reply_.done = is_over();
  if (is_over()) {
    if (error_) return std::unexpected(*error_);
    if (reply_.paths.empty() && !reply_.refused.empty())
      return fail(Error::Code::not_found, misses_of_first(reply_.refused));
    cut_warnings(reply_.plan);
    cut_advice(reply_.verdict);
    return reply_;
  }
  RewindReply progress{.dry_run = reply_.dry_run, .folder = pinned_.reply.folder};
  progress.phase = phase_ == Phase::waiting     ? "waiting"
                   : phase_ == Phase::writing   ? "writing"
                   : phase_ == Phase::verifying ? "verifying"
                                                : "planning";
  if (const HistoryView* view = context_.driver.replica().history_state(run_)) {
    progress.examined = view->examined;
    if (phase_ == Phase::writing || request_.dry_run) add_counts(progress, *view);
  }
  if (!has_lines()) return progress;
  for (const auto lines :
       {&RewindReply::changes, &RewindReply::failures, &RewindReply::spared_paths})
    progress.*lines = std::exchange(reply_.*lines, {});
  context_.driver.post(Tick{});
  return progress;
}

}  // namespace syncline
