#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The request of `syncline cache`, and its reply. See protocol/cache_rules.h.
namespace syncline {

struct CacheReply {
  struct Rule {
    std::string text;
    bool changed = false;                // the request adds or removes it
    std::uint64_t files = 0, bytes = 0;  // the replicated files that it matches
    bool operator==(const Rule&) const = default;
  };
  struct Folder {
    std::string folder;
    std::vector<Rule> rules{};  // `list`: all of them; otherwise those of the request
    std::uint64_t files = 0;    // of the whole folder
    bool operator==(const Folder&) const = default;
  };
  std::vector<Folder> folders{};
  // Why the user has to confirm the request. If there is any reason, nothing has been changed.
  std::vector<std::string> questions{};
  bool only_here = false;                         // this server is an archive
  std::vector<std::string> absent{}, archives{};  // as in ConfigReply
  bool operator==(const CacheReply&) const = default;
};
// Changes all rules or none. Fails with Error::invalid for a rule that can never match, and with
// Error::not_found for a rule that is not there.
struct CacheRequest {
  using Reply = CacheReply;
  enum class Action : std::uint8_t { list, add, remove };
  Action action = Action::list;
  std::string folder{};  // name; optional for `list`, and with a single folder
  std::vector<std::string> rules{};
  bool yes = false;
  bool operator==(const CacheRequest&) const = default;
};

}  // namespace syncline
