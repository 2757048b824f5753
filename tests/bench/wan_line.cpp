// A long line between two network namespaces: each gets a TUN device eth0 (MTU 1500), and this
// process carries the packets from one to the other at a rate, after a delay, losing some. netem
// without the kernel's netem. As a network card does, it takes many segments of one sender in one
// packet and delivers them in one (Linux 6.2 for UDP), or two cores would be busy with the line
// alone.
//   wan_line MBIT RTT_MS LOSS_PERCENT QUEUE_MS NETNS NETNS
// Prints "ready" when both devices exist; ends with its standard input.
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <random>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::nanoseconds;

struct Line {
  double ns_per_byte = 0;
  nanoseconds one_way{0},
      queue{0};  // `queue`: how much waiting the buffer before the bottleneck holds
  double loss = 0;
};

// struct virtio_net_hdr of <linux/virtio_net.h>, which is no C++.
struct Offload {
  std::uint8_t flags, kind;
  std::uint16_t header_bytes, segment_bytes, transport,
      checksum;  // the last two: where in the packet
};
constexpr std::uint8_t kWhole = 0, kUdpSegments = 5;

constexpr std::size_t kPacketBytes = sizeof(Offload) + 65536;
constexpr int kBurst = 32;  // packets taken from one side before the other gets its turn
constexpr std::size_t kMostUnderWay = 65536;

// What a TUN device gives and takes: an Offload, IPv4, and one segment or several of UDP or TCP
// that have those headers in common. Other packets are one segment each.
class Packet {
 public:
  explicit Packet(std::vector<char> bytes) : bytes_(std::move(bytes)) {
    Offload head;
    std::memcpy(&head, bytes_.data(), sizeof head);
    if (head.kind == kWhole) return;
    transport_ = sizeof head + head.transport;
    is_tcp_ = head.kind != kUdpSegments;
    payload_ = transport_ + (is_tcp_ ? get<tcphdr>(transport_).doff * 4u : sizeof(udphdr));
    segment_ = head.segment_bytes;
  }
  const std::vector<char>& bytes() const { return bytes_; }
  std::size_t segments() const {
    return segment_ == 0 ? 1 : (bytes_.size() - payload_ + segment_ - 1) / segment_;
  }
  std::size_t wire_bytes() const {
    return bytes_.size() - sizeof(Offload) + (segments() - 1) * (payload_ - sizeof(Offload));
  }

  // Segments [first, end) alone.
  Packet part(std::size_t first, std::size_t end) const {
    const std::size_t from = payload_ + first * segment_,
                      to = std::min(bytes_.size(), payload_ + end * segment_);
    Packet out = *this;
    out.bytes_.resize(payload_);
    out.bytes_.insert(out.bytes_.end(), bytes_.data() + from, bytes_.data() + to);
    if (out.segments() == 1) {
      auto head = get<Offload>(0);
      head.kind = kWhole;
      head.segment_bytes = 0;
      out.put(0, head);
    }
    out.correct_lengths(static_cast<std::uint32_t>(first * segment_), to == bytes_.size());
    return out;
  }

 private:
  template <class T>
  T get(std::size_t at) const {
    T out;
    std::memcpy(&out, bytes_.data() + at, sizeof out);
    return out;
  }
  template <class T>
  void put(std::size_t at, const T& value) {
    std::memcpy(bytes_.data() + at, &value, sizeof value);
  }
  void correct_lengths(std::uint32_t skipped, bool has_last) {
    auto ip = get<iphdr>(sizeof(Offload));
    const auto length = static_cast<std::uint16_t>(bytes_.size() - transport_);
    ip.tot_len = htons(static_cast<std::uint16_t>(bytes_.size() - sizeof(Offload)));
    ip.check = 0;
    put(sizeof(Offload), ip);
    ip.check = static_cast<std::uint16_t>(~sum(sizeof(Offload), transport_, 0));
    put(sizeof(Offload), ip);
    // The device at the other end completes it: so far it is the sum of the addresses, the protocol
    // and the length.
    const std::uint16_t check =
        sum(sizeof(Offload) + offsetof(iphdr, saddr), sizeof(Offload) + sizeof(iphdr),
            static_cast<std::uint32_t>(htons(ip.protocol)) + htons(length));
    if (is_tcp_) {
      auto tcp = get<tcphdr>(transport_);
      tcp.seq = htonl(ntohl(tcp.seq) + skipped);
      tcp.check = check;
      if (!has_last) {
        tcp.fin = 0;
        tcp.psh = 0;
      }
      put(transport_, tcp);
    } else {
      auto udp = get<udphdr>(transport_);
      udp.len = htons(length);
      udp.check = check;
      put(transport_, udp);
    }
  }
  std::uint16_t sum(std::size_t from, std::size_t to, std::uint32_t begin) const {  // RFC 1071
    for (; from < to; from += 2) begin += get<std::uint16_t>(from);
    while (begin > 0xFFFF) begin = (begin & 0xFFFF) + (begin >> 16);
    return static_cast<std::uint16_t>(begin);
  }

  std::vector<char> bytes_;
  std::size_t transport_ = 0, payload_ = 0,
              segment_ = 0;  // offsets; payload bytes of each segment but the last
  bool is_tcp_ = false;
};

// One direction.
class Direction {
 public:
  Direction(const Line& line, int from, int to, unsigned seed)
      : line_(line), from_(from), to_(to), random_(seed) {}

  void take(Clock::time_point now) {
    for (int i = 0; i < kBurst; ++i) {
      const ssize_t got = read(from_, buffer_.data(), buffer_.size());
      if (got <= 0) return;
      enter_line(Packet({buffer_.begin(), buffer_.begin() + got}), now);
    }
  }
  void give(Clock::time_point now) {
    for (; !idle() && next() <= now; under_way_.pop_front()) {
      const std::vector<char>& bytes = under_way_.front().packet.bytes();
      if (write(to_, bytes.data(), bytes.size()) < 0 && errno == EINVAL)
        std::perror("wan_line: write");
    }
  }
  bool idle() const { return under_way_.empty(); }
  Clock::time_point next() const { return under_way_.front().due; }
  int source() const { return from_; }

 private:
  struct UnderWay {
    Clock::time_point due;
    Packet packet;
  };

  void enter_line(Packet packet, Clock::time_point now) {
    const auto begin = std::max(now, free_at_);
    if (begin - now > line_.queue || under_way_.size() > kMostUnderWay)
      return;  // the buffer is full
    free_at_ = begin + nanoseconds(static_cast<long>(static_cast<double>(packet.wire_bytes()) *
                                                     line_.ns_per_byte));
    const std::size_t all = packet.segments();
    std::size_t first = 0;
    for (std::size_t at = 0; at < all; ++at) {  // lost ones have used the line, too
      if (random_chance_(random_) >= line_.loss) continue;
      if (at > first) under_way_.push_back({free_at_ + line_.one_way, packet.part(first, at)});
      first = at + 1;
    }
    if (first == 0)
      under_way_.push_back({free_at_ + line_.one_way, std::move(packet)});
    else if (first < all)
      under_way_.push_back({free_at_ + line_.one_way, packet.part(first, all)});
  }

  const Line line_;
  const int from_, to_;
  std::mt19937 random_;
  std::uniform_real_distribution<> random_chance_{0, 1};
  std::vector<char> buffer_ = std::vector<char>(kPacketBytes);
  std::deque<UnderWay> under_way_;
  Clock::time_point free_at_;
};

[[noreturn]] void die(const char* what) {
  std::perror(what);
  std::exit(1);
}

int open_tun(const char* namespace_path) {
  const int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  const int other = open(namespace_path, O_RDONLY | O_CLOEXEC);
  if (own < 0 || other < 0 || setns(other, CLONE_NEWNET) != 0)
    die("wan_line: the network namespace");
  const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) die("wan_line: /dev/net/tun");
  ifreq request{};
  request.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR;
  std::strcpy(request.ifr_name, "eth0");
  if (ioctl(fd, TUNSETIFF, &request) != 0) die("wan_line: TUNSETIFF");
  constexpr unsigned long kTcp = TUN_F_CSUM | TUN_F_TSO4,
                          kUdp = 0x20 | 0x40;  // TUN_F_USO4 and 6, which go together
  if (ioctl(fd, TUNSETOFFLOAD, kTcp | kUdp) != 0 && ioctl(fd, TUNSETOFFLOAD, kTcp) != 0)
    die("wan_line: TUNSETOFFLOAD");
  if (setns(own, CLONE_NEWNET) != 0) die("wan_line: setns");
  close(own);
  close(other);
  return fd;
}

void carry(Direction& there, Direction& back) {
  for (;;) {
    auto now = Clock::now();
    for (Direction* d : {&there, &back}) {
      d->take(now);
      d->give(now);
    }
    std::array<pollfd, 3> fds{
        {{there.source(), POLLIN, 0}, {back.source(), POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
    timespec wait{};
    bool bounded = false;
    for (Direction* d : {&there, &back}) {
      if (d->idle()) continue;
      const auto ns = std::max<long>(0, (d->next() - Clock::now()).count());
      if (!bounded || ns < wait.tv_nsec) wait.tv_nsec = std::min<long>(ns, 999'999'999);
      bounded = true;
    }
    if (ppoll(fds.data(), fds.size(), bounded ? &wait : nullptr, nullptr) < 0 && errno != EINTR)
      die("wan_line: ppoll");
    if (fds[2].revents != 0) return;
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 7) {
    std::fprintf(stderr, "usage: wan_line MBIT RTT_MS LOSS_PERCENT QUEUE_MS NETNS NETNS\n");
    return 2;
  }
  Line line;
  line.ns_per_byte = 8e3 / std::atof(argv[1]);
  line.one_way = nanoseconds(static_cast<long>(std::atof(argv[2]) * 1e6 / 2));
  line.loss = std::atof(argv[3]) / 100;
  line.queue = nanoseconds(static_cast<long>(std::atof(argv[4]) * 1e6));
  if (!(line.ns_per_byte > 0 && line.ns_per_byte < 1e6) || line.one_way.count() < 0 ||
      line.queue.count() <= 0) {
    std::fprintf(stderr, "wan_line: a rate, a delay or a queue is out of range\n");
    return 2;
  }
  prctl(PR_SET_TIMERSLACK, 1000);
  prctl(PR_SET_PDEATHSIG, 9);
  const int first = open_tun(argv[5]), second = open_tun(argv[6]);
  Direction there(line, first, second, 1), back(line, second, first, 2);
  std::puts("ready");
  std::fflush(stdout);
  carry(there, back);
}
