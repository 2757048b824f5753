#pragma once
#include <string>

#include "node/home/toml_library.h"
#include "protocol/error.h"

namespace syncline {

// Brings a parsed config.toml of any release into today's form, in memory. Keys and values keep
// their line numbers. Fails with Error::invalid, naming `file` and the line, if a setting appears
// under two names. Private to node/home/. Thread-safe.
Status migrate_config(toml::table& config, const std::string& file);

}  // namespace syncline
