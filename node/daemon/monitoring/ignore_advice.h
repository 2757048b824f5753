#pragma once
#include <string>

#include "protocol/text/text.h"

namespace syncline {

// Words the advice to add `rule`, which the site has chosen, to the ignore file. Root must not do
// that, because the site can make that file a symlink to any other.
inline std::string ignore_advice(const std::string& rule) {
  const bool is_shown = shell_word(rule).find(rule) != std::string::npos;
  return "add the line `" + (is_shown ? rule : "/PATH") + "` to .synclineignore as the site's user";
}

}  // namespace syncline
