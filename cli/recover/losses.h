#pragma once
#include <functional>

#include "cli/command.h"
#include "protocol/control/control.h"

// The rule of all recovery commands: a command that will remove or replace files says how many
// before it acts, and keeps their contents.

namespace syncline {

// How long the node may take to walk millions of files on a slow disk.
inline constexpr std::uint64_t kWalkMs = 3'600'000;

struct LossOptions {
  bool dry_run = false;
  bool yes = false;
};
// Declares --dry-run and --yes. The result lives as long as the Parser.
const LossOptions& declare_loss_options(Command command);

// Says which files the command will remove or replace, asks a user at a terminal to confirm that,
// and has the node keep their contents. Only then it calls `act`. Returns the exit status.
int run_with_losses(const Context& context, LossesRequest request, const LossOptions& options,
                    const std::function<int()>& act);

// Prints what a command is about to do. With --json, the text goes to standard error.
void announce(const Context& context, std::string_view text);
// Announce which files a command will remove or replace, and where the node has copied them, if
// any.
void announce_losses(const Context& context, LossesRequest::Command command,
                     const LossesReply& losses);
void announce_copies(const Context& context, const LossesReply& kept);

}  // namespace syncline
