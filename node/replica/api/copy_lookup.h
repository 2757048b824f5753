#pragma once
#include <functional>
#include <string>

#include "protocol/record.h"

namespace syncline {

// Says whether the copy that has replaced a folder's directory has something at `path` that can be
// `version` or an edit of it. An error counts as no. It is called on the loop thread.
using CopyLookup = std::function<bool(const std::string& path, const Content& version)>;

}  // namespace syncline
