#include "protocol/ids.h"

#include <sodium.h>

namespace syncline {

std::string to_hex(BytesView raw) {
  std::string out(raw.size() * 2, '\0');
  // The library also writes the zero at the end, which a string has room for.
  sodium_bin2hex(out.data(), out.size() + 1, reinterpret_cast<const unsigned char*>(raw.data()),
                 raw.size());
  return out;
}

std::optional<Bytes> from_hex(std::string_view text) {
  Bytes out(text.size() / 2, '\0');
  if (!text.empty() && sodium_hex2bin(reinterpret_cast<unsigned char*>(out.data()), out.size(),
                                      text.data(), text.size(), nullptr, nullptr, nullptr) != 0)
    return std::nullopt;
  return out;
}

}  // namespace syncline
