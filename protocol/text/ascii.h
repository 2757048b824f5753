#pragma once
#include <string>

// Changes the case of A to Z only, whatever the locale, so that the bytes of UTF-8 stay as they
// are. Thread-safe.
namespace syncline {

constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }

inline std::string ascii_lower(std::string text) {
  for (char& c : text) c = ascii_lower(c);
  return text;
}

}  // namespace syncline
