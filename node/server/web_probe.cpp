#include "node/server/web_probe.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace syncline {
namespace {

// The kernel accepts connections for a web server that hangs. Balancers wait 2 s for a check.
constexpr std::chrono::milliseconds kProbeTimeout{1500};
constexpr std::chrono::milliseconds kProbeReused{500};
// A page that takes this long is not slow any more: the application hangs.
constexpr std::chrono::milliseconds kHungPageTimeout{30'000};
// How long a question waits for a page. It is short because a visitor of nginx may be waiting too.
constexpr std::chrono::milliseconds kPageWait{50};
// The same without a previous success. Otherwise one stray 502 would fail two checks in a row,
// after which a load balancer takes the server out.
constexpr std::chrono::milliseconds kUnprovenPageWait{750};
// The pause after a page is a multiple of the time that it took, so that it costs the site little.
constexpr int kPagePauseFactor = 10;
constexpr std::chrono::milliseconds kMinPagePause{1000};
constexpr std::chrono::milliseconds kMaxPagePause{5000};
constexpr std::chrono::seconds kProbeForgotten{60};
constexpr std::size_t kMaxProbeReplyBytes = 1 << 20;
constexpr std::size_t kStatusLineBytes = sizeof "HTTP/1.1 200" - 1;
// A local user can reach a wildcard listener at each address of 127.0.0.0/8. The limit leaves
// space for a page of every folder at several addresses.
constexpr std::size_t kMaxProbeTargets = 256;

std::string probe_request(const WebCheck& check) {
  const std::string start =
      check.is_page()
          ? fmt::format("GET {} HTTP/1.0\r\nHost: {}\r\nAccept: */*", check.path, check.host)
          : "OPTIONS * HTTP/1.0";
  return fmt::format("{}\r\nUser-Agent: {}\r\n\r\n", start, kWebProbeAgent);
}

}  // namespace

struct WebProbe::Connection {
  uv_tcp_t socket{};
  uv_connect_t connecting{};
  Target* target = nullptr;  // null once closed
  std::string request;
  std::string head;  // the first kStatusLineBytes of the reply
  std::size_t received_bytes = 0;
  char buffer[16 * 1024]{};

  WebResult reply() const {
    WebResult result{WebResult::Kind::answered};
    if (head.size() == kStatusLineBytes && head.starts_with("HTTP/"))
      std::from_chars(head.data() + head.size() - 3, head.data() + head.size(), result.status);
    return result;
  }

  // A page is read to its end, because many applications log an error if the client hangs up.
  void receive(std::size_t bytes) {
    head.append(buffer, std::min(bytes, kStatusLineBytes - head.size()));
    received_bytes += bytes;
    if (head.size() < kStatusLineBytes) return;
    if (!target->is_page || !reply().is_alive() || received_bytes > kMaxProbeReplyBytes)
      finish(*target, reply());
  }

  // A server that expects TLS may hang up on `OPTIONS *`, which shows that it is alive. But so does
  // a container's port forwarder whose application is dead, and therefore a page needs a reply.
  void receive_end() {
    const bool is_dropped = target->is_page && head.empty();
    finish(*target, is_dropped ? WebResult{WebResult::Kind::unreachable} : reply());
  }

  // A new connection always has buffer space for these few bytes.
  bool send_request() {
    const uv_buf_t text = uv_buf_init(request.data(), static_cast<unsigned>(request.size()));
    auto* stream = reinterpret_cast<uv_stream_t*>(&socket);
    const auto allocate = [](uv_handle_t* handle, std::size_t, uv_buf_t* space) {
      auto& self = *static_cast<Connection*>(handle->data);
      *space = uv_buf_init(self.buffer, sizeof self.buffer);
    };
    const auto received = [](uv_stream_t* from, ssize_t bytes, const uv_buf_t*) {
      auto& self = *static_cast<Connection*>(from->data);
      if (!self.target) return;
      if (bytes < 0) return self.receive_end();
      self.receive(static_cast<std::size_t>(bytes));
    };
    return uv_try_write(stream, &text, 1) >= 0 && uv_read_start(stream, allocate, received) == 0;
  }

  void close() {
    target = nullptr;
    uv_close(reinterpret_cast<uv_handle_t*>(&socket),
             [](uv_handle_t* handle) { delete static_cast<Connection*>(handle->data); });
  }
};

void WebProbe::Target::answer_all() {
  for (const Answer& answer : std::exchange(answers, {})) answer(result);
}

Clock::time_point WebProbe::Target::answers_due_at() const {
  if (!is_page) return expires_at();
  const bool has_passed = result.kind != WebResult::Kind::pending && result.is_alive();
  return started_at + (has_passed ? kPageWait : kUnprovenPageWait);
}

Clock::time_point WebProbe::Target::expires_at() const {
  if (!connection) return reuse_until + kProbeForgotten;
  return started_at + (is_page ? kHungPageTimeout : kProbeTimeout);
}

WebProbe::WebProbe(Loop& loop) : loop_(loop) {}

WebProbe::~WebProbe() {
  expiry_.set(Clock::time_point::max());
  for (auto& [name, target] : targets_)
    if (target.connection) target.connection->close();
}

void WebProbe::ask(const std::string& ip, const WebCheck& check, Answer answer) {
  const std::string name = fmt::format("{} {} {}{}", ip, check.port, check.host, check.path);
  // Passing is the safe side: otherwise a local user could take the server out of the balancer.
  if (targets_.size() >= kMaxProbeTargets && !targets_.contains(name)) return answer({});
  Target& target = targets_[name];
  if (Clock::now() < target.reuse_until) return answer(target.result);
  target.answers.push_back(std::move(answer));
  if (!target.connection) connect(ip, check, target);
  expire();
}

void WebProbe::connect(const std::string& ip, const WebCheck& check, Target& target) {
  auto* connection = target.connection = new Connection;
  target.is_page = check.is_page();
  target.started_at = Clock::now();
  uv_tcp_init(loop_.uv(), &connection->socket);
  connection->socket.data = connection;
  connection->target = &target;
  connection->request = probe_request(check);
  const auto connected = [](uv_connect_t* request, int status) {
    auto& self = *static_cast<Connection*>(request->handle->data);
    if (self.target && (status != 0 || !self.send_request()))
      finish(*self.target, {WebResult::Kind::unreachable});
  };
  sockaddr_storage to{};
  int error = uv_ip4_addr(ip.c_str(), check.port, reinterpret_cast<sockaddr_in*>(&to));
  if (error != 0) error = uv_ip6_addr(ip.c_str(), check.port, reinterpret_cast<sockaddr_in6*>(&to));
  if (error == 0)
    error = uv_tcp_connect(&connection->connecting, &connection->socket,
                           reinterpret_cast<const sockaddr*>(&to), connected);
  if (error != 0) finish(target, {WebResult::Kind::unreachable});
}

void WebProbe::finish(Target& target, WebResult result) {
  std::exchange(target.connection, nullptr)->close();
  const Clock::time_point now = Clock::now();
  // A failure is checked again soon, so that a single error does not fail two checks in a row.
  Clock::duration pause = kProbeReused;
  if (target.is_page && result.is_alive())
    pause = std::clamp<Clock::duration>(kPagePauseFactor * (now - target.started_at), kMinPagePause,
                                        kMaxPagePause);
  target.reuse_until = now + pause;
  target.result = result;
  target.answer_all();
}

void WebProbe::expire() {
  const Clock::time_point now = Clock::now();
  std::erase_if(targets_, [&](const auto& entry) {
    return !entry.second.connection && now >= entry.second.expires_at();
  });
  Clock::time_point next = Clock::time_point::max();
  for (auto& [name, target] : targets_) {
    if (const Connection* running = target.connection; running && now >= target.expires_at())
      finish(target,
             running->head.empty() ? WebResult{WebResult::Kind::timed_out} : running->reply());
    if (now >= target.answers_due_at()) target.answer_all();
    next = std::min(next, target.answers.empty() ? target.expires_at() : target.answers_due_at());
  }
  expiry_.set(next);
}

}  // namespace syncline
