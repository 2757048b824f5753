#pragma once
#include <string>

#include "protocol/error.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {

// Fails with Error::invalid if root names a directory for Syncline by a relative path. The shell
// may have reached its current directory through a symlink of the site's, which no later check can
// see. The message does not name that directory, because the site may have chosen it. Thread-safe.
inline Status check_folder_argument(const std::string& typed, bool is_root) {
  if (kOnWindows || !is_root || is_absolute_path(typed)) return {};
  return fail(Error::Code::invalid,
              "\"" + printable(typed) +
                  "\" is a relative path, and a site's symlink may have led to the current "
                  "directory; as root, type the absolute path, such as /srv/uploads");
}

}  // namespace syncline
