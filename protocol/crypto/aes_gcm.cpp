#include "protocol/crypto/aes_gcm.h"

#include <sodium.h>

#include <array>

#include "protocol/check.h"

#ifdef SYNCLINE_IPSEC_MB
#include <intel-ipsec-mb.h>
#endif

namespace syncline {

#ifdef SYNCLINE_IPSEC_MB
namespace {

// The functions for this CPU. They stay valid after their manager is freed.
struct Functions {
  aes_gcm_pre_t expand = nullptr;
  aes_gcm_enc_dec_t seal = nullptr, open = nullptr;
};

Functions choose() {
  if (sodium_init() < 0 || !crypto_aead_aes256gcm_is_available()) return {};
  // The library's structures change size without a new soname.
  if (imb_get_version() != IMB_VERSION_NUM) return {};
  const std::unique_ptr<IMB_MGR, void (*)(IMB_MGR*)> manager(alloc_mb_mgr(0), free_mb_mgr);
  if (!manager) return {};
  // The library checks the CPU, but not whether the kernel saves the AVX-512 registers. Without
  // that support it would crash with SIGILL.
  if (__builtin_cpu_supports("avx512f"))
    init_mb_mgr_auto(manager.get(), nullptr);
  else if (__builtin_cpu_supports("avx2"))
    init_mb_mgr_avx2(manager.get());
  else
    init_mb_mgr_sse(manager.get());
  if (imb_get_errno(manager.get()) != 0) return {};
  return {manager->gcm256_pre, manager->gcm256_enc, manager->gcm256_dec};
}

const Functions& functions() {
  static const Functions chosen = choose();
  return chosen;
}

}  // namespace

struct AesGcm::Expanded {
  alignas(64) gcm_key_data key;
};

bool AesGcm::is_available() { return functions().seal != nullptr; }

AesGcm::AesGcm(const Key32& key) : expanded_(std::make_unique<Expanded>()) {
  CHECK(is_available());
  functions().expand(key.bytes.data(), &expanded_->key);
}

void AesGcm::seal(std::span<std::uint8_t> text, Tag tag, std::span<const std::uint8_t> head,
                  Nonce nonce) const {
  gcm_context_data context;
  functions().seal(&expanded_->key, &context, text.data(), text.data(), text.size(), nonce.data(),
                   head.data(), head.size(), tag.data(), tag.size());
}

bool AesGcm::open(std::span<const std::uint8_t> sealed, std::span<const std::uint8_t, 16> tag,
                  std::span<const std::uint8_t> head, Nonce nonce,
                  std::span<std::uint8_t> out) const {
  CHECK(out.size() == sealed.size());
  gcm_context_data context;
  std::array<std::uint8_t, 16> found;
  functions().open(&expanded_->key, &context, out.data(), sealed.data(), sealed.size(),
                   nonce.data(), head.data(), head.size(), found.data(), found.size());
  if (crypto_verify_16(found.data(), tag.data()) == 0) return true;
  sodium_memzero(out.data(), out.size());
  return false;
}

#else

struct AesGcm::Expanded {
  crypto_aead_aes256gcm_state key;
};

bool AesGcm::is_available() { return crypto_aead_aes256gcm_is_available() != 0; }

AesGcm::AesGcm(const Key32& key) : expanded_(std::make_unique<Expanded>()) {
  crypto_aead_aes256gcm_beforenm(&expanded_->key, key.bytes.data());
}

void AesGcm::seal(std::span<std::uint8_t> text, Tag tag, std::span<const std::uint8_t> head,
                  Nonce nonce) const {
  crypto_aead_aes256gcm_encrypt_detached_afternm(text.data(), tag.data(), nullptr, text.data(),
                                                 text.size(), head.data(), head.size(), nullptr,
                                                 nonce.data(), &expanded_->key);
}

bool AesGcm::open(std::span<const std::uint8_t> sealed, std::span<const std::uint8_t, 16> tag,
                  std::span<const std::uint8_t> head, Nonce nonce,
                  std::span<std::uint8_t> out) const {
  CHECK(out.size() == sealed.size());
  return crypto_aead_aes256gcm_decrypt_detached_afternm(
             out.data(), nullptr, sealed.data(), sealed.size(), tag.data(), head.data(),
             head.size(), nonce.data(), &expanded_->key) == 0;
}

#endif

AesGcm::~AesGcm() { sodium_memzero(expanded_.get(), sizeof(Expanded)); }

}  // namespace syncline
