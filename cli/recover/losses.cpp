#include "cli/recover/losses.h"

#include <fmt/format.h>
#include <uv.h>

#include "cli/output.h"
#include "cli/recover/run_rewind.h"
#include "cli/setup/setup.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

using LossCommand = LossesRequest::Command;

struct LossWords {
  const char* where;
  const char* kept;
};

LossWords words_for(LossCommand command, bool has_history) {
  constexpr const char* kCopied = "A copy of each file is kept in the history directory.";
  constexpr const char* kInHistory = "The old versions stay in the history; see: syncline deleted";
  switch (command) {
    case LossCommand::resume:
    case LossCommand::accept_changes:
      return {"on the other servers",
              has_history ? kInHistory : "The history is off, so the old versions are NOT kept."};
    case LossCommand::restored:
      return {"on this server, to match the cluster",
              "Each file is kept in the history (see: syncline deleted), as a conflict, or as a "
              "copy."};
    case LossCommand::refill:
      return {"on this server",
              "These files, and any with hidden changes, are moved to the history directory."};
    case LossCommand::overwrite:
      return {"on all servers", has_history ? kInHistory : kCopied};
    case LossCommand::revert:
      break;
  }
  return {"on this server", kCopied};
}

bool has_losses(const LossesReply& losses) {
  return losses.removed.files + losses.replaced.files > 0;
}

std::string render_losses(LossCommand command, const LossesReply& losses, const char* verb) {
  if (!has_losses(losses)) return "No file would be removed or replaced.\n";
  const LossWords words = words_for(command, losses.has_history);
  return preview_lines(losses.removed, fmt::format("{} be removed {}", verb, words.where)) +
         preview_lines(losses.replaced, fmt::format("{} be replaced {}", verb, words.where)) +
         words.kept + '\n';
}

// A script is not asked, unless the files would be lost for good.
bool must_confirm(LossCommand command, const LossesReply& losses) {
  return (writes_to_terminal() && uv_guess_handle(0) == UV_TTY) ||
         (command == LossCommand::accept_changes && !losses.has_history);
}

Status keep_copies(const Context& context, LossesRequest request) {
  if (request.command != LossCommand::restored && request.command != LossCommand::revert) return {};
  request.keep = true;
  return ask(context.home, request, kWalkMs).transform([&](const LossesReply& kept) {
    announce_copies(context, kept);
  });
}

}  // namespace

const LossOptions& declare_loss_options(Command command) {
  auto& options = command.values<LossOptions>();
  command.flag("--dry-run", options.dry_run, kDryRunHelp);
  command.flag("--yes", options.yes, "do not ask before files are removed or replaced");
  return options;
}

int run_with_losses(const Context& context, LossesRequest request, const LossOptions& options,
                    const std::function<int()>& act) {
  const auto losses = ask(context.home, request, kWalkMs);
  if (!losses) return failed(losses.error());
  if (options.dry_run)
    return tell(context, *losses, render_losses(request.command, *losses, "would"));
  if (!has_losses(*losses)) return act();
  announce_losses(context, request.command, *losses);
  if (!options.yes && must_confirm(request.command, *losses)) {
    if (const Status meant = confirm("Continue?"); !meant) return failed(meant.error());
  }
  const Status kept = keep_copies(context, std::move(request));
  return kept ? act() : failed(kept.error());
}

void announce_losses(const Context& context, LossCommand command, const LossesReply& losses) {
  if (has_losses(losses)) announce(context, render_losses(command, losses, "will"));
}

void announce_copies(const Context& context, const LossesReply& kept) {
  if (kept.copies == 0) return;
  announce(context,
           fmt::format("Copied {} to {}. Delete that directory when you no longer need it.\n",
                       counted(kept.copies, "file"), printable(kept.directory)));
}

void announce(const Context& context, std::string_view text) {
  if (context.json) {
    fmt::print(stderr, "{}", text);
  } else {
    print(text);
  }
}

}  // namespace syncline
