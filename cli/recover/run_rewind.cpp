#include "cli/recover/run_rewind.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "cli/follow.h"
#include "cli/recover/losses.h"
#include "cli/recover/rewind_report.h"
#include "cli/system.h"
#include "cli/table.h"
#include "protocol/limits.h"
#include "protocol/text/local_time.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

// Puts the lines of the earlier replies in front of the latest reply's.
void keep_lines(RewindReply& earlier, RewindReply& latest) {
  for (const auto list :
       {&RewindReply::changes, &RewindReply::failures, &RewindReply::spared_paths}) {
    std::ranges::move(latest.*list, std::back_inserter(earlier.*list));
    latest.*list = std::move(earlier.*list);
  }
}

const char* rewind_activity(const std::string& phase) {
  if (phase == "planning") return "reading the history";
  return phase == "writing" ? "restoring files" : "waiting for the other servers";
}

// Blocks until the request is done. `planned` is the number of files that it will change, or 0.
Result<RewindReply> follow_rewind(const Context& context, RewindRequest request,
                                  std::uint64_t planned) {
  constexpr std::uint64_t kProgressEveryMs = 500;
  if (error_terminal_columns() > 0) request.timeout_ms = kProgressEveryMs;
  RewindReply earlier;
  const auto is_final = [&](RewindReply& reply, ProgressDisplay& progress) {
    keep_lines(earlier, reply);
    if (reply.done) return true;
    request.paths.clear();
    progress.begin(rewind_activity(reply.phase));
    if (reply.phase == "planning") progress.count(reply.examined);
    if (reply.phase == "writing") progress.count(reply.changed_files(), planned);
    earlier = std::move(reply);
    return false;
  };
  return follow_run(context, request, rewind_activity(""), is_final);
}

int show_rewind(const Context& context, const RewindRequest& request, const RewindReply& reply) {
  std::string heading, period;
  if (reply.dry_run && request.action == RewindRequest::Action::rewind)
    heading = target_text(reply.folder, reply.path) + ' ';
  if (!heading.empty() ||
      (reply.dry_run && request.action == RewindRequest::Action::restore && request.to.ms != 0))
    heading += "as it was at " + exact_local_time(request.to) + ":\n";
  if (request.action == RewindRequest::Action::undelete && request.to.ms != 0)
    period = fmt::format("searched: the deletions from {} until {}\n",
                         exact_local_time({request.to.ms + 1}),
                         request.until.ms == 0 ? "now" : exact_local_time(request.until));
  return tell(context, reply, heading + render_rewind(reply, request.all) + period);
}

// Prints each refusal once, although the plan and the result both have it.
void show_refused(const RewindReply& reply, std::set<std::string>& shown) {
  for (const auto& [path, why] : reply.refused)
    if (shown.insert(why).second) failed({Error::Code::not_found, why});
}

// The node would close the connection without a word.
Status check_size_of_paths(const RewindRequest& request) {
  if (encode_request(request).size() <= limits::control_line_bytes) return {};
  return fail(Error::Code::invalid,
              fmt::format("one command takes at most {} of paths, with their folder's directory; "
                          "use a pattern, or xargs -n 1000",
                          human_size(limits::control_line_bytes)));
}

// Asks the user if the node says so. Returns the request that carries the plan out.
Result<RewindRequest> confirm_plan(const Context& context, RewindOptions options,
                                   const RewindReply& plan) {
  RewindRequest& request = options.request;
  const bool asks = plan.plan.asks && !options.yes;
  // A plan or a path without changes needs no question, but must not get changes unseen.
  if (asks || (!options.yes && (!plan.has_work() || !plan.refused.empty())))
    request.plan = plan.plan.token;
  request.paths = plan.paths;
  const auto refused = plan.refused | std::views::transform(&RewindReply::Line::path);
  for (const std::string& path : std::ranges::to<std::set>(refused))
    request.paths.push_back({path});  // so that the verdict covers it
  if (!plan.server.empty()) {
    request.folder = plan.folder;
    request.server = plan.server;
  }
  if (const Status fits = check_size_of_paths(request); !fits) return std::unexpected(fits.error());
  if (asks) show_rewind(context, request, plan);
  if (asks)
    return confirm("Apply these changes on all servers?").transform([&] { return request; });
  std::string text;
  for (const PlanWarning& warning : plan.plan.warnings)
    text += warning.code == kRulesChangeWarning ? printable(warning.text) + '\n' : "";
  if (plan.reverted + plan.removed > 0)
    text += fmt::format("replacing {} and removing {}; the current versions go into the history\n",
                        counted(plan.reverted, "file"), plan.removed);
  if (!text.empty()) announce(context, text);
  return request;
}

}  // namespace

int run_rewind(const Context& context, RewindOptions options) {
  RewindRequest& request = options.request;
  request.all = request.dry_run;
  if (const Status fits = check_size_of_paths(request); !fits) return failed(fits.error());
  RewindRequest trial = request;
  trial.dry_run = true;
  auto reply = follow_rewind(context, trial, 0);
  std::set<std::string> refusals;
  if (reply) show_refused(*reply, refusals);
  while (reply && reply->dry_run && !request.dry_run) {
    reply = confirm_plan(context, options, *reply).and_then([&](const RewindRequest& confirmed) {
      return follow_rewind(context, confirmed, reply->changed_files());
    });
    if (reply) show_refused(*reply, refusals);
  }
  if (!reply) return failed(reply.error());
  const int status = show_rewind(context, request, *reply);
  const std::vector<Leftover>& left = reply->verdict.left;
  if (!reply->refused.empty() && left.size() <= 1) return kFailed;  // its cause has been printed
  if (request.dry_run ? !options.dry_run_can_fail || left.empty() : reply->verdict.complete)
    return status;
  const Leftover first = left.empty() ? Leftover{} : left.front();  // the report has all remedies
  return failed({Error::Code::refused,
                 left_text({.left = {first}}) + (first.remedy.empty() ? "; see above" : "")});
}

}  // namespace syncline
