#include "cli/setup/lb/affinity.h"

#include <fmt/format.h>
#include <sodium.h>

#include <limits>
#include <map>

namespace syncline {
namespace {

constexpr int kPointsPerServer = 160;
// A new server then takes over the cookies of one of three servers with a chance of 1 in 5,000.
constexpr int kCandidateKeys = 50'000;
constexpr std::uint32_t kOtherServer = std::numeric_limits<std::uint32_t>::max();

std::uint32_t crc32_of(std::string_view bytes) {
  std::uint32_t crc = 0xFFFFFFFF;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xEDB88320 : 0);
  }
  return ~crc;
}

// The ring of nginx's consistent hash. It cannot change, because nginx documents it as compatible
// with the library Cache::Memcached::Fast.
class KetamaRing {
 public:
  void add(std::string address, std::size_t server) {
    address[address.rfind(':')] = '\0';
    std::uint32_t point = 0;
    for (int i = 0; i < kPointsPerServer; ++i) {
      std::string bytes = address;
      for (int shift = 0; shift < 32; shift += 8) bytes += static_cast<char>(point >> shift);
      point = crc32_of(bytes);
      servers_.emplace(point, server);
    }
  }

  // Returns how far `hash` lies before the next point, or kOtherServer if that is not `server`'s.
  std::uint32_t distance(std::uint32_t hash, std::size_t server) const {
    auto next = servers_.lower_bound(hash);
    if (next == servers_.end()) next = servers_.begin();
    return next->second == server ? next->first - hash : kOtherServer;
  }

 private:
  std::map<std::uint32_t, std::size_t> servers_;  // by point
};

}  // namespace

std::vector<std::string> nginx_keys(const std::vector<LbServer>& servers) {
  KetamaRing web, checks;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    web.add(servers[i].address(), i);
    checks.add(servers[i].check.text(), i);
  }
  std::vector<std::string> keys(servers.size());
  for (std::size_t i = 0; i < servers.size(); ++i) {
    // A cookie selects its server on the ring of the checks. There, the closest key leaves the
    // least room for the points of a server that is added later.
    std::uint32_t closest = kOtherServer;
    for (int number = 0; number < kCandidateKeys || closest == kOtherServer; ++number) {
      const std::string key = fmt::format("{}~{}", servers[i].name, number);
      const std::uint32_t hash = crc32_of(key);
      const std::uint32_t distance = checks.distance(hash, i);
      if (distance >= closest || web.distance(hash, i) == kOtherServer) continue;
      closest = distance;
      keys[i] = key;
    }
  }
  return keys;
}

std::string caddy_cookie(const std::string& address) {
  // Caddy takes the HMAC of the address. Without a secret in the Caddyfile, its key is empty.
  const unsigned char key[crypto_auth_hmacsha256_KEYBYTES] = {};
  unsigned char mac[crypto_auth_hmacsha256_BYTES];
  crypto_auth_hmacsha256(mac, reinterpret_cast<const unsigned char*>(address.data()),
                         address.size(), key);
  return to_hex(BytesView(reinterpret_cast<const char*>(mac), sizeof mac));
}

}  // namespace syncline
