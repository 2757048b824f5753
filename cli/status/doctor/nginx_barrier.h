#pragma once
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/status/doctor/diagnostic.h"

// Checks where a site has put the barrier's auth_request. nginx itself refuses a conflict within
// one block, but lets a nested location override or inherit `auth_request` and `satisfy`.
namespace syncline {

struct NginxFile {
  std::string path;
  std::string text;
};

// Returns the files that `include PATTERN` names in the file at the path `from`.
using NginxIncludes =
    std::function<std::vector<NginxFile>(const std::string& pattern, const std::string& from)>;

// Returns the worst fault, with its file and line, or nullopt if there is none. The diagnostic
// never quotes the configuration. Any text is accepted, and the work is bounded. Does no I/O
// itself.
std::optional<Diagnostic> check_nginx_barrier(const NginxFile& main, const NginxIncludes& includes);

}  // namespace syncline
