#include "node/server/port_probe.h"

#include <utility>

namespace syncline {

// The kernel accepts connections for a web server that hangs. Balancers wait 2 s for a check.
constexpr std::chrono::milliseconds kProbeTimeout{1500};
constexpr std::chrono::milliseconds kProbeReused{500};
constexpr std::chrono::milliseconds kProbeExpiryCheck{125};
// A local user can reach a wildcard listener at each address of 127.0.0.0/8.
constexpr std::size_t kMaxProbeTargets = 64;

struct PortProbe::Connection {
  uv_tcp_t socket{};
  uv_connect_t request{};
  char reply[1024]{};
  std::function<void(bool)> done;  // null once closed

  void report(bool is_alive) {
    if (const auto tell = std::exchange(done, nullptr)) tell(is_alive);
  }

  // A new connection always has buffer space for these few bytes.
  void send_request() {
    static char text[] = "OPTIONS * HTTP/1.0\r\nUser-Agent: syncline-health\r\n\r\n";
    const uv_buf_t request_text = uv_buf_init(text, sizeof text - 1);
    auto* stream = reinterpret_cast<uv_stream_t*>(&socket);
    const auto allocate = [](uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
      auto& self = *static_cast<Connection*>(handle->data);
      *buffer = uv_buf_init(self.reply, sizeof self.reply);
    };
    const auto received = [](uv_stream_t* from, ssize_t bytes, const uv_buf_t*) {
      if (bytes != 0) static_cast<Connection*>(from->data)->report(true);
    };
    if (uv_try_write(stream, &request_text, 1) < 0 || uv_read_start(stream, allocate, received) < 0)
      report(false);
  }

  void close() {
    done = nullptr;
    uv_close(reinterpret_cast<uv_handle_t*>(&socket),
             [](uv_handle_t* handle) { delete static_cast<Connection*>(handle->data); });
  }
};

PortProbe::PortProbe(Loop& loop) : loop_(loop) {}

PortProbe::~PortProbe() {
  expiry_.set(Clock::time_point::max());
  for (auto& [name, target] : targets_)
    if (target.connection) target.connection->close();
}

void PortProbe::ask(const Address& address, Answer answer) {
  // Passing is the safe side: otherwise that user could take the server out of the balancer.
  if (targets_.size() >= kMaxProbeTargets && !targets_.contains(address.text()))
    return answer(true);
  const auto [found, is_new] = targets_.try_emplace(address.text());
  Target& target = found->second;
  if (!is_new && !target.connection) return answer(target.is_alive);
  target.answers.push_back(std::move(answer));
  if (!is_new) return;
  if (targets_.size() == 1) expiry_.set(Clock::now() + kProbeExpiryCheck);
  connect(address, target);
}

void PortProbe::connect(const Address& address, Target& target) {
  auto* connection = target.connection = new Connection;
  target.expires_at = Clock::now() + kProbeTimeout;
  uv_tcp_init(loop_.uv(), &connection->socket);
  connection->socket.data = connection;
  connection->done = [this, &target](bool is_alive) { finish(target, is_alive); };
  const auto connected = [](uv_connect_t* request, int status) {
    auto& self = *static_cast<Connection*>(request->handle->data);
    if (status != 0 || !self.done) return self.report(false);
    self.send_request();
  };
  sockaddr_storage to{};
  const char* host = address.host.c_str();
  int error = uv_ip4_addr(host, address.port, reinterpret_cast<sockaddr_in*>(&to));
  if (error != 0) error = uv_ip6_addr(host, address.port, reinterpret_cast<sockaddr_in6*>(&to));
  if (error == 0)
    error = uv_tcp_connect(&connection->request, &connection->socket,
                           reinterpret_cast<const sockaddr*>(&to), connected);
  if (error != 0) finish(target, false);
}

void PortProbe::finish(Target& target, bool is_alive) {
  std::exchange(target.connection, nullptr)->close();
  target.is_alive = is_alive;
  target.expires_at = Clock::now() + kProbeReused;
  for (const Answer& answer : std::exchange(target.answers, {})) answer(is_alive);
}

void PortProbe::expire() {
  const Clock::time_point now = Clock::now();
  for (auto& [name, target] : targets_)
    if (target.connection && now >= target.expires_at) finish(target, false);
  std::erase_if(targets_, [&](const auto& entry) { return now >= entry.second.expires_at; });
  if (!targets_.empty()) expiry_.set(now + kProbeExpiryCheck);
}

}  // namespace syncline
