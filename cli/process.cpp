#include "cli/process.h"

#include <fmt/format.h>
#include <uv.h>

#include <array>
#include <filesystem>

#include "protocol/limits.h"

namespace syncline {
namespace {

// The `data` of the loop that runs one child process.
struct ChildState {
  ProcessResult result;
  int signal = 0;
  std::array<char, 4096> buffer;
  static ChildState& of(const uv_loop_t* loop) { return *static_cast<ChildState*>(loop->data); }
};

void collect_child_output(uv_stream_t* pipe) {
  uv_read_start(
      pipe,
      [](uv_handle_t* handle, std::size_t, uv_buf_t* into) {
        *into = uv_buf_init(ChildState::of(handle->loop).buffer.data(), sizeof ChildState::buffer);
      },
      [](uv_stream_t* stream, ssize_t size, const uv_buf_t* from) {
        std::string& output = ChildState::of(stream->loop).result.output;
        if (size < 0) uv_read_stop(stream);
        if (size > 0 && output.size() < limits::control_reply_bytes)
          output.append(from->base, static_cast<std::size_t>(size));
      });
}

// Returns 0 or libuv's error. Leaves `loop` without handles.
int spawn_and_wait(uv_loop_t& loop, char** argv) {
  uv_pipe_t pipe;
  uv_pipe_init(&loop, &pipe, 0);
  auto* const output = reinterpret_cast<uv_stream_t*>(&pipe);
  uv_stdio_container_t streams[] = {
      {UV_INHERIT_FD, {.fd = 0}},
      {static_cast<uv_stdio_flags>(UV_CREATE_PIPE | UV_WRITABLE_PIPE), {.stream = output}},
      {UV_INHERIT_FD, {.fd = 2}}};
  uv_process_options_t options{};
  options.file = argv[0];
  options.args = argv;
  options.stdio = streams;
  options.stdio_count = 3;
  options.exit_cb = [](uv_process_t* ended, std::int64_t status, int signal) {
    ChildState::of(ended->loop).result.status = static_cast<int>(status);
    ChildState::of(ended->loop).signal = signal;
  };
  uv_process_t process;
  const int error = uv_spawn(&loop, &process, &options);
  if (error == 0) {
    collect_child_output(output);
    uv_run(&loop, UV_RUN_DEFAULT);
  }
  uv_close(reinterpret_cast<uv_handle_t*>(&process), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&pipe), nullptr);
  uv_run(&loop, UV_RUN_DEFAULT);
  return error;
}

}  // namespace

Result<ProcessResult> run_process(std::vector<std::string> words) {
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  ChildState child;
  uv_loop_t loop{};
  int error = uv_loop_init(&loop);
  if (error == 0) {
    loop.data = &child;
    error = spawn_and_wait(loop, argv.data());
    uv_loop_close(&loop);
  }
  if (error != 0)
    return fail(Error::Code::io, fmt::format("cannot start {}: {}", words[0], uv_strerror(error)));
  if (child.signal != 0)
    return fail(Error::Code::io, fmt::format("{} was ended by signal {}", words[0], child.signal));
  return std::move(child.result);
}

std::string synclined_program() {
  std::array<char, limits::control_path_bytes> own;
  std::size_t size = own.size();
  if (uv_exepath(own.data(), &size) != 0) return "synclined";
  const std::filesystem::path self = own.data();
  const auto beside = self.parent_path() / ("synclined" + self.extension().string());
  std::error_code error;
  return std::filesystem::exists(beside, error) ? beside.string() : "synclined";
}

std::string absolute_path(const std::string& path) {
  std::error_code error;
  const auto absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.lexically_normal().generic_string();
}

}  // namespace syncline
