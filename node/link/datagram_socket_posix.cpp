#include "node/link/datagram_socket.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/errqueue.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>
#include <vector>

#include "node/link/datagram_sockaddr.h"
#include "protocol/check.h"
#include "storage/posix/fd.h"

namespace syncline {
namespace {

// The kernel's buffer in each direction holds two windows. The kernel may grant less.
constexpr int kBufferBytes = 8 * 1024 * 1024;
constexpr std::size_t kBatchBytes = 256 * 1024;  // waiting for flush()
constexpr std::size_t kRuns = 64;                // system-call messages waiting for flush()
constexpr std::size_t kRunBytes = 65'000;      // one UDP_SEGMENT message is at most one UDP payload
constexpr std::size_t kRunSegments = 64;       // UDP_MAX_SEGMENTS of the kernels before 6.9
constexpr std::size_t kReceiveMessages = 16;   // of one recvmmsg
constexpr std::size_t kReceiveBytes = 65'536;  // per message, after UDP_GRO
// The timer is postponed only by this much or more. On idle links that saves a needless wake-up.
constexpr std::chrono::milliseconds kNear{200};

// Datagrams of one size to one address (the last may be shorter), next to each other: one
// UDP_SEGMENT message.
struct Run {
  UdpRoute route;
  std::size_t begin = 0, bytes = 0, segment = 0, count = 0;
  bool closed = false;
};

struct alignas(cmsghdr) Control {
  std::array<char, CMSG_SPACE(sizeof(int)) + CMSG_SPACE(sizeof(in6_pktinfo))> bytes;
};

// What the msghdr of an outgoing message points to.
struct Envelope {
  iovec part;
  sockaddr_storage address;
  Control control;
};

template <class Value>
void add_control(msghdr& header, int level, int type, const Value& value) {
  char* end = static_cast<char*>(header.msg_control) + header.msg_controllen;
  std::memset(end, 0, CMSG_SPACE(sizeof value));
  auto* control = reinterpret_cast<cmsghdr*>(end);
  control->cmsg_level = level;
  control->cmsg_type = type;
  control->cmsg_len = CMSG_LEN(sizeof value);
  std::memcpy(CMSG_DATA(control), &value, sizeof value);
  header.msg_controllen += CMSG_SPACE(sizeof value);
}

template <class Value>
std::optional<Value> find_control(msghdr& header, int level, int type) {
  for (cmsghdr* c = CMSG_FIRSTHDR(&header); c; c = CMSG_NXTHDR(&header, c)) {
    if (c->cmsg_level != level || c->cmsg_type != type) continue;
    Value value;
    std::memcpy(&value, CMSG_DATA(c), sizeof value);
    return value;
  }
  return std::nullopt;
}

// An IPv6 socket uses IPV6_PKTINFO for IPv4, too, with mapped addresses.
msghdr header_for(const UdpRoute& route, int family, std::span<const std::uint8_t> bytes,
                  Envelope& envelope) {
  envelope.part = {const_cast<std::uint8_t*>(bytes.data()), bytes.size()};
  msghdr header{};
  header.msg_iov = &envelope.part;
  header.msg_iovlen = 1;
  header.msg_name = &envelope.address;
  header.msg_namelen = to_sockaddr(route.to, family, envelope.address);
  header.msg_control = envelope.control.bytes.data();
  if (route.source.is_any()) return header;
  if (family == AF_INET) {
    in_pktinfo info{};
    to_ip(route.source, info.ipi_spec_dst);
    add_control(header, IPPROTO_IP, IP_PKTINFO, info);
  } else {
    in6_pktinfo info{};
    to_ip(route.source, info.ipi6_addr);
    add_control(header, IPPROTO_IPV6, IPV6_PKTINFO, info);
  }
  return header;
}

Endpoint local_address_in(msghdr& header) {
  if (const auto v4 = find_control<in_pktinfo>(header, IPPROTO_IP, IP_PKTINFO))
    return from_ip(v4->ipi_spec_dst);
  const auto v6 = find_control<in6_pktinfo>(header, IPPROTO_IPV6, IPV6_PKTINFO);
  return v6 ? from_ip(v6->ipi6_addr) : Endpoint{};
}

bool set(int fd, int level, int name, int value) {
  return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

// Runs a send or receive call. With IP_RECVERR, an ICMP error about one peer fails the next call on
// the socket, whichever peer that call is for. So a failed call is repeated.
template <class Dial>
auto retrying(Dial call) {
  constexpr int max_attempts = 3;
  for (int attempt = 1;; ++attempt) {
    const auto result = call();
    if (result >= 0 || errno == EAGAIN || errno == ENOBUFS || attempt == max_attempts)
      return result;
  }
}

bool is_port_unreachable(msghdr& report) {
  for (cmsghdr* c = CMSG_FIRSTHDR(&report); c; c = CMSG_NXTHDR(&report, c)) {
    if (c->cmsg_type != (c->cmsg_level == IPPROTO_IP ? IP_RECVERR : IPV6_RECVERR)) continue;
    sock_extended_err error;
    std::memcpy(&error, CMSG_DATA(c), sizeof error);
    return error.ee_errno == ECONNREFUSED;
  }
  return false;
}

void set_buffers(int fd) {
#ifdef SO_RCVBUFFORCE
  if (!set(fd, SOL_SOCKET, SO_RCVBUFFORCE, kBufferBytes))
    set(fd, SOL_SOCKET, SO_RCVBUF, kBufferBytes);
  if (!set(fd, SOL_SOCKET, SO_SNDBUFFORCE, kBufferBytes))
    set(fd, SOL_SOCKET, SO_SNDBUF, kBufferBytes);
#else
  set(fd, SOL_SOCKET, SO_RCVBUF, kBufferBytes);
  set(fd, SOL_SOCKET, SO_SNDBUF, kBufferBytes);
#endif
}

using posix::Fd;

class PosixSocket final : public DatagramSocket {
 public:
  PosixSocket(Fd fd, Fd epoll, Fd timer, int family, const Options& options);

  int fd() const override { return epoll_.get(); }
  Endpoint local() const override;
  bool can_reach(const Endpoint& to) const override { return family_ == AF_INET6 || to.is_v4(); }
  std::span<std::uint8_t> reserve() override;
  void commit(const UdpRoute& route, std::size_t size) override;
  bool send_unfragmented(const UdpRoute& route, std::span<const std::uint8_t> datagram) override;
  bool flush() override;
  const Received* peek() override;
  void pop() override { received_.bytes = {}; }
  void wake_at(std::chrono::steady_clock::time_point time) override;
  void woken() override;
  std::vector<Bounce> take_bounces() override;
  bool readable() const override;

 private:
  struct Incoming {
    sockaddr_storage address;
    std::optional<Endpoint> from;
    Endpoint local;
    Control control;
    std::size_t bytes = 0, segment = 0, at = 0;
  };

  void allow_fragments(bool allowed);
  int send_one(const UdpRoute& route, std::span<const std::uint8_t> datagram);

  enum class Sent { yes, full, split };
  std::size_t send_runs(std::size_t from, Sent& outcome);
  Sent failed_run(const Run& run, int error);
  bool send_split(Run& run);
  void drop_sent(std::size_t runs);
  bool refill();
  bool next_segment();

  const Fd socket_, epoll_, timer_;
  const int fd_, family_;
  const Options options_;
  bool segments_ = false;  // UDP_SEGMENT works

  std::vector<std::uint8_t> out_;
  std::size_t out_end_ = 0;
  std::vector<Run> runs_;

  std::vector<char> in_;
  std::array<Incoming, kReceiveMessages> incoming_{};
  std::size_t incoming_at_ = 0, incoming_end_ = 0;
  bool drained_ = false;  // until woken(); new datagrams make fd() readable
  Received received_;
  std::optional<std::chrono::steady_clock::time_point> wake_at_;
};

PosixSocket::PosixSocket(Fd socket, Fd epoll, Fd timer, int family, const Options& options)
    : socket_(std::move(socket)),
      epoll_(std::move(epoll)),
      timer_(std::move(timer)),
      fd_(socket_.get()),
      family_(family),
      options_(options),
      out_(kBatchBytes),
      in_(kReceiveMessages * kReceiveBytes) {
  const int fd = fd_;
  set_buffers(fd);
  set(fd, IPPROTO_IP, IP_RECVERR, 1);
  if (family == AF_INET6) set(fd, IPPROTO_IPV6, IPV6_RECVERR, 1);
  if (local().is_any() && family == AF_INET) set(fd, IPPROTO_IP, IP_PKTINFO, 1);
  if (local().is_any() && family == AF_INET6) set(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
  if (options.batches) {
#ifdef UDP_SEGMENT
    int probe = 0;
    socklen_t size = sizeof probe;
    segments_ = getsockopt(fd, SOL_UDP, UDP_SEGMENT, &probe, &size) == 0;
#endif
#ifdef UDP_GRO
    set(fd, SOL_UDP, UDP_GRO, 1);
#endif
  }
  allow_fragments(true);
}

// Only probes set "do not fragment". If the path MTU shrinks, data is fragmented and not dropped.
void PosixSocket::allow_fragments(bool allowed) {
#ifdef IP_MTU_DISCOVER
  set(fd_, IPPROTO_IP, IP_MTU_DISCOVER, allowed ? IP_PMTUDISC_DONT : IP_PMTUDISC_PROBE);
  if (family_ == AF_INET6)
    set(fd_, IPPROTO_IPV6, IPV6_MTU_DISCOVER, allowed ? IPV6_PMTUDISC_DONT : IPV6_PMTUDISC_PROBE);
#endif
}

// Returns 0 or the errno. The source address may have left the machine. The datagram then goes out
// from another one, and the peer follows that.
int PosixSocket::send_one(const UdpRoute& route, std::span<const std::uint8_t> datagram) {
  Envelope envelope;
  const msghdr header = header_for(route, family_, datagram, envelope);
  if (retrying([&] { return sendmsg(fd_, &header, MSG_NOSIGNAL); }) >= 0) return 0;
  const int error = errno;
  const bool blames_source = !route.source.is_any() && (error == EINVAL || error == ENETUNREACH);
  return blames_source ? send_one({route.to}, datagram) : error;
}

bool PosixSocket::send_unfragmented(const UdpRoute& route, std::span<const std::uint8_t> datagram) {
  allow_fragments(false);
  const int error = send_one(route, datagram);
  allow_fragments(true);
  return error != EMSGSIZE;  // other errors count as loss
}

void PosixSocket::wake_at(std::chrono::steady_clock::time_point time) {
  if (wake_at_ && *wake_at_ <= time &&
      (time - *wake_at_ < kNear || *wake_at_ <= std::chrono::steady_clock::now()))
    return;
  wake_at_ = time;
  // The steady clock is CLOCK_MONOTONIC; zero would mean never.
  const auto ns = std::max<std::int64_t>(
      1, std::chrono::duration_cast<std::chrono::nanoseconds>(time.time_since_epoch()).count());
  itimerspec spec{};
  spec.it_value = {static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)};
  timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &spec, nullptr);
}

void PosixSocket::woken() {
  drained_ = false;
  std::uint64_t times = 0;
  if (wake_at_ && *wake_at_ <= std::chrono::steady_clock::now() &&
      read(timer_.get(), &times, sizeof times) == static_cast<ssize_t>(sizeof times))
    wake_at_.reset();
}

bool PosixSocket::readable() const {
  pollfd wanted{fd(), POLLIN, 0};
  return poll(&wanted, 1, 0) > 0;
}

std::vector<DatagramSocket::Bounce> PosixSocket::take_bounces() {
  constexpr int max_reports = 64;
  std::vector<Bounce> bounces;
  for (int n = 0; n < max_reports; ++n) {
    sockaddr_storage address{};
    std::array<char, kBounceBytes> head;
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(sock_extended_err) + sizeof address)>
        control;
    iovec part{head.data(), head.size()};
    msghdr report{};
    report.msg_name = &address;
    report.msg_namelen = sizeof address;
    report.msg_iov = &part;
    report.msg_iovlen = 1;
    report.msg_control = control.data();
    report.msg_controllen = control.size();
    const auto size = recvmsg(fd_, &report, MSG_ERRQUEUE | MSG_DONTWAIT);
    if (size < 0) break;
    const auto to = from_sockaddr(reinterpret_cast<const sockaddr&>(address));
    if (to && is_port_unreachable(report))
      bounces.push_back({*to, Bytes(head.data(), static_cast<std::size_t>(size))});
  }
  return bounces;
}

Endpoint PosixSocket::local() const {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size);
  return from_sockaddr(reinterpret_cast<const sockaddr&>(address)).value_or(Endpoint{});
}

std::span<std::uint8_t> PosixSocket::reserve() {
  if (out_.size() - out_end_ < kDatagramBytes || runs_.size() == kRuns) flush();
  if (out_.size() - out_end_ < kDatagramBytes || runs_.size() == kRuns) drop_sent(runs_.size());
  return {out_.data() + out_end_, kDatagramBytes};
}

void PosixSocket::commit(const UdpRoute& route, std::size_t size) {
  CHECK(size > 0 && size <= kDatagramBytes);
  Run* last = runs_.empty() ? nullptr : &runs_.back();
  const bool fits = last && segments_ && route.may_batch && !last->closed && last->route == route &&
                    size <= last->segment && last->count < kRunSegments &&
                    last->bytes + size <= kRunBytes;
  if (fits) {
    last->bytes += size;
    ++last->count;
    last->closed = size < last->segment;
  } else {
    runs_.push_back({route, out_end_, size, size, 1, false});
  }
  out_end_ += size;
}

bool PosixSocket::flush() {
  std::size_t done = 0;
  while (done < runs_.size()) {
    Sent outcome = Sent::yes;
    done += send_runs(done, outcome);
    if (outcome == Sent::split && !send_split(runs_[done])) outcome = Sent::full;
    if (outcome == Sent::full) break;
    if (outcome == Sent::split) ++done;
  }
  drop_sent(done);
  return runs_.empty();
}

// Sends from runs_[from] on. Returns the number of runs handled; `outcome` says why it stopped.
std::size_t PosixSocket::send_runs(std::size_t from, Sent& outcome) {
  std::array<mmsghdr, kRuns> messages{};
  std::array<Envelope, kRuns> envelopes;
  unsigned count = 0;
  for (std::size_t i = from; i < runs_.size(); ++i, ++count) {
    const Run& run = runs_[i];
    msghdr& header = messages[count].msg_hdr;
    header = header_for(run.route, family_, {out_.data() + run.begin, run.bytes}, envelopes[count]);
#ifdef UDP_SEGMENT
    if (run.count > 1)
      add_control(header, SOL_UDP, UDP_SEGMENT, static_cast<std::uint16_t>(run.segment));
#endif
  }
  const int sent = retrying(
      [&] { return sendmmsg(fd_, messages.data(), options_.batches ? count : 1, MSG_NOSIGNAL); });
  if (sent > 0) return static_cast<std::size_t>(sent);
  outcome = failed_run(runs_[from], errno);
  return outcome == Sent::yes ? 1 : 0;
}

// Handles a run that the kernel refused. Sent::yes treats it as lost (no route, no permission).
PosixSocket::Sent PosixSocket::failed_run(const Run& run, int error) {
  if (error == EAGAIN) return Sent::full;
  if (error == ENOBUFS) return Sent::yes;  // the device dropped it
  if (run.count == 1) return run.route.source.is_any() ? Sent::yes : Sent::split;
  // EIO means that the device cannot checksum, which is permanent. Other errors may pass.
  if (error == EIO) segments_ = false;
  return Sent::split;
}

bool PosixSocket::send_split(Run& run) {
  while (run.count > 0) {
    const std::size_t size = std::min(run.segment, run.bytes);
    if (send_one(run.route, {out_.data() + run.begin, size}) == EAGAIN) return false;
    run.begin += size;
    run.bytes -= size;
    --run.count;
  }
  return true;
}

void PosixSocket::drop_sent(std::size_t runs) {
  runs_.erase(runs_.begin(), runs_.begin() + static_cast<std::ptrdiff_t>(runs));
  if (runs_.empty()) out_end_ = 0;
}

const DatagramSocket::Received* PosixSocket::peek() {
  if (received_.bytes.data() != nullptr) return &received_;
  while (!next_segment())
    if (drained_ || !refill()) return nullptr;
  return &received_;
}

bool PosixSocket::next_segment() {
  while (incoming_at_ < incoming_end_) {
    Incoming& message = incoming_[incoming_at_];
    const char* begin = in_.data() + incoming_at_ * kReceiveBytes + message.at;
    const std::size_t size = std::min(message.segment, message.bytes - message.at);
    message.at += size;
    if (message.at >= message.bytes) ++incoming_at_;
    if (size == 0 || !message.from) continue;
    received_ = {BytesView(begin, size), *message.from, message.local};
    return true;
  }
  return false;
}

bool PosixSocket::refill() {
  std::array<mmsghdr, kReceiveMessages> messages{};
  std::array<iovec, kReceiveMessages> parts;
  for (std::size_t i = 0; i < kReceiveMessages; ++i) {
    parts[i] = {in_.data() + i * kReceiveBytes, kReceiveBytes};
    msghdr& header = messages[i].msg_hdr;
    header.msg_iov = &parts[i];
    header.msg_iovlen = 1;
    header.msg_name = &incoming_[i].address;
    header.msg_namelen = sizeof incoming_[i].address;
    header.msg_control = incoming_[i].control.bytes.data();
    header.msg_controllen = incoming_[i].control.bytes.size();
  }
  const int got = retrying([&] {
    return recvmmsg(fd_, messages.data(), options_.batches ? kReceiveMessages : 1, MSG_DONTWAIT,
                    nullptr);
  });
  incoming_at_ = incoming_end_ = 0;
  drained_ = got <= 0;
  if (drained_) return false;
  incoming_end_ = static_cast<std::size_t>(got);
  for (std::size_t i = 0; i < incoming_end_; ++i) {
    msghdr& header = messages[i].msg_hdr;
    Incoming& message = incoming_[i];
    message.bytes = message.segment = (header.msg_flags & MSG_TRUNC) ? 0 : messages[i].msg_len;
    message.at = 0;
    message.from = from_sockaddr(reinterpret_cast<const sockaddr&>(message.address));
    message.local = local_address_in(header);
#ifdef UDP_GRO
    if (const int segment = find_control<int>(header, SOL_UDP, UDP_GRO).value_or(0); segment > 0)
      message.segment = static_cast<std::size_t>(segment);
#endif
  }
  // A single datagram suggests that no more are waiting.
  drained_ = options_.batches && got == 1 && incoming_[0].bytes == incoming_[0].segment;
  return true;
}

bool watch(int epoll, int fd) {
  epoll_event event{};
  event.events = EPOLLIN;
  return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

Result<Fd> open_socket(const Endpoint& at, int family, const HostPort& listen) {
  const auto failed = [&](int error) {
    return fail(error == EADDRINUSE ? Error::Code::exists : Error::Code::io,
                fmt::format("cannot listen on {}:{}: {}", listen.host.empty() ? "*" : listen.host,
                            listen.port,
                            error == EADDRINUSE ? "the port is in use" : std::strerror(error)));
  };
  Fd fd(socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.get() < 0) return failed(errno);
  if (family == AF_INET6) set(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, at.is_any() ? 0 : 1);
  sockaddr_storage address{};
  const socklen_t size = to_sockaddr(at, family, address);
  if (::bind(fd.get(), reinterpret_cast<sockaddr*>(&address), size) != 0) return failed(errno);
  return fd;
}

Result<std::unique_ptr<DatagramSocket>> finish(Fd fd, int family,
                                               const DatagramSocket::Options& options) {
  Fd epoll(epoll_create1(EPOLL_CLOEXEC));
  Fd timer(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK));
  if (epoll.get() < 0 || timer.get() < 0 || !watch(epoll.get(), fd.get()) ||
      !watch(epoll.get(), timer.get()))
    return fail(Error::Code::io, fmt::format("cannot watch a socket: {}", std::strerror(errno)));
  return std::make_unique<PosixSocket>(std::move(fd), std::move(epoll), std::move(timer), family,
                                       options);
}

}  // namespace

Result<std::unique_ptr<DatagramSocket>> DatagramSocket::bind(const HostPort& listen,
                                                             const Options& options) {
  Endpoint at;
  if (const auto number = numeric_endpoint(listen)) {
    at = *number;
  } else {
    const auto resolved = resolve(listen);
    if (!resolved) return std::unexpected(resolved.error());
    at = resolved->front();
  }
  int family = at.is_v4() ? AF_INET : AF_INET6;
  Result<Fd> fd = open_socket(at, family, listen);
  if (!fd && family == AF_INET6 && at.is_any() && fd.error().code != Error::Code::exists) {
    // No IPv6 on this host: every address means every IPv4 address.
    at.ip = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0};
    family = AF_INET;
    auto again = open_socket(at, family, listen);
    if (!again) return std::unexpected(again.error());
    return finish(std::move(*again), family, options);
  }
  if (!fd) return std::unexpected(fd.error());
  return finish(std::move(*fd), family, options);
}

}  // namespace syncline
