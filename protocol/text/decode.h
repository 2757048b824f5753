#pragma once
#include <string>
#include <string_view>

namespace syncline {

// Returns the text of a file that a person has saved. Only a byte order mark decides: that of UTF-8
// is dropped, and UTF-16 becomes UTF-8. No other encoding is guessed, so all other bytes, and
// malformed UTF-16, come back unchanged. Any thread.
std::string decode_text(std::string_view bytes);

}  // namespace syncline
