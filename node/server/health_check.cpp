#include "node/server/health_check.h"

#include <set>

#include "protocol/limits.h"

namespace syncline {

// Removes the text up to the first of `separators`, and that separator. Returns the text.
static std::string_view take_query_piece(std::string_view& rest, std::string_view separators) {
  const std::string_view piece = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(rest.size(), piece.size() + 1));
  return piece;
}

ReadyRequest ready_request_of(const http::Request& request) {
  constexpr std::string_view kKey = "folder=";
  if (request.target.size() >= http::RequestParser::kKeptTargetBytes) return {};
  std::set<std::string> names;
  std::string_view query = std::string_view(request.target).substr(request.path().size());
  while (!query.empty()) {
    // nginx appends the balancer's query to its own with a second question mark.
    std::string_view list = take_query_piece(query, "?&");
    if (!list.starts_with(kKey)) continue;
    list.remove_prefix(kKey.size());
    // An empty or malformed name matches no folder, so that a mistake fails the check.
    if (list.empty()) names.emplace();
    while (!list.empty())
      names.insert(http::percent_decode(take_query_piece(list, ",")).value_or(""));
  }
  if (names.size() > limits::folders) return {};
  return {{names.begin(), names.end()}};
}

}  // namespace syncline
