// Debian's OpenSSL knows only where Debian keeps the trusted certificates. The linker's --wrap
// sends its question here. SSL_CERT_FILE still wins.
#include <unistd.h>

#include <array>

extern "C" const char* __wrap_X509_get_default_cert_file() {
  constexpr std::array kBundles{
      "/etc/pki/tls/certs/ca-bundle.crt",    // RHEL and its relatives, Amazon Linux
      "/etc/ssl/ca-bundle.pem",              // SUSE
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Ubuntu
  };
  for (const char* bundle : kBundles) {
    if (access(bundle, R_OK) == 0) return bundle;
  }
  return kBundles.back();
}
