#pragma once
#include <string>

#include "protocol/error.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {

// Fails with Error::invalid if a directory for Syncline is named by a relative path, and Syncline
// `is_privileged`: it runs as root, or has the capabilities to use other users' files. The shell
// may have reached its current directory through a symlink of the site's, which no later check can
// see. The message does not name that directory, because the site may have chosen it. Thread-safe.
inline Status check_folder_argument(const std::string& typed, bool is_privileged) {
  if (kOnWindows || !is_privileged || is_absolute_path(typed)) return {};
  return fail(Error::Code::invalid,
              "\"" + printable(typed) +
                  "\" is a relative path, and a site's symlink may have led to the current "
                  "directory; type the absolute path, such as /srv/uploads");
}

}  // namespace syncline
