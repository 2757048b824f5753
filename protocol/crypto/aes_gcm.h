#pragma once
#include <cstdint>
#include <memory>
#include <span>

#include "protocol/ids.h"

namespace syncline {

// AES-256-GCM (NIST SP 800-38D) with a key that is expanded once. Done by intel-ipsec-mb where the
// build has found it, in a seventh of the time that libsodium takes for a datagram, else by
// libsodium. Safe to share between threads. The key wipes itself.
class AesGcm {
 public:
  using Nonce = std::span<const std::uint8_t, 12>;
  using Tag = std::span<std::uint8_t, 16>;
  static bool
  is_available();  // only where the CPU has AES: no other way takes the same time for every key

  explicit AesGcm(const Key32& key);  // is_available() must hold
  ~AesGcm();

  // In place. `head` is authenticated with it.
  void seal(std::span<std::uint8_t> text, Tag tag, std::span<const std::uint8_t> head,
            Nonce nonce) const;
  // Into `out`, of sealed.size() bytes. false: forged, and `out` is zeros.
  bool open(std::span<const std::uint8_t> sealed, std::span<const std::uint8_t, 16> tag,
            std::span<const std::uint8_t> head, Nonce nonce, std::span<std::uint8_t> out) const;

 private:
  struct Expanded;
  std::unique_ptr<Expanded> expanded_;
};

}  // namespace syncline
