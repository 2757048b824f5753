#pragma once
#include "node/replica/contents/history_store.h"

namespace syncline::core {

// Resolves the conflicts of `path` beyond max_open_conflicts_of_a_path(), so that their losing
// versions fall under the history's quota. An open conflict keeps a whole copy of its file for
// ever, and a log to which two servers append has several conflicts a minute.
//
// The oldest losers go first. All nodes order them alike, so nodes that decide at the same time
// never resolve the newest ones. Call it after the history has recorded a new conflict.
void close_surplus_conflicts(FolderScope& folder, const HistoryStore& store,
                             const std::string& path);

}  // namespace syncline::core
