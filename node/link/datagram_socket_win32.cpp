// One system call per datagram. Windows does not say which datagram an ICMP error is about, so
// there are no bounces: a dead peer is found by its silence.
#include "node/link/datagram_socket.h"

#include "node/link/datagram_sockaddr.h"
#include "storage/win32/socket_win32.h"

#include <fmt/format.h>
#include <mmsystem.h>

#include <deque>
#include <thread>

namespace syncline {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr int kKernelBufferBytes = 8 << 20;  // each way: two windows
constexpr std::size_t kUnsentMax = 64;       // datagrams
constexpr int kSkippedMax = 64;              // errors and wake-ups in one peek()
constexpr DWORD kHighResolutionTimer = 2;
constexpr std::chrono::milliseconds kNearEnough{200};

// Wakes a socket at a given time, from a thread of its own.
class SocketAlarm {
 public:
  // By default the timers of the loop have steps of 15.6 ms.
  explicit SocketAlarm(const win32::UdpSocket& socket) : socket_(socket) { ::timeBeginPeriod(1); }
  ~SocketAlarm() {
    ::SetEvent(stopping_.get());
    thread_.join();
    ::timeEndPeriod(1);
  }
  bool works() const { return timer_ && stopping_; }

  void set(SteadyClock::time_point time) {
    using Ticks = std::chrono::duration<std::int64_t, std::ratio<1, 10'000'000>>;
    LARGE_INTEGER due;  // negative: from now
    due.QuadPart = -std::max(Ticks(1), std::chrono::ceil<Ticks>(time - SteadyClock::now())).count();
    ::SetWaitableTimer(timer_.get(), &due, 0, nullptr, nullptr, FALSE);
  }

 private:
  void run() {
    const HANDLE awaited[] = {stopping_.get(), timer_.get()};
    while (::WaitForMultipleObjects(2, awaited, FALSE, INFINITE) == WAIT_OBJECT_0 + 1)
      socket_.wake();
  }

  const win32::UdpSocket& socket_;
  const win32::Handle stopping_ = win32::make_event();
  const win32::Handle timer_{
      ::CreateWaitableTimerExW(nullptr, nullptr, kHighResolutionTimer, TIMER_ALL_ACCESS)};
  std::thread thread_{[this] { run(); }};
};

class WindowsSocket final : public DatagramSocket {
 public:
  explicit WindowsSocket(win32::UdpSocket socket) : socket_(std::move(socket)) {
    for (const int buffer : {SO_RCVBUF, SO_SNDBUF})
      socket_.set_option(SOL_SOCKET, buffer, kKernelBufferBytes);
  }
  bool works() const { return alarm_.works(); }

  int fd() const override { return socket_.fd(); }
  Endpoint local() const override {
    return from_sockaddr(reinterpret_cast<const sockaddr&>(socket_.local())).value_or(Endpoint{});
  }
  bool can_reach(const Endpoint& to) const override { return family() == AF_INET6 || to.is_v4(); }
  std::span<std::uint8_t> reserve() override { return out_; }
  void commit(const Endpoint& to, std::size_t size) override;
  bool send_unfragmented(const Endpoint& to, std::span<const std::uint8_t> datagram) override;
  bool flush() override;
  const Received* peek() override;
  void pop() override { received_.bytes = {}; }
  std::vector<Bounce> take_bounces() override { return {}; }
  bool readable() const override { return win32::poll_socket(socket_.get(), POLLIN, 0); }
  void wake_at(SteadyClock::time_point time) override;
  void woken() override;

 private:
  int family() const { return socket_.local().ss_family; }
  // Returns 0 or the error.
  int send(const Endpoint& to, std::span<const std::uint8_t> datagram);

  const win32::UdpSocket socket_;
  SocketAlarm alarm_{socket_};
  std::optional<SteadyClock::time_point> wake_at_;
  std::array<std::uint8_t, kDatagramBytes> out_;
  std::deque<std::pair<Endpoint, std::vector<std::uint8_t>>> unsent_;
  std::array<char, 65'536> in_;
  Received received_;
  bool drained_ = false;
};

int WindowsSocket::send(const Endpoint& to, std::span<const std::uint8_t> datagram) {
  sockaddr_storage address;
  const int size = to_sockaddr(to, family(), address);
  const int sent =
      ::sendto(socket_.get(), reinterpret_cast<const char*>(datagram.data()),
               static_cast<int>(datagram.size()), 0, reinterpret_cast<sockaddr*>(&address), size);
  return sent < 0 ? ::WSAGetLastError() : 0;
}

void WindowsSocket::commit(const Endpoint& to, std::size_t size) {
  if (flush() && send(to, {out_.data(), size}) != WSAEWOULDBLOCK) return;
  if (unsent_.size() < kUnsentMax) unsent_.push_back({to, {out_.data(), out_.data() + size}});
}

bool WindowsSocket::flush() {
  while (!unsent_.empty() && send(unsent_.front().first, unsent_.front().second) != WSAEWOULDBLOCK)
    unsent_.pop_front();
  return unsent_.empty();
}

bool WindowsSocket::send_unfragmented(const Endpoint& to, std::span<const std::uint8_t> datagram) {
  const int level = to.is_v4() ? +IPPROTO_IP : +IPPROTO_IPV6;
  static_assert(IP_DONTFRAGMENT == IPV6_DONTFRAG);
  socket_.set_option(level, IP_DONTFRAGMENT, 1);
  const int error = send(to, datagram);
  socket_.set_option(level, IP_DONTFRAGMENT, 0);
  return error != WSAEMSGSIZE;
}

const DatagramSocket::Received* WindowsSocket::peek() {
  for (int skipped = 0; received_.bytes.empty() && !drained_; ++skipped) {
    sockaddr_storage storage;
    auto& address = reinterpret_cast<sockaddr&>(storage);
    int address_size = sizeof storage;
    const int size = ::recvfrom(socket_.get(), in_.data(), sizeof in_, 0, &address, &address_size);
    drained_ = skipped == kSkippedMax || (size < 0 && ::WSAGetLastError() == WSAEWOULDBLOCK);
    if (size == win32::UdpSocket::kWakeBytes) wake_at_.reset();  // the alarm may be a little early
    if (size <= win32::UdpSocket::kWakeBytes) continue;
    if (const auto from = from_sockaddr(address)) received_ = {BytesView(in_.data(), size), *from};
  }
  return received_.bytes.empty() ? nullptr : &received_;
}

void WindowsSocket::wake_at(SteadyClock::time_point time) {
  if (wake_at_ && *wake_at_ <= time &&
      (time - *wake_at_ < kNearEnough || *wake_at_ <= SteadyClock::now()))
    return;
  wake_at_ = time;
  alarm_.set(time);
}

void WindowsSocket::woken() {
  drained_ = false;
  if (wake_at_ && *wake_at_ <= SteadyClock::now()) wake_at_.reset();
}

}  // namespace

Result<std::unique_ptr<DatagramSocket>> DatagramSocket::bind(const HostPort& listen,
                                                             const Options&) {
  std::optional<Endpoint> at = numeric_endpoint(listen);
  if (!at) {
    const auto resolved = resolve(listen);
    if (!resolved) return tl::unexpected(resolved.error());
    at = resolved->front();
  }
  sockaddr_storage address{};
  to_sockaddr(*at, at->is_v4() ? AF_INET : AF_INET6, address);
  auto bound = win32::UdpSocket::bind(address);
  if (!bound && !at->is_v4() && at->is_any())
    return bind({"0.0.0.0", listen.port}, {});  // no IPv6 here
  if (!bound)
    return fail(bound.error().code, fmt::format("cannot listen on {}:{}: {}", listen.host,
                                                listen.port, bound.error().message));
  auto socket = std::make_unique<WindowsSocket>(*std::move(bound));
  if (socket->works()) return socket;
  return fail(Error::Code::unsupported,
              "cannot make a timer: Windows Server 2019 or later is needed");
}

}  // namespace syncline
