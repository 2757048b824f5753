#include "storage/watch/spellings.h"

#include "protocol/ignore.h"
#include "protocol/text/ascii.h"

namespace syncline {

std::string swap_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : ascii_lower(c);
  return out;
}

}  // namespace syncline
