#pragma once
#include <functional>

namespace syncline {

// Sets up the process's log: time, level and message on one line. Control characters in a message
// are escaped, so a file name cannot forge a line. From now on logging never waits for the reader:
// see LogQueue. Call once, before other threads start.
void start_log();

// Runs `write` after the lines so far. Use it for stderr, which may have the same blocked reader.
void append_to_log(std::function<void()> write);

// Call before the process ends. Waits until the log is written, for a few seconds at most. Returns
// false if it is not. Then end with std::_Exit(), because exit() would wait for the reader.
bool drain_log();

}  // namespace syncline
