#include "node/loop/child_process.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace syncline {

struct ChildProcess::State {
  static constexpr std::size_t kKeptErrorBytes = 4096;

  static State& of(auto* handle) { return *static_cast<State*>(handle->data); }

  void read_errors() {
    const auto allocate = [](uv_handle_t* h, std::size_t, uv_buf_t* b) {
      *b = uv_buf_init(of(h).piece.data(), static_cast<unsigned>(of(h).piece.size()));
    };
    const auto got = [](uv_stream_t* s, ssize_t n, const uv_buf_t* b) {
      if (n < 0) return void(uv_read_stop(s));
      std::string& text = of(s).error_text.append(b->base, static_cast<std::size_t>(n));
      text.erase(0, text.size() - std::min(text.size(), kKeptErrorBytes));
    };
    uv_read_start(reinterpret_cast<uv_stream_t*>(&errors), allocate, got);
  }

  void exited(std::int64_t status, int signal) {
    const Ended tell = std::exchange(ended, {});
    error_text.erase(error_text.find_last_not_of("\r\n") + 1);
    if (status == 0 && signal == 0) return tell({}, error_text);
    if (status == kNotLaunched && error_text.starts_with(kLauncherSays))
      return tell(fail(Error::Code::io, error_text.substr(kLauncherSays.size())), "");
    const std::string how =
        signal ? fmt::format("signal {}", signal) : fmt::format("exit status {}", status);
    tell(fail(Error::Code::io, how), error_text);
  }

  uv_process_t process{};
  uv_pipe_t errors{};
  int open_handles = 2;
  std::array<char, 4096> piece{};
  std::string error_text;
  Ended ended;  // set while the program runs
};

static std::vector<char*> null_terminated(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& text : strings) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

Result<std::unique_ptr<ChildProcess>> ChildProcess::start(Loop& loop, Options options,
                                                          Ended ended) {
  uv_process_options_t spawn{};
  const std::string program = options.command.front();
  if (const Status s = isolate(options, spawn); !s) return std::unexpected(s.error());
  std::unique_ptr<ChildProcess> child(new ChildProcess(new State));
  State& state = *child->state_;
  state.process.data = state.errors.data = &state;
  uv_pipe_init(loop.uv(), &state.errors, 0);
  uv_stdio_container_t stdio[3]{};  // UV_IGNORE
  stdio[2].flags = static_cast<uv_stdio_flags>(UV_CREATE_PIPE | UV_WRITABLE_PIPE);
  stdio[2].data.stream = reinterpret_cast<uv_stream_t*>(&state.errors);
  auto arguments = null_terminated(options.command), names = null_terminated(options.environment);
  if (!spawn.file) spawn.file = arguments.front();
  spawn.args = arguments.data();
  spawn.env = names.data();
  spawn.stdio = stdio;
  spawn.stdio_count = 3;
  spawn.exit_cb = [](uv_process_t* p, std::int64_t status, int signal) {
    State::of(p).exited(status, signal);
  };
  if (const int error = uv_spawn(loop.uv(), &state.process, &spawn))
    return fail(Error::Code::io,
                fmt::format("cannot run {} as {}: {}", program, options.user, uv_strerror(error)));
  state.ended = std::move(ended);
  state.read_errors();
  return child;
}

void ChildProcess::kill() {
  if (state_->ended) kill_group(state_->process);
}

ChildProcess::~ChildProcess() {
  kill();
  const auto closed = [](uv_handle_t* h) {
    if (--State::of(h).open_handles == 0) delete &State::of(h);
  };
  uv_close(reinterpret_cast<uv_handle_t*>(&state_->process), closed);
  uv_close(reinterpret_cast<uv_handle_t*>(&state_->errors), closed);
}

}  // namespace syncline
