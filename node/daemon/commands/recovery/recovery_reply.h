#pragma once
#include <functional>

#include "node/daemon/commands/recovery/recovery_plan.h"

// Puts what the replica has found into a RewindReply, with the warnings and the advice that follow
// from it. A reply sums up the runs for several folders. Loop thread.
namespace syncline {

// Returns a path of a view's folder as the reply lists it.
using ShownPath = std::function<std::string(const std::string&)>;

std::string reject_command(const RewindReply& reply);  // which repeats a reject
void add_counts(RewindReply& reply, const HistoryView& view);
// Adds the lists that Replica::take_history_lines() empties.
void add_main_lines(RewindReply& reply, const HistoryView& view, const ShownPath& shown);
// Adds all of a run that is over.
void add_result(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                const Members& members, const Folders& folders);
// Adds a dry run in place of a real one. Its changes count as failures, with the cause `why`.
void add_unwritten(RewindReply& reply, const HistoryView& view, const ShownPath& shown,
                   const std::string& why);
// An empty `path` stands for the folder.
void add_unverified(RewindReply& reply, const std::string& path, std::string why);
// Adds the paths that are not restored for certain to what is left, and concludes the verdict.
void conclude(RewindReply& reply);

// Lists the bursts of the mass change that a reject has measured.
void add_bursts(Plan& plan, const HistoryView& view, const ShownPath& shown);
// Adds the run's warnings about access rules and private directories, and makes the plan ask if
// files would lose protection. `folder` is the name of the run's folder.
void add_protection(Plan& plan, const HistoryView& view, const ShownPath& shown,
                    const std::string& folder);

}  // namespace syncline
