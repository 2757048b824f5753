#pragma once
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/error.h"

namespace syncline {

// A host and a port, written as "web1:7440", "192.0.2.7:7440" or "[2001:db8::7]:7440".
struct Address {
  std::string host;        // a name, an IPv4 or an IPv6 address, without brackets
  std::uint16_t port = 0;  // 0: any free one (listening only)

  std::string text() const;  // the form above, IPv6 in brackets
  bool is_wildcard() const;  // 0.0.0.0 or ::, "every interface"
  bool is_loopback() const;  // 127.0.0.0/8, ::1 or "localhost"
  bool operator==(const Address&) const = default;
};

// Parses HOST:PORT without resolving the name. Fails with Error::invalid, quoting the text.
Result<Address> parse_address(std::string_view text);

}  // namespace syncline
