#pragma once
#include <string>

namespace syncline {

enum class IpVersion { v4, v6 };

// True if inet_pton() accepts all of `text`. Does no I/O. Thread-safe.
bool is_ip_address(IpVersion version, const std::string& text);

}  // namespace syncline
