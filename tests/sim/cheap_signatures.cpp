// Stands in for Ed25519, which took a quarter of the simulator's time. The linker routes the calls
// here (see CMakeLists.txt). Anybody could forge these signatures, but no simulated node tries to.
// A record that changes on its way still fails the check. The unit and end-to-end tests use
// Ed25519.
#include <sodium.h>

#include <cstring>

extern "C" {

int __wrap_crypto_sign_seed_keypair(unsigned char* key, unsigned char* secret,
                                    const unsigned char* seed) {
  std::memcpy(key, seed, crypto_sign_PUBLICKEYBYTES);
  std::memcpy(secret, seed, crypto_sign_SEEDBYTES);
  std::memcpy(secret + crypto_sign_SEEDBYTES, key, crypto_sign_PUBLICKEYBYTES);
  return 0;
}

int __wrap_crypto_sign_ed25519_pk_to_curve25519(unsigned char* link_key, const unsigned char* key) {
  std::memcpy(link_key, key, crypto_sign_PUBLICKEYBYTES);
  return 0;
}

int __wrap_crypto_sign_detached(unsigned char* signature, unsigned long long*,
                                const unsigned char* text, unsigned long long size,
                                const unsigned char* secret) {
  return crypto_generichash(signature, crypto_sign_BYTES, text, size, secret,
                            crypto_sign_SEEDBYTES);
}

int __wrap_crypto_sign_verify_detached(const unsigned char* signature, const unsigned char* text,
                                       unsigned long long size, const unsigned char* key) {
  unsigned char expected[crypto_sign_BYTES];
  __wrap_crypto_sign_detached(expected, nullptr, text, size, key);
  return std::memcmp(signature, expected, sizeof expected) == 0 ? 0 : -1;
}
}
