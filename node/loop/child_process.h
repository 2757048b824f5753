#pragma once
#include <optional>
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

  // Never waits for the program or its user. Fails if the user is unknown or no process can be
  // made; then `ended` is not called.
  static Result<std::unique_ptr<ChildProcess>> start(Loop& loop, Options options, Ended ended);
  ~ChildProcess();  // kills a running program, without calling `ended`
  ChildProcess(const ChildProcess&) = delete;

  void kill();  // `ended` follows

  // Call this first in main(). If start() has made this process, it becomes the wanted program, or
  // returns an exit status. Returns nullopt for any other command line.
  static std::optional<int> run_launcher(int argc, char** argv);

 private:
  // How the launcher says that it could not run the program: an exit status, and a line's start.
  static constexpr int kNotLaunched = 127;
  static constexpr std::string_view kLauncherSays = "synclined: ";

  struct State;
  explicit ChildProcess(State* state) : state_(state) {}
  // The part that depends on the system: the user, the basic environment and the descriptors.
  static Status isolate(Options& options, uv_process_options_t& spawn);
  static void kill_group(uv_process_t& process);

  State* state_;  // deletes itself once libuv has closed its handles
};

}  // namespace syncline
