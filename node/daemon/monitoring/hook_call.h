#pragma once
#include "node/daemon/folders/folders.h"
#include "node/loop/child_process.h"

namespace syncline {

// Returns how to run a hook's program for an event on the server named `self`. Loop thread.
ChildProcess::Options hook_call(const HookConfig& config, const NodeEvent& event,
                                const std::string& self, const Folders& folders);

}  // namespace syncline
