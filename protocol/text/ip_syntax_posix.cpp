#include <arpa/inet.h>

#include "protocol/text/ip_syntax.h"

namespace syncline {

bool is_ip_address(IpVersion version, const std::string& text) {
  in6_addr bytes{};
  return !text.contains('\0') &&
         inet_pton(version == IpVersion::v4 ? AF_INET : AF_INET6, text.c_str(), &bytes) == 1;
}

}  // namespace syncline
