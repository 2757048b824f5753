#pragma once
#include "node/daemon/folders/command_paths.h"
#include "protocol/control/ignore.h"

// Carries out `syncline ignore`. Call these on the loop thread. The references must live as long as
// the scheduler.
namespace syncline {

// Fails with Error::invalid, and the rule that was meant, if a path was typed in a rule's place.
Status check_is_no_path(const std::string& rule, LocalFolder& folder, const CommandPaths& paths);

Result<ControlReply> list_ignore_rules(const IgnoreListRequest& request, const Folders& folders);

// Answers once the rules are in force here, and a worker has counted the files that they match.
void change_ignore_rules(const IgnoreEditRequest& request, const Folders& folders,
                         ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer);

// Answers once a worker has looked whether the path is a directory.
void check_ignored_path(const IgnoreCheckRequest& request, const Folders& folders,
                        ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer);

}  // namespace syncline
