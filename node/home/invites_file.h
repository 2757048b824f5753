#pragma once
#include "node/membership/invites.h"

namespace syncline {

// Reads HOME/invites. A missing file counts as empty. An unreadable or malformed file is an error.
Result<Invites> load_invites(const std::string& home);
// Replaces that file durably.
Status save_invites(const std::string& home, const Invites& invites);

}  // namespace syncline
