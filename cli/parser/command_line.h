#pragma once

namespace syncline {

// Parses the arguments, runs the command, and returns the exit status (see exit_status.h).
int run_command_line(int argc, char** argv);

}  // namespace syncline
