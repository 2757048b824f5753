#pragma once
#include <string>
#include <string_view>

namespace syncline {

// Says why a rule, which is one line of the ignore file, can never match what its author meant,
// and what to write instead: "a backslash does not separate directories; write `/private/`".
// Returns "" for a good rule. `folder_path` is the folder's absolute path, or "" if a rule may
// begin with that. Looks neither at other rules nor at IgnorePattern's syntax. Thread-safe.
std::string rule_mistake(std::string_view rule, std::string_view folder_path);

// These return the advised command that adds a rule which the site may have chosen. `folder` is a
// name, or "" on a server with one folder. Thread-safe.
std::string ignore_add_command(std::string_view folder, std::string_view rule);
std::string cache_add_command(std::string_view folder, std::string_view rule);

}  // namespace syncline
