#pragma once
#include "cli/command.h"
#include "protocol/control/history.h"

namespace syncline {

// Adds `purge` to the command `history`, with which it shares the values of `arguments`.
void add_purge_command(Command history, HistoryRequest& arguments);

}  // namespace syncline
