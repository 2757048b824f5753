#pragma once
#include <string>

#include "node/home/toml_library.h"
#include "protocol/error.h"

namespace syncline {

// Brings a parsed config.toml of any release into today's form, in memory. Keys and values keep
// their line numbers. Fails with Error::invalid, naming `file` and the line, if a setting appears
// under two names. Private to node/home/. Thread-safe.
Status migrate_config(toml::table& config, const std::string& file);
// The same for the text of SYNCLINE_HOOK_EVENTS, which takes the place of a line of that file.
std::string migrate_event_list(std::string_view list);

}  // namespace syncline
