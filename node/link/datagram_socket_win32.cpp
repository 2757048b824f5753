// One system call per datagram. Windows does not say which datagram an ICMP error is about, so
// there are no bounces: a dead peer is found by its silence.
#include "node/link/datagram_socket.h"

#include "node/link/datagram_sockaddr.h"
#include "storage/win32/socket_win32.h"

#include <fmt/format.h>
#include <mmsystem.h>
#include <mswsock.h>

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

// A control message of the type IP_PKTINFO or IPV6_PKTINFO. The socket asks for no other type.
struct PacketInfo {
  WSACMSGHDR head;
  union {
    IN_PKTINFO v4;
    IN6_PKTINFO v6;
  };
  static_assert(IP_PKTINFO == IPV6_PKTINFO);

  // Unlike Linux, Windows wants IP_PKTINFO for IPv4 also on a dual-stack socket.
  WSABUF set_source(const Endpoint& source) {
    const bool is_v4 = source.is_v4();
    const std::size_t size = is_v4 ? sizeof v4 : sizeof v6;
    head = {WSA_CMSG_LEN(size), is_v4 ? +IPPROTO_IP : +IPPROTO_IPV6, IP_PKTINFO};
    if (is_v4)
      to_ip(source, v4.ipi_addr);
    else
      to_ip(source, v6.ipi6_addr);
    return {static_cast<ULONG>(WSA_CMSG_SPACE(size)), reinterpret_cast<char*>(this)};
  }
  Endpoint address() const {
    if (head.cmsg_type != IP_PKTINFO) return {};
    return head.cmsg_level == IPPROTO_IP ? from_ip(v4.ipi_addr) : from_ip(v6.ipi6_addr);
  }
};

LPFN_WSARECVMSG find_receive_function(SOCKET socket) {
  GUID id = WSAID_WSARECVMSG;
  LPFN_WSARECVMSG function = nullptr;
  DWORD returned = 0;
  ::WSAIoctl(socket, SIO_GET_EXTENSION_FUNCTION_POINTER, &id, sizeof id, &function, sizeof function,
             &returned, nullptr, nullptr);
  return function;
}

class WindowsSocket final : public DatagramSocket {
 public:
  explicit WindowsSocket(win32::UdpSocket socket) : socket_(std::move(socket)) {
    for (const int buffer : {SO_RCVBUF, SO_SNDBUF})
      socket_.set_option(SOL_SOCKET, buffer, kKernelBufferBytes);
    if (!local().is_any()) return;
    socket_.set_option(IPPROTO_IP, IP_PKTINFO, 1);
    if (family() == AF_INET6) socket_.set_option(IPPROTO_IPV6, IPV6_PKTINFO, 1);
  }
  bool works() const { return alarm_.works() && receive_; }

  int fd() const override { return socket_.fd(); }
  Endpoint local() const override {
    return from_sockaddr(reinterpret_cast<const sockaddr&>(socket_.local())).value_or(Endpoint{});
  }
  bool can_reach(const Endpoint& to) const override { return family() == AF_INET6 || to.is_v4(); }
  std::span<std::uint8_t> reserve() override { return out_; }
  void commit(const UdpRoute& route, std::size_t size) override;
  bool send_unfragmented(const UdpRoute& route, std::span<const std::uint8_t> datagram) override;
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
  int send(const UdpRoute& route, std::span<const std::uint8_t> datagram);

  const win32::UdpSocket socket_;
  const LPFN_WSARECVMSG receive_ = find_receive_function(socket_.get());
  SocketAlarm alarm_{socket_};
  std::optional<SteadyClock::time_point> wake_at_;
  std::array<std::uint8_t, kDatagramBytes> out_;
  std::deque<std::pair<UdpRoute, std::vector<std::uint8_t>>> unsent_;
  std::array<char, 65'536> in_;
  Received received_;
  bool drained_ = false;
};

// The source address may have left the machine. The datagram then goes out from another one, and
// the peer follows that.
int WindowsSocket::send(const UdpRoute& route, std::span<const std::uint8_t> datagram) {
  sockaddr_storage address;
  const int size = to_sockaddr(route.to, family(), address);
  WSABUF part{static_cast<ULONG>(datagram.size()),
              reinterpret_cast<char*>(const_cast<std::uint8_t*>(datagram.data()))};
  WSAMSG message{reinterpret_cast<sockaddr*>(&address), size, &part, 1, {}, 0};
  PacketInfo info{};
  if (!route.source.is_any()) message.Control = info.set_source(route.source);
  DWORD sent = 0;
  if (::WSASendMsg(socket_.get(), &message, 0, &sent, nullptr, nullptr) == 0) return 0;
  const int error = ::WSAGetLastError();
  const bool blames_source =
      !route.source.is_any() && error != WSAEWOULDBLOCK && error != WSAEMSGSIZE;
  return blames_source ? send({route.to}, datagram) : error;
}

void WindowsSocket::commit(const UdpRoute& route, std::size_t size) {
  if (flush() && send(route, {out_.data(), size}) != WSAEWOULDBLOCK) return;
  if (unsent_.size() < kUnsentMax) unsent_.push_back({route, {out_.data(), out_.data() + size}});
}

bool WindowsSocket::flush() {
  while (!unsent_.empty() && send(unsent_.front().first, unsent_.front().second) != WSAEWOULDBLOCK)
    unsent_.pop_front();
  return unsent_.empty();
}

bool WindowsSocket::send_unfragmented(const UdpRoute& route,
                                      std::span<const std::uint8_t> datagram) {
  const int level = route.to.is_v4() ? +IPPROTO_IP : +IPPROTO_IPV6;
  static_assert(IP_DONTFRAGMENT == IPV6_DONTFRAG);
  socket_.set_option(level, IP_DONTFRAGMENT, 1);
  const int error = send(route, datagram);
  socket_.set_option(level, IP_DONTFRAGMENT, 0);
  return error != WSAEMSGSIZE;
}

const DatagramSocket::Received* WindowsSocket::peek() {
  for (int skipped = 0; received_.bytes.empty() && !drained_; ++skipped) {
    sockaddr_storage storage;
    auto& address = reinterpret_cast<sockaddr&>(storage);
    WSABUF part{sizeof in_, in_.data()};
    PacketInfo info[2]{};  // a dual-stack socket may report an IPv4 address in both forms
    WSAMSG message{&address, sizeof storage, &part, 1, {sizeof info, reinterpret_cast<char*>(info)},
                   0};
    DWORD got = 0;
    const int size =
        receive_(socket_.get(), &message, &got, nullptr, nullptr) == 0 ? static_cast<int>(got) : -1;
    drained_ = skipped == kSkippedMax || (size < 0 && ::WSAGetLastError() == WSAEWOULDBLOCK);
    if (size == win32::UdpSocket::kWakeBytes) wake_at_.reset();  // the alarm may be a little early
    if (size <= win32::UdpSocket::kWakeBytes) continue;
    if (const auto from = from_sockaddr(address))
      received_ = {BytesView(in_.data(), size), *from, info[0].address()};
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
    if (!resolved) return std::unexpected(resolved.error());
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
              "cannot set up the UDP socket and its timer: Windows Server 2019 or later is needed");
}

}  // namespace syncline
