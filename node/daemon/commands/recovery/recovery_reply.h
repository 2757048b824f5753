#pragma once
#include <functional>

#include "node/daemon/commands/recovery/recovery_plan.h"

// Puts what the replica has found into a RewindReply, with the warnings and the advice that follow
// from it. A reply sums up the runs for several folders. Loop thread.
namespace syncline {

// Returns a path of a view's folder as the reply lists it.
using ShownPath = std::function<std::string(const std::string&)>;

void add_counts(RewindReply& reply, const HistoryView& view);
// Adds the lists that Replica::take_history_lines() empties.
void add_main_lines(RewindReply& reply, const HistoryView& view, const ShownPath& shown);
// Adds all of a run that is over.
void add_result(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                const Members& members, const Folders& folders);
// Adds a dry run in a folder to which this server cannot write. Its changes count as failures.
void add_unwritten(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                   const std::string& why, const std::string& folder);
// An empty `path` stands for the folder.
void add_unverified(RewindReply& reply, const std::string& path, std::string why);
// Leaves out those that the reply has already.
void add_servers(RewindReply& reply, const std::vector<ServerState>& servers);
// Returns what to do so that the server gets the result.
std::string advice_for(const ServerState& server, const std::string& folder);

// Lists the bursts of the mass change that a reject has measured.
void add_bursts(Plan& plan, const HistoryView& view, const ShownPath& shown);
// Adds the run's warnings about access rules and private directories, and makes the plan ask if
// files would lose protection. `folder` is the name of the run's folder.
void add_protection(Plan& plan, const HistoryView& view, const ShownPath& shown,
                    const std::string& folder);

}  // namespace syncline
