#include "node/relay/socket_client.h"

#include <fmt/format.h>

#include <array>

#include "protocol/limits.h"
#include "protocol/text/ascii.h"

namespace syncline {
namespace {

constexpr std::size_t kReplyPieceBytes = 16 * 1024;

// These headers describe one connection, so they are not passed on.
bool is_of_connection(std::string_view name) {
  return name == "connection" || name == "content-length" || name == "transfer-encoding" ||
         name == "expect" || name == "upgrade";
}

std::string text_of_request(const http::Request& request) {
  std::string text = fmt::format("{} {} HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n",
                                 request.method == "HEAD" ? "GET" : request.method, request.target,
                                 request.body.size());
  for (const auto& [name, value] : request.headers) {
    if (!is_of_connection(name)) text += fmt::format("{}: {}\r\n", name, value);
  }
  return text + "\r\n" + request.body;
}

}  // namespace

void SocketClient::send(Loop& loop, const http::Request& request, Answer answer) {
  Call& call = calls_.emplace_back();
  call.client = this;
  call.place = std::prev(calls_.end());
  call.output = text_of_request(request);
  call.answer = std::move(answer);
  uv_pipe_init(loop.uv(), &call.pipe, 0);
  call.pipe.data = &call;
  uv_pipe_connect(&call.connect, &call.pipe, path_.c_str(), [](uv_connect_t* connect, int error) {
    Call& self = *static_cast<Call*>(connect->handle->data);
    if (error != 0) return finish(self);
    on_connected(self);
  });
}

void SocketClient::on_connected(Call& call) {
  const auto allocate = [](uv_handle_t*, std::size_t, uv_buf_t* buffer) {
    thread_local std::array<char, kReplyPieceBytes>
        shared;  // libuv fills it and calls back at once
    *buffer = uv_buf_init(shared.data(), kReplyPieceBytes);
  };
  const auto take = [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) {
    Call& self = *static_cast<Call*>(from->data);
    if (size < 0 || self.input.size() > limits::control_reply_bytes) return finish(self);
    self.input.append(buffer->base, static_cast<std::size_t>(size));
  };
  auto* stream = reinterpret_cast<uv_stream_t*>(&call.pipe);
  const uv_buf_t buffer =
      uv_buf_init(call.output.data(), static_cast<unsigned>(call.output.size()));
  // A write that fails later also ends the reading.
  if (uv_write(&call.write, stream, &buffer, 1, [](uv_write_t*, int) {}) != 0) return finish(call);
  if (uv_read_start(stream, allocate, take) != 0) finish(call);
}

void SocketClient::finish(Call& call) {
  auto* handle = reinterpret_cast<uv_handle_t*>(&call.pipe);
  if (uv_is_closing(handle) != 0) return;  // the loop has ended
  uv_close(handle, [](uv_handle_t* closed) {
    Call& self = *static_cast<Call*>(closed->data);
    self.client->calls_.erase(self.place);
  });
  auto response = http::parse_response(call.input);
  if (response)
    std::erase_if(response->headers,
                  [](const auto& header) { return is_of_connection(ascii_lower(header.first)); });
  call.answer(std::move(response));
}

}  // namespace syncline
