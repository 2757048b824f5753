#include "cli/system.h"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "cli/process.h"
#include "storage/posix/privileges.h"

namespace syncline {

bool user_is_root() { return ::geteuid() == 0; }
bool user_is_privileged() { return posix::read_privileges().reads_private_files; }
bool writes_to_terminal() { return ::isatty(STDOUT_FILENO) == 1; }

bool writes_to_public_file() {
  struct stat output{};
  return ::fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode) &&
         (output.st_mode & S_IROTH) != 0;
}

bool writes_to_file() {
  struct stat output{};
  return ::fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode);
}

std::size_t error_terminal_columns() {
  winsize size{};
  if (::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0) return 0;
  const pid_t foreground = ::tcgetpgrp(STDERR_FILENO);
  if (foreground > 0 && foreground != ::getpgrp()) return 0;
  return size.ws_col > 0 ? size.ws_col : 80;  // a serial line has no size
}

std::FILE* stream_for_questions() {
  if (::isatty(STDIN_FILENO) != 1) return nullptr;
  if (writes_to_terminal()) return stdout;
  return ::isatty(STDERR_FILENO) == 1 ? stderr : nullptr;
}

Status prompt_for_secret_input(const char* prompt) {
  if (::isatty(STDIN_FILENO) != 1) return {};
  const char* line = ::getpass(prompt);
  int ends[2];
  if (!line || ::pipe(ends) != 0) return fail(Error::Code::io, "cannot read from the terminal");
  // A terminal's line has at most 4 KiB, which a pipe takes without blocking.
  const bool passed =
      ::write(ends[1], line, std::strlen(line)) >= 0 && ::dup2(ends[0], STDIN_FILENO) >= 0;
  for (const int end : ends) ::close(end);
  if (!passed) return fail(Error::Code::io, "cannot read from the terminal");
  return {};
}

// `echo SECRET | COMMAND` would show the secret as soon as somebody types sudo in front of it.
std::string with_secret_input(const std::string& command, const std::string& secret) {
  return command + " <<< " + secret;
}

namespace {
volatile std::sig_atomic_t interrupted = 0;
}  // namespace

void catch_interrupts() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP})
    std::signal(number, [](int) { interrupted = 1; });
}
bool is_interrupted() { return interrupted != 0; }

Error become_synclined(const std::vector<std::string>& arguments) {
  const std::string program = synclined_program();
  std::vector<std::string> words{program};
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::vector<char*> argv;
  for (auto& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  ::execvp(program.c_str(), argv.data());
  return {Error::Code::io, fmt::format("cannot start {}: {}", program, std::strerror(errno))};
}

}  // namespace syncline
