#pragma once

namespace syncline {

// Sets the format of the process's log: time, level and message on one line. Control characters in
// a message are escaped, so a file name cannot forge a line. Call before other threads start.
void set_log_format();

}  // namespace syncline
