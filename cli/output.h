#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "cli/ask.h"
#include "cli/command.h"
#include "cli/exit_status.h"

// What the commands share to print their results. A text for people ends with a newline. Pass file
// names, and whatever other nodes have sent, through printable().

namespace syncline {

// Print one line on standard error, and return the exit status.
int failed(const Error& error);
int usage_error(std::string_view what);
// Returns kDone, or acts like failed().
int exit_status(const Status& status);

// Returns false if the text could not be written. Only a command that would go on printing needs to
// check that, because run_command_line() reports the failure and sets the exit status.
bool print(std::string_view text);

// Prints the reply for --json, else the text. Returns kDone, or kFailed if print() fails.
int tell(const Context& context, const ControlReply& reply, std::string_view text);

// Is all of a command that sends one request. `render` turns the reply into a text.
template <class Request, class Render>
int ask_and_tell(const Context& context, const Request& request, Render render) {
  const auto reply = ask(context.home, request);
  return reply ? tell(context, *reply, render(*reply)) : failed(reply.error());
}

// Asks the user at the terminal. Error::refused unless the answer is yes. Without a terminal it
// fails at once and reads nothing, because standard input may be the rest of the calling script.
Status confirm(const std::string& question);

// Returns "HEAD: a, b\n", or "" without names.
std::string name_line(const char* head, const std::vector<std::string>& names);
// Returns the line that follows a list of paths which the node may have cut at
// limits::status_held, or "" for a shorter list. `total` is 0 if the node does not count them.
std::string cut_list_line(std::size_t listed, std::uint64_t total = 0);
// Says which servers have got an order.
std::string order_line(const std::vector<std::string>& absent);

}  // namespace syncline
