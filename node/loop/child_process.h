#pragma once
#include <string>

#include "node/loop/loop.h"
#include "protocol/error.h"

namespace syncline {

// A program that the node has started, without a shell. It inherits no descriptor and no terminal.
// Use it on the loop's thread, and destroy it before the loop.
class ChildProcess {
 public:
  struct Options {
    std::vector<std::string> command;      // an absolute path, then the arguments
    std::vector<std::string> environment;  // NAME=VALUE; PATH and the user's home are added
    std::string user;
  };
  // Gets success for exit status 0, and the end of the program's standard error.
  // It may destroy the ChildProcess.
  using Ended = std::function<void(Status, std::string errors)>;

  // Fails if the user is unknown or the program cannot be started; then `ended` is not called.
  static Result<std::unique_ptr<ChildProcess>> start(Loop& loop, Options options, Ended ended);
  ~ChildProcess();  // kills a running program, without calling `ended`
  ChildProcess(const ChildProcess&) = delete;

  void kill();  // `ended` follows

 private:
  struct State;
  explicit ChildProcess(State* state) : state_(state) {}
  // The part that depends on the system: the user, the basic environment and the descriptors.
  static Status isolate(Options& options, uv_process_options_t& spawn);
  static void kill_group(uv_process_t& process);

  State* state_;  // deletes itself once libuv has closed its handles
};

}  // namespace syncline
