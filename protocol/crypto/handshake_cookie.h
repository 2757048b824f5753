#pragma once
#include <cstdint>
#include <functional>
#include <optional>

#include "protocol/crypto/handshake_wire.h"

// Cheap checks before the handshake, as in WireGuard (Donenfeld, NDSS 2017, section 5.4.7). mac1
// proves that the caller knows our public key. mac2 proves that it receives at its source address.
// Times are monotonic milliseconds.
namespace syncline {

// Fills a buffer with unpredictable bytes.
using FillRandom = std::function<void(void* out, std::size_t size)>;

using Mac = FixedBytes<wire::mac_bytes, struct MacTag>;

// Appends mac1 and mac2 (zero without a cookie) to an init addressed to `responder`.
void append_macs(Bytes& init, const Key32& responder, const std::optional<Mac>& cookie);

// Checks the mac1 of an init. The caller must have checked the length.
class Mac1Check {
 public:
  explicit Mac1Check(const Key32& own_public_key);
  bool operator()(BytesView init) const;

 private:
  Key32 key_;
};

// Issues and checks cookies without any state per caller. The secret changes every two minutes, and
// the previous secret stays valid. Not thread-safe.
class CookieJar {
 public:
  CookieJar(const Key32& own_public_key, FillRandom random);
  ~CookieJar();
  // `source` is the caller's address and port in any stable form.
  bool mac2_ok(BytesView init, BytesView source, std::uint64_t now_ms);
  Bytes reply(BytesView init, BytesView source, std::uint64_t now_ms);

 private:
  void refresh(std::uint64_t now_ms);

  Key32 seal_key_;
  FillRandom random_;
  Key32 secret_, previous_;
  std::uint64_t born_ms_ = 0;
};

// Returns the cookie in a reply to the init with `mac1`, or nullopt if the reply is not authentic.
std::optional<Mac> open_cookie(BytesView reply, const Key32& responder, BytesView mac1);

}  // namespace syncline
