#include "cli/status/resolve_conflicts.h"

#include <fmt/format.h>

#include "cli/follow.h"
#include "cli/recover/losses.h"
#include "cli/status/conflict_names.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

template <class Request>
Result<typename Request::Reply> ask_with_progress(const Context& context, const char* activity,
                                                  const Request& request) {
  const ProgressDisplay progress(context, activity);
  return ask(context.home, request, limits::wait_timeout_ms + kAnswerMs);
}

void announce_conflict_warnings(const Context& context, const Plan& plan) {
  for (const PlanWarning& warning : plan.warnings)
    announce(context, printable(warning.text) + '\n');
}

Status confirm_drop(const Context& context, const DropReply& plan) {
  announce_conflict_warnings(context, plan.plan);
  if (plan.dropped > 1) {
    for (const ConflictEntry& each : plan.examples)
      announce(context, printable(fmt::format("  {}/{}", each.folder, each.path)) + '\n');
    if (plan.dropped > plan.examples.size())
      announce(context,
               fmt::format("  and {} more\n", human_count(plan.dropped - plan.examples.size())));
  }
  return confirm("Continue?");
}

}  // namespace

// The user has named the one file, so the plan asks only about that file's protection.
int restore_loser(const Context& context, const ConflictChoice& choice, std::string as, bool yes) {
  if (const Status read = TypedPaths(context, "").resolve_copy(as); !read)
    return failed(read.error());
  ConflictRestoreRequest request{
      .id = "", .as = as, .choice = choice, .dry_run = true, .timeout_ms = limits::wait_timeout_ms};
  const auto plan = ask_with_progress(context, "restoring", request);
  if (!plan) return failed(plan.error());
  announce_losses(context, LossesRequest::Command::overwrite, plan->losses);
  announce_conflict_warnings(context, plan->plan);
  if (plan->plan.asks && !yes) {
    if (const Status meant = confirm("Continue?"); !meant) return failed(meant.error());
  }
  request.choice.names = {{plan->conflict.id, ""}};
  request.dry_run = false;
  const auto reply = ask_with_progress(context, "waiting for all servers", request);
  if (!reply) return failed(reply.error());
  announce_copies(context, reply->losses);
  const std::string restored = fmt::format("restored {}\n", printable(reply->path));
  return tell_verdict(context, *reply, reply->verdict.complete ? restored : "");
}

int drop_conflicts(const Context& context, const ConflictChoice& choice, bool yes) {
  ConflictDropRequest request{.id = "", .choice = choice, .dry_run = !yes};
  auto reply = ask_with_progress(context, "closing conflicts", request);
  while (reply && reply->dry_run) {
    if (reply->plan.asks) {
      if (const Status meant = confirm_drop(context, *reply); !meant) return failed(meant.error());
    }
    // A plan that nobody has seen need not be held to, and on a busy site could not be.
    request.plan = reply->plan.asks ? reply->plan.token : "";
    request.dry_run = false;
    reply = ask_with_progress(context, "closing conflicts", request);
  }
  if (!reply) return failed(reply.error());
  const bool is_obvious = reply->dropped == 1 && choice.names.size() == 1;
  return tell_verdict(context, *reply,
                      is_obvious
                          ? ""
                          : fmt::format("dropped {} conflict{}\n", human_count(reply->dropped),
                                        reply->dropped == 1 ? "" : "s"));
}

}  // namespace syncline
