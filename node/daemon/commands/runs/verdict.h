#pragma once
#include "protocol/control/recovery.h"

// How every command builds its verdict: it adds what is left, and concludes. Thread-safe.
namespace syncline {

ServerState down_server(const std::string& name);
// Returns the remedy and the command for a server whose folder is paused.
std::pair<std::string, std::string> resume_advice(const std::string& server,
                                                  const std::string& folder);
// Leaves out an entry that the verdict has already.
void add_server(RecoveryVerdict& verdict, const ServerState& server);
void add_left(RecoveryVerdict& verdict, Leftover left);
// Adds a server to both lists. `lack` is a clause such as "a.jpg is not restored yet".
void add_left(RecoveryVerdict& verdict, const ServerState& server, const std::string& folder,
              std::string_view lack, bool repeats = false);
// Decides whether the command is complete, and makes the lists fit a reply.
void conclude(RecoveryVerdict& verdict, bool is_plan = false);

}  // namespace syncline
