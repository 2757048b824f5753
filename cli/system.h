#pragma once
#include <cstdio>
#include <string>
#include <vector>

#include "protocol/error.h"

// What the command line needs from the operating system.
namespace syncline {

bool user_is_root();
// True for root, and with the capabilities to use other users' files.
bool user_is_privileged();
// Whether standard output is a terminal, or a regular file.
bool writes_to_terminal();
bool writes_to_file();
// Whether standard output is a file whose mode lets every user read it. False on Windows.
bool writes_to_public_file();
// Returns the width of the terminal that standard error is. 0 if it is none, or if this command
// runs in the background, where it must not draw over what the user types.
std::size_t error_terminal_columns();

// Returns the stream on which a user sees a question: standard output or standard error. Null if
// neither is a terminal, or if standard input is none.
std::FILE* stream_for_questions();

// If standard input is a terminal, asks for one line without echo and makes that line the new
// standard input. Error::io: the terminal could not be read.
Status prompt_for_secret_input(const char* prompt);

// Returns a line for this system's shell that gives `secret` to `command` as its standard input,
// and puts it into no program's arguments. The secret must need no quoting.
std::string with_secret_input(const std::string& command, const std::string& secret);

// From now on Ctrl-C, SIGTERM and a closed terminal do not end the program, so that it can clean
// up. They only make is_interrupted() true.
void catch_interrupts();
bool is_interrupted();

// Executes synclined: the one beside this program, else the one in PATH. Returns only on failure.
Error become_synclined(const std::vector<std::string>& arguments);

inline std::unexpected<Error> no_node(const std::string& home) {
  return fail(Error::Code::refused, "Syncline is not set up in " + home +
                                        " yet; run `syncline init FOLDER` on the first server, and "
                                        "the `join` command that it prints on the others");
}
// The error of ask_node() for a user who may not talk to the node.
inline std::unexpected<Error> no_permission(std::string message) {
  return std::unexpected(Error{Error::Code::refused, std::move(message), Error::Cause::permission});
}

// Sends one line to the node of this home and returns its one-line answer. Error::refused when no
// node answers there; Error::timed_out when it takes longer than timeout_ms.
Result<std::string> ask_node(const std::string& home, std::string line, std::uint64_t timeout_ms);

}  // namespace syncline
