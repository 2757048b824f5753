#pragma once
#include <string>

namespace syncline {

// Returns the line for .synclineignore that matches the file at `path`. If its name has a date, the
// line also matches the files of other days: "/app-????-??-??.log" for "app-2026-05-04.log".
// Thread-safe.
std::string log_pattern(const std::string& path);

}  // namespace syncline
