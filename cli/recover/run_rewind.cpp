#include "cli/recover/run_rewind.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/recover/losses.h"
#include "cli/recover/rewind_report.h"
#include "cli/recover/rewind_verification.h"
#include "cli/system.h"
#include "cli/table.h"
#include "cli/typed_paths.h"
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

}  // namespace

// The node answers now and then, so that a dead one is noticed.
Result<RewindReply> follow_rewind(const Context& context, RewindRequest request) {
  for (RewindReply earlier;;) {
    auto reply = ask(context.home, request);
    if (!reply) return reply;
    keep_lines(earlier, *reply);
    if (reply->done) {  // directories come first: their modes matter for newer files too
      std::ranges::stable_partition(reply->changes,
                                    [](const auto& line) { return line.path.ends_with('/'); });
      return reply;
    }
    request.run = reply->run;
    if (!context.json && !request.dry_run && writes_to_terminal())
      std::cout << human_count(reply->restored + reply->reverted) << " files so far" << std::endl;
    earlier = *std::move(reply);
  }
}

void announce_rewind(const Context& context, const RewindReply& trial) {
  if (trial.reverted + trial.removed == 0) return;
  announce(context,
           fmt::format("replacing {} and removing {}; the current versions go into the history\n",
                       counted(trial.reverted, "file"), trial.removed));
}

static Status confirm_and_rewind(const Context& context, const RewindOptions& options) {
  const bool asks = !options.yes && !options.request.dry_run;
  RewindRequest request = options.request;
  request.all = request.dry_run;
  request.dry_run |= asks;
  auto reply = follow_rewind(context, request);
  if (!reply) return tl::unexpected(reply.error());
  if (!context.json && request.to.ms > 0 && request.dry_run)
    std::cout << target_text(reply->folder, reply->path) << " as it was at "
              << exact_local_time(request.to) << ":\n";
  const bool has_work = request.action == RewindRequest::Action::reject ||
                        !reply->changes.empty() || reply->directories > 0;
  const bool is_final = !options.request.dry_run && !(asks && has_work);
  Status checked = report_unknown_past(context, request, *reply);
  if (checked && is_final) checked = report_unverified_servers(context, *reply);
  std::cout << (context.json ? json_text(*reply) + "\n" : render_rewind(*reply, request.all))
            << std::flush;
  if (!checked) return checked;
  if (asks && has_work) {
    request.dry_run = false;
    // The answer is about the target or alarm that was shown, wherever the typed path leads by now.
    request.folder = reply->folder;
    if (reply->server.empty()) {
      request.path = "./" + reply->path;
    } else {
      request.server = reply->server;
      request.to = reply->since;
    }
    return confirm("Apply these changes on all servers?").and_then([&] {
      return confirm_and_rewind(context, {.request = request, .yes = true});
    });
  }
  return options.request.dry_run ? Status() : check_all_restored(*reply);
}

Status run_rewind(const Context& context, const RewindOptions& options) {
  if (options.yes && !options.request.dry_run) {
    RewindRequest request = options.request;
    request.dry_run = true;
    const auto trial = follow_rewind(context, request);
    if (!trial) return tl::unexpected(trial.error());
    announce_rewind(context, *trial);
  }
  return confirm_and_rewind(context, options);
}

Status check_all_restored(const RewindReply& reply) {
  if (reply.failed > 0)
    return fail(Error::Code::not_found,
                "not everything was restored; for other versions see: syncline history " +
                    shell_word(reply.failures.at(0).path));
  if (is_complete(reply)) return {};
  return fail(Error::Code::refused,
              "some files may not have been restored; check the paths listed above, and run this "
              "command again");
}

}  // namespace syncline
