#pragma once
#include <string>

#include "protocol/error.h"

namespace syncline {

// For a directory that is about to become a folder: names on standard error the lines of its ignore
// file that can never match. If there are some and `asks` is true, it then fails like confirm()
// unless the user wants to go on. `directory` is absolute. Blocks on the disk.
Status review_ignore_rules(const std::string& directory, bool asks);

}  // namespace syncline
