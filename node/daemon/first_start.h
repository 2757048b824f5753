#pragma once
#include <string>

#include "node/home/home.h"

namespace syncline {

// Makes the home at `path` if there is none and SYNCLINE_KEY_FILE is set. While the key or the
// folder is unusable, logs why and tries again: a secret or a volume may be mounted late. Returns
// false if the process was told to stop meanwhile. Fails for a bad or missing variable.
Result<bool> await_home(const std::string& path);

// Returns whether await_home() would make this home again, and it knows no other member.
bool is_first_try(const Home& home);

}  // namespace syncline
