#include "cli/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "cli/ask.h"
#include "cli/render.h"

namespace syncline {

static Status ask_to_confirm(const std::string& question) {
  if (writes_to_terminal()) std::cout << question << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return {};
  return fail(Error::Code::refused, "nothing was changed; confirm with y, or add --yes");
}

// Puts the lines of the earlier replies in front of the latest reply's.
static void keep_lines(RewindReply& earlier, RewindReply& latest) {
  for (const auto list :
       {&RewindReply::changes, &RewindReply::failures, &RewindReply::spared_paths}) {
    std::ranges::move(latest.*list, std::back_inserter(earlier.*list));
    latest.*list = std::move(earlier.*list);
  }
}

// The node answers now and then, so that a dead one is noticed.
static Result<RewindReply> follow_rewind(const Command& command, RewindRequest request) {
  for (RewindReply earlier;;) {
    auto reply = ask(command.home, request, kAnswerMs + request.timeout_ms);
    if (!reply) return reply;
    keep_lines(earlier, *reply);
    if (reply->done) {  // directories come first: their modes matter for newer files too
      std::ranges::stable_partition(reply->changes,
                                    [](const auto& line) { return line.path.ends_with('/'); });
      return reply;
    }
    request.run = reply->run;
    if (!command.json && !request.all && writes_to_terminal())
      std::cout << human_count(reply->restored + reply->reverted) << " files so far" << std::endl;
    earlier = *std::move(reply);
  }
}

Status run_rewind(const Command& command, const RunRewind& rewind) {
  RewindRequest request = rewind.request;
  request.all = request.dry_run;
  request.dry_run |= rewind.asks;
  if (!command.json && request.to.ms > 0 && request.dry_run)
    std::cout << printable(request.path) << " as it was at " << iso8601(request.to) << ":\n";
  const auto reply = follow_rewind(command, request);
  if (!reply) return tl::unexpected(reply.error());
  std::cout << (command.json ? json_text(*reply) + "\n" : render(*reply, request.all))
            << std::flush;
  const bool has_work = request.action == RewindRequest::Action::reject ||
                        !reply->changes.empty() || reply->directories > 0;
  if (rewind.asks && has_work) {
    request.dry_run = false;
    if (!reply->server.empty())  // the answer is about the alarm that was shown
      request.folder = reply->folder, request.server = reply->server, request.to = reply->since;
    return ask_to_confirm("Do this on all servers?").and_then([&] {
      return run_rewind(command, {request, false});
    });
  }
  if (reply->failed == 0 || rewind.request.dry_run) return {};
  return fail(Error::Code::not_found,
              "not everything was restored; for other versions see: syncline history " +
                  shell_word(reply->failures.at(0).path));
}

Status show_deleted(const Command& command, const ShowDeleted& show) {
  std::vector<DeletedRequest> requests{show.request};
  if (show.request.folder.empty() && show.request.pattern.empty()) {
    const auto status = ask(command.home, StatusRequest{});
    if (!status) return tl::unexpected(status.error());
    requests.clear();
    for (const FolderStatus& folder : status->folders)
      requests.push_back({folder.name, "", show.request.since});
  }
  DeletedReply all;
  for (DeletedRequest& request : requests) {
    do {
      const auto page = ask(command.home, request);
      if (!page) return tl::unexpected(page.error());
      all.files.insert(all.files.end(), page->files.begin(), page->files.end());
      all.since.ms = std::max(all.since.ms, page->since.ms);
      request.after = page->next;
    } while (!request.after.empty());
  }
  std::ranges::stable_sort(all.files, {}, [](const DeletedEntry& file) { return file.time.ms; });
  std::cout << (command.json ? json_text(all.files) + "\n" : render(all, requests.size() > 1));
  return {};
}

Status run_purge(const Command& command, const RunPurge& purge) {
  const Status confirmed =
      purge.asks ? ask_to_confirm(fmt::format("Erase the past of {} on all servers, for good?",
                                              printable(purge.request.path)))
                 : Status();
  return confirmed.and_then([&] { return ask(command.home, purge.request); })
      .map([&](const OrderReply& reply) {
        std::cout << (command.json ? json_text(reply) + "\n" : render(reply));
      });
}

}  // namespace syncline
