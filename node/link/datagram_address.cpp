#include "node/link/datagram_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <tuple>

#include "protocol/limits.h"

namespace syncline {
namespace {
constexpr std::array<std::uint8_t, 12> kMapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
}

bool Endpoint::is_v4() const { return std::equal(kMapped.begin(), kMapped.end(), ip.begin()); }

bool Endpoint::is_loopback() const {
  if (is_v4()) return ip[12] == 127;
  return ip[15] == 1 &&
         std::all_of(ip.begin(), ip.end() - 1, [](std::uint8_t b) { return b == 0; });
}

bool Endpoint::is_private() const {
  if (!is_v4()) return (ip[0] & 0xfe) == 0xfc;
  return ip[12] == 10 || (ip[12] == 172 && (ip[13] & 0xf0) == 16) ||
         (ip[12] == 192 && ip[13] == 168);
}

bool Endpoint::is_any() const {
  return std::all_of(ip.begin() + (is_v4() ? 12 : 0), ip.end(),
                     [](std::uint8_t b) { return b == 0; });
}

Bytes Endpoint::rate_source() const {
  return Bytes(ip.begin(), is_v4() ? ip.end() : ip.begin() + 8);
}

Bytes Endpoint::key() const {
  Bytes out(ip.begin(), ip.end());
  for (unsigned shift : {0u, 8u}) out.push_back(static_cast<char>(port >> shift));
  for (unsigned shift : {0u, 8u, 16u, 24u}) out.push_back(static_cast<char>(scope >> shift));
  return out;
}

Result<HostPort> parse_host_port(const std::string& text) {
  const auto malformed = [&] {
    return fail(Error::Code::invalid, fmt::format("'{}' is not HOST:PORT or [IPV6]:PORT", text));
  };
  const std::size_t colon = text.rfind(':');
  if (colon == std::string::npos || text.size() > limits::address_bytes) return malformed();
  HostPort out;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data() + colon + 1, end, out.port);
  if (error != std::errc{} || stop != end) return malformed();
  out.host = text.substr(0, colon);
  if (out.host.starts_with('[')) {
    if (!out.host.ends_with(']')) return malformed();
    out.host = out.host.substr(1, out.host.size() - 2);
    if (out.host.find(':') == std::string::npos) return malformed();
  } else if (out.host.find(':') != std::string::npos) {
    return malformed();
  }
  if (out.host == "*") out.host.clear();
  return out;
}

static std::optional<Endpoint> endpoint_of(const std::string& text) {
  const auto address = parse_host_port(text);
  return address ? numeric_endpoint(*address) : std::nullopt;
}

bool is_public_address(const std::string& text) {
  const auto endpoint = endpoint_of(text);
  return endpoint && !endpoint->is_private() && !endpoint->is_loopback();
}

void put_public_last(std::vector<std::string>& addresses) {
  std::ranges::stable_sort(addresses, std::less(), is_public_address);
}

static std::size_t shared_bytes(const Endpoint& a, const Endpoint& b) {
  if (a.is_v4() != b.is_v4()) return 0;
  const auto same = std::ranges::mismatch(a.ip, b.ip).in1 - a.ip.begin();
  return static_cast<std::size_t>(same) - (a.is_v4() ? kMapped.size() : 0);
}

void sort_by_nearness(std::vector<std::string>& addresses, const std::vector<std::string>& others) {
  std::vector<Endpoint> targets;
  for (const std::string& text : others)
    if (const auto endpoint = endpoint_of(text)) targets.push_back(*endpoint);
  const auto nearness = [&](const std::string& text) {
    const Endpoint own = endpoint_of(text).value_or(Endpoint{});
    std::size_t most = 0;
    bool shares_private_network = false;
    for (const Endpoint& target : targets) {
      const std::size_t shared = shared_bytes(own, target);
      most = std::max(most, shared);
      shares_private_network |= shared > 0 && own.is_private() && target.is_private();
    }
    return std::tuple(shares_private_network, most, own.is_v4());
  };
  std::ranges::stable_sort(addresses, std::greater(), nearness);
}

}  // namespace syncline
